/**
 * Executes a write at most once per idempotency key (docs/protocol.md rule 20). It stores a record that maps the
 * idempotency key to an operation ID, runs the write under that ID, and saves the outcome in the record.
 */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import { CLOCK_BOUND_MS } from '../../core/defaults.js';
import { NO_BALLOT } from '../../core/register/ballot.js';
import {
  CREATOR_ATTEMPT,
  otherAttempts,
  type IdempotencyRecord,
  type RecordedOutcome,
} from '../../core/idempotency/idempotency-record.js';
import { outcomeToRecord, refusalAsUnknown } from '../../core/requests/idempotency-outcome.js';
import { isProbe } from '../../core/idempotency/user-scoped-id.js';
import { areOfDifferentUsers, isSameOperation, OTHER_USER_REPLY } from '../../core/access/operation-user.js';
import { hasTtl, isOutcomeLookup } from '../../core/register/operation.js';
import type { ErrorReply, MutateRequest, Reply } from '../../core/requests/request.js';
import type { Kv } from '../../ports/kv.js';
import { NO_VERSION } from '../../core/register/version.js';
import { IdempotencyRegister, isConflict } from './idempotency-register.js';
import type { PendingRequest } from '../requests/pending-request.js';
import * as refusals from '../../core/requests/refusals.js';
import { recordedReply } from '../writes/consensus-reply.js';
import type { CoordinatorContext, OutcomeRecording, TickListener } from '../requests/coordinator-context.js';
import type { DeferredOutcomes } from './deferred-outcomes.js';

/** How long after an operation's time its attempt is presumed to be in flight. */
const IN_FLIGHT_MS = 1_000;
/** How long an attempt that cannot run the operation waits for the other attempts to report. */
const REPORT_WAIT_MS = 2_000;
/** The least time allowed for storing an attempt's result, even past the request's deadline. */
const REPORT_TIMEOUT_MS = 1_000;
const POLL_MIN_MS = 4;
const POLL_MAX_MS = 100;
/** The most attempts that an idempotency record lists. Beyond that, its `shared` flag is set, which bounds its size. */
const ATTEMPTS_MAX = 16;

export interface IdempotentWriteDeps {
  readonly context: CoordinatorContext;
  /** Executes an internal request, forwarding it if necessary. */
  readonly execute: Kv['execute'];
  readonly deferred: DeferredOutcomes;
  /** Receives the stored record, if it is known. */
  readonly onEnd: (idempotencyKey: string, stored: IdempotencyRecord | undefined) => void;
}

export class IdempotentWrite implements TickListener {
  readonly #context: CoordinatorContext;
  readonly #deps: IdempotentWriteDeps;
  readonly #pending: PendingRequest<MutateRequest>;
  readonly #idempotencyKey: string;
  readonly #register: IdempotencyRegister;
  /** This attempt's id in the record. */
  #attempt: string | undefined;
  /** Whether no other attempt could have applied the write when this one last registered. */
  #isOnlyAttempt = true;
  /** The key's `windowFloor` in the last TOO_OLD reply, and when that reply arrived. */
  #windowFloor = 0;
  #tooOldAtMs = 0;
  /** An operation id that was never applied, unless the record has its outcome (rule 20g). */
  #renewableOperationId = NO_BALLOT;
  #polls = 0;
  /** Whether an execution of this attempt ended without telling if it had applied the write. */
  #mayHaveApplied = false;
  /** The execution whose outcome this attempt is storing. */
  #recording: OutcomeRecording | undefined;
  /** The reply to send if the deadline passes while this attempt is queued or is storing its result. */
  #replyAtDeadline: Reply | undefined;
  /** Whether the reply was sent before the outcome was stored (rule 20j). */
  #isDeferred = false;

  constructor(deps: IdempotentWriteDeps, pending: PendingRequest<MutateRequest>, idempotencyKey: string) {
    const { context, execute } = deps;
    this.#context = context;
    this.#deps = deps;
    this.#pending = pending;
    this.#idempotencyKey = idempotencyKey;
    this.#register = new IdempotencyRegister(context, execute, idempotencyKey, pending.deadlineMs);
  }

