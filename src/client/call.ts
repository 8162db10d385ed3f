/** The state of one SDK call and of its attempts. */
import type { Micros } from '../core/register/ballot.js';
import { OPERATION_LIFETIME_MS } from '../core/defaults.js';
import type { FulcrumError } from '../core/errors.js';
import type { Level } from '../core/level.js';
import type { Flow, Work } from '../core/limits/flow.js';
import { timeReserveMs } from '../core/limits/time-reserve.js';
import { KEY_COST, STEPS, type WorkKind } from '../core/limits/work-cost.js';
import type { Policy } from '../core/policy.js';
import type { TransactionItem } from '../core/register/transaction.js';
import type { ErrorReply, Reply, Request } from '../core/requests/request.js';
import type { AsyncContext } from '../ports/async-contexts.js';
import type { PipeRequest } from '../ports/pipe.js';
import type { ClusterClock } from './cluster-clock.js';
import type { NodeActivity } from './node-activity.js';
import { ListEntry } from './timer-wheel.js';
import type { CircuitBreaker, Lease } from './resilience/circuit-breaker.js';
import type { CallObserver } from './telemetry.js';
import type { TrafficClass } from './resilience/fair-queue.js';
import type { LoadScore } from './resilience/load-score.js';

/**
 * The life cycle of a call.
 * - `new`: not started.
 * - `throttled`: waiting for the client's rate limit.
 * - `queued`: queued because too many calls are in flight.
 * - `paced`: waiting for a node's rate limit.
 * - `inFlight`: an attempt is in flight.
 * - `backingOff`: backing off before a retry.
 * - `awaitingReply`: out of retries, but an attempt that timed out may still be answered.
 * - `ended`: the caller has received the result or error.
 */
type Phase = 'new' | 'throttled' | 'queued' | 'paced' | 'inFlight' | 'backingOff' | 'awaitingReply' | 'ended';

/** Receives the outcome of a call, exactly once. */
export interface Waiter<R> {
  /** `reply` is the wire reply from which `result` was built. */
  resolve(result: R, reply: Reply): void;
  reject(error: FulcrumError): void;
  /** True if the call belongs to a batch that has already started. */
  readonly continuesBatch?: boolean;
  /** True if a slow transfer may extend the call's deadline. */
  readonly isExtendable?: boolean;
  /** Receives the call just before it starts, or undefined for a transaction, whose deadline cannot move. */
  readonly started?: (call: Call | undefined) => void;
  /** The queue in which the call waits. Default: `application`. */
  readonly traffic?: TrafficClass;
  readonly steps?: Steps | undefined;
}

/** Shared by the requests of a call that has several steps, so that they queue as one piece of work. */
export interface Steps {
  /** The kind of the last step. */
  readonly kind: WorkKind;
  /** The timeout of the whole call. */
  readonly timeoutMs: number;
  hasStarted: boolean;
}

/** A channel that sends attempts to one node, with the client's view of that node's health. */
export interface AttemptChannel {
  readonly name: string;
  /** The address that the client dials, as host:port. */
  readonly address: string;
  readonly ready: boolean;
  /** True if the node has stopped responding to heartbeats. */
  readonly isSilent: boolean;
  readonly activity: NodeActivity;
  /** How long requests wait in the send queue and in the node's queue. */
  readonly queuedMs: number;
  /** When a slow transfer to or from this node last made progress. */
  readonly progressMs: number;
  readonly breaker: CircuitBreaker;
  readonly load: LoadScore;
  /** The time until which the node asked this client to back off. Until then, reads prefer other nodes. */
  heldUntilMs: number;
  /** Other nodes are preferred until this time, because this one had no quorum. -Infinity after it has recovered. */
  cutOffUntilMs: number;
  send(attempt: CallAttempt): void;
  /** Stops tracking the attempt; a late reply is ignored. */
  forget(attempt: CallAttempt): void;
}

/** Groups of calls with similar latency, used for metrics and hedge delays. */
export const CALL_CLASSES = [
  'get ONE',
  'get QUORUM',
  'get ALL',
  'write ONE',
  'write QUORUM',
  'write ALL',
  'list',
] as const;
export type CallClass = (typeof CALL_CLASSES)[number];

/** What the client's rate limit needs to know about a page of a scan. */
export interface PageUsage {
  /** Whether the page has values, which cost one token each. */
  readonly hasValues: boolean;
  /** The maximum number of items to request. The throttle may lower it. */
  limit: number;
  /** The tokens that the throttle took before the request was sent. */
  reservedTokens: number;
  /** The keys of the reply, once it has arrived. */
  keys: readonly string[];
}

/** The estimated memory overhead of a call, excluding its key and value. */
const CALL_OVERHEAD_BYTES = 512;

