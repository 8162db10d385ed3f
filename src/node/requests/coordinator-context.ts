/**
 * The components that a node's modules share. Only the files that assemble the node take the whole context. Each folder
 * selects the members that it uses in its own `context.ts`.
 */
import type { Ballot, Micros, ProcessId } from '../../core/register/ballot.js';
import type { BallotGenerator } from '../../core/register/hlc.js';
import type { ReceiptShapeCache } from '../../core/receipt.js';
import type { MutateRequest } from '../../core/requests/request.js';
import type { State } from '../../core/register/state.js';
import type { Ring } from '../../core/placement/ring.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { Random } from '../../ports/random.js';
import type { PeerLinks } from '../peers/peer-links.js';
import type { Replica } from '../replica/replica.js';
import type { SpacePolicy } from '../replica/space-policy.js';
import type { CallsInProgress } from './calls-in-progress.js';
import type { KeyQueue } from './key-queue.js';
import type { PendingRequest } from './pending-request.js';
import type { SampledWrite, WriteToTime } from './sampled-write.js';
import type { UncommittedWrites } from './uncommitted-writes.js';
import type { AttemptId, Intent, Lock } from '../../core/register/intent.js';
import type { RecordChange, RecordStep } from '../replica/record-watcher.js';
import type { RetentionPolicy } from '../../core/register/owner-path.js';
import type { RetainedOutcomes } from '../../core/register/retained-outcomes.js';
import type { Operation } from '../../core/register/operation.js';
import type { StoredHint } from '../../core/repair/hints.js';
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
  readonly queue: KeyQueue;
  /** The number of operations that a key's window holds (docs/protocol.md rule 13). */
  readonly windowSize: number;
  readonly mint: BallotGenerator;
  readonly shapes: ReceiptShapeCache;
  readonly log: Log;
  readonly calls: CallsInProgress;
  /** Chooses the path of each write (writes/write-paths.ts). */
  readonly writePaths: {
    /** Starts a new write. Returns false, without answering it, if too few replicas are reachable. */
    start(pending: PendingRequest<MutateRequest>): boolean;
    /** Starts a write at the head of its key's queue on a fast path, or returns `slow` for the caller to run it. */
    startQueued(write: QueuedWrite, isOnlyWrite: boolean): ConsensusPath;
  };
  /** The asynchronous writes that this node has stored and not finished (writes/write-backlog.ts). */
  readonly backlog: {
    readonly size: number;
    at(key: string): { readonly operation: Operation } | undefined;
    keys(): readonly string[];
    afterAttempt(key: string, timeoutMs: number, done: () => void): void;
    restore(hint: StoredHint): void;
    replaced(change: RecordChange): boolean;
  };
  /** What this node's claims depend on (docs/protocol.md rule 27). */
  readonly claims: {
    /** The time of the highest ballot floor that a replica has reported in a promise. */
    peerFloor: Micros;
    /** The monotonic time until which the local disk counts as too slow for claims. */
    pausedUntilMs: number;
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
    recover(key: string, intent: Pick<Intent, 'attempt'>, done: () => void): void;
  };
  /** Forwards a write whose key has got another coordinator meanwhile (rule 32e). */
  handover: {
    /** @param wasDelayed - whether the write has waited or been preempted on this node */
    hasMoved(pending: PendingRequest<MutateRequest>, wasDelayed: boolean): boolean;
    handOver(pending: PendingRequest<MutateRequest>): void;
  };
  /** Starts timing a write for the live statistics. Returns undefined if the write is not sampled. */
  sampleWrite: (write: WriteToTime) => SampledWrite | undefined;
  /** Returns the timeout for one attempt, which grows with this node's in-flight load. */
  readonly attemptTimeoutMs: () => number;
  readonly counters: { ownerRounds: number; slowRounds: number };
}

/** What a function needs to tell which peers are reachable and how far away they are. */
export type PeerContext = Pick<CoordinatorContext, 'self' | 'links'>;

/** What a batch of requests needs to send its messages and time them out. */
export type BatchContext = PeerContext &
  Pick<CoordinatorContext, 'clock' | 'ring' | 'replica' | 'calls' | 'attemptTimeoutMs'>;

/** What a two-phase consensus round needs. */
export type ConsensusContext = BatchContext &
  Pick<
    CoordinatorContext,
    | 'random'
    | 'mint'
    | 'shapes'
    | 'queue'
    | 'windowSize'
    | 'claims'
    | 'uncommitted'
    | 'retention'
    | 'sampleWrite'
    | 'counters'
  >;

export type ConsensusPath = 'owner' | 'claim' | 'slow';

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
  /** Waiters resume in this order. */
  readonly positionMs: number;
  readonly deadlineMs: number;
  readonly isWrite: boolean;
  /** Set if the request is a lock. */
  readonly lock?: Lock | undefined;
  /** Set on a lock with priority: its attempt. It cancels younger attempts (rule T16). */
  readonly priority?: AttemptId | undefined;
  /** Runs the request again. `mayBeStale` means that the local record still has the intent after a recovery. */
  resume(mayBeStale: boolean): void;
  timeOut(): void;
}
