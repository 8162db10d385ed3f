/** The client's read and write methods, for single keys and batches. */
import { checkOptions } from '../core/options/option-names.js';
import type { CursorSigner } from '../ports/cursor-signer.js';
import { deleteMany, getMany, putMany, type Entry } from './calls/batch.js';
import type { Waiter } from './call.js';
import { Dispatch } from './calls/dispatch.js';
import type { Engine } from './calls/engine.js';
import {
  COMPARE_AND_SET,
  DELETE,
  GET,
  PUT,
  RESOLVE,
  type CallOptions,
  type CompareAndSetOptions,
  type CreateOptions,
  type DeleteOptions,
  type GetOptions,
  type IncrementOptions,
  type PutManyOptions,
  type PutOptions,
  type UpdateOptions,
  type ReadOptions,
} from './calls/options.js';
import { resolve, parseWriteRef, type Resolution, type WriteRef } from './calls/resolve.js';
import { checkKey, type Settings } from './calls/settings.js';
import { UNCONDITIONAL, expectationOf, optionalExpectation } from './calls/writes.js';
import type {
  GetResult,
  IncrementResult,
  MutateResult,
  ConditionalReadResult,
  OrPlain,
  ReadResult,
} from './results.js';
import { resolveIdempotencyKey } from './update/idempotent-update.js';
import type { UpdateContext } from './update/key-requests.js';
import type { Change, UpdateResult } from './update/types.js';
import { Updater } from './update/updater.js';
import type { Warn } from '../core/options/warnings.js';
import type { PutRow } from './calls/put-entry.js';
import { Incrementer } from './increment/incrementer.js';

const NO_OPTIONS: GetOptions = Object.freeze({});

export type KeyCallsDeps = Omit<UpdateContext, 'dispatch' | 'contention'> & { readonly warn?: Warn };

export abstract class KeyCalls {
  protected readonly dispatch: Dispatch;
  readonly #engine: Engine;
  protected readonly updater: Updater;
  protected readonly incrementer: Incrementer;
  readonly #seal: CursorSigner;

  protected constructor(settings: Settings, engine: Engine, deps: KeyCallsDeps) {
    this.#engine = engine;
    this.dispatch = new Dispatch(settings, engine, deps.codec, deps.warn);
    this.updater = new Updater(settings, { ...deps, dispatch: this.dispatch });
    this.incrementer = new Incrementer({ dispatch: this.dispatch, updater: this.updater, codec: deps.codec });
    this.#seal = deps.seal;
  }

  /**
   * Reads a key. If the key has no value, `found` is false. Binary values are returned as a new Buffer. `level` and
   * `timeoutMs` default to the client's settings (the policy's level and 5000 ms).
   *
   * @throws UNAVAILABLE, TIMEOUT or CIRCUIT_OPEN if too few replicas respond for the level.
   * @throws INVALID_ARGUMENT for an invalid key or option.
   * @example
   * const { found, value, version } = await client.get<{ name: string }>('user/1', { level: 'QUORUM' });
   */
  get<T = unknown, Known extends string = ''>(
    key: string,
    options?: ReadOptions<never>,
  ): Promise<ReadResult<T> | OrPlain<GetResult<T>, Known>>;
  /** With `knownVersion`, a result has a value only if `found` is true and `unchanged` is false. */
  get<T = unknown, Known extends string = ''>(
    key: string,
    options?: GetOptions,
  ): Promise<ConditionalReadResult<T> | OrPlain<GetResult<T>, Known>>;
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- see OrPlain
  get<T = unknown, _Known extends string = ''>(key: string, options?: GetOptions): Promise<GetResult<T>>;
  get<T>(key: string, options: GetOptions = NO_OPTIONS): Promise<GetResult<T>> {
    return new Promise((resolve, reject) => {
      checkOptions('get', options, GET, this.dispatch.warn);
      const waiter = { resolve, reject } as Waiter<GetResult>;
      this.dispatch.get(key, options, this.dispatch.deadline(options), waiter);
    });
  }

