/** Votes for a slow peer by its replies, and counts the votes of all nodes (docs/protocol.md rule 32). */
import { HEARTBEAT_MS, TRANSFER_SATURATION } from '../../core/defaults.js';
import { majority } from '../../core/level.js';
import {
  DelayOutlier,
  LATE_FACTOR,
  LATE_MARGIN_MS,
  LATE_TOTAL_MS,
  type Delay,
} from '../../core/peers/delay-outlier.js';
import type { LinkDistances } from '../../core/peers/link-distances.js';
import { SLOW_NODE_REPLICAS_MIN, type SlowCause, type SlowNode } from '../../core/peers/slow-node.js';
import type { Ring } from '../../core/placement/ring.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { NodeLoad } from '../../ports/peers.js';

/** The weight of the latest heartbeat period in moving averages. */
const LATEST_WEIGHT = 0.25;
/** A pause delays a heartbeat, a timer and a disk sync by amounts that differ by up to this factor. */
const PAUSE_SPREAD = 4;

export interface SlowNodeDetectorOptions {
  readonly self: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly ring: Pick<Ring, 'survivingNodes' | 'replicas' | 'zones'>;
  /** Returns this node's sync time, and the number of client requests that it has answered. */
  readonly work: () => Pick<NodeLoad, 'syncMs'> & { readonly calls: number };
  /** Called when a node has been set aside, or has returned. `before` is the previous slow node. */
  readonly onSlowNode?: ((before: string | undefined) => void) | undefined;
}

/** What this node has measured on its link to a peer. */
export class PeerDelays {
  /** When each unanswered heartbeat was sent, oldest first. */
  unansweredMs: number[] = [];
  /** The longest time that it has taken since the last vote, to answer as a replica or for a heartbeat and a sync. */
  slowestMs: number | undefined;
  load: NodeLoad | undefined;
  /** Moving averages, which tell the cause of a delay. */
  readonly average = { delayMs: 0, roundTripMs: 0, syncMs: 0, lagMs: 0 };
  cause: SlowCause = 'network';
  /** When it was first asked to vote since its last reply of any kind. */
  askedAtMs = Infinity;

  /** Since when it has owed a heartbeat reply, or been silent although it was asked to vote. */
  get owesSinceMs(): number {
    return Math.min(this.unansweredMs[0] ?? Infinity, this.askedAtMs);
  }

  ended(ms: number): void {
    this.slowestMs = Math.max(this.slowestMs ?? 0, ms);
  }

  answered(sentMs: number, nowMs: number, load: NodeLoad | undefined): void {
    const { average } = this;
    this.unansweredMs = this.unansweredMs.filter((ms) => ms > sentMs);
    this.load = load;
    if (load === undefined) return;
    this.ended(nowMs - sentMs + load.syncMs);
    average.roundTripMs = averaged(average.roundTripMs, nowMs - sentMs);
    average.syncMs = averaged(average.syncMs, load.syncMs);
    average.lagMs = averaged(average.lagMs, load.lagMs);
  }
}

interface MeasuredPeer {
  readonly id: string;
  readonly linkUp: boolean;
  readonly votes: boolean;
  readonly delays: PeerDelays;
}

export class SlowNodeDetector {
  /** The peer for which this node votes. */
  suspect: SlowNode | undefined;
  /** The node for which a majority votes. */
  slowNode: SlowNode | undefined;
  readonly #outlier = new DelayOutlier();
  #own = { lagMs: 0, utilization: 0, callsPerSecond: 0 };
  #last: { readonly atMs: number; readonly activeMs: number; readonly calls: number } | undefined;
  #dueAtMs = Infinity;

  constructor(
    private readonly options: SlowNodeDetectorOptions,
    private readonly distances: LinkDistances,
  ) {}

