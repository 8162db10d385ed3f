/** Commits or resolves a transaction, at most once (docs/protocol.md rules T5, T10 and T18). */
import { IDEMPOTENCY_LIFETIME_MS } from '../../core/defaults.js';
import {
  decodeIdempotencyRecord,
  encodeIdempotencyRecord,
  idempotencyRecordKey,
  idempotencyRecordPut,
  isIdempotencyRecordKey,
  TRANSACTION_TARGET,
  type IdempotencyRecord,
  type RecordedOutcome,
} from '../../core/idempotency/idempotency-record.js';
import { areOfDifferentUsers, isSameOperation, OTHER_USER_REPLY } from '../../core/access/operation-user.js';
import type { ReceiptShape } from '../../core/receipt.js';
import * as refusals from '../../core/requests/refusals.js';
import { maxBallot, NO_BALLOT } from '../../core/register/ballot.js';
import { isAddition } from '../../core/register/counter.js';
import type { LockWrite } from '../../core/register/intent.js';
import { KEEP_EXPIRY, makeOperation, type Operation } from '../../core/register/operation.js';
import { NO_VERSION } from '../../core/register/version.js';
import type { ErrorReply, MutateReply, MutateRequest, Reply } from '../../core/requests/request.js';
import { failedCheckReply, isMismatch, withSums } from '../../core/transaction/transaction-replies.js';
import type { ItemWrite, Transaction } from '../../core/register/transaction.js';
import { serverMicros } from '../requests/server-time.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { TransactionCallBase, type TransactionDeps } from './attempts.js';
import type { LockItem } from './lock-round.js';
import { RefusalCheck } from './refusal-check.js';
import type { Moves } from './running-commits.js';
import type { SlotOperation } from './slots.js';
import { transactionReceipt, readOnlyFinalReceipt, type StepReplies } from './transaction-receipt.js';
import type { FailedItemState } from './validation.js';

/**
 * The outcome that a committed transaction stores in its idempotency record. The record is written before the lock
 * replies show which guarantee was met, so a replay can claim only `quorum`.
 */
const APPLIED: RecordedOutcome = {
  applied: true,
  existed: null,
  version: NO_VERSION,
  guarantee: 'quorum',
  accepted: NO_BALLOT,
};
const NOT_APPLIED: RecordedOutcome = { ...APPLIED, applied: false };

export class CommitCall extends TransactionCallBase {
  readonly #transaction: Transaction;

  constructor(
    deps: TransactionDeps,
    pending: PendingRequest<MutateRequest>,
    slot: number,
    transaction: Transaction,
    private readonly moves?: Moves,
  ) {
    super(deps, pending, slot, lockItemsOf(pending.request, transaction), transaction.action === 'validate');
    this.#transaction = transaction;
  }

  start(): void {
    if (this.#transaction.action === 'resolve') this.#recordFailure(NOT_APPLIED, []);
    else this.attempt();
  }

  protected override attempt(): void {
    if (this.moves?.(this.hasAttempted) !== true) super.attempt();
    else this.fail(refusals.timeout('the commit moved to another coordinator, and did not end'));
  }

  protected decision(): SlotOperation {
    return this.#isDecidedByRecord ? this.deps.slots.newDecision(this.slot) : this.pending.request.operation;
  }

  protected onMismatch(index: number, found: FailedItemState): void {
    const { key, expect, write } = this.items[index]!;
    if (isIdempotencyRecordKey(key)) return this.#replayRecord();
    if (typeof found.counter !== 'string' || !isAddition(write)) return this.#onFailure(key, found);
    const counter = { key, expect, write: null };
    const items = this.#transaction.items.flatMap((item) =>
      item.key === key ? [counter] : item.expect === null ? [] : [{ ...item, write: null }],
    );
    // The counter's own check was evaluated together with the increment.
    if (items.length === 1) return this.#onFailure(key, found);
    new RefusalCheck(this.deps, this.pending, this.slot, {
      items,
      counter,
      increment: write,
      reason: found.counter,
      mayHaveCommitted: this.mayHaveCommitted,
      onFailure: (...failure) => this.#onFailure(...failure),
      onOutdated: () => this.attemptAfterConflict(),
    }).start();
  }

