/** Performs the steps of an {@link IdempotentWrite} for one request, and answers the request by its deadline. */
import type { IdempotencyRecord, RecordedOutcome } from '../../core/idempotency/idempotency-record.js';
import { IdempotentWrite, type IdempotentWriteSources, type Step } from './idempotent-write.js';
import { needsNewOperationId } from '../../core/requests/idempotency-outcome.js';
import * as refusals from '../../core/requests/refusals.js';
import type { MutateRequest, Reply } from '../../core/requests/request.js';
import type { Kv } from '../../ports/kv.js';
import type { TickListener } from '../requests/calls-in-progress.js';
import type { OutcomeRecording } from '../requests/coordinator-context.js';
import type { IdempotencyContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { recordedReply } from '../writes/consensus-reply.js';
import type { DeferredOutcomes } from './deferred-outcomes.js';
import { IdempotencyRegister } from './idempotency-register.js';

/** The least time allowed for storing an attempt's result, even past the request's deadline. */
const REPORT_TIMEOUT_MS = 1_000;

export interface IdempotentCallDeps {
  readonly context: IdempotencyContext;
  readonly sources: IdempotentWriteSources;
  /** Executes an internal request, forwarding it if necessary. */
  readonly execute: Kv['execute'];
  readonly deferred: DeferredOutcomes;
  /** Receives the stored record, if it is known. */
  readonly onEnd: (idempotencyKey: string, stored: IdempotencyRecord | undefined) => void;
}

export class IdempotentCall implements TickListener {
  readonly #write: IdempotentWrite;
  readonly #register: IdempotencyRegister;
  /** The execution whose outcome this call is storing. */
  #recording: OutcomeRecording | undefined;
  /** The reply to send if the deadline passes while this call is queued or is storing its result. */
  #replyAtDeadline: Reply | undefined;
  /** Whether the reply was sent before the outcome was stored (docs/protocol.md rule 20j). */
  #isDeferred = false;

  constructor(
    private readonly deps: IdempotentCallDeps,
    private readonly pending: PendingRequest<MutateRequest>,
    private readonly idempotencyKey: string,
  ) {
    this.#write = new IdempotentWrite(pending.request, idempotencyKey, pending.deadlineMs, deps.sources);
    this.#register = new IdempotencyRegister(deps.context, deps.execute, idempotencyKey, pending.deadlineMs);
  }

  get isAnswered(): boolean {
    return this.pending.isAnswered;
  }

  start(): void {
    this.#stopTicking();
    this.#perform(this.#write.start(this.#nowMs));
  }

  /** Waits for {@link start} or {@link replay}, until the request's deadline. */
  wait(): void {
    this.#answerAtDeadline(refusals.outcomeUnknown('an earlier request with this opId is still in progress'));
  }

  /** Answers a waiting request from the record that another attempt has completed. */
  replay(record: IdempotencyRecord, outcome: RecordedOutcome): void {
    this.#stopTicking();
    this.pending.answer(this.#write.mismatch(record) ?? recordedReply(this.deps.context, this.pending, outcome));
  }

  tick(nowMs: number): void {
    const reply = this.#replyAtDeadline;
    if (reply === undefined || nowMs < this.pending.deadlineMs) return;
    this.#stopTicking();
    this.pending.answer(reply);
  }

  #perform(step: Step): void {
    if ('delayMs' in step && step.delayMs !== undefined) {
      this.deps.context.clock.setTimer(step.delayMs, () => this.#perform({ ...step, delayMs: undefined }));
      return;
    }
    switch (step.do) {
      case 'read':
        return this.#register.read(
          (record) => this.#perform(this.#write.onRead(record, this.#nowMs)),
          (reply) => this.#perform(this.#write.onReadFailed(reply)),
        );
      case 'write':
        return this.#register.write(step.record, (reply) => this.#perform(this.#write.onWritten(reply, this.#nowMs)));
      case 'execute':
        return this.#execute(step);
      case 'report':
        return this.#report(step);
      case 'replay':
        return this.#end(recordedReply(this.deps.context, this.pending, step.outcome), step.stored);
      case 'finish':
        return this.#end(step.reply, step.stored);
    }
  }

  #execute({ operationId: id }: Extract<Step, { do: 'execute' }>): void {
    const { context, deferred, execute } = this.deps;
    const { request } = this.pending;
    const { mutation, fingerprint } = request.operation;
    const recording = context.retention.begin(id.time);
    const retention = { idempotencyKey: this.idempotencyKey, recorder: recording.recorder };
    const operation = { id, form: 'consensus', mutation, fingerprint, retention } as const;
    deferred.flush();
    execute({ ...request, operation, timeoutMs: this.#timeLeftMs }, (reply) => {
      const step = this.#write.onExecuted(reply, this.#nowMs);
      if (needsNewOperationId(reply)) {
        recording.end();
        return this.#perform(step);
      }
      this.#recording = recording;
      if (!deferred.allows(request, reply)) return this.#perform(step);
      this.#isDeferred = true;
      deferred.add(() => this.#perform(step));
      this.pending.answer(reply);
    });
  }

  #report({ reply, change }: Extract<Step, { do: 'report' }>): void {
    if (this.#timeLeftMs < REPORT_TIMEOUT_MS) {
      this.#register.deadlineMs = this.#nowMs + REPORT_TIMEOUT_MS;
      this.#answerAtDeadline(reply);
    }
    this.#register.update(change, (stored) => this.#end(reply, stored));
  }

  #answerAtDeadline(reply: Reply): void {
    this.#replyAtDeadline = reply;
    this.deps.context.calls.begins(this);
  }

  #stopTicking(): void {
    if (this.#replyAtDeadline !== undefined) this.deps.context.calls.ends(this);
    this.#replyAtDeadline = undefined;
  }

  #end(reply: Reply, stored: IdempotencyRecord | undefined): void {
    this.#stopTicking();
    if (stored?.outcome != null) this.#recording?.end();
    if (this.#isDeferred) this.deps.deferred.ended();
    this.deps.onEnd(this.idempotencyKey, stored);
    this.pending.answer(reply);
  }

  get #nowMs(): number {
    return this.deps.context.clock.monotonicMs();
  }

  get #timeLeftMs(): number {
    return Math.max(0, this.pending.deadlineMs - this.#nowMs);
  }
}