export abstract class Call extends ListEntry implements Work {
  phase: Phase = 'new';
  /** When the call was made, on the monotonic clock. */
  startedMs = 0;
  /** The callback that the `onCall` hook returned for this call. */
  observer: CallObserver | null = null;
  /** The caller's async context. Null unless the client has an `onCall` hook, the only code that could notice it. */
  context: AsyncContext | null = null;
  /** Attempts made so far, whether they were sent or not. */
  tries = 0;
  /** The attempts that were uploaded and not definitely refused. Each may have been applied, or may still be. */
  unresolved = 0;
  last: CallAttempt | null = null;
  /**
   * Whether a node has recorded an error for this call since the last attempt was sent. If so, the next request is
   * flagged as a retry.
   */
  hasCountedError = false;
  /** How far a slow transfer or the progress of a batch may extend the deadline. 0 if the deadline is fixed. */
  deadlineMaxMs = 0;
  /** The timeout that starts when a wait for a rate limit ends. 0 if such a wait counts against the deadline. */
  restartedTimeoutMs = 0;
  traffic: TrafficClass = 'application';
  /** Whether the call has waited for the client's or a node's rate limit. */
  wasRateLimited = false;
  /** Whether the call has been queued for a node's rate limit. */
  wasPaced = false;
  /** True if the call belongs to a batch that has already started, such as a later key of `getMany`. */
  continuesBatch = false;
  /** Whether the call had to wait in the client's queue, or for a circuit breaker, before it was sent. */
  wasQueued = false;
  steps: Steps | undefined = undefined;
  /** Set when the call enters admission control. */
  flow: Flow<Call> | undefined = undefined;
  cost = 0;
  isWaiting = false;
  isLaterStep = false;
  finishedBefore = 0;
  concurrency = 0;
  /** How many times the call was slow enough for a hedged (duplicate) request, whether or not one was sent. */
  hedges = 0;
  /** How many of this call's retries and hedged requests count against the client's limit on concurrent retries. */
  extra = 0;
  /** Whether the call may still wait, instead of failing, when the retry budget is exhausted. It may do so once. */
  mayWaitForBudget = true;
  /** The error of the call's last attempt, kept during the backoff before the next attempt. */
  failure: FulcrumError | null = null;
  /** True if the retry budget has not yet granted this call's next retry. */
  awaitsRetryBudget = false;
  /** The caller's abort signal, set while `Aborts` listens to it. */
  signal: AbortSignal | null = null;
  /** The index of `callClass` in {@link CALL_CLASSES}. */
  readonly classIndex: number;

  /** Whether the call can change stored data. */
  abstract readonly mutates: boolean;
  /** The operation's name, such as `get`, `put` or `compare-and-set`. */
  abstract readonly operation: string;
  /** The consistency level, or null for a key listing. */
  abstract readonly level: Level | null;

  protected constructor(
    readonly key: string,
    /** The call's deadline, on the monotonic clock. */
    public deadlineMs: number,
    /** The combined size of the key and value. */
    readonly payloadBytes: number,
    /** The node that must serve this call, or null if any node may. */
    readonly target: AttemptChannel | null,
    readonly callClass: CallClass,
  ) {
    super();
    this.classIndex = CALL_CLASSES.indexOf(callClass);
  }

  /** Whether the caller may repeat the call after an unknown outcome, as with an idempotency key. */
  get isSafeToRepeat(): boolean {
    return false;
  }

  /** Whether the key's primary serves the call, and may delay its reply for a reservation or a transaction's lock. */
  get waitsAtPrimary(): boolean {
    return false;
  }

  /** While other calls could use its turn, a later step keeps its reserve, whatever has used up its time. */
  get sendByMs(): number {
    const { flow, steps, deadlineMs } = this;
    if (steps === undefined || flow?.hasBacklog !== true || !this.mutates || this.unresolved > 0) return deadlineMs;
    return deadlineMs - timeReserveMs(steps.timeoutMs, flow.serviceMsOf(this));
  }

  /** The timeout of the whole call, of which this may be one step. */
  get timeoutMs(): number {
    return this.steps?.timeoutMs ?? this.deadlineMs - this.startedMs;
  }

  get kind(): WorkKind {
    return this.steps?.kind ?? (this.mutates ? 'write' : 'read');
  }

  get stepCount(): number {
    return STEPS[this.kind];
  }

  /** The work that the call causes, apart from its bytes. A read with a reservation only waits for another client. */
  get baseCost(): number {
    return this.waitsAtPrimary && this.operation === 'get' ? 0 : Math.max(1, this.keyCount) * KEY_COST[this.kind];
  }

  /** The items of a commit or snapshot. */
  get items(): readonly TransactionItem[] | undefined {
    return undefined;
  }

  /** The number of keys for which the client's rate limit charges. */
  get keyCount(): number {
    return 1;
  }

  /** The key that the `onCall` hook receives. */
  get reportedKey(): string {
    return this.key;
  }

  /** Null unless the call requests a page of a scan. */
  get page(): PageUsage | null {
    return null;
  }

  /** Whether the call is a write that requires its key to have no value. */
  get expectsAbsent(): boolean {
    return false;
  }

  /** Returns the key that a CONDITION_FAILED reply is about. */
  failedKey(_reply: ErrorReply): string | undefined {
    return this.key;
  }

