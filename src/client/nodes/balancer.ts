/** Chooses the node for a call: one of the key's replicas, or any other node if no replica is usable. */
import { PIPE_HEARTBEAT_MS, SUSPECT_AFTER_MS } from '../../core/defaults.js';
import type { ClientEvent, Events } from '../events.js';
import { isHealthy, isPrompt, isUsable } from './node-health.js';
import type { FrameBatcher } from './frame-batcher.js';
import type { NodeChannel } from './node-channel.js';
import { RecentWrites } from './recent-writes.js';
import type { Random } from '../../ports/random.js';
import type { CallAttempt, Call } from '../call.js';
import { PowerOfTwo, RoundRobin, type Picker, type Scored } from '../resilience/picker.js';
import { nodesIn, type Zones } from '../../core/placement/zones.js';

export const BALANCE_STRATEGIES = ['primary', 'leastLoaded', 'roundRobin'] as const;
/**
 * How reads at ONE are spread over a key's replicas.
 * - `primary`: the first replica, which receives writes first, so a client usually reads its own writes. If it is
 * unusable, the less loaded of two others. A busy client batches reads to any replica, except for keys that it wrote in
 * the last 5 s.
 * - `leastLoaded`: the better of two random replicas, by latency and calls in flight. A busy client picks once per
 * frame.
 * - `roundRobin`: each replica in turn.
 */
export type Balance = (typeof BALANCE_STRATEGIES)[number];

export interface BalancerOptions {
  readonly balance: Balance;
  /** The names of the nodes that reads prefer. */
  readonly preferNodes: readonly string[];
  /** The client's zone. Reads prefer its nodes, after those in `preferNodes`. */
  readonly zone?: string | undefined;
  /** The node that embeds this client. It receives all calls at ONE for the keys that it stores. */
  readonly localNodeId?: string | undefined;
}

/**
 * Writes go to the key's primary, which needs one round trip instead of two (docs/protocol.md rule 6). If the primary
 * is unusable or was already tried, a read picks the less loaded of two other replicas. A write picks the next replica
 * in ring order, so that all clients choose the same coordinator and avoid contention. A quorum read costs the same on
 * any replica, so a busy client adds it to a frame that is already being filled.
 */
export class Balancer {
  readonly #preferred: ReadonlySet<string>;
  readonly #zone: string | undefined;
  /** The nodes in the client's zone. */
  #sameZoneNodes: ReadonlySet<string> = new Set();
  readonly #levelOneReadPicker: Picker | undefined;
  readonly #leastLoadedPicker: Picker;
  readonly #strategy: Balance;
  readonly #recentWrites = new RecentWrites();
  readonly #localNodeId: string | undefined;

  constructor(
    { balance, preferNodes, zone, localNodeId }: BalancerOptions,
    random: Random,
    private readonly linger: FrameBatcher,
  ) {
    this.#localNodeId = localNodeId;
    this.#zone = zone;
    this.#preferred = new Set(preferNodes);
    this.#strategy = balance;
    this.#leastLoadedPicker = new PowerOfTwo(random);
    if (balance === 'leastLoaded') this.#levelOneReadPicker = this.#leastLoadedPicker;
    else if (balance === 'roundRobin') this.#levelOneReadPicker = new RoundRobin();
  }

  /** Called whenever the cluster describes its nodes. */
  setZones(zones: Zones = {}): void {
    this.#sameZoneNodes = new Set(nodesIn(this.#zone, Object.keys(zones), zones));
  }

  /**
   * Returns a usable node, preferring one that the call has not tried. `replicas` are the key's replicas in ring order,
   * but with a slow one last.
   */
  pick(
    call: Call,
    replicas: readonly NodeChannel[],
    all: readonly NodeChannel[],
    nowMs: number,
  ): NodeChannel | undefined {
    if (call.mutates) this.#recentWrites.add(call.key, nowMs);
    const replica = this.pickReplica(call, replicas, nowMs);
    if (replica !== undefined) return replica;
    let asked: NodeChannel | undefined;
    for (const pipe of all) {
      if (!isPrompt(pipe, nowMs)) continue;
      if (!hasTriedNode(call, pipe)) return pipe;
      asked ??= pipe;
    }
    return (
      all.find((pipe) => isHealthy(pipe, nowMs) && !hasTriedNode(call, pipe)) ??
      firstMatching(isHealthy, replicas, nowMs) ??
      asked ??
      firstMatching(isUsable, replicas, nowMs) ??
      firstMatching(isUsable, all, nowMs)
    );
  }

  /** Returns a healthy replica that the call has not tried, if any. */
  pickReplica(call: Call, replicas: readonly NodeChannel[], nowMs: number): NodeChannel | undefined {
    if (call.waitsAtPrimary) return firstUntriedReplica(call, replicas, nowMs);
    if (!call.mutates) {
      const picked =
        this.#pickAmong(this.#preferred, call, replicas, nowMs) ??
        this.#pickAmong(this.#sameZoneNodes, call, replicas, nowMs);
      if (picked !== undefined) return picked;
    }
    if (this.#localNodeId !== undefined && call.level === 'ONE') {
      const own = replicas.find(({ name }) => name === this.#localNodeId);
      if (own !== undefined && isEligible(call, own, nowMs, isHealthy)) return own;
    }
    return this.#pickByStrategy(call, replicas, nowMs);
  }

  #pickAmong(
    names: ReadonlySet<string>,
    call: Call,
    replicas: readonly NodeChannel[],
    nowMs: number,
  ): NodeChannel | undefined {
    if (names.size === 0) return undefined;
    const named = replicas.filter(({ name }) => names.has(name));
    return this.#pickByStrategy(call, named, nowMs);
  }

