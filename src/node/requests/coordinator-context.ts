/** The shared context and helper functions for coordinating requests. */
import type { Ballot, Micros, ProcessId } from '../../core/register/ballot.js';
import type { BallotGenerator } from '../../core/register/hlc.js';
import type { AcceptMessage, PeerMessage } from '../../core/register/peer-message.js';
import { skewEvidenceOf } from '../../core/register/register.js';
import { isReservedKey } from '../../core/idempotency/idempotency-record.js';
import { countBits, majority } from '../../core/level.js';
import type { ReceiptShapeCache } from '../../core/receipt.js';
import type { MutateRequest } from '../../core/requests/request.js';
import type { State } from '../../core/register/state.js';
import type { Ring } from '../../core/placement/ring.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { Random } from '../../ports/random.js';
import { type ReplySink, UNREACHABLE } from '../peers/pending-replies.js';
import type { PeerLinks } from '../peers/peer-links.js';
import type { Replica } from '../replica/replica.js';
import type { SpacePolicy } from '../replica/space-policy.js';
import type { KeyQueue } from './key-queue.js';
import type { PendingRequest } from './pending-request.js';
import type { PrepareQuorums } from './prepare-quorums.js';
import type { SampledWrite, WriteToTime } from './sampled-write.js';
import type { UncommittedWrites } from './uncommitted-writes.js';
import type { AttemptId, Intent, Lock } from '../../core/register/intent.js';
import type { RecordStep } from '../replica/record-watcher.js';
import type { RetentionPolicy } from '../../core/register/owner-path.js';
import type { RetainedOutcomes } from '../../core/register/retained-outcomes.js';
import type { Policy } from '../../core/policy.js';
import type { DecidedOutcome } from '../../core/register/mutation.js';

export interface CoordinatorContext {
  readonly self: ProcessId;
  readonly clock: Clock;
  readonly random: Random;
  readonly replica: Replica;
  readonly ring: Ring;
  readonly links: PeerLinks;
  readonly space: SpacePolicy;
  /** Returns the size of the requests that this node has admitted and not answered yet. */
  readonly inFlightBytes: () => number;
  readonly prepareQuorums: PrepareQuorums;
  readonly queue: KeyQueue;
  readonly mint: BallotGenerator;
  readonly shapes: ReceiptShapeCache;
  readonly log: Log;
  readonly calls: CallsInProgress;
  /** Chooses the path of each write (writes/write-paths.ts). */
  readonly writePaths: {
    /** Starts a new write. Returns false, without answering it, if too few replicas are reachable. */
    start(pending: PendingRequest<MutateRequest>, policy: Policy): boolean;
    /** Starts a write at the head of its key's queue on a fast path, or returns `slow` for the caller to run it. */
    startQueued(write: QueuedWrite, isOnlyWriteOfNewKey: boolean): ConsensusPath;
  };
  /** What the writes to keys without a state must know about the other replicas (docs/protocol.md rule 27). */
  readonly firstWrites: {
    /** The time of the highest ballot floor that a replica has reported in a promise. */
    peerFloor: Micros;
  };
  readonly uncommitted: UncommittedWrites;
  /** Manages the outcomes that keys retain for writes with an idempotency key (docs/protocol.md rule 20). */
  readonly retention: RetentionPolicy & {
    /** Must be called before such a write runs. */
    begin(opTime: Micros): OutcomeRecording;
    /** Returns the retained outcomes that a state derived from `base` starts from. */
    carriedOver(key: string, base: State): RetainedOutcomes | null;
    /** Stores a chosen state's outcomes in their records. `done` receives true if the key may forget them. */
    storeAll(key: string, ballot: Ballot, state: State | null, done: (isDone: boolean) => void): void;
    /** Called when a majority has accepted a state from this node. */
    chosen(key: string, ballot: Ballot, state: State): void;
  };
  /** The requests that wait for a transaction's lock. */
  readonly intents: {
    readonly hasWaiters: boolean;
    /** Makes a request wait for the intent that it found in the state with ballot `seenAt`. */
    add(key: string, intent: Intent, seenAt: Ballot, waiter: IntentWaiter): void;
    /** Called when the local replica accepts a new state. */
    changed(step: RecordStep): void;
    /** Lets the waiters of a key that has just been released go ahead of a new request. */
    resumeIfReleased(key: string): void;
    /** Ends the wait of the attempt's lock, if there is one. */
    cancelLock(key: string, attempt: AttemptId): void;
    recover(key: string, intent: Intent, done: () => void): void;
  };
  /** Starts timing a write for the live statistics. Returns undefined if the write is not sampled. */
  timed: (write: WriteToTime) => SampledWrite | undefined;
  /** Returns the timeout for one attempt, which grows with this node's in-flight load. */
  readonly attemptTimeoutMs: () => number;
  readonly counters: { ownerRounds: number; slowRounds: number };
}

export type ConsensusPath = 'owner' | 'first' | 'slow';

