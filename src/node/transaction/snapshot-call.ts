/** Reads several keys at one instant (docs/protocol.md rule T11). */
import { countedBytes } from '../../core/limits.js';
import type { ReceiptShape } from '../../core/receipt.js';
import * as refusals from '../../core/refusals.js';
import { NO_VERSION, sameVersion } from '../../core/register/version.js';
import type { ErrorReply, MutateReply, MutateRequest, ValueReply } from '../../core/request.js';
import { valuesProblem } from '../../core/transaction-limits.js';
import { snapshotPage } from '../../core/transaction/transaction-replies.js';
import type { Transaction } from '../../core/register/transaction.js';
import { forEachLimited } from '../repair/for-each-limited.js';
import { serverMicros } from '../requests/coordinator-context.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { Attempts, type TransactionDeps } from './attempts.js';
import type { Decision } from './slots.js';
import { transactionReceipt } from './transaction-receipt.js';

/** Bounds the data that a snapshot reads before it finds its values too large. */
const READS_IN_FLIGHT_MAX = 34;

export class SnapshotCall extends Attempts {
  readonly #keys: readonly string[];
  /** The latest read of each key. */
  readonly #reads = new Map<string, ValueReply>();

  constructor(deps: TransactionDeps, pending: PendingRequest<MutateRequest>, slot: number, { items }: Transaction) {
    super(
      deps,
      pending,
      slot,
      items.map(({ key }) => ({ key, expect: null, write: null })),
    );
    this.#keys = items.map(({ key }) => key);
  }

  start(): void {
    if (this.#keys.length === 0) return this.attempt();
    this.#readAll((first) => {
      if (!first.every(isComparable)) return this.attempt();
      this.#readAll((second) => {
        const isStable = second.every(
          (read, at) => isComparable(read) && sameVersion(read.version, first[at]!.version),
        );
        if (isStable) this.#answer(second[0]!.receipt, first);
        else this.attempt();
      });
    });
  }

  /** Each attempt is a new operation, so that only its own commit can confirm its locks. */
  protected decision(): Decision {
    return this.deps.slots.newDecision(this.slot);
  }

  /** Reads the values that have changed. The locks have no pending writes, so these reads do not wait. */
  protected override onLocked(locks: readonly MutateReply[], proceed: (failure?: ErrorReply) => void): void {
    const isOutdated = (key: string, at: number): boolean =>
      locks[at]!.existed === true && !sameVersion(locks[at]!.version, this.#reads.get(key)?.version ?? NO_VERSION);
    for (const [at, key] of this.#keys.entries()) if (locks[at]!.existed !== true) this.#reads.delete(key);
    this.#read(this.#keys.filter(isOutdated), (failure) => {
      if (failure !== undefined || !this.#keys.some(isOutdated)) proceed(failure);
      else proceed(refusals.timeout('the keys did not stay unchanged, as happens with writes at ONE or under EL,'));
    });
  }

  protected onMismatch(_item: number, found: ErrorReply): void {
    this.fail(found);
  }

  protected onDecided(reply: MutateReply | ErrorReply, locks: readonly MutateReply[]): void {
    if (reply.kind === 'mutated') this.#answer(reply.receipt, locks);
    else this.attempt();
  }

  #readAll(use: (reads: readonly ValueReply[]) => void): void {
    this.#read(this.#keys, (failure) => {
      if (failure === undefined) use(this.#keys.map((key) => this.#reads.get(key)!));
      else this.fail(failure);
    });
  }

  #read(keys: readonly string[], done: (failure: ErrorReply | undefined) => void): void {
    let failure: ErrorReply | undefined;
    for (const key of keys) this.#reads.delete(key);
    let bytes = [...this.#reads.values()].reduce((sum, read) => sum + bytesOf(read), 0);
    const read = (key: string, ended: () => void): void => {
      if (failure !== undefined) return ended();
      this.deps.calls.get(key, this.pending.deadlineMs, (reply) => {
        if (reply.kind === 'error') failure ??= reply;
        else {
          bytes += bytesOf(reply);
          const problem = valuesProblem('snapshot', bytes);
          if (problem === undefined) this.#reads.set(key, reply);
          else failure ??= refusals.invalid(problem);
        }
        ended();
      });
    };
    forEachLimited(keys, READS_IN_FLIGHT_MAX, read, () => done(failure));
  }

  #answer(last: ReceiptShape, earlier: readonly { readonly receipt: ReceiptShape }[]): void {
    const { context } = this.deps;
    const { pending } = this;
    const values = new Map([...this.#reads].filter(([, { value }]) => value !== null));
    const receipt = transactionReceipt(context, pending, { operation: 'get', last, earlier, replayed: false });
    pending.answer(snapshotPage({ values, receipt, serverMicros: serverMicros(context.clock, pending.startedMs) }));
  }
}

/** A key without a version may have been created, deleted and collected between two reads. */
function isComparable({ version, receipt }: ValueReply): boolean {
  return receipt.guarantee === 'linearizable' && !sameVersion(version, NO_VERSION);
}

function bytesOf({ value, encoding }: ValueReply): number {
  return value === null ? 0 : countedBytes(value, encoding);
}