  /**
   * Stores a value of up to 1 MiB: a Uint8Array as raw bytes, anything else as MessagePack. Map, Set, Date, bigint,
   * typed arrays and undefined fields are preserved; docs/sdk/values.md has the full rules. The value does not expire
   * unless `ttlMs` is set. `level` and `timeoutMs` default to the client's settings.
   *
   * @throws INVALID_ARGUMENT for an invalid key, value or option. Nothing is sent.
   * @throws UNAVAILABLE, TIMEOUT or CIRCUIT_OPEN if too few replicas respond. The write was not applied.
   * @throws LEVEL_NOT_MET if the write was applied, but on fewer replicas than the level requires.
   * @throws OUTCOME_UNKNOWN if the write may have been applied. Pass `error.operation` to {@link resolve}.
   * @example
   * const { version } = await client.put('user/1', { name: 'Ada' }, { ttlMs: 60_000 });
   */
  put(key: string, value: unknown, options: PutOptions = NO_OPTIONS): Promise<MutateResult> {
    return new Promise((resolve, reject) => {
      checkOptions('put', options, PUT, this.dispatch.warn);
      this.dispatch.put(key, value, UNCONDITIONAL, options, this.dispatch.deadline(options), { resolve, reject });
    });
  }

  /**
   * Stores a value only if the key has the version `expect`, or has no value if `expect` is `absent`. The call needs a
   * majority under every policy: the default level is at least QUORUM, and ONE is refused.
   *
   * @throws CONDITION_FAILED if the key has another version, which is in `error.currentVersion`. Nothing is written.
   * The errors of {@link put} also apply.
   * @example
   * const { version } = await client.put('stock/7', 10);
   * await client.compareAndSet('stock/7', 9, { expect: version });
   */
  compareAndSet(key: string, value: unknown, options: CompareAndSetOptions): Promise<MutateResult> {
    return new Promise((resolve, reject) => {
      const expect = expectationOf((options as CompareAndSetOptions | undefined)?.expect);
      checkOptions('compareAndSet', options, COMPARE_AND_SET, this.dispatch.warn);
      const terms = { expect, keepExpiry: options.keepExpiry };
      this.dispatch.put(key, value, terms, options, this.dispatch.deadline(options), { resolve, reject });
    });
  }

  /**
   * Stores a value only if the key has none. Equivalent to {@link compareAndSet} with `expect: 'absent'`.
   *
   * @throws CONDITION_FAILED if the key already has a value.
   * @example
   * await client.create('username/ada', { userId: 1 });
   */
  create(key: string, value: unknown, options: CreateOptions = NO_OPTIONS): Promise<MutateResult> {
    return new Promise((resolve, reject) => {
      checkOptions('create', options, PUT, this.dispatch.warn);
      this.dispatch.put(key, value, { expect: 'absent' }, options, this.dispatch.deadline(options), {
        resolve,
        reject,
      });
    });
  }

  /**
   * Deletes a key. Without `expect`, deleting a key that has no value succeeds.
   *
   * @throws CONDITION_FAILED if `expect` is set and the key has another version. The errors of {@link put} also apply.
   * @example
   * await client.delete('user/1');
   */
  delete(key: string, options: DeleteOptions = NO_OPTIONS): Promise<MutateResult> {
    return new Promise((resolve, reject) => {
      checkOptions('delete', options, DELETE, this.dispatch.warn);
      const expect = optionalExpectation('delete', options, this.dispatch.warn);
      const deadlineMs = this.dispatch.deadline(options);
      this.dispatch.mutate(key, { kind: 'delete', expect }, options, deadlineMs, { resolve, reject });
    });
  }

  /**
   * Atomic read-modify-write: reads the key, applies the function, and stores the result with a compare-and-set,
   * retrying after a conflict. Concurrent updates of one key by one client run in call order and are committed
   * together. If the function throws, the call rejects with that error and writes nothing.
   *
   * @throws CONDITION_FAILED after `attempts` conflicts (default 25), or TIMEOUT. The call wrote nothing.
   * @throws OUTCOME_UNKNOWN if the write may have been applied. Pass an `opId` to make the call safe to repeat.
   * @example
   * const { value } = await client.update<number>('visits', (count = 0) => count + 1);
   */
  async update<T = unknown>(
    key: string,
    change: Change<T>,
    options: UpdateOptions = NO_OPTIONS,
  ): Promise<UpdateResult<T>> {
    return this.updater.run(key, change, options);
  }

  /**
   * Adds a whole number, which may be negative, to a counter and returns the new value. A key without a value counts as
   * 0. The key's owner does the addition, so concurrent increments do not conflict. The call needs a majority under
   * every policy.
   *
   * @throws CONDITION_FAILED if the result would be below `min` or above `max`. Nothing is written.
   * @throws INVALID_ARGUMENT if the value or the result is not a safe integer. The errors of {@link put} also apply.
   * @example
   * const { value } = await client.increment('stock/7', -1, { min: 0, opId: 'order-123' });
   */
  increment(key: string, by = 1, options: IncrementOptions = NO_OPTIONS): Promise<IncrementResult> {
    return this.incrementer.run(key, by, options);
  }