  #pickByStrategy(call: Call, replicas: readonly NodeChannel[], nowMs: number): NodeChannel | undefined {
    if (call.mutates) return firstUntriedReplica(call, replicas, nowMs);
    const isAtOne = call.callClass === 'get ONE';
    const joined =
      isAtOne && !this.#mayBatchLevelOneRead(call, nowMs) ? undefined : this.#pickByFullestBatch(call, replicas, nowMs);
    if (joined !== undefined) return joined;
    const spread = isAtOne ? this.#levelOneReadPicker : undefined;
    const [primary] = replicas;
    if (spread === undefined && primary !== undefined && isEligible(call, primary, nowMs)) return primary;
    const free = replicas.filter((pipe) => isEligible(call, pipe, nowMs));
    return (
      (spread ?? this.#leastLoadedPicker).pick<NodeChannel & Scored>(free, nowMs) ??
      firstUntriedReplica(call, replicas, nowMs)
    );
  }

  #mayBatchLevelOneRead({ key }: Call, nowMs: number): boolean {
    if (this.#strategy !== 'primary') return this.#strategy === 'leastLoaded';
    return this.linger.isTriggeredByReply && !this.#recentWrites.has(key, nowMs);
  }

  /** Returns the replica with the largest unsent batch of requests that still has room for this call. */
  #pickByFullestBatch(call: Call, replicas: readonly NodeChannel[], nowMs: number): NodeChannel | undefined {
    const { frameCalls } = this.linger;
    let fullest: NodeChannel | undefined;
    let max = 0;
    for (const pipe of replicas) {
      const { queued } = pipe;
      if (queued <= max || queued >= frameCalls || !isEligible(call, pipe, nowMs)) continue;
      fullest = pipe;
      max = queued;
    }
    return fullest;
  }
}

/** Returns whether the node is healthy, has no pending `retryAfterMs`, and has not been tried by this call. */
function isEligible(call: Call, pipe: NodeChannel, nowMs: number, isFit = isPrompt): boolean {
  return nowMs >= pipe.heldUntilMs && isFit(pipe, nowMs) && !hasTriedNode(call, pipe);
}

function firstMatching(is: typeof isHealthy, pipes: readonly NodeChannel[], nowMs: number): NodeChannel | undefined {
  return pipes.find((pipe) => is(pipe, nowMs));
}

function firstUntriedReplica(call: Call, replicas: readonly NodeChannel[], nowMs: number): NodeChannel | undefined {
  for (const pipe of replicas) if (isPrompt(pipe, nowMs) && !hasTriedNode(call, pipe)) return pipe;
  return undefined;
}

function hasTriedNode(call: Call, pipe: NodeChannel): boolean {
  for (let attempt: CallAttempt | null = call.last; attempt !== null; attempt = attempt.previous) {
    if (attempt.channel === pipe) return true;
  }
  return false;
}

/**
 * Emits `failover` when calls start to bypass a primary and `failback` when they return. `picked` is the chosen node.
 */
export function reportFailover(
  events: Events,
  primary: NodeChannel | undefined,
  picked: NodeChannel,
  nowMs: number,
): void {
  if (primary === undefined || primary.isBypassed === (picked !== primary)) return;
  // Skipping a healthy primary for load balancing is not a failover.
  if (picked !== primary && isPrompt(primary, nowMs)) return;
  // Do not report a primary that had lost its quorum as recovered until it has served a call.
  if (picked === primary && primary.cutOffUntilMs > -Infinity) return;
  const why = picked === primary ? undefined : bypassReason(primary, nowMs);
  if (why === 'undecided') return;
  primary.isBypassed = why !== undefined;
  if (!events.isHeard) return;
  const { name: node } = primary;
  if (why === undefined) events.emit({ kind: 'failback', node });
  else events.emit({ kind: 'failover', node, to: picked.name, why });
}

/** A slow node learns that it is set aside. A frozen one falls silent, and one that does neither has lost its peers. */
function bypassReason(
  pipe: NodeChannel,
  nowMs: number,
): Extract<ClientEvent, { kind: 'failover' }>['why'] | 'undecided' {
  if (!pipe.ready || pipe.isSilent) return 'unreachable';
  if (!pipe.breaker.isAvailable(nowMs)) return 'breaker';
  if (!isHealthy(pipe, nowMs)) return 'minority';
  if (pipe.setAsideAtMs === undefined || pipe.reportedSlowNode === pipe.name) return 'slow';
  return nowMs - pipe.setAsideAtMs > SUSPECT_AFTER_MS + PIPE_HEARTBEAT_MS ? 'minority' : 'undecided';
}
