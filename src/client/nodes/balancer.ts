/** Whom to ask: which of a key's home replicas, and which node where none of them can be asked. */
import type { ClientEvent, Events } from '../events.js';
import { isWell, isUsable } from './node-problems.js';
import type { Linger } from './linger.js';
import type { NodePipe } from './node-pipe.js';
import { RecentWrites } from './recent-writes.js';
import { SlowStart } from './slow-start.js';
import type { Random } from '../../ports/random.js';
import type { Attempt, Call } from '../call.js';
import { PowerOfTwo, RoundRobin, type Picker, type Scored } from '../resilience/picker.js';

export const BALANCES = ['primary', 'leastLoaded', 'roundRobin'] as const;
/**
 * Whom reads at ONE ask of a key's home replicas. `primary`: its first one, which sees writes first, so that whoever
 * writes at ONE reads it back; where it cannot be asked, the better of two of the others. Many callers who go on upon their
 * answers share a frame to any of them, but for keys that this client has written in the last 5 s. `leastLoaded`: the better
 * of two drawn at random, by latency and calls in flight; a busy client draws once for each frame.
 * `roundRobin`: one after the other.
 */
export type Balance = (typeof BALANCES)[number];

export interface BalancerOptions {
  readonly balance: Balance;
  /** Names of nodes; reads go to them where they can. */
  readonly preferNodes: readonly string[];
  /** The node in whose process this client lives: whatever one of its keys' home replicas can answer alone is asked of it. */
  readonly own?: string | undefined;
}

/**
 * Writes go to the key's primary, which needs one round trip where others need two
 * (PROTOCOL.md rule 6). Where that cannot be asked, or was asked already, a read takes the better of two others by
 * their load; a write takes the next one in ring order, as other clients do: several coordinators of one key would have
 * to take it from each other. A read of a majority takes one round trip at any home replica: where many are under way, it
 * joins a frame that is being filled.
 */
export class Balancer {
  readonly slowStart = new SlowStart();
  readonly #preferred: ReadonlySet<string>;
  readonly #spread: Picker | undefined;
  readonly #better: Picker;
  readonly #balance: Balance;
  readonly #written = new RecentWrites();
  readonly #own: string | undefined;

  constructor(
    { balance, preferNodes, own }: BalancerOptions,
    random: Random,
    private readonly linger: Linger,
  ) {
    this.#own = own;
    this.#preferred = new Set(preferNodes);
    this.#balance = balance;
    this.#better = new PowerOfTwo(random);
    if (balance === 'leastLoaded') this.#spread = this.#better;
    else if (balance === 'roundRobin') this.#spread = new RoundRobin();
  }

  /** One that can be asked now; one not asked before comes first. `homes` are in ring order. */
  pick(call: Call, homes: readonly NodePipe[], all: readonly NodePipe[], nowMs: number): NodePipe | undefined {
    if (call.mutates) this.#written.add(call.key, nowMs);
    const home = this.pickHome(call, homes, nowMs);
    if (home !== undefined) return home;
    let asked: NodePipe | undefined;
    for (const pipe of all) {
      if (!isWell(pipe, nowMs)) continue;
      if (!wasAsked(call, pipe)) return pipe;
      asked ??= pipe;
    }
    return (
      firstThat(isWell, homes, nowMs) ?? asked ?? firstThat(isUsable, homes, nowMs) ?? firstThat(isUsable, all, nowMs)
    );
  }

