/** Estimates each peer's clock offset and round-trip time from heartbeats, and derives the node's time from them. */
import { CLOCK_BOUND_MS, CLOCK_WARN_MS } from '../../core/defaults.js';
import { LinkDistances } from '../../core/peers/link-distances.js';
import { MajorityClock, type MajorityTime } from '../../core/peers/majority-clock.js';
import { discardTime } from '../../core/peers/time-rules.js';
import type { Micros } from '../../core/register/ballot.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';

const STEADY_SAMPLES_MIN = 3;
const STEADY_RATIO_MAX = 1.25;

interface ClockMeasurement {
  readonly roundTripMs: number;
  readonly clockOffsetMs: number;
}

export interface PeerClocksOptions {
  readonly self: string;
  /** The machine's clock. */
  readonly clock: Clock;
  readonly log: Log;
  /** Returns the nodes whose clocks count towards a majority. */
  readonly clockVoters: () => readonly string[];
  /** Called after the node's time has jumped. */
  readonly onTimeJump?: (() => void) | undefined;
}

export class PeerClocks {
  /** The machine's clock, with the majority's time in place of a wrong wall clock (docs/protocol.md rule 30a). */
  readonly corrected: Clock;
  readonly distances = new LinkDistances();
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #majority: MajorityClock;
  readonly #baseRoundTripsMs = new Map<string, number>();
  readonly #measured = new Map<string, ClockMeasurement>();
  /** Peers whose last clock offset exceeded the warning threshold. */
  readonly #skewedPeers = new Set<string>();

  constructor({ self, clock, log, clockVoters, onTimeJump }: PeerClocksOptions) {
    this.#clock = clock;
    this.#log = log;
    this.#majority = new MajorityClock(self, clockVoters, () => onTimeJump && clock.defer(onTimeJump));
    this.corrected = {
      physicalMicros: () => this.now(),
      monotonicMs: () => clock.monotonicMs(),
      activeMs: () => clock.activeMs?.() ?? 0,
      refresh: () => clock.refresh?.(),
      setTimer: (delayMs, run) => clock.setTimer(delayMs, run),
      defer: (run) => clock.defer(run),
    };
  }

  /** Records the reply to a heartbeat that was sent at `sentMs` on this node's monotonic clock. */
  heard(peer: string, sentMs: number, peerClock: Micros): void {
    // A cached reading may be older than the reply, which would put the peer's clock ahead.
    this.#clock.refresh?.();
    const [monotonicMs, physical] = [this.#clock.monotonicMs(), this.#clock.physicalMicros()];
    const roundTripMs = monotonicMs - sentMs;
    const clockOffsetMs = (peerClock - physical) / 1_000 + roundTripMs / 2;
    this.#majority.heard(peer, { sentMs, receivedMs: monotonicMs, clock: peerClock, wallClock: physical });
    this.#measured.set(peer, { roundTripMs, clockOffsetMs });
    this.distances.add(peer, roundTripMs);
    this.#baseRoundTripsMs.set(peer, Math.min(...this.distances.recentMs(peer)));
    // The offset is only accurate to within half the round-trip time.
    const isOff = Math.abs(clockOffsetMs) - roundTripMs / 2 > CLOCK_WARN_MS;
    if (!isOff) this.#skewedPeers.delete(peer);
    else if (!this.#skewedPeers.has(peer)) {
      this.#skewedPeers.add(peer);
      this.#log.warn(
        { peer, offsetMs: Math.round(clockOffsetMs) },
        "the local and peer clocks differ; beyond 500 ms, a node uses the majority's time. Check NTP on both hosts",
      );
    }
  }

  /** Takes changes of the membership into account. */
  tick(): void {
    this.#majority.update(this.#clock.monotonicMs(), this.#clock.physicalMicros());
  }

  /** Returns the time for ballots and operation IDs, which clients also adopt. */
  now(): Micros {
    return this.#majority.now(this.#clock.monotonicMs(), this.#clock.physicalMicros());
  }

  read(): MajorityTime {
    return this.#majority.read(this.#clock.monotonicMs(), this.#clock.physicalMicros());
  }

  /** Whether a majority of the clocks supports {@link now}. */
  get isSupported(): boolean {
    return this.#majority.isSupported;
  }

  /** Returns the time by which a value may be replaced with a tombstone, or 0 if expiry must wait (rule 30b). */
  expiryTime(): Micros {
    const now = this.now();
    return this.isSupported ? now : 0;
  }

  /** Returns the time by which anything older than `ageMs` may be discarded, or 0 if that must wait (rule 30d). */
  discardTime(ageMs: number): Micros {
    return discardTime(this.read(), ageMs);
  }

  /**
   * Returns the peer's latest round-trip time and clock offset, or undefined if it has not answered a heartbeat yet.
   */
  measured(peer: string): ClockMeasurement | undefined {
    return this.#measured.get(peer);
  }

  /** Returns the lowest recent round-trip time, which a brief pause of either node does not raise. */
  baseRoundTripMs(peer: string): number {
    return this.#baseRoundTripsMs.get(peer) ?? 0;
  }

  /** Whether most recent round trips took about the lowest time. Those to a saturated peer vary widely. */
  isRoundTripSteady(peer: string): boolean {
    const timesMs = this.distances.recentMs(peer);
    const boundMs = STEADY_RATIO_MAX * this.baseRoundTripMs(peer);
    return timesMs.filter((ms) => ms <= boundMs).length > Math.max(STEADY_SAMPLES_MIN - 1, timesMs.length / 2);
  }

  /**
   * Returns the peer's clock minus the local clock. Returns 0 if the difference is within the measurement error, or so
   * large that one of the nodes uses the majority's time instead.
   */
  offsetMs(peer: string): number {
    const { clockOffsetMs = 0, roundTripMs = 0 } = this.#measured.get(peer) ?? {};
    return Math.abs(clockOffsetMs) > roundTripMs && Math.abs(clockOffsetMs) <= CLOCK_BOUND_MS ? clockOffsetMs : 0;
  }
}
