/** Holds the reads and writes of one run of a transaction's function. */
import { isAddition } from '../../core/register/counter.js';
import { KEEP_EXPIRY } from '../../core/register/operation.js';
import {
  DELETION,
  TRANSACTION_KEYS_MAX,
  type ItemWrite,
  type ValueWrite,
  type TransactionItem,
} from '../../core/register/transaction.js';
import type { Clock } from '../../ports/clock.js';
import type { EncodedValue, ValueCodec } from '../../ports/value-codec.js';
import type { Dispatch } from '../calls/dispatch.js';
import { checkKey, refuse } from '../calls/settings.js';
import { parseExpectOption } from '../calls/writes.js';
import { IndexMaintenance, type CommitDraft } from '../collections/indexes/index-maintenance.js';
import type { Indexes } from '../collections/indexes/indexes.js';
import type { MaybePromise } from '../collections/maybe-promise.js';
import type { EncodedReadResult } from '../update/key-requests.js';
import { expectedVersion } from '../update/pending-update.js';
import { appendWrite, applyWrites, singleWrite, type KeyWrites } from './key-writes.js';
import type { AtomicIncrementOptions, AtomicPutOptions, TransactionRead } from './types.js';
import { buildIncrement, buildPut, throwTooManyKeys, type Validate } from './write-arguments.js';

interface BufferedKey {
  read?: Promise<EncodedReadResult>;
  /** A promise if an asynchronous schema validates the value. */
  writes?: MaybePromise<KeyWrites>;
  /** The write to commit: the combination of `writes`, set by `finish`, or one that the SDK has added. */
  write?: ItemWrite;
}

export class ReadWriteSet implements CommitDraft {
  readonly #keys = new Map<string, BufferedKey>();
  /** One promise per call of `get`, which resolves when the call ends. */
  readonly #pendingReads: Promise<void>[] = [];
  /** The indexed collections that the transaction writes, by prefix. */
  readonly #maintenance = new Map<string, IndexMaintenance>();
  #phase: 'running' | 'returned' | 'ended' = 'running';
  /** The first key that was written after the function had returned. */
  #keyWrittenAfterReturn: string | undefined;

  constructor(
    private readonly deps: { readonly clock: Clock; readonly codec: ValueCodec; readonly dispatch: Dispatch },
    private readonly read: (key: string) => Promise<EncodedReadResult>,
  ) {}

