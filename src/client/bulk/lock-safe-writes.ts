/**
 * The writes of bulk calls, which must not change a lock that is in use (docs/protocol.md rule 15d). Each write is
 * conditional on the state that was checked, so a lock that is taken meanwhile is safe too.
 */
import { FulcrumError, type Entry } from '../../core/errors.js';
import type { Level } from '../../core/level.js';
import type { Expectation, Mutation } from '../../core/register/operation.js';
import { isLockRecord, type StoredValue } from '../../core/requests/lock-queue.js';
import type { ValueReply } from '../../core/requests/request.js';
import { pause } from '../calls/aborts.js';
import { deleteMany, ENTRIES_IN_FLIGHT_MAX } from '../calls/batch.js';
import type { Dispatch } from '../calls/dispatch.js';
import type { CallOptions, PutOptions } from '../calls/options.js';
import { checkTtl } from '../calls/writes.js';
import { toReceipt, type MutateResult } from '../results.js';
import type { PageDeps } from '../scan/page-plan.js';
import { createRawValueReader } from '../scan/raw-value-reader.js';
import { FENCING_TOKENS_PER_MS, isLock, type LockRecord } from '../lock/lock-record.js';
import { isConflict, SKEW_MARGIN_MS, SLOW_CLAIM_MS } from '../lock/lock.js';
import type { StoredItem } from '../scan/scan.js';

const ATTEMPTS_MAX = 25;

export class LockSafeWrites {
  /** Whether the key of the last put had a value. The next put then starts with a read instead of a `create`. */
  #expectsValue = false;

  constructor(
    private readonly dispatch: Dispatch,
    private readonly deps: PageDeps,
  ) {}

  read(key: string, options: CallOptions): Promise<ValueReply> {
    const [level, isExtendable] = [this.#levelOf(options), this.dispatch.hasDefaultTimeout(options)];
    const deadlineMs = this.dispatch.deadline(options);
    const read = createRawValueReader(this.deps, { level, deadlineMs, isExtendable, signal: options.signal });
    return read(key) as Promise<ValueReply>;
  }

  /** Deletes the items that still have their version, all at once. Returns an entry for each that is not a lock in use. */
  async delete(items: readonly StoredItem[], options: CallOptions): Promise<Entry<MutateResult>[]> {
    const locks = items.filter(({ stored }) => isLockRecord(stored));
    const verdicts = await Promise.all(locks.map(({ stored }) => this.#mayReplace(stored, options)));
    const inUse = new Set(locks.filter((_, at) => !verdicts[at]));
    const free = items.filter((item) => !inUse.has(item));
    const batchOptions = { ...options, level: this.#levelOf(options), allSettled: true };
    const batches: Promise<Entry<MutateResult>[]>[] = [];
    while (free.length > 0) {
      const some = free.splice(0, ENTRIES_IN_FLIGHT_MAX);
      const [keys, versions] = [some.map(({ key }) => key), some.map(({ stored }) => stored.version)];
      batches.push(deleteMany(this.dispatch, keys, batchOptions, versions));
    }
    return (await Promise.all(batches)).flat();
  }

  /**
   * Stores a value, and returns true. Returns false if both the value and the key's current value are locks, because
   * the current one has the later token.
   *
   * @throws CONDITION_FAILED if the key is a lock in use, or changes before each attempt.
   */
  async put(key: string, value: unknown, options: Pick<PutOptions, 'level' | 'ttlMs'>): Promise<boolean> {
    const { bytes, encoding } = this.dispatch.encode(value);
    const put = { kind: 'put', value: bytes, encoding, ttlMs: checkTtl(options.ttlMs) } as const;
    if (!this.#expectsValue && (await this.#tryWrite(key, { ...put, expect: 'absent' }, options))) return true;
    return this.#repeat(key, options, async (stored) => {
      this.#expectsValue = stored.value !== null;
      if (this.#lockIn(stored) && this.#lockIn(put)) return false;
      if (!(await this.#mayReplace(stored, options))) throw conflict(key, 'is a lock that is in use');
      return (await this.#tryWrite(key, { ...put, expect: expectationOf(stored) }, options)) && true;
    });
  }

  /**
   * Deletes a key, unless it is a lock in use. Returns the receipt of the delete, or else of the read.
   *
   * @throws CONDITION_FAILED if the key changes before each attempt.
   */
  deleteKey(key: string, options: Pick<CallOptions, 'level'>): Promise<Pick<MutateResult, 'receipt'>> {
    return this.#repeat(key, options, async (stored) =>
      (await this.#mayReplace(stored, options))
        ? this.#tryWrite(key, { kind: 'delete', expect: expectationOf(stored) }, options)
        : { receipt: toReceipt(stored.receipt, undefined, stored.serverMicros) },
    );
  }

  /** Reads the key and makes an attempt, until one has a result. */
  async #repeat<T>(
    key: string,
    options: CallOptions,
    attempt: (stored: ValueReply) => Promise<T | undefined>,
  ): Promise<T> {
    for (let count = 0; count < ATTEMPTS_MAX; count += 1) {
      const result = await attempt(await this.read(key, options));
      if (result !== undefined) return result;
    }
    throw conflict(key, 'is written by another client all the time');
  }

  /** Returns undefined if the condition fails. */
  async #tryWrite(key: string, mutation: Mutation, options: CallOptions): Promise<MutateResult | undefined> {
    const level = this.#levelOf(options);
    try {
      return await new Promise((resolve, reject) =>
        this.dispatch.mutate(key, mutation, { level }, this.dispatch.deadline(options), { resolve, reject }),
      );
    } catch (error) {
      if (isConflict(error)) return undefined;
      throw error;
    }
  }

  /**
   * A lock that has a holder is kept even after its expiry, which a jump of the clocks can bring forward. A released
   * lock may go once its token is in the past on every clock. This waits for that, unless the clocks were set back.
   */
  async #mayReplace(stored: StoredValue, { signal }: CallOptions): Promise<boolean> {
    const lock = this.#lockIn(stored);
    if (lock === undefined) return true;
    const aheadMs = lock.token / FENCING_TOKENS_PER_MS - this.dispatch.clusterTimeMs();
    if (lock.holder !== null || aheadMs > SKEW_MARGIN_MS) return false;
    const waitMs = aheadMs + SKEW_MARGIN_MS + SLOW_CLAIM_MS;
    if (waitMs > 0) await pause(this.deps.clock, waitMs, signal);
    return true;
  }

  #lockIn(stored: StoredValue): LockRecord | undefined {
    const value = isLockRecord(stored) ? this.deps.codec.decode(stored.value!, stored.encoding) : undefined;
    return isLock(value) ? value : undefined;
  }

  /** A conditional write needs a majority. */
  #levelOf(options: CallOptions): Level {
    return this.dispatch.level(options) === 'ALL' ? 'ALL' : 'QUORUM';
  }
}

function expectationOf({ value, version }: ValueReply): Expectation {
  return value === null ? 'absent' : version;
}

function conflict(key: string, problem: string): FulcrumError {
  const message = `the key ${JSON.stringify(key)} ${problem}, and was left as it is`;
  return new FulcrumError({ code: 'CONDITION_FAILED', message, key, definite: true, retryable: false });
}
