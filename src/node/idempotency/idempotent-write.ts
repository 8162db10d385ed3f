/**
 * One attempt to execute a write at most once per idempotency key (docs/protocol.md rule 20). The attempt stores a
 * record that maps the idempotency key to an operation ID, runs the write under that ID, and saves the outcome in the
 * record. It is a state machine that takes replies and returns the next action, without doing I/O.
 */
import { areOfDifferentUsers, isSameOperation, OTHER_USER_REPLY } from '../../core/access/operation-user.js';
import { CLOCK_BOUND_MS } from '../../core/defaults.js';
import { NO_BALLOT, type Ballot, type Micros } from '../../core/register/ballot.js';
import { isOutcomeLookup } from '../../core/register/operation.js';
import { NO_VERSION } from '../../core/register/version.js';
import {
  isConflict,
  needsNewOperationId,
  outcomeToRecord,
  refusalAsUnknown,
} from '../../core/requests/idempotency-outcome.js';
import * as refusals from '../../core/requests/refusals.js';
import type { ErrorReply, MutateRequest, Reply } from '../../core/requests/request.js';
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import {
  CREATOR_ATTEMPT,
  otherAttempts,
  type IdempotencyRecord,
  type RecordedOutcome,
} from '../../core/idempotency/idempotency-record.js';
import { isProbe } from '../../core/idempotency/user-scoped-id.js';

/** How long after an operation's time its attempt is presumed to be in flight. */
const IN_FLIGHT_MS = 1_000;
/** How long an attempt that cannot run the operation waits for the other attempts to report. */
const REPORT_WAIT_MS = 2_000;
const POLL_MIN_MS = 4;
const POLL_MAX_MS = 100;
/** The most attempts that an idempotency record lists. Beyond that, its `shared` flag is set, which bounds its size. */
const ATTEMPTS_MAX = 16;

const NOT_APPLIED: RecordedOutcome = {
  applied: false,
  existed: null,
  version: NO_VERSION,
  guarantee: 'quorum',
  accepted: NO_BALLOT,
};

/** The sources of cluster time, of unique IDs and of the state of nodes. */
export interface IdempotentWriteSources {
  clusterTime(): Micros;
  newAttemptId(): string;
  newOperationId(time: Micros): Ballot;
  /** Whether the key's primary is set aside, so that an attempt there is not worth waiting for. */
  hasSlowPrimary(key: string): boolean;
}

/** An action that the attempt returns for idempotent-call.ts to perform. */
export type Step =
  /** Read the record, after `delayMs` if it is set. Then call `onRead` or `onReadFailed`. */
  | { readonly do: 'read'; readonly delayMs?: number }
  /** Replace the version of the record that was seen last. Then call `onWritten`. */
  | { readonly do: 'write'; readonly record: IdempotencyRecord }
  /** Run the write under `operationId`, after `delayMs` if it is set. Then call `onExecuted`. */
  | { readonly do: 'execute'; readonly operationId: Ballot; readonly delayMs?: number }
  /** Apply `change` to the record unless it has an outcome, then send `reply`, even if the change failed. */
  | { readonly do: 'report'; readonly reply: Reply; readonly change: (record: IdempotencyRecord) => IdempotencyRecord }
  /** Reply with an outcome that no execution of this attempt produced. `stored` is the record, if there is one. */
  | { readonly do: 'replay'; readonly outcome: RecordedOutcome; readonly stored?: IdempotencyRecord }
  | { readonly do: 'finish'; readonly reply: Reply; readonly stored?: IdempotencyRecord };

/** Why the attempt writes the record. */
type RecordChange =
  /** No record exists. */
  | { readonly kind: 'create' }
  /** A look-up found no record, and stores one that keeps a delayed write from running. */
  | { readonly kind: 'close' }
  /** The attempt lists itself before it runs the operation of another attempt. */
  | { readonly kind: 'join' }
  /** The attempt replaces an operation ID that was never applied. The new ID may be used from `dueMs`. */
  | { readonly kind: 'renew'; readonly dueMs: number }
  /** The attempt removes itself from the list, because it can no longer run the operation. */
  | { readonly kind: 'withdraw' };

