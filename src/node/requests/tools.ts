/** What every call at a coordinator works with. */
import type { Ballot, Micros, ProcessId } from '../../core/register/ballot.js';
import type { BallotMint } from '../../core/register/hlc.js';
import type { AcceptMessage, PeerMessage } from '../../core/register/peer-message.js';
import { precedentOf } from '../../core/register/register.js';
import { countBits, majority } from '../../core/level.js';
import type { ReceiptShapes } from '../../core/receipt.js';
import type { MutateRequest } from '../../core/request.js';
import type { State } from '../../core/register/state.js';
import type { Ring } from '../../core/ring.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { Random } from '../../ports/random.js';
import { type ReplySink, UNREACHABLE } from '../peers/awaited-answers.js';
import type { PeerLinks } from '../peers/peer-links.js';
import type { Replica } from '../replica/replica.js';
import type { KeyQueue } from './key-queue.js';
import type { Pending } from './pending.js';
import type { SampledWrite, WriteToTime } from './sampled-write.js';

export interface Tools {
  readonly self: ProcessId;
  readonly clock: Clock;
  readonly random: Random;
  readonly replica: Replica;
  readonly ring: Ring;
  readonly links: PeerLinks;
  readonly queue: KeyQueue;
  readonly mint: BallotMint;
  readonly shapes: ReceiptShapes;
  readonly log: Log;
  readonly calls: CallsInProgress;
  /** Writes of keys that this node owns, those of a turn together. */
  readonly ownerWrites: {
    /** False: it has to go by itself. Nothing was done. */
    take(pending: Pending<MutateRequest>): boolean;
  };
  /** Those who time the acknowledgements of some writes subscribe here. */
  timed: (write: WriteToTime) => SampledWrite | undefined;
  /** How long a replica may take that is asked now, with all that this node works on. */
  readonly patienceMs: () => number;
  readonly counters: { ownerRounds: number; slowRounds: number };
}

/** How often calls in progress look at the time. */
const TICK_MS = 20;

/** Something in progress that has to look at the time now and then. */
export interface Ticking {
  tick(nowMs: number): void;
}

/** Lets every call look at the time from its begin to its end. */
export class CallsInProgress {
  #calls = new Set<Ticking>();
  #ticking = false;

  constructor(private readonly clock: Clock) {}

  begins(call: Ticking): void {
    this.#calls.add(call);
    if (!this.#ticking) this.#tick();
  }

  ends(call: Ticking): void {
    this.#calls.delete(call);
  }

  #tick(): void {
    this.#ticking = this.#calls.size > 0;
    if (!this.#ticking) return;
    this.clock.setTimer(TICK_MS, () => {
      const nowMs = this.clock.monotonicMs();
      for (const call of this.#calls) call.tick(nowMs);
      // A set that has grown old keeps what passes through it from the collector of young objects.
      this.#calls = new Set(this.#calls);
      this.#tick();
    });
  }
}

/** The home replicas of a key that cannot be reached, as bits in ring order. */
export function unreachableOf({ links, self }: Tools, homes: readonly string[]): number {
  let mask = 0;
  for (let i = 0; i < homes.length; i += 1) if (homes[i] !== self.node && !links.reachable(homes[i]!)) mask |= 1 << i;
  return mask;
}

export function reachesMajority(tools: Tools, homes: readonly string[]): boolean {
  return homes.length - countBits(unreachableOf(tools, homes)) >= majority(homes.length);
}

/**
 * Asks home replicas one thing, this node included where it is among them: here first, in this turn, then the
 * others in one frame. Those it cannot be sent to are `unreachable` at once.
 */
export function askReplicas(
  tools: Tools,
  replicas: readonly string[],
  message: PeerMessage,
  sink: ReplySink,
  token: number,
): void {
  const { self, replica, links, ring } = tools;
  // The key has moved meanwhile: the request begins anew, with those that keep it now.
  if (!ring.isAt(message.key, replicas)) return replicas.forEach((id) => sink.onReply(token, id, UNREACHABLE));
  if (replicas.includes(self.node)) replica.handle(message, sink, token);
  const others = replicas.filter((id) => id !== self.node && links.canSend(id));
  links.request(others, message, sink, token);
  if (others.length + 1 >= replicas.length && replicas.includes(self.node)) return;
  for (const id of replicas) if (id !== self.node && !others.includes(id)) sink.onReply(token, id, UNREACHABLE);
}

/** Brings a record that is somewhere to a replica (rule 16); it is its own precedent. */
export function repairing(clock: Clock, key: string, ballot: Ballot, state: State): AcceptMessage {
  return { kind: 'accept', key, ballot, state, precedent: precedentOf(ballot, clock.physicalMicros()) };
}

export function serverMicros(clock: Clock, startedMs: number): Micros {
  return Math.max(0, Math.round((clock.monotonicMs() - startedMs) * 1_000));
}
