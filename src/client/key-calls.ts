/** What can be asked of single keys, and of several at once. */
import { checkOptions } from '../core/option-names.js';
import type { CursorSeal } from '../ports/cursor-seal.js';
import { getMany, putMany, type Entry, type PutEntry } from './calls/batch.js';
import type { Waiter } from './calls/calls.js';
import { Dispatch } from './calls/dispatch.js';
import type { Engine } from './calls/engine.js';
import {
  CALL,
  COMPARE_AND_SET,
  DELETE,
  GET,
  PUT,
  type CallOptions,
  type CompareAndSetOptions,
  type CreateOptions,
  type DeleteOptions,
  type GetOptions,
  type PutManyOptions,
  type PutOptions,
  type UpdateOptions,
} from './calls/options.js';
import { resolve, soughtBy, type Resolution, type Sought } from './calls/resolve.js';
import { checkKey, type Settings } from './calls/settings.js';
import { ANYTHING, expectationOf } from './calls/writes.js';
import type { GetResult, MutateResult } from './results.js';
import { resolveOpId } from './update/idempotent-update.js';
import type { UpdateContext } from './update/key-requests.js';
import type { Change, UpdateResult } from './update/types.js';
import { Updater } from './update/updater.js';

const NO_OPTIONS: GetOptions = Object.freeze({});

export abstract class KeyCalls {
  protected readonly dispatch: Dispatch;
  readonly #engine: Engine;
  protected readonly updater: Updater;
  readonly #seal: CursorSeal;

  protected constructor(settings: Settings, engine: Engine, parts: Omit<UpdateContext, 'dispatch'>) {
    this.#engine = engine;
    this.dispatch = new Dispatch(settings, engine, parts.codec);
    this.updater = new Updater(settings, { ...parts, dispatch: this.dispatch });
    this.#seal = parts.seal;
  }

  /** The value of a key; `found` is false where it has none. Bytes come back as a Buffer of the caller's own. */
  get<T = unknown>(key: string, options: GetOptions = NO_OPTIONS): Promise<GetResult<T>> {
    return new Promise((resolve, reject) => {
      checkOptions('get', options, GET);
      const waiter = { resolve, reject } as Waiter<GetResult>;
      this.dispatch.get(key, options, this.dispatch.deadline(options), waiter);
    });
  }

  /**
   * Stores a value: a Uint8Array as it is, anything else as MessagePack. Map, Set, Date, bigint, typed arrays and
   * undefined inside objects come back as they were; instances of other classes as plain objects. What cannot be
   * stored is INVALID_ARGUMENT before anything is sent.
   */
  put(key: string, value: unknown, options: PutOptions = NO_OPTIONS): Promise<MutateResult> {
    return new Promise((resolve, reject) => {
      checkOptions('put', options, PUT);
      this.dispatch.put(key, value, ANYTHING, options, this.dispatch.deadline(options), { resolve, reject });
    });
  }

  /**
   * Stores a value only if `expect` is what is there: the version of an earlier result, or `absent`. Otherwise
   * rejects with CONDITION_FAILED, having changed nothing; `error.currentVersion` is what would have held.
   *
   * Decided by a majority in every policy. Where the call names no level it is at QUORUM at least; ONE is refused.
   */
  compareAndSet(key: string, value: unknown, options: CompareAndSetOptions): Promise<MutateResult> {
    return new Promise((resolve, reject) => {
      const expect = expectationOf((options as CompareAndSetOptions | undefined)?.expect);
      checkOptions('compareAndSet', options, COMPARE_AND_SET);
      const terms = { expect, keepExpiry: options.keepExpiry };
      this.dispatch.put(key, value, terms, options, this.dispatch.deadline(options), { resolve, reject });
    });
  }

  /** Stores a value only if the key has none: `compareAndSet` that expects `absent`. */
  async create(key: string, value: unknown, options: CreateOptions = NO_OPTIONS): Promise<MutateResult> {
    checkOptions('create', options, PUT);
    return this.compareAndSet(key, value, { ...options, expect: 'absent' });
  }

  /**
   * Removes a key's value. Succeeds, too, where there is none. With `expect`, only if that is what is there; else it
   * rejects as `compareAndSet` does.
   */
  delete(key: string, options: DeleteOptions = NO_OPTIONS): Promise<MutateResult> {
    return new Promise((resolve, reject) => {
      checkOptions('delete', options, DELETE);
      const expect = options.expect === undefined ? null : expectationOf(options.expect);
      const deadlineMs = this.dispatch.deadline(options);
      this.dispatch.mutate(key, { kind: 'delete', expect }, options, deadlineMs, { resolve, reject });
    });
  }

  /**
   * Atomic read-modify-write: reads the key, applies the function, and stores the result with a compare-and-set, retrying
   * after a conflict. Concurrent updates of one key by one client run in call order and are committed together.
   *
   * Rejects with whatever the function throws, with CONDITION_FAILED after `attempts` conflicts, or with TIMEOUT; the
   * call wrote nothing in these cases. Pass an `opId` to make it safe to repeat the call after OUTCOME_UNKNOWN.
   */
  async update<T = unknown>(
    key: string,
    change: Change<T>,
    options: UpdateOptions = NO_OPTIONS,
  ): Promise<UpdateResult<T>> {
    return this.updater.run(key, change, options);
  }

  /**
   * Several keys, one entry for each in the same order. A key that cannot be read has `ok: false` and its error, and
   * does not hide the others. Rejects only where `keys` or `options` are wrong. `timeoutMs` is for all of them
   * together.
   */
  async getMany<T = unknown>(
    keys: readonly string[],
    options: GetOptions = NO_OPTIONS,
  ): Promise<Entry<GetResult<T>>[]> {
    return (await getMany(this.dispatch, keys, options)) as Entry<GetResult<T>>[];
  }

  /** Several puts, each on its own and in no particular order: not a transaction. Entries as in `getMany`. */
  async putMany(entries: readonly PutEntry[], options: PutManyOptions = NO_OPTIONS): Promise<Entry<MutateResult>[]> {
    return putMany(this.dispatch, entries, options);
  }

  /**
   * What became of a write whose answer was lost: given its `opId`, or the `operation` of the error it failed with, in
   * this process or another.
   *
   * It decides the matter: a write that it does not find is kept from taking effect later, so that `notApplied` is for
   * good. So do not resolve an `opId` that is still to be used: to have such a write carried out once, send it again
   * under the same `opId`. Never applies anything. Looks by a majority in every policy, and rejects with UNAVAILABLE or
   * TIMEOUT where none answers; OP_MISMATCH where the `opId` was another key's.
   */
  async resolve(key: string, operation: string, options: CallOptions = NO_OPTIONS): Promise<Resolution> {
    checkOptions('resolve', options, CALL);
    checkKey(key);
    const sought = soughtBy(key, operation);
    const deadlineMs = this.dispatch.deadline(options);
    const { signal } = options;
    const resolveOne = (target: string, write: Sought): Promise<Resolution> =>
      resolve(target, write, {
        look: (what, level) => this.dispatch.look(target, what, level, { signal }, deadlineMs),
        replicas: this.#engine.nodes.ring.homeReplicas(target).length,
      });
    if (!('name' in sought)) return resolveOne(key, sought);
    return resolveOpId(this.#seal, key, sought.name, (target, name) => resolveOne(target, { name }));
  }
}