  get isAnswered(): boolean {
    return this.#pending.isAnswered;
  }

  start(): void {
    this.#stopTicking();
    if (this.#isLookup) this.#readClaim();
    else this.#claim();
  }

  /** Waits for {@link start} or {@link replay}, until the request's deadline. */
  wait(): void {
    this.#answerAtDeadline(refusals.outcomeUnknown('an earlier request with this opId is still in progress'));
  }

  /** Answers a waiting request from the record that another attempt has completed. */
  replay(claim: IdempotencyRecord, outcome: RecordedOutcome): void {
    this.#stopTicking();
    this.#pending.answer(this.#mismatch(claim) ?? this.#buildReplayReply(outcome));
  }

  tick(nowMs: number): void {
    const reply = this.#replyAtDeadline;
    if (reply === undefined || nowMs < this.#pending.deadlineMs) return;
    this.#stopTicking();
    this.#pending.answer(reply);
  }

  /** Whether the request only looks up the outcome of an earlier write. */
  get #isLookup(): boolean {
    return isOutcomeLookup(this.#pending.request.operation.mutation);
  }

  /** Returns the refusal if the record belongs to another user or another write. */
  #mismatch(claim: IdempotencyRecord): ErrorReply | undefined {
    const { request, key } = this.#pending;
    if (areOfDifferentUsers(claim.operation, request.operation.id)) return OTHER_USER_REPLY;
    if (claim.key !== key) return refusals.opOfOtherKey();
    const isSame = this.#isLookup || claim.fingerprint === request.operation.fingerprint;
    return isSame ? undefined : refusals.opMismatch();
  }

  #claim(): void {
    const { key, request } = this.#pending;
    const { id, fingerprint } = request.operation;
    const claim: IdempotencyRecord = { key, fingerprint, operation: id, shared: false, outcome: null };
    this.#register.write(claim, (reply) => {
      if (reply.kind !== 'mutated') return this.#afterRefusal(reply);
      this.#attempt = CREATOR_ATTEMPT;
      this.#execute(claim);
    });
  }

  /** Handles a failed write of the idempotency record: reads it after a conflict, and otherwise fails the request. */
  #afterRefusal(reply: Reply): void {
    if (isConflict(reply) && this.#timeLeft() > 0) this.#readClaim();
    else this.#fail(reply);
  }

  #readClaim(): void {
    this.#register.read(
      (claim) => {
        if (claim !== null) this.#handleExistingRecord(claim);
        else if (this.#isLookup) this.#claimAsNotApplied();
        else this.#claim();
      },
      (reply) => this.#fail(reply),
    );
  }

  /** Records an unused idempotency key as not applied, so that a delayed write with that key can never run. */
  #claimAsNotApplied(): void {
    const { key, request } = this.#pending;
    const { id, fingerprint } = request.operation;
    const outcome = {
      applied: false,
      existed: null,
      version: NO_VERSION,
      guarantee: 'quorum',
      accepted: NO_BALLOT,
    } as const;
    if (isProbe(key, this.#idempotencyKey)) return this.#end(this.#buildReplayReply(outcome));
    const claim = { key, fingerprint, operation: id, shared: true, outcome };
    this.#register.write(claim, (reply) => {
      if (reply.kind === 'mutated') this.#end(this.#buildReplayReply(outcome), claim);
      else this.#afterRefusal(reply);
    });
  }

  /** Takes the next step for an existing record, which is undefined if it is malformed. */
  #handleExistingRecord(claim: IdempotencyRecord | undefined): void {
    if (claim === undefined) return this.#end(refusals.opMismatch());
    const mismatch = this.#mismatch(claim);
    if (mismatch !== undefined) return this.#end(mismatch, claim);
    if (claim.outcome !== null) return this.#end(this.#buildReplayReply(claim.outcome), claim);
    const others = otherAttempts(claim, this.#attempt);
    this.#isOnlyAttempt = !claim.shared && others.length === 0;
    if (this.#isOnlyAttempt || isSameOperation(claim.operation, this.#renewableOperationId))
      this.#renewOperationId(claim);
    else if (claim.operation.time <= this.#windowFloor) this.#awaitOthers(claim, others);
    else if (this.#shouldWaitFor(claim)) this.#poll();
    else if (claim.shared) this.#execute(claim);
    else {
      const joined = { ...claim, attempts: [...others, this.#attemptId()], shared: others.length >= ATTEMPTS_MAX };
      this.#register.write(joined, (reply) => {
        if (reply.kind === 'mutated') this.#execute(joined);
        else this.#afterRefusal(reply);
      });
    }
  }

  #attemptId(): string {
    return (this.#attempt ??= this.#context.random.hex64());
  }

  /** Whether another attempt is probably in flight. Half of the timeout is kept for running the write here. */
  #shouldWaitFor({ operation }: IdempotencyRecord): boolean {
    const isRecent = this.#context.links.now() - operation.time < IN_FLIGHT_MS * 1_000;
    return isRecent && this.#timeLeft() > this.#pending.request.timeoutMs / 2;
  }

  /** Withdraws after TOO_OLD, and waits until the other attempts have stored an outcome or withdrawn too. */
  #awaitOthers(claim: IdempotencyRecord, others: readonly string[]): void {
    const waitedMs = this.#context.clock.monotonicMs() - this.#tooOldAtMs;
    if (!claim.shared && others.length < (claim.attempts?.length ?? 1))
      this.#register.write({ ...claim, attempts: others }, (reply) => {
        if (reply.kind === 'mutated') this.#poll();
        else this.#afterRefusal(reply);
      });
    else if (waitedMs < REPORT_WAIT_MS && this.#timeLeft() > 2 * POLL_MAX_MS) this.#poll();
    else
      this.#end(refusals.outcomeUnknown("the operation with this opId is older than the key's deduplication window"));
  }

  #poll(): void {
    const delayMs = exponentialBackoffMs(this.#polls++, POLL_MIN_MS, POLL_MAX_MS);
    this.#context.clock.setTimer(Math.min(delayMs, this.#timeLeft() / 4), () => this.#readClaim());
  }

  /**
   * Replaces an operation ID that no attempt has applied. A busy key's window can pass the new ID while the record is
   * being written, so the ID is dated after that write's expected end, and the operation waits until then.
   */
  #renewOperationId(claim: IdempotencyRecord): void {
    const { mint, clock, links } = this.#context;
    const leadMs = Math.min(1.5 * this.#register.lastWriteMs, CLOCK_BOUND_MS, this.#timeLeft() / 4);
    const dueMs = clock.monotonicMs() + leadMs;
    const now = Math.max(links.now(), this.#pending.request.operation.id.time, this.#windowFloor + 1);
    const id = mint.backdated(now + Math.round(leadMs * 1_000));
    // Keep the old ID's `node` field, because it identifies the user who owns the idempotency record (rule 20e).
    const operation = { ...id, node: claim.operation.node };
    const renewed = { ...claim, operation, attempts: [this.#attemptId()] };
    this.#register.write(renewed, (reply) => {
      if (reply.kind !== 'mutated') this.#afterRefusal(reply);
      else clock.setTimer(Math.max(0, dueMs - clock.monotonicMs()), () => this.#execute(renewed));
    });
  }

  #execute(claim: IdempotencyRecord): void {
    const { request } = this.#pending;
    const recording = this.#context.retention.begin(claim.operation.time);
    const retention = { idempotencyKey: this.#idempotencyKey, recorder: recording.recorder };
    const { id, mutation, fingerprint } = request.operation;
    // A TTL counts from the operation ID, which an earlier call has created (rule 20k).
    const prefersNewId = hasTtl(mutation) && claim.operation.time < id.time - IN_FLIGHT_MS * 1_000;
    const operation = {
      id: claim.operation,
      form: 'consensus',
      mutation,
      fingerprint,
      retention,
      prefersNewId,
    } as const;
    this.#deps.deferred.flush();
    this.#deps.execute({ ...request, operation, timeoutMs: this.#timeLeft() }, (reply) => {
      if (reply.kind === 'error' && (reply.error.code === 'TOO_OLD' || reply.renewAbove !== undefined)) {
        recording.end();
        return this.#onTooOld(claim, reply);
      }
      this.#recording = recording;
      if (!this.#deps.deferred.allows(request, reply)) return this.#record(claim, reply);
      this.#isDeferred = true;
      this.#deps.deferred.add(() => this.#record(claim, reply));
      this.#pending.answer(reply);
    });
  }

  #onTooOld(claim: IdempotencyRecord, { error, renewAbove }: ErrorReply): void {
    this.#windowFloor = renewAbove ?? error.floor ?? claim.operation.time;
    this.#tooOldAtMs = this.#context.clock.monotonicMs();
    if (renewAbove !== undefined) {
      this.#renewableOperationId = claim.operation;
      // An attempt that joined later may have stored the outcome, which the key has then dropped.
      this.#mayHaveApplied ||= !error.definite;
    }
    this.#handleExistingRecord(claim);
  }

  /** Stores the outcome in the idempotency record, or withdraws if this attempt applied nothing. */
  #record(claim: IdempotencyRecord, reply: Reply): void {
    const outcome = outcomeToRecord(reply);
    const { key, fingerprint, operation } = claim;
    if (outcome !== undefined)
      this.#updateRecordAndReply(reply, ({ shared }) => ({ key, fingerprint, operation, shared, outcome }));
    else if (reply.kind === 'error' && reply.error.definite) this.#withdraw(reply);
    else this.#end(reply);
  }

  /** Ends an attempt that could not read or write the record, and has applied nothing. */
  #fail(cause: Reply): void {
    this.#withdraw(this.#notExecutedError(cause));
  }

  #withdraw(refusal: ErrorReply): void {
    const reply = this.#isOnlyAttempt && !this.#mayHaveApplied ? refusal : refusalAsUnknown(refusal);
    if (this.#attempt === undefined) this.#end(reply);
    else this.#updateRecordAndReply(reply, (claim) => ({ ...claim, attempts: otherAttempts(claim, this.#attempt) }));
  }

  /** Changes the record, then replies if it has not yet. The reply is the same if the change fails. */
  #updateRecordAndReply(reply: Reply, change: (claim: IdempotencyRecord) => IdempotencyRecord): void {
    if (this.#timeLeft() < REPORT_TIMEOUT_MS) {
      this.#register.deadlineMs = this.#context.clock.monotonicMs() + REPORT_TIMEOUT_MS;
      this.#answerAtDeadline(reply);
    }
    this.#register.update(change, (stored) => this.#end(reply, stored));
  }

  #answerAtDeadline(reply: Reply): void {
    this.#replyAtDeadline = reply;
    this.#context.calls.begins(this);
  }

  #stopTicking(): void {
    if (this.#replyAtDeadline !== undefined) this.#context.calls.ends(this);
    this.#replyAtDeadline = undefined;
  }

  #end(reply: Reply, stored?: IdempotencyRecord): void {
    this.#stopTicking();
    if (stored?.outcome != null) this.#recording?.end();
    if (this.#isDeferred) this.#deps.deferred.ended();
    this.#deps.onEnd(this.#idempotencyKey, stored);
    this.#pending.answer(reply);
  }

  #buildReplayReply(outcome: RecordedOutcome): Reply {
    return recordedReply(this.#context, this.#pending, outcome);
  }

  /** Builds the error for an attempt that failed on the idempotency record, before it ran the write. */
  #notExecutedError(reply: Reply): ErrorReply {
    const cause = reply.kind === 'error' ? reply.error : undefined;
    return refusals.idempotencyKeyNotRegistered(this.#idempotencyKey, cause);
  }

  #timeLeft(): number {
    return Math.max(0, this.#pending.deadlineMs - this.#context.clock.monotonicMs());
  }
}
