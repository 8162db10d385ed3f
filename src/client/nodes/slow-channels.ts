/**
 * Marks the one node that a client uses last: the node that the cluster has set aside, or else one to which this
 * client's own link is slow (docs/protocol.md rule 32c).
 */
import { PIPE_HEARTBEAT_MS } from '../../core/defaults.js';
import { DelayOutlier, LATE_FACTOR, LATE_MARGIN_MS, type Delay } from '../../core/peers/delay-outlier.js';
import { LinkDistances } from '../../core/peers/link-distances.js';
import { SLOW_NODE_REPLICAS_MIN } from '../../core/peers/slow-node.js';
import type { Ring } from '../../core/placement/ring.js';
import type { Clock } from '../../ports/clock.js';
import type { NodeChannel } from './node-channel.js';

/** Stands for this process among the nodes, none of which has an empty name. */
const SELF = '';
/** Busy links that are all alike are pinged on one heartbeat in this many, because pings cost both ends CPU time. */
const BEATS_PER_PING = 4;

interface SlowChannelsDeps {
  readonly clock: Clock;
  /** The client's zone. */
  readonly zone: string | undefined;
  readonly ring: () => Ring;
  readonly channels: readonly NodeChannel[];
  readonly onChange: () => void;
  readonly onSetAside: (channel: NodeChannel) => void;
}

export class SlowChannels {
  slow: NodeChannel | undefined;
  /** Whether this heartbeat also pings the nodes that are answering calls. */
  measuresLinks = true;
  #beats = 0;
  readonly #distances = new LinkDistances();
  readonly #outlier = new DelayOutlier();
  /** When each node last answered a ping, and after how many heartbeats. */
  readonly #measured = new Map<string, { readonly atMs: number; readonly beats: number }>();
  #slowLink: string | undefined;
  #beatAtMs = Infinity;

  constructor(private readonly deps: SlowChannelsDeps) {}

  measured(node: string, roundTripMs: number): void {
    this.#distances.add(node, roundTripMs);
    this.#measured.set(node, { atMs: this.deps.clock.monotonicMs(), beats: this.#beats });
  }

  /** Judges the links. Pauses are for the nodes to judge, so a link counts with the lower of its last two round trips. */
  beat(): void {
    const { clock, zone, ring, channels } = this.deps;
    const nowMs = clock.monotonicMs();
    const lagMs = Math.max(0, nowMs - this.#beatAtMs - PIPE_HEARTBEAT_MS);
    const delays = new Map<string, Delay>([[SELF, { longestMs: lagMs, silentMs: 0, excusedMs: Infinity }]]);
    const latestMs = [0, 0];
    for (const { name, open } of channels) {
      const roundTripsMs = this.#distances.recentMs(name).slice(-2);
      if (!open || roundTripsMs.length === 0) continue;
      const distanceMs = this.#distances.explainedMs(name, ring().zones, zone);
      const delayMs = Math.max(0, Math.min(...roundTripsMs) - distanceMs);
      latestMs.push(roundTripsMs.at(-1)! - distanceMs);
      // A delay counts for as long as it took, because the next ping's answer cannot arrive sooner.
      const { atMs, beats } = this.#measured.get(name)!;
      const isCurrent = beats === this.#beats || nowMs - atMs < delayMs;
      delays.set(name, { longestMs: isCurrent ? delayMs : undefined, silentMs: 0, excusedMs: 0 });
    }
    const [highestMs, secondMs] = latestMs.sort((a, b) => b - a);
    this.#beats += 1;
    this.measuresLinks = this.#beats % BEATS_PER_PING === 0 || highestMs! > LATE_MARGIN_MS + LATE_FACTOR * secondMs!;
    this.#beatAtMs = nowMs;
    this.#slowLink = this.#outlier.judge(delays, nowMs);
    this.update();
  }

  /** Adopts the verdict of at least half of the responsive nodes, because the slow node's own may be outdated. */
  update(): void {
    const { clock, ring, channels, onChange, onSetAside } = this.deps;
    const reports = channels.filter(({ open, isSilent }) => open && !isSilent).map((pipe) => pipe.reportedSlowNode);
    const isSetAside = ({ name }: NodeChannel): boolean =>
      reports.length > 0 && 2 * reports.filter((node) => node === name).length >= reports.length;
    const setAside = channels.find(isSetAside);
    const isNew = setAside !== undefined && setAside.setAsideAtMs === undefined;
    const isMinority = ring().replicas >= SLOW_NODE_REPLICAS_MIN;
    const slow = setAside ?? channels.find(({ name }) => isMinority && name === this.#slowLink);
    for (const channel of channels)
      channel.setAsideAtMs = channel === setAside ? (channel.setAsideAtMs ?? clock.monotonicMs()) : undefined;
    if (slow !== this.slow) {
      for (const channel of channels) channel.isSlow = channel === slow;
      this.slow = slow;
      onChange();
    }
    if (isNew) onSetAside(setAside);
  }
}