type Phase =
  | { readonly is: 'idle' | 'reading' | 'finished' }
  | {
      readonly is: 'writing';
      readonly change: RecordChange;
      readonly record: IdempotencyRecord;
      readonly startedMs: number;
    }
  | { readonly is: 'executing'; readonly record: IdempotencyRecord };

/** What the key's refusals of an operation ID have shown. */
interface RefusedId {
  /** The key refuses operation times up to this one. */
  readonly windowFloor: Micros;
  /** When the last refusal arrived. */
  readonly atMs: number;
  /** An operation ID that was never applied, unless the record has its outcome (rule 20g). */
  readonly renewableId: Ballot;
  /** Whether an execution of this attempt ended without telling if it had applied the write. */
  readonly mayHaveApplied: boolean;
}

const IDLE: Phase = { is: 'idle' };
const READING: Phase = { is: 'reading' };
const FINISHED: Phase = { is: 'finished' };
const NO_REFUSED_ID: RefusedId = { windowFloor: 0, atMs: 0, renewableId: NO_BALLOT, mayHaveApplied: false };

/** All `nowMs` and `deadlineMs` values are on the monotonic clock. */
export class IdempotentWrite {
  #phase = IDLE;
  /** This attempt's ID in the record, once it has tried to list itself. */
  #attemptId: string | undefined;
  /** Whether no other attempt could have applied the write, according to the record that was examined last. */
  #isOnlyAttempt = true;
  #refused = NO_REFUSED_ID;
  #pollCount = 0;
  /** How long the last successful write of the record took. */
  #lastWriteMs = 0;

  constructor(
    private readonly request: MutateRequest,
    private readonly idempotencyKey: string,
    private readonly deadlineMs: number,
    private readonly sources: IdempotentWriteSources,
  ) {}

  start(nowMs: number): Step {
    return this.#isLookup ? this.#read() : this.#create(nowMs);
  }

  /** Returns the refusal if the record belongs to another user or another write. */
  mismatch(record: IdempotencyRecord): ErrorReply | undefined {
    const { key, operation } = this.request;
    if (areOfDifferentUsers(record.operation, operation.id)) return OTHER_USER_REPLY;
    if (record.key !== key) return refusals.opOfOtherKey();
    return this.#isLookup || record.fingerprint === operation.fingerprint ? undefined : refusals.opMismatch();
  }

  /** `record` is null if there is no record, and undefined if the record is malformed. */
  onRead(record: IdempotencyRecord | null | undefined, nowMs: number): Step {
    this.#expectPhase('reading');
    if (record === undefined) return this.#end({ do: 'finish', reply: refusals.opMismatch() });
    if (record !== null) return this.#examine(record, nowMs);
    return this.#isLookup ? this.#close(nowMs) : this.#create(nowMs);
  }

  onReadFailed(reply: Reply): Step {
    this.#expectPhase('reading');
    return this.#failOnRecord(reply);
  }

  onWritten(reply: Reply, nowMs: number): Step {
    const { change, record, startedMs } = this.#expectPhase('writing');
    if (reply.kind !== 'mutated')
      return isConflict(reply) && this.#timeLeftMs(nowMs) > 0 ? this.#read() : this.#failOnRecord(reply);
    this.#lastWriteMs = nowMs - startedMs;
    switch (change.kind) {
      case 'create':
        this.#attemptId = CREATOR_ATTEMPT;
        return this.#execute(record);
      case 'close':
        return this.#end({ do: 'replay', outcome: NOT_APPLIED, stored: record });
      case 'join':
        return this.#execute(record);
      case 'renew':
        return this.#execute(record, Math.max(0, change.dueMs - nowMs));
      case 'withdraw':
        return this.#poll(nowMs);
    }
  }