  /**
   * Reads a key and applies `convert` to the result. `finish` waits for both steps, because `convert` may run
   * asynchronous schema validation.
   */
  async get<T>(key: string, convert: (read: TransactionRead) => MaybePromise<T>): Promise<T> {
    let onEnd!: () => void;
    this.#pendingReads.push(new Promise((resolve) => (onEnd = resolve)));
    try {
      return await convert(await this.#get(key));
    } finally {
      onEnd();
    }
  }

  async #get(key: string): Promise<TransactionRead> {
    const { writes } = this.#getOrAddEntry(key);
    const { encoded, version, expiresAtMs } =
      writes === undefined ? await this.stored(key) : stateAfterWrite(await this.#valueAfterWrites(key, writes));
    if (encoded === undefined) return { key, found: false, value: undefined, version: undefined, expiresAtMs };
    return { key, found: true, value: this.decode(encoded), version, expiresAtMs };
  }

  put(key: string, validate: Validate, options: AtomicPutOptions): void {
    this.#write(key, () => buildPut(this.deps.dispatch, validate, options));
  }

  delete(key: string): void {
    this.#write(key, () => DELETION);
  }

  increment(key: string, by: number, options: AtomicIncrementOptions): void {
    this.#write(key, () => buildIncrement(by, options));
  }

  /** Refuses further reads and writes. */
  end(): void {
    this.#phase = 'ended';
  }

  /**
   * Called when the function has returned. Waits for its remaining reads and for the code that they resume, and rejects
   * if that code writes: it may also have thrown unnoticed, so its writes cannot be taken as complete. Also rejects if
   * an asynchronous schema has refused a written value, or if an increment is known to be refused. Then adds the
   * changes of index entries.
   */
  async finish(): Promise<void> {
    if (this.#phase === 'running') this.#phase = 'returned';
    while (this.#pendingReads.length > 0) {
      await Promise.all(this.#pendingReads.splice(0));
      await new Promise<void>((resolve) => this.deps.clock.defer(resolve));
    }
    for (const [key, buffered] of this.#keys) {
      const { writes } = buffered;
      if (writes !== undefined)
        buffered.write = singleWrite(key, await writes) ?? (await this.#valueAfterWrites(key, writes));
    }
    this.end();
    if (this.#keyWrittenAfterReturn !== undefined) refuseLateWrite(this.#keyWrittenAfterReturn);
    await Promise.all(this.#maintenance.values().map((maintenance) => maintenance.run()));
  }

  /**
   * Returns the version checks and writes to commit. Rejects if a read failed, even if the callback caught the error,
   * because that key's version is unknown.
   */
  async items(withWrites: boolean): Promise<TransactionItem[]> {
    const items: TransactionItem[] = [];
    for (const [key, buffered] of this.#keys) {
      const expect = buffered.read === undefined ? null : parseExpectOption(expectedVersion(await buffered.read));
      const write = withWrites ? (buffered.write ?? null) : null;
      if (expect !== null || write !== null) items.push({ key, expect, write });
    }
    return items;
  }

  stored(key: string): Promise<EncodedReadResult> {
    return (this.#entry(key).read ??= this.read(key));
  }

  finalWrite(key: string): ItemWrite | undefined {
    return this.#keys.get(key)?.write;
  }

  async finalValue(key: string): Promise<unknown> {
    const write = this.finalWrite(key);
    if (isAddition(write ?? null)) return undefined;
    return this.decode((write === undefined ? await this.stored(key) : stateAfterWrite(write as ValueWrite)).encoded);
  }

  setFinalWrite(key: string, write: ValueWrite): void {
    this.#entry(key).write = write;
  }

  setFinalValue(key: string, value: unknown, ttlMs = 0): void {
    const { bytes, encoding } = this.deps.dispatch.encode(value);
    this.setFinalWrite(key, { value: bytes, encoding, ttlMs });
  }

  get hasWrites(): boolean {
    return this.#keys.values().some(({ write }) => write !== undefined);
  }

  decode(encoded: EncodedValue | undefined): unknown {
    return encoded && this.deps.codec.decode(encoded.bytes, encoded.encoding);
  }

  maintenanceOf(indexes: Indexes): IndexMaintenance {
    return this.#maintenance.getOrInsertComputed(indexes.prefix, () => new IndexMaintenance(indexes, this));
  }

  /**
   * Returns the key's value after the buffered writes. Reads the stored value only if the first write is an increment.
   */
  async #valueAfterWrites(key: string, pending: MaybePromise<KeyWrites>): Promise<ValueWrite> {
    const writes = await pending;
    const [first, ...rest] = writes;
    if (!isAddition(first)) return applyWrites(key, first, rest);
    const { encoded } = await this.stored(key);
    const stored = encoded && { value: encoded.bytes, encoding: encoded.encoding, ttlMs: KEEP_EXPIRY };
    return applyWrites(key, stored ?? DELETION, writes);
  }

  /**
   * Buffers a write. A write made after the transaction's callback has returned is reported by `finish`, because
   * throwing here would cause an unhandled rejection.
   */
  #write(key: string, build: () => MaybePromise<ItemWrite>): void {
    if (this.#phase === 'returned') this.#keyWrittenAfterReturn ??= key;
    const buffered = this.#getOrAddEntry(key);
    if (this.#phase === 'running') buffered.writes = appendWrite(buffered.writes, build());
  }

  #getOrAddEntry(key: string): BufferedKey {
    if (this.#phase === 'ended')
      refuse('the transaction has ended, so this call had no effect. Use `tx` only until its function returns');
    return this.#entry(key);
  }

  #entry(key: string): BufferedKey {
    checkKey(key);
    let buffered = this.#keys.get(key);
    if (buffered === undefined && this.#keys.size === TRANSACTION_KEYS_MAX) throwTooManyKeys();
    if (buffered === undefined) this.#keys.set(key, (buffered = {}));
    return buffered;
  }
}

function refuseLateWrite(key: string): never {
  refuse(
    `the transaction's function returned before it wrote ${JSON.stringify(key)}. Nothing was written by this call; ` +
      'await all work that uses `tx`, for example with for…of or Promise.all instead of forEach',
  );
}

function stateAfterWrite({
  value,
  encoding,
}: ValueWrite): Pick<EncodedReadResult, 'encoded' | 'version' | 'expiresAtMs'> {
  const encoded = value === null ? undefined : { bytes: value, encoding };
  return { encoded, version: undefined, expiresAtMs: undefined };
}
