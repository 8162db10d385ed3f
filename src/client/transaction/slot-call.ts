import { WRITE_RESTARTS_MAX } from '../../core/defaults.js';
import { FulcrumError, retryableRefusal } from '../../core/errors.js';
import { majority } from '../../core/level.js';
import type { WorkKind } from '../../core/limits/work-cost.js';
import { makeOperation, type Operation } from '../../core/register/operation.js';
import type { TransactionItem } from '../../core/register/transaction.js';
import type { ErrorReply, Reply, Request } from '../../core/requests/request.js';
import { slotKey } from '../../core/transaction/slot.js';
import { formatTransactionHandle } from '../../core/transaction/transaction-handle.js';
import { failedKeyOf } from '../../core/transaction/transaction-replies.js';
import { transactionBytes } from '../../core/register/transaction.js';
import { Call } from '../call.js';
import type { ClusterClock } from '../cluster-clock.js';
import type { TransactionRequest, TransactionWaiter } from '../calls/dispatch.js';
import type { Micros } from '../../core/register/ballot.js';
import { newestTimeOf } from '../calls/reply-timestamp.js';

/** Sends a commit, a snapshot or a look-up to a replica of its slot. */
export class SlotCall extends Call {
  readonly mutates: boolean;
  readonly operation: string;
  readonly level = 'QUORUM';
  #operation: Operation | undefined;
  #restarts = 0;

  constructor(
    private readonly asked: TransactionRequest,
    deadlineMs: number,
    private readonly waiter: TransactionWaiter,
  ) {
    const { action } = asked.transaction;
    const mutates = action !== 'snapshot' && action !== 'validate';
    const callClass = mutates ? 'write QUORUM' : 'get QUORUM';
    super(slotKey(asked.slot), deadlineMs, transactionBytes(asked.transaction), null, callClass);
    this.mutates = mutates;
    this.operation = action === 'snapshot' || action === 'resolve' ? action : 'transaction';
    if (action === 'resolve') this.traffic = 'outcome';
  }

  override get isSafeToRepeat(): boolean {
    return this.asked.idempotencyKey !== null || this.asked.id !== undefined;
  }

  override get waitsAtPrimary(): boolean {
    return true;
  }

  override get kind(): WorkKind {
    return 'commit';
  }

  override get items(): readonly TransactionItem[] {
    return this.asked.transaction.items;
  }

  override get keyCount(): number {
    return this.items.length;
  }

  override get reportedKey(): string {
    return this.items[0]?.key ?? '';
  }

  override get title(): string {
    const { items } = this;
    if (items.length === 0) return this.operation;
    const others = items.length > 1 ? ` and ${items.length - 1} more` : '';
    return `${this.operation} of ${JSON.stringify(items[0]!.key)}${others}`;
  }

  override get resolveCall(): string {
    return 'client.resolveTransaction(error.operation)';
  }

  override failedKey(reply: ErrorReply): string | undefined {
    return failedKeyOf(this.asked.transaction, reply);
  }

  request(timeoutMs: number, nowMs: number, clock: ClusterClock): Request {
    const { transaction, idempotencyKey, id, hasFirstReads } = this.asked;
    const operation = (this.#operation ??=
      id === undefined
        ? clock.newOperation(this.key, 'consensus', transaction, nowMs)
        : makeOperation(id, 'consensus', transaction));
    const request = { kind: 'mutate', key: this.key, level: this.level, operation, idempotencyKey, timeoutMs } as const;
    return hasFirstReads === true ? { ...request, hasFirstReads } : request;
  }

  answer(reply: Reply): boolean {
    if (reply.kind !== (this.operation === 'snapshot' ? 'snapshot' : 'mutated')) return false;
    this.waiter.resolve(reply);
    return true;
  }

  fail(error: FulcrumError): void {
    if (error.definite) return this.waiter.reject(error);
    if (!this.mutates) {
      const message = `the reads of the ${this.title} were not confirmed. Nothing was written by this call; try again`;
      return this.waiter.reject(retryableRefusal('TIMEOUT', message));
    }
    const { idempotencyKey, slot } = this.asked;
    const operation = idempotencyKey ?? (this.#operation && formatTransactionHandle({ slot, id: this.#operation.id }));
    this.waiter.reject(new FulcrumError({ ...error.toJSON(), operation }, { cause: error.cause }));
  }

  override newestTimeIn(reply: Reply): Micros {
    return newestTimeOf(reply);
  }

  override discardOperation(): void {
    this.#operation = undefined;
  }

  override restartWithNewId(): boolean {
    if (this.asked.id !== undefined || this.#restarts === WRITE_RESTARTS_MAX) return false;
    this.#restarts += 1;
    this.tries -= 1;
    this.#operation = undefined;
    this.last = null;
    return true;
  }

  required(replicas: number): number {
    return majority(replicas);
  }
}
