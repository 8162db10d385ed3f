/** The objects through which the function of `client.transaction` reads and writes. */
import { refuse } from '../calls/settings.js';
import { Collection } from '../collections/collection.js';
import type { CommitDraft } from '../collections/indexes/index-maintenance.js';
import { tagWithOrigin } from '../collections/read-origins.js';
import type { ReadWriteSet } from './read-write-set.js';
import type { AtomicIncrementOptions, AtomicPutOptions, TransactionRead } from './types.js';
import { checkDeleteOptions } from './write-arguments.js';

/** A collection's keys within a transaction. Keys have no prefix, and the collection's schema validates the values. */
export interface TransactionView<Input = unknown, Output = Input> {
  get(key: string): Promise<TransactionRead<Output>>;
  put(key: string, value: Input, options?: AtomicPutOptions): void;
  delete(key: string): void;
  /** The schema does not validate the sum. Use `min` and `max`. */
  increment(key: string, by?: number, options?: AtomicIncrementOptions): void;
}

/** One attempt of `client.transaction`. Use it only until the function returns. */
export class Transaction {
  readonly #buffer: ReadWriteSet;
  /** The stored value of each key that a collection has read. Its put of that key changes it instead of replacing it. */
  readonly #previousValues = new Map<string, unknown>();

  /** Internal: use `client.transaction()`. */
  constructor(buffer: ReadWriteSet) {
    this.#buffer = buffer;
  }

  /** Internal: for the writes and migrations of collections. */
  static draftOf(tx: Transaction): CommitDraft {
    return tx.#buffer;
  }

  /** Returns the value after this transaction's writes so far. The key is read at most once, at QUORUM. */
  get<T = unknown>(key: string): Promise<TransactionRead<T>> {
    return this.#buffer.get(key, (read) => read as TransactionRead<T>);
  }

  /** Buffers a copy of the value until the commit. It does not expire unless `ttlMs` or `keepExpiry` is set. */
  put(key: string, value: unknown, options: AtomicPutOptions = {}): void {
    this.#buffer.put(key, () => ({ stored: value }), options);
    this.#previousValues.delete(key);
  }

  /** Buffers a deletion until the commit. */
  delete(key: string, options?: never): void {
    checkDeleteOptions(options);
    this.#buffer.delete(key);
    this.#previousValues.delete(key);
  }

  /**
   * Buffers an addition that does not read the key, so other writes to it do not make the function run again. The
   * commit locks the key, so transactions on one counter commit one at a time. If `client.increment` would refuse the
   * addition, the transaction fails with the same error and is not retried.
   *
   * @example
   * tx.increment('stock/book', -1, { min: 0 });
   */
  increment(key: string, by = 1, options: AtomicIncrementOptions = {}): void {
    this.#buffer.increment(key, by, options);
  }

  /**
   * Returns a view of a collection whose reads and writes belong to this transaction.
   *
   * @example
   * const { value: user } = await tx.collection(users).get('1');
   */
  collection<Input, Output>(collection: Collection<Input, Output>): TransactionView<Input, Output> {
    if (!(collection instanceof Collection))
      refuse('tx.collection takes the result of client.collection(prefix), from the same copy of the SDK');
    const { storedKey, check, indexes } = Collection.internalsOf(collection);
    const buffer = this.#buffer;
    const keepIndexed = (key: string): unknown => indexes && buffer.maintenanceOf(indexes).keys.add(key);
    return {
      get: (key) =>
        buffer.get(storedKey(key), async (read): Promise<TransactionRead<Output>> => {
          this.#previousValues.set(read.key, read.value);
          if (!read.found) return tagWithOrigin(read, { ...read, key });
          return tagWithOrigin(read, {
            ...read,
            key,
            value: await check.read(read.key, read.value, read.version),
          });
        }),
      put: (key, value, options = {}) => {
        const stored = storedKey(key);
        buffer.put(stored, () => check.written(stored, value, this.#previousValues.get(stored)), options);
        keepIndexed(key);
      },
      increment: (key, by, options) => this.increment(storedKey(key), by, options),
      delete: (key, options?: never) => {
        this.delete(storedKey(key), options);
        keepIndexed(key);
      },
    };
  }
}
