/** The objects through which the function of `client.transaction` reads and writes. */
import { refuse } from '../calls/settings.js';
import { Collection } from '../collections/collection.js';
import type { TransactionBuffer } from './transaction-buffer.js';
import type { AtomicPutOptions, TransactionRead } from './types.js';

/** A collection's keys within a transaction. Keys have no prefix, and the collection's schema validates the values. */
export interface TransactionCollection<Input = unknown, Output = Input> {
  get(key: string): Promise<TransactionRead<Output>>;
  put(key: string, value: Input, options?: AtomicPutOptions): void;
  delete(key: string): void;
}

/** One attempt of `client.transaction`. Use it only until the function returns. */
export class Transaction {
  readonly #buffer: TransactionBuffer;

  /** Internal: use `client.transaction()`. */
  constructor(buffer: TransactionBuffer) {
    this.#buffer = buffer;
  }

  /** Returns this transaction's last write of the key, or else the value that it first read, at QUORUM. */
  get<T = unknown>(key: string): Promise<TransactionRead<T>> {
    return this.#buffer.get(key, (read) => read as TransactionRead<T>);
  }

  /** Buffers a copy of the value until the commit. It does not expire unless `ttlMs` is set. */
  put(key: string, value: unknown, options: AtomicPutOptions = {}): void {
    this.#buffer.put(key, () => ({ stored: value }), options);
  }

  /** Buffers a deletion until the commit. */
  delete(key: string): void {
    this.#buffer.delete(key);
  }

  /**
   * Returns a view of a collection whose reads and writes belong to this transaction.
   *
   * @example
   * const { value: user } = await tx.collection(users).get('1');
   */
  collection<Input, Output>(collection: Collection<Input, Output>): TransactionCollection<Input, Output> {
    if (!(collection instanceof Collection)) refuse('tx.collection takes the result of client.collection(prefix)');
    const { storedKey, check } = Collection.internalsOf(collection);
    const buffer = this.#buffer;
    return {
      get: (key) =>
        buffer.get(storedKey(key), async (read): Promise<TransactionRead<Output>> => {
          if (!read.found) return { ...read, key };
          return { ...read, key, value: await check.read(read.key, read.value, read.version) };
        }),
      put: (key, value, options = {}) =>
        buffer.put(storedKey(key), () => check.written(storedKey(key), value), options),
      delete: (key) => buffer.delete(storedKey(key)),
    };
  }
}