/** A write in its key's queue. */
export interface QueuedWrite {
  readonly pending: PendingRequest<MutateRequest>;
  /**
   * Whether the policy favours availability and has lowered the consistency level from ALL to a majority, because a
   * replica is unreachable.
   */
  readonly degraded: boolean;
  /** Whether an earlier attempt on this node may have applied the write. */
  readonly mayHaveApplied: boolean;
  /** The outcome that the owner path computed, if the write failed to get a majority there. */
  readonly ownerOutcome?: DecidedOutcome;
}

/** One execution of a write whose outcome its key retains. */
export interface OutcomeRecording {
  readonly recorder: string;
  /** Lets the key drop the outcome. Must be called at most once. */
  end(): void;
}

export interface IntentWaiter {
  readonly startedMs: number;
  readonly deadlineMs: number;
  readonly isWrite: boolean;
  /** Set if the request is a lock. */
  readonly lock?: Lock | undefined;
  /** Set on a lock with priority: the time of its attempt. It cancels younger attempts (rule T16). */
  readonly priorityTime?: Micros | undefined;
  /** Runs the request again. `mayBeStale` means that the local record still has the intent after a recovery. */
  resume(mayBeStale: boolean): void;
  timeOut(): void;
}

/** How often in-flight calls check their deadlines. */
const TICK_MS = 20;

/** An in-flight call that checks its deadlines periodically. */
export interface TickListener {
  tick(nowMs: number): void;
}

/** Drives the deadline checks of all in-flight calls from a single timer. */
export class CallsInProgress {
  #calls = new Set<TickListener>();
  #ticking = false;

  constructor(private readonly clock: Clock) {}

  begins(call: TickListener): void {
    this.#calls.add(call);
    if (!this.#ticking) this.#tick();
  }

  ends(call: TickListener): void {
    this.#calls.delete(call);
  }

  #tick(): void {
    this.#ticking = this.#calls.size > 0;
    if (!this.#ticking) return;
    this.clock.setTimer(TICK_MS, () => {
      const nowMs = this.clock.monotonicMs();
      for (const call of this.#calls) call.tick(nowMs);
      // Recreate the set: once it is in V8's old generation, it keeps short-lived calls from being collected cheaply.
      this.#calls = new Set(this.#calls);
      this.#tick();
    });
  }
}

/** Returns the bitmask, in ring order, of a key's unreachable replicas. */
export function unreachableMaskOf({ links, self }: CoordinatorContext, replicas: readonly string[]): number {
  let mask = 0;
  for (let i = 0; i < replicas.length; i += 1)
    if (replicas[i] !== self.node && !links.reachable(replicas[i]!)) mask |= 1 << i;
  return mask;
}

/** Whether docs/protocol.md rule 24 applies to the key. Reserved keys are written only by consensus. */
export function isOrderedByTime({ shapes }: CoordinatorContext, key: string): boolean {
  return shapes.ordersByTime && !isReservedKey(key);
}

export function reachesMajority(context: CoordinatorContext, replicas: readonly string[]): boolean {
  return replicas.length - countBits(unreachableMaskOf(context, replicas)) >= majority(replicas.length);
}

/**
 * Sends a message to a key's replicas, the local one first. Replicas whose link is down or full are reported as
 * `unreachable` immediately. `targets` selects some of `replicas`.
 */
export function sendToReplicas(
  context: CoordinatorContext,
  replicas: readonly string[],
  message: PeerMessage,
  sink: ReplySink,
  token: number,
  targets = replicas,
): void {
  const { self, replica, links, ring } = context;
  // A rebalance has moved the key. Fail this attempt, so that the request is retried on the new replicas.
  if (!ring.isAt(message.key, replicas)) return targets.forEach((id) => sink.onReply(token, id, UNREACHABLE));
  if (targets.includes(self.node)) replica.handle(message, sink, token);
  const others = targets.filter((id) => id !== self.node && links.canSend(id));
  links.request(others, message, sink, token);
  if (others.length + 1 >= targets.length && targets.includes(self.node)) return;
  for (const id of targets) if (id !== self.node && !others.includes(id)) sink.onReply(token, id, UNREACHABLE);
}

/**
 * Builds the Paxos accept message that copies an existing record to a replica (docs/protocol.md rule 16).
 * `skewEvidence` shows that the ballot already exists, so a future-dated record is not rejected for clock skew.
 */
export function buildRepairAccept(clock: Clock, key: string, ballot: Ballot, state: State): AcceptMessage {
  return { kind: 'accept', key, ballot, state, skewEvidence: skewEvidenceOf(ballot, clock.physicalMicros()) };
}

/** Returns the time since a request began. One that waited for nothing would still see its first, cached reading. */
export function serverMicros(clock: Clock, startedMs: number): Micros {
  if (clock.monotonicMs() === startedMs) clock.refresh?.();
  return Math.max(0, Math.round((clock.monotonicMs() - startedMs) * 1_000));
}