  /**
   * Reads several keys and returns one entry per key, in order. A failed read has `ok: false` and an `error`, and does
   * not affect the others. `timeoutMs` covers the whole batch. The default timeout restarts while data moves slowly.
   *
   * @throws INVALID_ARGUMENT if `keys` is not an array or the options are invalid.
   * @example
   * const entries = await client.getMany(['user/1', 'user/2']);
   * for (const entry of entries) console.log(entry.key, entry.ok ? entry.result.value : entry.error.code);
   */
  getMany<T = unknown, Known extends string = ''>(
    keys: readonly string[],
    options?: ReadOptions<never>,
  ): Promise<Entry<ReadResult<T> | OrPlain<GetResult<T>, Known>>[]>;
  /** With `knownVersion`, a result has a value only if `found` is true and `unchanged` is false. */
  getMany<T = unknown, Known extends string = ''>(
    keys: readonly string[],
    options?: GetOptions,
  ): Promise<Entry<ConditionalReadResult<T> | OrPlain<GetResult<T>, Known>>[]>;
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- see OrPlain
  getMany<T = unknown, _Known extends string = ''>(
    keys: readonly string[],
    options?: GetOptions,
  ): Promise<Entry<GetResult<T>>[]>;
  async getMany<T>(keys: readonly string[], options: GetOptions = NO_OPTIONS): Promise<Entry<GetResult<T>>[]> {
    return (await getMany(this.dispatch, keys, options)) as Entry<GetResult<T>>[];
  }

  /**
   * Writes several keys independently and in no particular order; this is not a transaction. Returns one entry per key,
   * like {@link getMany}. An entry may have its own `ttlMs`, `opId`, `expect` and `keepExpiry`.
   *
   * @throws INVALID_ARGUMENT if `entries` is not an array or the options are invalid.
   * @example
   * const entries = await client.putMany([{ key: 'a', value: 1 }, { key: 'b', value: 2 }]);
   * const failed = entries.filter(({ ok }) => !ok);
   */
  async putMany(entries: readonly PutRow[], options: PutManyOptions = NO_OPTIONS): Promise<Entry<MutateResult>[]> {
    return putMany(this.dispatch, entries, options);
  }

  /**
   * Deletes several keys independently and in no particular order; this is not a transaction. Returns one entry per
   * key, like {@link getMany}. Deleting a key that has no value succeeds.
   *
   * @throws INVALID_ARGUMENT if `keys` is not an array or the options are invalid.
   * @example
   * const failed = (await client.deleteMany(['a', 'b'])).filter(({ ok }) => !ok);
   */
  async deleteMany(keys: readonly string[], options: CallOptions = NO_OPTIONS): Promise<Entry<MutateResult>[]> {
    return deleteMany(this.dispatch, keys, options);
  }

  /**
   * Determines the outcome of a write whose reply was lost. `operation` is the write's `opId` or the `operation` of its
   * error, from any process. The call chooses the levels of its own reads, and ignores `level` with a warning.
   *
   * The call never applies the write. A write that has not been applied is fenced, so `notApplied` is final. If you
   * still want a write with an `opId` to happen, send it again instead of resolving it.
   *
   * @throws UNAVAILABLE or TIMEOUT if no majority responds, under every policy.
   * @throws OP_MISMATCH if the `opId` was used for another key.
   * @example
   * const { outcome } = await client.resolve('order/7', error.operation);
   * if (outcome === 'notApplied') await client.put('order/7', order);
   */
  async resolve(key: string, operation: string, options: CallOptions = NO_OPTIONS): Promise<Resolution> {
    checkOptions<Omit<CallOptions, 'level'>>('resolve', options, RESOLVE, this.dispatch.warn);
    checkKey(key);
    const writeRef = parseWriteRef(key, operation);
    const deadlineMs = this.dispatch.deadline(options);
    const { signal } = options;
    const resolveOne = (target: string, write: WriteRef): Promise<Resolution> =>
      resolve(target, write, {
        lookUp: (what, level) => this.dispatch.lookUp(target, what, level, { signal }, deadlineMs),
        replicas: this.#engine.nodes.ring.replicasOf(target).length,
      });
    if (!('idempotencyKey' in writeRef)) return resolveOne(key, writeRef);
    return resolveIdempotencyKey(this.#seal, key, writeRef.idempotencyKey, (target, idempotencyKey) =>
      resolveOne(target, { idempotencyKey }),
    );
  }
}
