/** Holds the reads and writes of one run of a transaction's function. */
import { TRANSACTION_KEYS_MAX, type ValueWrite, type TransactionItem } from '../../core/register/transaction.js';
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
  #isEnded = false;

  constructor(
    private readonly deps: { readonly codec: ValueCodec; readonly dispatch: Dispatch },
    private readonly read: (key: string) => Promise<Snapshot>,
  ) {}

  async get(key: string): Promise<TransactionRead> {
    const buffered = this.#use(key);
    const { encoded, version, expiresAtMs } =
      buffered.write === undefined ? await (buffered.read ??= this.read(key)) : stateAfter(await buffered.write);
    if (encoded === undefined) return { key, found: false, value: undefined, version: undefined, expiresAtMs };
    return { key, found: true, value: this.deps.codec.decode(encoded.bytes, encoded.encoding), version, expiresAtMs };
  }

  put(key: string, validate: () => MaybePromise<{ readonly stored: unknown }>, options: AtomicPutOptions): void {
    const { dispatch } = this.deps;
    const buffered = this.#use(key);
    const ttlMs = ttlOfPut(options, dispatch.warn);
    buffered.write = andThen(validate(), ({ stored }): ValueWrite => {
      const { bytes, encoding } = dispatch.encode(stored);
      return { value: bytes, encoding, ttlMs };
    });
    if (!(buffered.write instanceof Promise)) return;
    this.#validations.push(buffered.write);
    // `validated` reports the error.
    buffered.write.catch(() => undefined);
  }

  delete(key: string): void {
    this.#use(key).write = DELETION;
  }

  /** Refuses further reads and writes. */
  end(): void {
    this.#isEnded = true;
  }

  /** Rejects if an asynchronous schema has refused a written value. */
  async validated(): Promise<void> {
    await Promise.all(this.#validations);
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

  #use(key: string): BufferedKey {
    if (this.#isEnded)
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