  /** Stores the outcome in the record, or withdraws if this attempt applied nothing. */
  onExecuted(reply: Reply, nowMs: number): Step {
    const { record } = this.#expectPhase('executing');
    if (reply.kind === 'error' && needsNewOperationId(reply)) return this.#onIdRefused(record, reply, nowMs);
    const outcome = outcomeToRecord(reply);
    const { key, fingerprint, operation } = record;
    if (outcome !== undefined)
      return this.#end({
        do: 'report',
        reply,
        change: ({ shared }) => ({ key, fingerprint, operation, shared, outcome }),
      });
    return reply.kind === 'error' && reply.error.definite ? this.#refuse(reply) : this.#end({ do: 'finish', reply });
  }

  /** Whether the request only looks up the outcome of an earlier write. */
  get #isLookup(): boolean {
    return isOutcomeLookup(this.request.operation.mutation);
  }

  #create(nowMs: number): Step {
    const { key, operation } = this.request;
    const record = { key, fingerprint: operation.fingerprint, operation: operation.id, shared: false, outcome: null };
    return this.#write({ kind: 'create' }, record, nowMs);
  }

  #close(nowMs: number): Step {
    const { key, operation } = this.request;
    if (isProbe(key, this.idempotencyKey)) return this.#end({ do: 'replay', outcome: NOT_APPLIED });
    const { id, fingerprint } = operation;
    return this.#write(
      { kind: 'close' },
      { key, fingerprint, operation: id, shared: true, outcome: NOT_APPLIED },
      nowMs,
    );
  }

  /** Chooses the next step for an existing record. */
  #examine(record: IdempotencyRecord, nowMs: number): Step {
    const mismatch = this.mismatch(record);
    if (mismatch !== undefined) return this.#end({ do: 'finish', reply: mismatch, stored: record });
    if (record.outcome !== null) return this.#end({ do: 'replay', outcome: record.outcome, stored: record });
    const others = otherAttempts(record, this.#attemptId);
    this.#isOnlyAttempt = !record.shared && others.length === 0;
    const { renewableId, windowFloor } = this.#refused;
    if (this.#isOnlyAttempt || isSameOperation(record.operation, renewableId)) return this.#renew(record, nowMs);
    if (record.operation.time <= windowFloor) return this.#awaitOthers(record, others, nowMs);
    if (this.#isOtherAttemptInFlight(record, nowMs)) return this.#poll(nowMs);
    if (record.shared) return this.#execute(record);
    const joined = { ...record, attempts: [...others, this.#ownId()], shared: others.length >= ATTEMPTS_MAX };
    return this.#write({ kind: 'join' }, joined, nowMs);
  }

  /** Whether to wait for an attempt that is probably in flight. Half of the timeout is kept for running the write. */
  #isOtherAttemptInFlight({ key, operation }: IdempotencyRecord, nowMs: number): boolean {
    if (this.sources.hasSlowPrimary(key)) return false;
    const isRecent = Math.abs(this.sources.clusterTime() - operation.time) < IN_FLIGHT_MS * 1_000;
    return isRecent && this.#timeLeftMs(nowMs) > this.request.timeoutMs / 2;
  }

  /** Withdraws after TOO_OLD, and waits until the other attempts have stored an outcome or withdrawn too. */
  #awaitOthers(record: IdempotencyRecord, others: readonly string[], nowMs: number): Step {
    const isListed = others.length < (record.attempts?.length ?? 1);
    if (!record.shared && isListed) return this.#write({ kind: 'withdraw' }, { ...record, attempts: others }, nowMs);
    const waitedMs = nowMs - this.#refused.atMs;
    if (waitedMs < REPORT_WAIT_MS && this.#timeLeftMs(nowMs) > 2 * POLL_MAX_MS) return this.#poll(nowMs);
    const reply = refusals.outcomeUnknown("the operation with this opId is older than the key's deduplication window");
    return this.#end({ do: 'finish', reply });
  }

  /**
   * Replaces an operation ID that no attempt has applied. A busy key's window can pass the new ID while the record is
   * being written, so the ID is dated after that write's expected end, and the operation waits until then.
   */
  #renew(record: IdempotencyRecord, nowMs: number): Step {
    const leadMs = Math.min(1.5 * this.#lastWriteMs, CLOCK_BOUND_MS, this.#timeLeftMs(nowMs) / 4);
    const time = Math.max(this.sources.clusterTime(), this.request.operation.id.time, this.#refused.windowFloor + 1);
    const id = this.sources.newOperationId(time + Math.round(leadMs * 1_000));
    // Keep the old ID's `node` field, because it identifies the user who owns the idempotency record (rule 20e).
    const renewed = { ...record, operation: { ...id, node: record.operation.node }, attempts: [this.#ownId()] };
    return this.#write({ kind: 'renew', dueMs: nowMs + leadMs }, renewed, nowMs);
  }

  #onIdRefused(record: IdempotencyRecord, { error, renewAbove }: ErrorReply, nowMs: number): Step {
    const { renewableId, mayHaveApplied } = this.#refused;
    const isRenewable = renewAbove !== undefined;
    this.#refused = {
      windowFloor: renewAbove ?? error.floor ?? record.operation.time,
      atMs: nowMs,
      renewableId: isRenewable ? record.operation : renewableId,
      // An attempt that joined later may have stored the outcome, which the key has then dropped.
      mayHaveApplied: mayHaveApplied || (isRenewable && !error.definite),
    };
    return this.#examine(record, nowMs);
  }

  /** Ends an attempt that could not read or write the record, before it ran the write. */
  #failOnRecord(reply: Reply): Step {
    const cause = reply.kind === 'error' ? reply.error : undefined;
    return this.#refuse(refusals.idempotencyKeyNotRegistered(this.idempotencyKey, cause));
  }

  /** Withdraws from the record. The refusal stays definite only if no attempt can have applied the write. */
  #refuse(refusal: ErrorReply): Step {
    const reply = this.#isOnlyAttempt && !this.#refused.mayHaveApplied ? refusal : refusalAsUnknown(refusal);
    const id = this.#attemptId;
    if (id === undefined) return this.#end({ do: 'finish', reply });
    return this.#end({ do: 'report', reply, change: (record) => ({ ...record, attempts: otherAttempts(record, id) }) });
  }

  #read(): Step {
    this.#phase = READING;
    return { do: 'read' };
  }

  #poll(nowMs: number): Step {
    this.#phase = READING;
    const backoffMs = exponentialBackoffMs(this.#pollCount++, POLL_MIN_MS, POLL_MAX_MS);
    return { do: 'read', delayMs: Math.min(backoffMs, this.#timeLeftMs(nowMs) / 4) };
  }

  #write(change: RecordChange, record: IdempotencyRecord, nowMs: number): Step {
    this.#phase = { is: 'writing', change, record, startedMs: nowMs };
    return { do: 'write', record };
  }

  #execute(record: IdempotencyRecord, delayMs?: number): Step {
    this.#phase = { is: 'executing', record };
    return { do: 'execute', operationId: record.operation, delayMs };
  }

  #end(step: Extract<Step, { do: 'report' | 'replay' | 'finish' }>): Step {
    this.#phase = FINISHED;
    return step;
  }

  #expectPhase<Name extends Phase['is']>(name: Name): Phase & { readonly is: Name } {
    if (this.#phase.is !== name) throw new Error(`the idempotent write is ${this.#phase.is}, not ${name}`);
    return this.#phase as Phase & { readonly is: Name };
  }

  #ownId(): string {
    return (this.#attemptId ??= this.sources.newAttemptId());
  }

  #timeLeftMs(nowMs: number): number {
    return Math.max(0, this.deadlineMs - nowMs);
  }
}
