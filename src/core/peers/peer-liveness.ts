/**
 * The failure detector for one peer.
 *
 * Only replies count, so a one-way partition is detected too. A silent peer is suspected by phi accrual, or after a
 * fixed timeout at the latest. A flapping link gets a longer probation after each failure, which keeps its status
 * stable.
 */
import { exponentialBackoffMs } from '../util/backoff.js';
import {
  ARRIVAL_DEVIATION_MIN_MS,
  DEAD_AFTER_MS,
  HEARTBEAT_MS,
  HEARTBEAT_QUIET_MS,
  LINK_FAILURE_DECAY_MS,
  PHI_THRESHOLD,
  PROBATION_MAX_MS,
  PROBATION_MIN_MS,
  SUSPECT_AFTER_MS,
} from '../defaults.js';
import { ArrivalTimes, phi } from './phi-accrual.js';

/** `alive`: reachable. `suspected`: silent or on probation. `dead`: silent for so long that nothing is sent to it. */
export type Liveness = 'alive' | 'suspected' | 'dead';

type Link =
  | { readonly kind: 'down'; readonly sinceMs: number }
  | {
      readonly kind: 'up';
      lastHeardMs: number;
      lastBeatMs: number | undefined;
      /** The start of the current period without failures. */
      goodSinceMs: number;
    };

/** A peer that is silent for less than this is never suspected, whatever the phi accrual detector reports. */
const SILENCE_MIN_MS = 5 * HEARTBEAT_MS;
/**
 * A recovered link must stay healthy for a probation period before it is trusted. A silence of this length restarts
 * that period.
 */
const PROBATION_GAP_MS = SUSPECT_AFTER_MS / 2;
/** The number of heartbeat intervals needed before phi is computed. */
const ARRIVALS_MIN = 8;

export class PeerLiveness {
  #arrivals = new ArrivalTimes();
  #link: Link;
  #recentFailureCount = 0;

  /** All times must come from one monotonic clock, preferably a PauseAwareClock. */
  constructor(nowMs: number) {
    this.#link = { kind: 'down', sinceMs: nowMs };
  }

  /**
   * The number of recent link failures. The more there are, the longer a recovered link must stay healthy before it is
   * trusted.
   */
  get losses(): number {
    return this.#recentFailureCount;
  }

  /** Records that the link opened. The handshake counts as a reply. */
  linkUp(nowMs: number): void {
    this.#recordSilence(nowMs);
    this.#arrivals = new ArrivalTimes();
    this.#link = { kind: 'up', lastHeardMs: nowMs, lastBeatMs: undefined, goodSinceMs: nowMs };
  }

  /** Records that the link closed. The peer counts as silent since its last reply. */
  linkDown(): void {
    const link = this.#link;
    if (link.kind === 'down') return;
    // Count one failure, whether or not the peer fell silent before the link closed.
    this.#recordFailure(link.goodSinceMs, link.lastHeardMs);
    this.#link = { kind: 'down', sinceMs: link.lastHeardMs };
  }

  /** Records any reply from the peer. */
  heard(nowMs: number): void {
    const link = this.#link;
    if (link.kind === 'down') return;
    link.goodSinceMs = this.#recordSilence(nowMs);
    link.lastHeardMs = Math.max(nowMs, link.lastHeardMs);
  }

  /** Records a heartbeat reply. Only these are regular enough to estimate the normal interval. */
  heartbeat(nowMs: number): void {
    this.heard(nowMs);
    const link = this.#link;
    if (link.kind === 'down') return;
    const interval = link.lastBeatMs === undefined ? undefined : nowMs - link.lastBeatMs;
    // Leave outages out of the interval statistics.
    if (interval !== undefined && interval < SUSPECT_AFTER_MS) this.#arrivals.add(interval);
    link.lastBeatMs = nowMs;
  }

  reachable(nowMs: number): boolean {
    return this.verdict(nowMs) === 'alive';
  }

  verdict(nowMs: number): Liveness {
    const link = this.#link;
    if (link.kind === 'down') return nowMs - link.sinceMs < DEAD_AFTER_MS ? 'suspected' : 'dead';
    const silentMs = nowMs - link.lastHeardMs;
    if (silentMs >= DEAD_AFTER_MS) return 'dead';
    if (this.#isSilenceTooLong(silentMs)) return 'suspected';
    return nowMs - link.goodSinceMs >= probationMs(this.#recentFailureCount) ? 'alive' : 'suspected';
  }

  /** Returns the phi accrual suspicion level for status and metrics. It is 0 just after a reply. */
  phi(nowMs: number): number {
    const link = this.#link;
    return link.kind === 'down' ? Infinity : this.#phi(nowMs - link.lastHeardMs);
  }

  #phi(silentMs: number): number {
    if (this.#arrivals.count < ARRIVALS_MIN) return 0;
    return phi(silentMs, this.#arrivals.meanMs, Math.max(this.#arrivals.deviationMs, ARRIVAL_DEVIATION_MIN_MS));
  }

  #isSilenceTooLong(silentMs: number): boolean {
    if (silentMs >= SUSPECT_AFTER_MS) return true;
    return silentMs >= SILENCE_MIN_MS && this.#phi(silentMs) >= PHI_THRESHOLD;
  }

  /** Counts the silence that just ended as a failure if it was too long. Returns the start of the healthy period. */
  #recordSilence(nowMs: number): number {
    const link = this.#link;
    if (link.kind === 'down') return nowMs;
    const silentMs = nowMs - link.lastHeardMs;
    if (this.#isSilenceTooLong(silentMs)) {
      this.#recordFailure(link.goodSinceMs, link.lastHeardMs);
      return nowMs;
    }
    const onProbation = link.lastHeardMs - link.goodSinceMs < probationMs(this.#recentFailureCount);
    return onProbation && silentMs >= PROBATION_GAP_MS ? nowMs : link.goodSinceMs;
  }

  #recordFailure(goodSinceMs: number, lastHeardMs: number): void {
    this.#recentFailureCount = nextFailureCount(this.#recentFailureCount, lastHeardMs - goodSinceMs);
  }
}

interface HeartbeatConditions {
  readonly peers: number;
  /** Every peer is reachable. */
  readonly areAllPeersReachable: boolean;
  /** True if there was no other traffic since the last heartbeat. */
  readonly isQuiet: boolean;
}

/**
 * Returns the delay until the next heartbeat. Links grow quadratically with cluster size, so larger clusters use a
 * longer period: with nine nodes, heartbeats would otherwise outnumber a busy client's frames.
 */
export function heartbeatPeriodMs({ peers, areAllPeersReachable, isQuiet }: HeartbeatConditions): number {
  if (!areAllPeersReachable) return HEARTBEAT_MS;
  return isQuiet ? HEARTBEAT_QUIET_MS : Math.min(HEARTBEAT_QUIET_MS, HEARTBEAT_MS * Math.max(1, peers / 2 - 1));
}

/** Returns the failure count after a new failure, discounted for the preceding `goodMs` of healthy operation. */
export function nextFailureCount(losses: number, goodMs: number): number {
  return Math.max(0, losses - Math.floor(goodMs / LINK_FAILURE_DECAY_MS)) + 1;
}

/** Returns how long a link with this many recent failures must stay healthy before it is trusted. */
export function probationMs(losses: number): number {
  return losses === 0 ? 0 : exponentialBackoffMs(losses - 1, PROBATION_MIN_MS, PROBATION_MAX_MS);
}