  protected onDecided(reply: MutateReply | (ErrorReply & refusals.ObservedKeyState), locks: StepReplies): void {
    // The client dates its next writes after this ballot, so that an LWW write does not lose to its own transaction.
    const accepted = locks.reduce((highest, lock) => maxBallot(highest, lock.accepted), reply.accepted);
    this.#answer(
      reply.kind === 'mutated' ? { ...APPLIED, accepted } : NOT_APPLIED,
      reply.receipt,
      locks,
      this.#isReplay(reply.receipt),
    );
  }

  protected onValidated(reads: StepReplies): void {
    this.#answer(APPLIED, readOnlyFinalReceipt(reads), reads, false);
  }

  /** Whether the idempotency record stores every outcome, so that the slot need not deduplicate the operation. */
  get #isDecidedByRecord(): boolean {
    return this.pending.request.idempotencyKey !== null && !this.#isRetriedByCaller;
  }

  get #isRetriedByCaller(): boolean {
    return this.#transaction.action === 'try' || this.#transaction.action === 'validate';
  }

  #isReplay({ replayed }: ReceiptShape): boolean {
    return replayed && !this.#isRetriedByCaller && !this.#isDecidedByRecord;
  }

  /** Reports a failed check or a refused increment, unless the idempotency key has committed, which may be its cause. */
  #onFailure(key: string, found: FailedItemState): void {
    const { existed, version, counter } = found;
    const incrementFailure = typeof counter === 'string' ? counter : undefined;
    const failedItem = this.#transaction.items.findIndex((item) => item.key === key);
    const record = (): void =>
      this.#recordFailure({ ...NOT_APPLIED, existed, version, failedItem, incrementFailure }, [found]);
    // A failure that creates the record finds an existing one by itself.
    if (this.pending.request.idempotencyKey === null || this.#isDecidedByRecord) record();
    else this.#replayRecord(record);
  }

  /** Keeps every other attempt from committing, or finds that one already has. */
  #recordFailure(outcome: RecordedOutcome, earlier: StepReplies): void {
    if (this.isReadOnly) return this.#answer(outcome, readOnlyFinalReceipt(earlier), earlier, false);
    const { slots, calls } = this.deps;
    const { request, deadlineMs } = this.pending;
    const { operation, idempotencyKey } = request;
    const retry = (reply: Reply): void => this.retry(reply as ErrorReply, () => this.#recordFailure(outcome, earlier));
    if (this.#isDecidedByRecord) {
      const key = idempotencyRecordKey(idempotencyKey!);
      const create = idempotencyRecordPut(recordOf(operation, outcome), 'absent');
      return calls.writeNew(key, makeOperation(calls.newId(key), 'consensus', create), deadlineMs, (reply) => {
        if (reply.kind === 'mutated') this.#answer(outcome, reply.receipt, earlier, false);
        else if (isMismatch(reply)) this.#replayRecord();
        else retry(reply);
      });
    }
    const onReply = (reply: Reply): void => {
      if (reply.kind === 'mutated') this.onDecided(reply, earlier);
      else if (isMismatch(reply)) this.#answer(outcome, reply.receipt, earlier, this.#isReplay(reply.receipt));
      else retry(reply);
    };
    if (this.#transaction.action === 'resolve') slots.lookUp(this.slot, operation, deadlineMs, onReply);
    else slots.fail(this.slot, operation, deadlineMs, onReply);
  }

  /** @param ifAbsent - given if the record is not known to exist */
  #replayRecord(ifAbsent?: () => void): void {
    const { request, deadlineMs } = this.pending;
    const { operation, idempotencyKey } = request;
    this.deps.calls.get(idempotencyRecordKey(idempotencyKey!), deadlineMs, (reply) => {
      if (reply.kind === 'error') {
        // If the record exists, a definite error would be wrong, because it may hold a commit.
        this.mayHaveCommitted ||= ifAbsent === undefined;
        return this.retry(reply, () => this.#replayRecord(ifAbsent));
      }
      // A record that was known to exist has just expired.
      if (reply.value === null) return ifAbsent === undefined ? this.start() : ifAbsent();
      const record = decodeIdempotencyRecord(reply.value);
      const isSame = this.#transaction.action === 'resolve' || record?.fingerprint === operation.fingerprint;
      if (record?.key !== TRANSACTION_TARGET || record.outcome === null || !isSame)
        return this.fail(refusals.opMismatch());
      if (areOfDifferentUsers(record.operation, operation.id)) return this.fail(OTHER_USER_REPLY);
      const isOwn = this.#isRetriedByCaller && isSameOperation(record.operation, operation.id);
      this.#answer(record.outcome, { ...reply.receipt, guarantee: record.outcome.guarantee }, [], !isOwn);
    });
  }

  #answer(outcome: RecordedOutcome, last: ReceiptShape, earlier: StepReplies, replayed: boolean): void {
    const { context } = this.deps;
    const { pending } = this;
    const { applied, version, existed, accepted, failedItem, incrementFailure } = outcome;
    const receipt = transactionReceipt(context, pending, { operation: 'put', last, earlier, replayed });
    const micros = serverMicros(context.clock, pending.startedMs);
    if (applied) {
      const reply = { kind: 'mutated', version, accepted, existed, receipt, serverMicros: micros } as const;
      // A replayed decision may be that of another attempt, whose locks computed other sums (rule T1).
      return pending.answer(last.replayed && !this.#isDecidedByRecord ? reply : withSums(reply, earlier));
    }
    const found = { version, existed: existed === true, accepted, receipt, serverMicros: micros };
    pending.answer(failedCheckReply(this.#transaction, failedItem, found, incrementFailure));
  }
}

/** The idempotency record comes first, because reserved keys sort before all others. */
function lockItemsOf({ operation, idempotencyKey }: MutateRequest, { action, items }: Transaction): LockItem[] {
  const expiry = (ttlMs: number): number =>
    ttlMs === 0 || ttlMs === KEEP_EXPIRY ? ttlMs : (operation.ttlStart ?? operation.id.time) + ttlMs * 1_000;
  const locks = items.map(({ key, expect, write }): LockItem => ({
    key,
    expect,
    write: write && lockWriteOf(write, expiry(write.ttlMs)),
  }));
  if (idempotencyKey === null) return locks;
  const value = encodeIdempotencyRecord(recordOf(operation, APPLIED));
  const write = { value, encoding: 'bytes', expiresAt: expiry(IDEMPOTENCY_LIFETIME_MS) } as const;
  return [
    { key: idempotencyRecordKey(idempotencyKey), expect: 'absent', write: action === 'validate' ? null : write },
    ...locks,
  ];
}

function lockWriteOf(write: ItemWrite, expiresAt: number): LockWrite {
  if (isAddition(write)) return { kind: write.kind, by: write.by, min: write.min, max: write.max, expiresAt };
  return { value: write.value, encoding: write.encoding, expiresAt };
}

function recordOf({ id, fingerprint }: Operation, outcome: RecordedOutcome): IdempotencyRecord {
  return { key: TRANSACTION_TARGET, fingerprint, operation: id, shared: true, outcome };
}
