/** The call that puts, deletes or increments one key. */
import { WRITE_RESTARTS_MAX } from '../../core/defaults.js';
import { operationsAfterRestarts } from '../../core/register/assigned-id.js';
import type { Micros } from '../../core/register/ballot.js';
import { FulcrumError } from '../../core/errors.js';
import { majority, requiredReplicas, type Level } from '../../core/level.js';
import { readsState, type Operation } from '../../core/register/operation.js';
import { formatHandle } from '../../core/register/operation-id.js';
import { servesWithoutMajority, type Policy } from '../../core/policy.js';
import type { Reply, Request } from '../../core/requests/request.js';
import { Call, type CallClass, type Waiter } from '../call.js';
import type { ClusterClock } from '../cluster-clock.js';
import { toMutateResult, type MutateResult } from '../results.js';
import { mutationName, type Write } from './writes.js';
import { newestTime } from './reply-timestamp.js';

const CALL_CLASS_BY_LEVEL: Readonly<Record<Level, CallClass>> = {
  ONE: 'write ONE',
  QUORUM: 'write QUORUM',
  ALL: 'write ALL',
};

export class MutateCall extends Call {
  readonly mutates = true;
  #operation: Operation | undefined;
  #restarts = 0;

  constructor(
    key: string,
    deadlineMs: number,
    private readonly write: Write,
    private readonly waiter: Waiter<MutateResult>,
  ) {
    const { mutation, level } = write;
    const bytes = key.length + (mutation.kind === 'put' ? mutation.value.length : 0);
    super(key, deadlineMs, bytes, null, CALL_CLASS_BY_LEVEL[level]);
  }

  override get isSafeToRepeat(): boolean {
    return this.write.idempotencyKey !== null;
  }

  override get expectsAbsent(): boolean {
    return this.write.mutation.expect === 'absent';
  }

  get operation(): string {
    return mutationName(this.write.mutation);
  }

  get level(): Level {
    return this.write.level;
  }

  /** Builds the write request. All retries carry the same operation ID, so the write is applied at most once. */
  request(timeoutMs: number, nowMs: number, clock: ClusterClock): Request {
    const { level, form, mutation, idempotencyKey, above, reservation } = this.write;
    const operation = this.#operation ?? this.#startOperation(clock.newOperation(this.key, form, mutation, nowMs));
    return { kind: 'mutate', key: this.key, level, operation, idempotencyKey, above, reservation, timeoutMs };
  }

  /** Saves a new operation for later retries, and returns the operation to send in the first attempt. */
  #startOperation(operation: Operation): Operation {
    const { first, later } = operationsAfterRestarts(this.isSafeToRepeat ? 0 : this.#restarts, operation);
    this.#operation = later;
    return first;
  }

  answer(reply: Reply): boolean {
    if (reply.kind !== 'mutated') return false;
    this.waiter.resolve(toMutateResult(this.key, reply), reply);
    return true;
  }

  fail(error: FulcrumError): void {
    this.waiter.reject(error.definite ? error : this.#withOperation(error));
  }

  /** Sets `error.operation`, which the caller can pass to `client.resolve` to learn the outcome. */
  #withOperation(error: FulcrumError): FulcrumError {
    const operation = this.write.idempotencyKey ?? (this.#operation && formatHandle(this.key, this.#operation));
    return new FulcrumError({ ...error.toJSON(), operation }, { cause: error.cause });
  }

  override discardOperation(): void {
    this.#operation = undefined;
  }

  override restartWithNewId(): boolean {
    if (this.#restarts === WRITE_RESTARTS_MAX) return false;
    this.#restarts += 1;
    this.tries -= 1;
    this.#operation = undefined;
    this.last = null;
    return true;
  }

  override newestTimeIn(reply: Reply): Micros {
    return reply.kind === 'mutated' ? newestTime(reply) : 0;
  }

  /** A write with a condition or an idempotency key needs a majority under every policy. */
  required(replicas: number, policy: Policy): number {
    const { level, mutation, idempotencyKey } = this.write;
    if (!servesWithoutMajority(policy)) return requiredReplicas(level, replicas);
    return !readsState(mutation) && idempotencyKey === null ? 1 : majority(replicas);
  }
}
