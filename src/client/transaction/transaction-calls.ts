/** The client's methods for several keys at once. */
import { NO_STACKS, type CallStacks } from '../../ports/call-stacks.js';
import type { Engine } from '../calls/engine.js';
import type { Settings } from '../calls/settings.js';
import { KeyCalls, type KeyCallsDeps } from '../key-calls.js';
import type { ReadResult } from '../results.js';
import { AtomicBuffer } from './atomic-buffer.js';
import { AtomicOperation } from './atomic.js';
import { RequestSender } from './request-sender.js';
import type {
  SnapshotKeys,
  SnapshotOptions,
  SnapshotResults,
  TransactionOptions,
  TransactionResolution,
} from './types.js';
import { FunctionRunner } from './function-runner.js';
import type { Transaction } from './transaction.js';

export abstract class TransactionCalls extends KeyCalls {
  protected readonly transactionRunner: FunctionRunner;
  readonly #transactions: RequestSender;

  protected constructor(settings: Settings, engine: Engine, deps: KeyCallsDeps & { readonly stacks?: CallStacks }) {
    super(settings, engine, deps);
    this.#transactions = new RequestSender({ ...deps, engine, dispatch: this.dispatch });
    const context = { ...deps, dispatch: this.dispatch, transactions: this.#transactions };
    this.transactionRunner = new FunctionRunner(settings, context, deps.stacks ?? NO_STACKS);
  }

  /**
   * Runs a function that reads and writes up to 100 keys through `tx`, commits its writes atomically, and resolves with
   * its result. If a key that it read has changed, the function runs again, so it must not have side effects. If it
   * throws, nothing is written, and the error is passed on once the reads have proved current. A key that also receives
   * plain writes at ONE or under an EL policy is not isolated.
   *
   * @throws CONDITION_FAILED after `attempts` conflicts, or TIMEOUT after `timeoutMs`, which covers all attempts.
   * @throws OUTCOME_UNKNOWN if the commit was not confirmed. Pass `error.operation` to `client.resolveTransaction`.
   * @example
   * const left = await client.transaction(async (tx) => {
   *   const { value: stock = 0 } = await tx.get<number>('stock/book');
   *   if (stock === 0) throw new Error('sold out');
   *   tx.put('stock/book', stock - 1);
   *   tx.put('order/17', { article: 'book' });
   *   return stock - 1;
   * });
   */
  transaction<T>(
    run: (tx: Transaction) => T | Promise<T>,
    options?: TransactionOptions & { readonly opId?: undefined },
  ): Promise<T>;
  /**
   * Runs a transaction at most once per `opId`. If another call has committed it, this one writes nothing and resolves
   * with undefined, whatever its function returns or throws.
   */
  transaction<T>(run: (tx: Transaction) => T | Promise<T>, options?: TransactionOptions): Promise<T | undefined>;
  transaction(run: (tx: Transaction) => unknown, options: TransactionOptions = {}): Promise<unknown> {
    return this.transactionRunner.run(run, options);
  }

  /**
   * Starts an atomic write to up to 100 keys, with up to 1 MiB of values. It needs majorities under every policy. A key
   * that also receives plain writes at ONE or under an EL policy is not isolated.
   *
   * @example
   * await client.atomic().check('email/ada', 'absent').put('email/ada', 1).put('user/1', { name: 'Ada' }).commit();
   */
  atomic(): AtomicOperation {
    return new AtomicOperation(new AtomicBuffer(this.#transactions));
  }

  /**
   * Reads up to 100 keys at one instant, and returns one result per key, in order. A key without a value has no version.
   *
   * @throws INVALID_ARGUMENT if the values exceed 1 MiB together. The errors of `get` also apply.
   * @example
   * const [from, to] = await client.snapshot<number>(['account/1', 'account/2']);
   */
  // One overload per length, because TypeScript infers no further type argument once the caller has given T.
  snapshot<T = unknown>(keys: SnapshotKeys<8>, options?: SnapshotOptions): Promise<SnapshotResults<T, 8>>;
  snapshot<T = unknown>(keys: SnapshotKeys<7>, options?: SnapshotOptions): Promise<SnapshotResults<T, 7>>;
  snapshot<T = unknown>(keys: SnapshotKeys<6>, options?: SnapshotOptions): Promise<SnapshotResults<T, 6>>;
  snapshot<T = unknown>(keys: SnapshotKeys<5>, options?: SnapshotOptions): Promise<SnapshotResults<T, 5>>;
  snapshot<T = unknown>(keys: SnapshotKeys<4>, options?: SnapshotOptions): Promise<SnapshotResults<T, 4>>;
  snapshot<T = unknown>(keys: SnapshotKeys<3>, options?: SnapshotOptions): Promise<SnapshotResults<T, 3>>;
  snapshot<T = unknown>(keys: SnapshotKeys<2>, options?: SnapshotOptions): Promise<SnapshotResults<T, 2>>;
  snapshot<T = unknown>(keys: SnapshotKeys<1>, options?: SnapshotOptions): Promise<SnapshotResults<T, 1>>;
  snapshot<T = unknown>(keys: readonly string[], options?: SnapshotOptions): Promise<ReadResult<T>[]>;
  snapshot<T>(keys: readonly string[], options: SnapshotOptions = {}): Promise<ReadResult<T>[]> {
    return this.#transactions.snapshot(keys, options) as Promise<ReadResult<T>[]>;
  }

  /**
   * Determines the outcome of a transaction from its `opId` or the `operation` of its error, in any process. A
   * transaction that has not been applied is fenced, so `notApplied` is final.
   *
   * @throws UNAVAILABLE or TIMEOUT if no majority responds.
   * @throws OP_MISMATCH if the `opId` was used for a write of a single key.
   * @example
   * const { outcome } = await client.resolveTransaction('order-123');
   */
  resolveTransaction(operation: string, options: SnapshotOptions = {}): Promise<TransactionResolution> {
    return this.#transactions.resolve(operation, options);
  }
}
