/** Holds the reads and writes of one run of a transaction's function. */
import { TRANSACTION_KEYS_MAX, type ValueWrite, type TransactionItem } from '../../core/register/transaction.js';
import type { Clock } from '../../ports/clock.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import type { Dispatch } from '../calls/dispatch.js';
import { checkKey, refuse } from '../calls/settings.js';
import { expectationOf } from '../calls/writes.js';
import { andThen, type MaybePromise } from '../collections/maybe-promise.js';
import type { Snapshot } from '../update/key-requests.js';
import { expectedVersion } from '../update/pending-update.js';
import { DELETION, refuseExtraKey, ttlOfPut } from './atomic.js';
import type { AtomicPutOptions, TransactionRead } from './types.js';

interface BufferedKey {
  read?: Promise<Snapshot>;
  /** A promise if an asynchronous schema validates the value. */
  write?: MaybePromise<ValueWrite>;
}

export class TransactionBuffer {
  readonly #keys = new Map<string, BufferedKey>();
  readonly #validations: Promise<unknown>[] = [];
  /** One promise per call of `get`, which resolves when the call ends. */
  readonly #gets: Promise<void>[] = [];
  #phase: 'running' | 'returned' | 'ended' = 'running';
  /** The first key that was written after the function had returned. */
  #lateKey: string | undefined;

  constructor(
    private readonly deps: { readonly clock: Clock; readonly codec: ValueCodec; readonly dispatch: Dispatch },
    private readonly read: (key: string) => Promise<Snapshot>,
  ) {}

  /** `convert` counts as part of the read, so that `finish` also waits for an asynchronous schema. */
  async get<T>(key: string, convert: (read: TransactionRead) => MaybePromise<T>): Promise<T> {
    let onEnd!: () => void;
    this.#gets.push(new Promise((resolve) => (onEnd = resolve)));
    try {
      return await convert(await this.#get(key));
    } finally {
      onEnd();
    }
  }

  async #get(key: string): Promise<TransactionRead> {
    const buffered = this.#use(key);
    const { encoded, version, expiresAtMs } =
      buffered.write === undefined ? await (buffered.read ??= this.read(key)) : stateAfter(await buffered.write);
    if (encoded === undefined) return { key, found: false, value: undefined, version: undefined, expiresAtMs };
    return { key, found: true, value: this.deps.codec.decode(encoded.bytes, encoded.encoding), version, expiresAtMs };
  }

  put(key: string, validate: () => MaybePromise<{ readonly stored: unknown }>, options: AtomicPutOptions): void {
    const { dispatch } = this.deps;
    const buffered = this.#useForWrite(key);
    const ttlMs = ttlOfPut(options, dispatch.warn);
    buffered.write = andThen(validate(), ({ stored }): ValueWrite => {
      const { bytes, encoding } = dispatch.encode(stored);
      return { value: bytes, encoding, ttlMs };
    });
    if (!(buffered.write instanceof Promise)) return;
    this.#validations.push(buffered.write);
    // `finish` reports the error.
    buffered.write.catch(() => undefined);
  }

  delete(key: string): void {
    this.#useForWrite(key).write = DELETION;
  }

  /** Refuses further reads and writes. */
  end(): void {
    this.#phase = 'ended';
  }

  /**
   * Called when the function has returned. Waits for its remaining reads and for the code that they resume, and rejects
   * if that code writes: it may also have thrown unnoticed, so its writes cannot be taken as complete. Also rejects if an
   * asynchronous schema has refused a written value.
   */
  async finish(): Promise<void> {
    if (this.#phase === 'running') this.#phase = 'returned';
    await Promise.all(this.#validations);
    while (this.#gets.length > 0) {
      await Promise.all(this.#gets.splice(0));
      await new Promise<void>((resolve) => this.deps.clock.defer(resolve));
    }
    this.end();
    if (this.#lateKey === undefined) return;
    refuse(
      `the transaction's function returned before it wrote ${JSON.stringify(this.#lateKey)}. Nothing was written by ` +
        'this call; await all work that uses `tx`, for example with for…of or Promise.all instead of forEach',
    );
  }

  /** Rejects if a read failed, even if the function caught the error, because that key cannot be checked. */
  async items(withWrites: boolean): Promise<TransactionItem[]> {
    const items: TransactionItem[] = [];
    for (const [key, buffered] of this.#keys) {
      const expect = buffered.read === undefined ? null : expectationOf(expectedVersion(await buffered.read));
      const write = withWrites ? ((await buffered.write) ?? null) : null;
      if (expect !== null || write !== null) items.push({ key, expect, write });
    }
    return items;
  }

  /** A late write does not throw, because nobody awaits its caller: the rejection would end the process. */
  #useForWrite(key: string): BufferedKey {
    if (this.#phase === 'returned') this.#lateKey ??= key;
    return this.#use(key);
  }

  #use(key: string): BufferedKey {
    if (this.#phase === 'ended')
      refuse('the transaction has ended, so this call had no effect. Use `tx` only until its function returns');
    checkKey(key);
    let buffered = this.#keys.get(key);
    if (buffered === undefined && this.#keys.size === TRANSACTION_KEYS_MAX) refuseExtraKey();
    if (buffered === undefined) this.#keys.set(key, (buffered = {}));
    return buffered;
  }
}

function stateAfter({ value, encoding }: ValueWrite): Pick<Snapshot, 'encoded' | 'version' | 'expiresAtMs'> {
  const encoded = value === null ? undefined : { bytes: value, encoding };
  return { encoded, version: undefined, expiresAtMs: undefined };
}