  /** The code that error messages suggest for looking up an unknown outcome. Undefined means `client.resolve`. */
  get resolveCall(): string | undefined {
    return undefined;
  }

  /** Describes the call in messages, for example `put of "greeting"`. */
  get title(): string {
    return `${this.operation} of ${JSON.stringify(this.key)}`;
  }

  /** The approximate memory used by this call. */
  get bytes(): number {
    return CALL_OVERHEAD_BYTES + this.payloadBytes;
  }

  abstract request(timeoutMs: number, nowMs: number, clock: ClusterClock): Request;
  /** Delivers the reply to the caller. Returns false if the reply is of the wrong kind for this call. */
  abstract answer(reply: Reply): boolean;
  abstract fail(error: FulcrumError): void;
  /** Discards a write's operation ID, so that its retry gets a new one. Returns false if the call cannot do so. */
  restartWithNewId(): boolean {
    return false;
  }

  /** Gives the next attempt of a write a new operation ID. No earlier attempt may be unresolved. */
  discardOperation(): void {}

  /** Restarts the timeout after a wait for a rate limit. */
  restartTimeout(nowMs: number): void {
    this.deadlineMs = Math.max(this.deadlineMs, nowMs + this.restartedTimeoutMs);
    if (this.deadlineMaxMs > 0) this.deadlineMaxMs = nowMs + OPERATION_LIFETIME_MS;
  }

  /** Returns the newest timestamp in the reply, which later writes must exceed, or 0 if it has none. */
  newestTimeIn(_reply: Reply): Micros {
    return 0;
  }

  /** Returns the minimum number of replicas this call needs, given the replication factor and policy. */
  abstract required(replicas: number, policy: Policy): number;
}

/**
 * One request of a call to one node. It is tracked until the call ends, so a late reply can still complete the call.
 */
export class CallAttempt implements PipeRequest {
  /** The request ID, assigned by the connection. */
  id = 0;
  /** When the attempt joined the send queue, on the monotonic clock; 0 while it waits for its frame. */
  sentMs = 0;
  /** The circuit breaker's permit for this attempt, or null once the outcome has been reported. */
  lease: Lease | null = null;
  /** True if the attempt was sent while another attempt of the call was in flight. */
  isHedge = false;
  /** True once the attempt was answered or its connection was lost. */
  hasEnded = false;
  /** How long the client waits for a node that shows no sign of work. Set when the attempt is sent. */
  waitLimitMs = 0;

  constructor(
    readonly call: Call,
    readonly channel: AttemptChannel,
    /** Its timeout is shortened when the attempt is uploaded. */
    public request: Request & { timeoutMs: number },
    readonly previous: CallAttempt | null,
    readonly beganMs: number,
  ) {}
}

/** Returns whether the attempt is pending: it has not been answered, lost or timed out. */
export function isPending(attempt: CallAttempt): boolean {
  return attempt.lease !== null;
}

/** Returns whether any attempt of the call is pending. */
export function hasPendingAttempt(call: Call): boolean {
  for (let attempt = call.last; attempt !== null; attempt = attempt.previous) if (isPending(attempt)) return true;
  return false;
}

/** Returns whether an attempt that has timed out may still be answered, because its node is responsive. */
export function mayAnswerLate(call: Call): boolean {
  for (let attempt = call.last; attempt !== null; attempt = attempt.previous)
    if (!attempt.hasEnded && !attempt.channel.isSilent) return true;
  return false;
}

/** Returns the earliest time at which an in-flight attempt of the call times out. */
export function earliestTimeoutMs(call: Call): number {
  let dueMs = Infinity;
  for (let attempt = call.last; attempt !== null; attempt = attempt.previous) {
    if (isPending(attempt) && attempt.sentMs > 0) dueMs = Math.min(dueMs, attempt.sentMs + attempt.waitLimitMs);
  }
  return dueMs;
}

/** Returns when the call's oldest in-flight attempt was sent. */
export function oldestSentMs(call: Call): number {
  let sentMs = Infinity;
  for (let attempt = call.last; attempt !== null; attempt = attempt.previous) {
    if (isPending(attempt) && attempt.sentMs > 0) sentMs = Math.min(sentMs, attempt.sentMs);
  }
  return sentMs;
}

/** The callbacks through which a connection reports the progress of attempts. */
export interface AttemptListener {
  /** Called when the attempt joins the send queue, in a batch of `calls` requests with `bytes` of large values. */
  sent(attempt: CallAttempt, calls: number, bytes: number): void;
  /** Called when the attempt is written to the stream, from which it cannot be taken back. */
  uploading(attempt: CallAttempt, nowMs: number): void;
  /** Called when the attempt is discarded before that, because its time is up or it is no longer needed. */
  expired(attempt: CallAttempt): void;
  replied(attempt: CallAttempt, reply: Reply): void;
  /**
   * The connection closed before a reply arrived. If `sent` is false, the node never received the attempt. `wasStale`
   * means that the connection may have died earlier, during a long pause of this process.
   */
  lost(attempt: CallAttempt, sent: boolean, reason: Error, wasStale: boolean): void;
}