  /** A home replica that was not asked before. */
  pickHome(call: Call, homes: readonly NodePipe[], nowMs: number): NodePipe | undefined {
    if (!call.mutates && this.#preferred.size > 0) {
      const near = homes.filter((pipe) => this.#preferred.has(pipe.name));
      const picked = this.#pickOf(call, near, nowMs);
      if (picked !== undefined) return picked;
    }
    if (this.#own !== undefined && call.level === 'ONE') {
      const own = homes.find(({ name }) => name === this.#own);
      if (own !== undefined && isFree(call, own, nowMs)) return own;
    }
    return this.#pickWarm(call, homes, nowMs) ?? this.#pickOf(call, homes, nowMs);
  }

  /** Not at ONE, which costs a new process little, and where the primary gives back what was written. */
  #pickWarm(call: Call, homes: readonly NodePipe[], nowMs: number): NodePipe | undefined {
    const { slowStart, linger } = this;
    if (!slowStart.isUnderWay(nowMs) || call.level === 'ONE' || linger.frameCalls === 0) return undefined;
    const warm = homes.filter(({ name }) => !slowStart.spares(name, call.key, nowMs));
    return this.#pickOf(call, warm, nowMs);
  }

  #pickOf(call: Call, homes: readonly NodePipe[], nowMs: number): NodePipe | undefined {
    if (call.mutates) return firstOf(call, homes, nowMs);
    const isAtOne = call.callClass === 'get ONE';
    const joined = isAtOne && !this.#mayJoinAtOne(call, nowMs) ? undefined : this.#filling(call, homes, nowMs);
    if (joined !== undefined) return joined;
    const spread = isAtOne ? this.#spread : undefined;
    const [primary] = homes;
    if (spread === undefined && primary !== undefined && isFree(call, primary, nowMs)) return primary;
    const free = homes.filter((pipe) => isFree(call, pipe, nowMs));
    return (spread ?? this.#better).pick<NodePipe & Scored>(free, nowMs) ?? firstOf(call, homes, nowMs);
  }

  #mayJoinAtOne({ key }: Call, nowMs: number): boolean {
    if (this.#balance !== 'primary') return this.#balance === 'leastLoaded';
    return this.linger.isUponAnswer && !this.#written.has(key, nowMs);
  }

  /** The home replica with the fullest frame that has room. */
  #filling(call: Call, homes: readonly NodePipe[], nowMs: number): NodePipe | undefined {
    const { frameCalls } = this.linger;
    let fullest: NodePipe | undefined;
    let most = 0;
    for (const pipe of homes) {
      const { queued } = pipe;
      if (queued <= most || queued >= frameCalls || !isFree(call, pipe, nowMs)) continue;
      fullest = pipe;
      most = queued;
    }
    return fullest;
  }
}

/** Whether the call has not asked this node before, and the node has not asked to be left alone. */
function isFree(call: Call, pipe: NodePipe, nowMs: number): boolean {
  return nowMs >= pipe.heldUntilMs && isWell(pipe, nowMs) && !wasAsked(call, pipe);
}

function firstThat(is: typeof isWell, pipes: readonly NodePipe[], nowMs: number): NodePipe | undefined {
  return pipes.find((pipe) => is(pipe, nowMs));
}

function firstOf(call: Call, homes: readonly NodePipe[], nowMs: number): NodePipe | undefined {
  for (const pipe of homes) if (isWell(pipe, nowMs) && !wasAsked(call, pipe)) return pipe;
  return undefined;
}

function wasAsked(call: Call, pipe: NodePipe): boolean {
  for (let attempt: Attempt | null = call.last; attempt !== null; attempt = attempt.previous) {
    if (attempt.carrier === pipe) return true;
  }
  return false;
}

/**
 * Tells when the calls for a node's own keys go to another one, and when they come back: a call for a key of `primary` goes
 * to `picked` now.
 */
export function noteFailover(events: Events, primary: NodePipe | undefined, picked: NodePipe, nowMs: number): void {
  if (primary === undefined || primary.isPassedOver === (picked !== primary)) return;
  // The primary is well, and was left out for how reads are balanced.
  if (picked !== primary && isWell(primary, nowMs)) return;
  // The primary was asked only to see whether it is back.
  if (picked === primary && primary.cutOffUntilMs > -Infinity) return;
  primary.isPassedOver = picked !== primary;
  if (!events.isHeard) return;
  const { name: node } = primary;
  if (picked === primary) events.tell({ kind: 'failback', node });
  else events.tell({ kind: 'failover', node, to: picked.name, why: whyPassedOver(primary, nowMs) });
}

function whyPassedOver(pipe: NodePipe, nowMs: number): Extract<ClientEvent, { kind: 'failover' }>['why'] {
  if (!pipe.ready || pipe.isSilent) return 'unreachable';
  return pipe.breaker.isAvailable(nowMs) ? 'minority' : 'breaker';
}
