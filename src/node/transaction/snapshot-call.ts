/** Reads several keys at one instant (docs/protocol.md rule T11). */
import { countedBytes } from '../../core/limits/key-value-limits.js';
import type { ReceiptShape } from '../../core/receipt.js';
import * as refusals from '../../core/requests/refusals.js';
import { NO_VERSION, sameVersion } from '../../core/register/version.js';
import type { ErrorReply, MutateReply, MutateRequest, ValueReply } from '../../core/requests/request.js';
import { valuesProblem } from '../../core/requests/transaction-limits.js';
import { snapshotReply } from '../../core/transaction/transaction-replies.js';
import type { Transaction } from '../../core/register/transaction.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import { serverMicros } from '../requests/server-time.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { TransactionCallBase, type TransactionDeps } from './attempts.js';
import type { LockItem } from './lock-round.js';
import type { SlotOperation } from './slots.js';
import { transactionReceipt, readOnlyFinalReceipt, type StepReplies } from './transaction-receipt.js';
import { READS_IN_FLIGHT_MAX } from './validation.js';

export class SnapshotCall extends TransactionCallBase {
  /** The latest read of each key. */
  readonly #reads = new Map<string, ValueReply>();
  #bytes = 0;

  constructor(deps: TransactionDeps, pending: PendingRequest<MutateRequest>, slot: number, { items }: Transaction) {
    const unchecked = items.map(({ key }) => ({ key, expect: null, write: null }));
    super(deps, pending, slot, unchecked, true);
  }

  start(): void {
    this.attempt();
  }

  /** Each attempt is a new operation, so that only its own commit can confirm its locks. */
  protected decision(): SlotOperation {
    return this.deps.slots.newDecision(this.slot);
  }

  /** Keeps the value, within the limit on a snapshot's size. */
  protected override read(item: LockItem, waits: boolean, done: (reply: ValueReply | ErrorReply) => void): void {
    this.#forget(item.key);
    super.read(item, waits, (reply) => {
      if (reply.kind === 'error') return done(reply);
      const problem = valuesProblem('snapshot', this.#bytes + bytesOf(reply));
      if (problem !== undefined) return done(refusals.invalid(problem));
      this.#bytes += bytesOf(reply);
      this.#reads.set(item.key, reply);
      done(reply);
    });
  }

  /** Reads the values that have changed. The locks have no pending writes, so these reads do not wait. */
  protected override onLocked(
    items: readonly LockItem[],
    locks: readonly MutateReply[],
    proceed: (failure?: ErrorReply) => void,
  ): void {
    const isOutdated = ({ key }: LockItem, at: number): boolean =>
      locks[at]!.existed === true && !sameVersion(locks[at]!.version, this.#reads.get(key)?.version ?? NO_VERSION);
    for (const [at, item] of items.entries())
      if (locks[at]!.existed !== true || isOutdated(item, at)) this.#forget(item.key);
    let failure: ErrorReply | undefined;
    const read = (item: LockItem, ended: () => void): void => {
      if (failure !== undefined) return ended();
      this.read(item, true, (reply) => {
        if (reply.kind === 'error') failure ??= reply;
        ended();
      });
    };
    forEachLimited(items.filter(isOutdated), READS_IN_FLIGHT_MAX, read, () => {
      if (failure !== undefined || !items.some(isOutdated)) proceed(failure);
      else proceed(refusals.timeout('the keys did not stay unchanged, as happens with plain writes under EL or PA,'));
    });
  }

  protected onMismatch(_item: number, found: refusals.ObservedKeyState): void {
    this.fail(refusals.conditionFailed(found));
  }

  protected onDecided(reply: MutateReply | ErrorReply, earlier: StepReplies): void {
    if (reply.kind === 'mutated') this.#answer(reply.receipt, earlier);
    else this.attempt();
  }

  protected onValidated(reads: StepReplies): void {
    this.#answer(readOnlyFinalReceipt(reads), reads);
  }

  #forget(key: string): void {
    const read = this.#reads.get(key);
    if (read !== undefined) this.#bytes -= bytesOf(read);
    this.#reads.delete(key);
  }

  #answer(last: ReceiptShape, earlier: StepReplies): void {
    const { context } = this.deps;
    const { pending } = this;
    const values = new Map([...this.#reads].filter(([, { value }]) => value !== null));
    const receipt = transactionReceipt(context, pending, { operation: 'get', last, earlier, replayed: false });
    pending.answer(snapshotReply({ values, receipt, serverMicros: serverMicros(context.clock, pending.startedMs) }));
  }
}

function bytesOf({ value, encoding }: ValueReply): number {
  return value === null ? 0 : countedBytes(value, encoding);
}