  /** What this node reports about itself in a heartbeat reply. */
  get load(): NodeLoad {
    const lagMs = Math.max(this.#own.lagMs, this.options.clock.monotonicMs() - this.#dueAtMs);
    // Field by field, because an object spread is slow, and this runs for every heartbeat and ping.
    const { utilization, callsPerSecond } = this.#own;
    return { lagMs, utilization, callsPerSecond, syncMs: this.options.work().syncMs };
  }

  /** Measures this node's own load. Call it with each heartbeat. The next one is due in `periodMs`. */
  tick(periodMs: number): void {
    const { clock, work } = this.options;
    const now = { atMs: clock.monotonicMs(), activeMs: clock.activeMs?.() ?? 0, calls: work().calls };
    const last = this.#last ?? now;
    const elapsedMs = Math.max(HEARTBEAT_MS, now.atMs - last.atMs);
    const utilization = (now.activeMs - last.activeMs) / elapsedMs;
    this.#own = {
      lagMs: Math.max(0, now.atMs - this.#dueAtMs),
      utilization: Math.max(utilization, averaged(this.#own.utilization, utilization)),
      callsPerSecond: averaged(this.#own.callsPerSecond, (1_000 * (now.calls - last.calls)) / elapsedMs),
    };
    this.#last = now;
    this.#dueAtMs = now.atMs + periodMs;
  }

  /** Chooses the suspect among the peers. Returns whether it has changed. */
  vote(peers: readonly MeasuredPeer[]): boolean {
    const { self, clock } = this.options;
    const own = this.load;
    const loads = new Map([[self, own]]);
    for (const { id, linkUp, votes, delays } of peers) if (linkUp && votes && delays.load) loads.set(id, delays.load);
    const rounds = new Map<string, Delay | undefined>();
    rounds.set(self, { longestMs: own.lagMs + own.syncMs, silentMs: 0, excusedMs: Infinity });
    for (const { id, delays } of peers) rounds.set(id, loads.has(id) ? this.#delayOf(id, delays, loads) : undefined);
    const before = this.suspect?.node;
    const node = this.#outlier.judge(rounds, clock.monotonicMs());
    this.suspect = node === undefined ? undefined : { node, cause: peers.find(({ id }) => id === node)!.delays.cause };
    return node !== before;
  }

  /** Takes the votes of the reachable peers. Each node has one, so at most one node has a majority. */
  count(peerVotes: readonly (SlowNode | undefined)[]): void {
    const { ring, log, onSlowNode } = this.options;
    const votes = ring.replicas < SLOW_NODE_REPLICAS_MIN ? [] : [this.suspect, ...peerVotes];
    const needed = majority(ring.survivingNodes.length);
    const before = this.slowNode?.node;
    this.slowNode = votes.find((one) => one && votes.filter((other) => other?.node === one.node).length >= needed);
    if (this.slowNode?.node === before) return;
    if (before !== undefined) log.info({ peer: before }, 'the node is no longer set aside as slow');
    if (this.slowNode) log.info({ peer: this.slowNode.node, cause: this.slowNode.cause }, 'setting a slow node aside');
    onSlowNode?.(before);
  }

  /** A peer's delay is the time that it adds to a write: the round trip beyond its distance, and its disk sync. */
  #delayOf(id: string, peer: PeerDelays, loads: ReadonlyMap<string, NodeLoad>): Delay {
    const { self, clock, ring } = this.options;
    const { slowestMs, average } = peer;
    const distanceMs = this.distances.explainedMs(id, ring.zones, ring.zones?.[self]);
    const beyondDistance = (ms: number): number => Math.max(0, ms - distanceMs);
    const silentMs = beyondDistance(clock.monotonicMs() - peer.owesSinceMs);
    const longestMs = slowestMs === undefined ? undefined : beyondDistance(slowestMs);
    peer.slowestMs = undefined;
    if (longestMs !== undefined) average.delayMs = averaged(average.delayMs, longestMs);
    // The cause stays while the peer is on time again, but has not returned yet.
    if (Math.max(silentMs, longestMs ?? 0) > LATE_MARGIN_MS)
      peer.cause = causeOf({ ...average, roundTripMs: beyondDistance(average.roundTripMs) }, silentMs, loads.get(id)!);
    return { longestMs, silentMs, excusedMs: isBusyWithRequests(id, loads) ? LATE_TOTAL_MS : 0 };
  }
}

function averaged(average: number, latest: number): number {
  return average + LATEST_WEIGHT * (latest - average);
}

/** Whether the node is saturated although it spends no more on a request than the others. They would be no faster. */
function isBusyWithRequests(id: string, loads: ReadonlyMap<string, NodeLoad>): boolean {
  const { utilization, callsPerSecond } = loads.get(id)!;
  const isAsCostly = (other: NodeLoad): boolean =>
    utilization * other.callsPerSecond <= LATE_FACTOR * other.utilization * callsPerSecond;
  return utilization >= TRANSFER_SATURATION && [...loads.values()].every(isAsCostly);
}

function causeOf(
  { delayMs, roundTripMs, syncMs, lagMs }: PeerDelays['average'],
  silentMs: number,
  { utilization }: NodeLoad,
): SlowCause {
  if (silentMs >= Math.max(LATE_TOTAL_MS, PAUSE_SPREAD * roundTripMs)) return 'unresponsive';
  if (syncMs > PAUSE_SPREAD * Math.max(roundTripMs, lagMs) && PAUSE_SPREAD * syncMs > delayMs) return 'disk';
  // The lag is sampled once per heartbeat, and can miss short delays, so it gets the margin that every delay has.
  const isLinkLate = utilization < TRANSFER_SATURATION && roundTripMs > LATE_MARGIN_MS + PAUSE_SPREAD * lagMs;
  return isLinkLate && PAUSE_SPREAD * roundTripMs > delayMs ? 'network' : 'cpu';
}
