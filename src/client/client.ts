import { ROOT } from '../core/access/permissions.js';
import type { Level } from '../core/level.js';
import { checkOptions } from '../core/options/option-names.js';
import type { Warn } from '../core/options/warnings.js';
import type { ValueReply } from '../core/requests/request.js';
import { NO_CONTEXTS, type AsyncContexts } from '../ports/async-contexts.js';
import type { ChangeTransport } from '../ports/changes.js';
import type { CursorSigner } from '../ports/cursor-signer.js';
import type { ValueCodec } from '../ports/value-codec.js';
import { NearCache } from './cache/near-cache.js';
import { deleteMany, getMany, putMany, type Entry } from './calls/batch.js';
import { type CallInterceptor, Dispatch } from './calls/dispatch.js';
import { Engine, type EngineDeps } from './calls/engine.js';
import type { KeyReader } from './calls/key-reader.js';
import {
  SESSION_OPTION_NAMES,
  type SessionOptions,
  COMPARE_AND_SET_OPTION_NAMES,
  DELETE_OPTION_NAMES,
  GET_OPTION_NAMES,
  PUT_OPTION_NAMES,
  RESOLVE_OPTION_NAMES,
  type BatchOptions,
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
import type { PutRow } from './calls/put-entry.js';
import { resolve, parseWriteRef, type Resolution, type WriteRef } from './calls/resolve.js';
import { type Settings, checkKey } from './calls/settings.js';
import { UNCONDITIONAL, parseExpectOption, optionalExpectation } from './calls/writes.js';
import { Collection, type CollectionOptions } from './collections/collection.js';
import type { CollectionDeps } from './collections/collection-store.js';
import type { StandardSchema } from './collections/standard-schema.js';
import type { ClientListener } from './events.js';
import { Incrementer } from './increment/incrementer.js';
import type { Lease } from './lock/lease.js';
import { lockCalls } from './lock/lock-calls.js';
import { LockSafeWrites } from './bulk/lock-safe-writes.js';
import type { LockOptions } from './lock/lock.js';
import { Locks } from './lock/locks.js';
import type { ClientMetrics } from './metrics.js';
import type { ClusterView } from './nodes/cluster-view.js';
import type { NodeBreaker } from './nodes/node-pool.js';
import {
  LocalReadResult,
  type GetResult,
  type IncrementResult,
  type MutateResult,
  type ConditionalReadResult,
  type OrPlain,
  type ReadResult,
} from './results.js';
import { deletePrefix, type DeletePrefixOptions, type DeletePrefixResult } from './bulk/delete-prefix.js';
import { listKeys, type ListKeysOptions } from './scan/key-pages.js';
import {
  COUNT_OPTION_NAMES,
  PAGE_OPTION_NAMES,
  SCAN_OPTION_NAMES,
  type CountOptions,
  type KeysPage,
  type Page,
  type PageOptions,
  type ScanItem,
  type ScanOptions,
} from './scan/scan-options.js';
import { ProcessLoad } from './process-load.js';
import { Scanner } from './scan/scan.js';
import { Session } from './session/session.js';
import { bindTransportToContext, bindClockToContext } from './shared-context.js';
import { CommitBuilder } from './transaction/commit-builder.js';
import { AtomicOperation } from './transaction/atomic.js';
import { FunctionRunner } from './transaction/function-runner.js';
import { RequestSender } from './transaction/request-sender.js';
import { Transaction } from './transaction/transaction.js';
import type {
  SnapshotKeys,
  SnapshotOptions,
  SnapshotResults,
  TransactionOptions,
  TransactionResolution,
} from './transaction/types.js';
import { resolveIdempotencyKey } from './update/idempotent-update.js';
import { KeyEdits } from './update/key-edits.js';
import { unusedVersion } from './update/key-requests.js';
import type { Change, ExpireResult, UpdateResult } from './update/types.js';
import { Updater } from './update/updater.js';
import { cacheInvalidator } from './watch/cache-invalidation.js';
import type { KeyListener } from './watch/key-listener.js';
import type { WatchOptions } from './watch/watch-options.js';
import type { Watcher } from './watch/watcher.js';
import { Watches } from './watch/watches.js';

const NO_OPTIONS: GetOptions = Object.freeze({});

export interface ClientDeps extends Omit<EngineDeps, 'client' | 'contexts' | 'processLoad'> {
  /** Default: the client is the only one in its process. */
  readonly processLoad?: ProcessLoad;
  /** Default: async contexts are neither restored nor left. */
  readonly contexts?: AsyncContexts;
  readonly codec: ValueCodec;
  readonly seal: CursorSigner;
  readonly changes: ChangeTransport;
  /** The name under which the client authenticates. Default: root. */
  readonly user?: string | undefined;
  /** Receives the SDK's warnings. Default: they are discarded. */
  readonly warn?: Warn;
  /** For a client embedded in a node: reads the local replica synchronously, or returns undefined if it cannot. */
  readonly readLocal?: (key: string) => ValueReply | undefined;
}

/**
 * A client for one cluster, created by `connect`. Share one client among all concurrent calls of a process.
 *
 * Failed calls reject with a FulcrumError. `error.definite` is true if the write certainly did not happen; after
 * OUTCOME_UNKNOWN, use {@link Client.resolve}. Calls are retried within their timeout under the same operation ID, so a
 * write takes effect at most once.
 */
export class Client {
  // These are not #private, so that `get`, `put` and the like also work through an application's Proxy.
  private readonly dispatch: Dispatch;
  private readonly updater: Updater;
  private readonly edits: KeyEdits;
  private readonly incrementer: Incrementer;
  private readonly transactionRunner: FunctionRunner;
  private readonly collectionDeps: CollectionDeps;
  readonly #transactions: RequestSender;
  readonly #settings: Settings;
  readonly #engine: Engine;
  readonly #deps: ClientDeps;
  readonly #scanner: Scanner;
  readonly #lockSafeWrites: LockSafeWrites;
  readonly #watches: Watches;
  readonly #locks: Locks;
  readonly #interceptedClients: Client[] = [];

  /** The in-process cache, or undefined unless `connect` was given `nearCache`. This client's writes update it. */
  readonly nearCache: NearCache | undefined;

  private constructor(settings: Settings, engine: Engine, deps: ClientDeps) {
    this.#settings = settings;
    this.#engine = engine;
    this.#deps = deps;
    this.dispatch = new Dispatch(settings, engine, deps.codec, deps.warn);
    this.updater = new Updater(settings, { ...deps, dispatch: this.dispatch });
    this.edits = new KeyEdits(this.dispatch, (key, change, options) => this.updater.run(key, change, options));
    this.incrementer = new Incrementer(this.dispatch);
    this.#transactions = new RequestSender({ ...deps, engine, dispatch: this.dispatch });
    const context = { ...deps, user: deps.user ?? ROOT, dispatch: this.dispatch, transactions: this.#transactions };
    this.transactionRunner = new FunctionRunner(settings, context);
    this.collectionDeps = {
      dispatch: this.dispatch,
      transaction: (run, options) => this.transactionRunner.run((tx) => run(Transaction.draftOf(tx)), options),
      unusedVersion: () => unusedVersion(deps),
    };
    if (settings.nearCache !== undefined) {
      this.nearCache = new NearCache(settings.nearCache, { ...deps, nodes: engine.nodes, dispatch: this.dispatch });
      this.dispatch.cache = this.nearCache;
      // A user whose access was revoked must not keep reading cached values.
      engine.events.listen(({ kind }) => {
        if (kind === 'unauthenticated') this.nearCache?.invalidate();
      });
    }
    this.#locks = new Locks({
      ...deps,
      calls: { ...lockCalls(this.dispatch, 'lock'), watch: (options) => this.watch(options) },
      leaseCalls: lockCalls(this.dispatch, 'lease'),
      clusterClock: engine.nodes.clusterClock,
    });
    this.#scanner = new Scanner(settings, { ...deps, engine });
    this.#lockSafeWrites = new LockSafeWrites(this.dispatch, { ...deps, engine });
    const { cursorSecret } = settings;
    const { shared } = deps.contexts ?? NO_CONTEXTS;
    const transport = bindTransportToContext(shared, deps.changes);
    this.#watches = new Watches({ ...deps, transport, shared, engine, dispatch: this.dispatch, cursorSecret });
    if (settings.nearCache?.watch === true) this.#watches.follow(cacheInvalidator(this.nearCache!));
  }

  /** Internal: use `connect`. Rejects with UNAVAILABLE if no node is reachable. */
  static async open(settings: Settings, deps: ClientDeps): Promise<Client> {
    const client = { node: settings.name, incarnation: deps.random.hex64() };
    const { contexts = NO_CONTEXTS, processLoad = new ProcessLoad(deps.clock) } = deps;
    const engine = new Engine(settings, {
      ...deps,
      client,
      contexts,
      processLoad,
      clock: bindClockToContext(contexts.shared, deps.clock),
    });
    try {
      await contexts.shared.run(() => engine.nodes.connect());
    } catch (error) {
      await engine.close();
      throw error;
    }
    return new Client(settings, engine, deps);
  }

  /** The cluster's name, policy and nodes, as currently known to this client. */
  get cluster(): ClusterView {
    return this.#engine.nodes.view;
  }

  /** The state of each node's circuit breaker. */
  get breakers(): NodeBreaker[] {
    return this.#engine.nodes.breakers(this.#deps.clock.monotonicMs());
  }

  /** Returns JSON-serializable counters and latency histograms since the client was created, by operation and level. */
  metrics(): ClientMetrics {
    return this.#engine.metrics();
  }

  /**
   * Subscribes to circuit breaker, retry, hedge, throttle, connection and cluster events. Returns a function that
   * unsubscribes. The listener runs outside the async context of any call.
   */
  onEvent(listener: ClientListener): () => void {
    return this.#engine.events.listen(listener);
  }

  /** Reads a key. If the key has no value, `found` is false. See {@link KeyReader.get}. */
  declare get: KeyReader['get'];

  // Method syntax would give `get` a type of its own. KeyReader explains why it must share that of `Session.get`.
  static {
    function get(this: Client, key: string, options: GetOptions = NO_OPTIONS): Promise<GetResult> {
      return this.dispatch.gate.request('get', (resolve, reject) => {
        checkOptions('get', options, GET_OPTION_NAMES);
        this.dispatch.get(key, options, this.dispatch.deadline(options), { resolve, reject });
      });
    }
    Object.defineProperty(this.prototype, 'get', { value: get, writable: true, configurable: true });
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
    return this.dispatch.gate.request('put', (resolve, reject) => {
      checkOptions('put', options, PUT_OPTION_NAMES);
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
    return this.dispatch.gate.request('compareAndSet', (resolve, reject) => {
      const expect = parseExpectOption((options as CompareAndSetOptions | undefined)?.expect);
      checkOptions('compareAndSet', options, COMPARE_AND_SET_OPTION_NAMES);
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
    return this.dispatch.gate.request('create', (resolve, reject) => {
      checkOptions('create', options, PUT_OPTION_NAMES);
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
    return this.dispatch.gate.request('delete', (resolve, reject) => {
      checkOptions('delete', options, DELETE_OPTION_NAMES);
      const expect = optionalExpectation(options);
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
  update<T = unknown>(key: string, change: Change<T>, options: UpdateOptions = NO_OPTIONS): Promise<UpdateResult<T>> {
    return this.dispatch.gate.runOuter('update', () => this.updater.run(key, change, options));
  }

  /**
   * Atomically reads and deletes a key. Of any number of concurrent callers, exactly one gets the value. The call needs
   * a majority under every policy, and retries conflicts like {@link update} until its timeout.
   *
   * @throws OUTCOME_UNKNOWN if the value may have been deleted. The errors of {@link put} also apply.
   * @example
   * const { found, value } = await client.getAndDelete<string>('reset-token/4f2a');
   */
  getAndDelete<T = unknown>(key: string, options: CallOptions = NO_OPTIONS): Promise<ReadResult<T>> {
    return this.dispatch.gate.run('getAndDelete', () =>
      this.edits.getAndDelete(key, options, (read) => read),
    ) as Promise<ReadResult<T>>;
  }

  /**
   * Sets a key's time to live, or removes its expiry if `ttlMs` is `Infinity`. The value stays as it is, and a key
   * without one is not created. Needs a majority, retries and fails like {@link getAndDelete}.
   *
   * @example
   * const { found } = await client.expire('login/ada', 30 * 60_000);
   */
  expire(key: string, ttlMs: number, options: CallOptions = NO_OPTIONS): Promise<ExpireResult> {
    return this.dispatch.gate.run('expire', () => this.edits.expire(key, ttlMs, options));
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
    return this.dispatch.gate.run('increment', () => this.incrementer.run(key, by, options));
  }

  /**
   * Reads several keys independently, and returns one entry per key, in order. A `timeoutMs` of the call or the client
   * covers the whole batch. Without one, the batch runs until it is done or has made no progress for 5 seconds.
   *
   * @throws a FulcrumError with all entries in `error.entries` if any read failed, unless `allSettled` is true.
   * @throws INVALID_ARGUMENT if `keys` is not an array or the options are invalid.
   * @example
   * for (const { key, result } of await client.getMany(['user/1', 'user/2'])) console.log(key, result.value);
   */
  getMany<T = unknown, Known extends string = '', AllSettled extends boolean = false>(
    keys: readonly string[],
    options?: ReadOptions<never> & BatchOptions<AllSettled>,
  ): Promise<Entry<ReadResult<T> | OrPlain<GetResult<T>, Known>, AllSettled>[]>;
  // TypeScript does not infer AllSettled once the caller has given T.
  /** With `allSettled`, a failed read has `ok: false` and an `error`. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- see OrPlain
  getMany<T = unknown, Known extends string = '', _AllSettled extends boolean = false>(
    keys: readonly string[],
    options?: ReadOptions<never> & BatchOptions,
  ): Promise<Entry<ReadResult<T> | OrPlain<GetResult<T>, Known>>[]>;
  /** With `knownVersion`, a result has a value only if `found` is true and `unchanged` is false. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- see OrPlain
  getMany<T = unknown, Known extends string = '', _AllSettled extends boolean = false>(
    keys: readonly string[],
    options?: GetOptions & BatchOptions,
  ): Promise<Entry<ConditionalReadResult<T> | OrPlain<GetResult<T>, Known>>[]>;
  getMany(keys: readonly string[], options: GetOptions & BatchOptions = NO_OPTIONS): Promise<Entry<GetResult>[]> {
    return getMany(this.dispatch, keys, options);
  }

  /**
   * Writes several keys independently and in no particular order; this is not a transaction. Returns one entry per key,
   * and times out, like {@link getMany}. An entry may have its own `ttlMs`, `opId`, `expect` and `keepExpiry`.
   *
   * @throws a FulcrumError with all entries in `error.entries` if any write failed, unless `allSettled` is true. The
   * other entries are still written: `error.definite` is true only if none was.
   * @throws INVALID_ARGUMENT if `entries` is not an array or the options are invalid.
   * @example
   * await client.putMany([{ key: 'a', value: 1 }, { key: 'b', value: 2 }]);
   */
  async putMany<AllSettled extends boolean = false>(
    entries: readonly PutRow[],
    options: PutManyOptions<AllSettled> = NO_OPTIONS,
  ): Promise<Entry<MutateResult, AllSettled>[]> {
    return putMany(this.dispatch, entries, options, this.#deps.seal);
  }

  /**
   * Deletes several keys independently and in no particular order; this is not a transaction. Returns one entry per
   * key, times out and fails like {@link putMany}. Deleting a key that has no value succeeds.
   *
   * @example
   * await client.deleteMany(['a', 'b']);
   */
  deleteMany<AllSettled extends boolean = false>(
    keys: readonly string[],
    options: BatchOptions<AllSettled> = NO_OPTIONS,
  ): Promise<Entry<MutateResult, AllSettled>[]> {
    return deleteMany(this.dispatch, keys, options);
  }

  /**
   * Determines the outcome of a write whose reply was lost. `operation` is the write's `opId` or the `operation` of its
   * error, from any process. The call chooses the levels of its own reads, and ignores `level`.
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
    checkOptions<Omit<CallOptions, 'level'>>('resolve', options, RESOLVE_OPTION_NAMES);
    checkKey(key);
    const writeRef = parseWriteRef(key, operation);
    const deadlineMs = this.dispatch.deadline(options);
    const { signal } = options;
    const resolveOne = (target: string, write: WriteRef): Promise<Resolution> =>
      resolve(target, write, {
        lookUp: (what, level) => this.dispatch.lookUp(target, what, level, { signal }, deadlineMs),
        replicas: this.#engine.nodes.ring.replicasOf(target).length,
      });
    return this.dispatch.gate.run('resolve', () => {
      if (!('idempotencyKey' in writeRef)) return resolveOne(key, writeRef);
      return resolveIdempotencyKey(this.#deps.seal, key, writeRef.idempotencyKey, (target, idempotencyKey) =>
        resolveOne(target, { idempotencyKey }),
      );
    });
  }

  /**
   * Runs a function that reads and writes up to 100 keys through `tx`, commits its writes atomically, and resolves with
   * its result. If a key that it read has changed, the function runs again, so it must not have side effects. If it
   * throws, nothing is written, and the error is passed on once the reads have proved current. Under an EL or PA policy,
   * a key that also receives plain writes is not isolated. A repeat of an `opId` resolves with the first result.
   *
   * @throws INVALID_ARGUMENT if the function writes through this client instead of `tx`.
   * @throws OP_MISMATCH if the `opId` was used with another `request`.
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
  transaction<T>(run: (tx: Transaction) => T | Promise<T>, options: TransactionOptions = {}): Promise<T> {
    return this.dispatch.gate.runOuter('transaction', () => this.transactionRunner.run(run, options));
  }

  /**
   * Starts an atomic write to up to 100 keys, with up to 1 MiB of values. It needs majorities under every policy. Under
   * EL or PA, a plain write to one of its keys can erase that part of the commit, so the receipt says `quorum`.
   *
   * @example
   * await client.atomic().check('email/ada', 'absent').put('email/ada', 1).put('user/1', { name: 'Ada' }).commit();
   */
  atomic(): AtomicOperation {
    return new AtomicOperation(new CommitBuilder(this.#transactions, this.dispatch.gate));
  }

  /**
   * Reads up to 100 keys at one instant, and returns one result per key, in order. A key without a value has no version.
   * Under an EL or PA policy it can miss plain writes, so its receipts say `quorum`.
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
    return this.dispatch.gate.run('snapshot', () => this.#transactions.snapshot(keys, options)) as Promise<
      ReadResult<T>[]
    >;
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
    return this.dispatch.gate.run('resolveTransaction', () => this.#transactions.resolve(operation, options));
  }

  /**
   * Iterates over keys and values in UTF-8 byte order, fetching one page at a time.
   *
   * At QUORUM and ALL, a key that has a value on a majority of its replicas throughout the scan appears exactly once,
   * despite concurrent writes and node failures. A scan at ONE can miss values that have not reached a responding node,
   * and any scan can miss such a value if it was written at ONE or degraded. A scan is not a snapshot: each item is a
   * separate read, and keys that are created or deleted meanwhile may or may not appear. Items are read a page at a
   * time, and up to one page ahead of the loop.
   *
   * @throws INVALID_ARGUMENT synchronously for invalid options.
   * @throws UNAVAILABLE during iteration if a key could be missed because too few replicas respond. Errors of `get`
   * also end the scan.
   * @example
   * for await (const { key, value } of client.scan({ prefix: 'user/' })) console.log(key, value);
   */
  scan<T = unknown>(options: ScanOptions = {}): AsyncGenerator<ScanItem<T>, void, undefined> {
    checkOptions('scan', options, SCAN_OPTION_NAMES);
    return this.#scanner.scan(options) as AsyncGenerator<ScanItem<T>, void, undefined>;
  }

  /**
   * Returns one page of a scan. A page ends after `limit` items (default 50, maximum 1000), 1 MiB of keys and values,
   * or half of its timeout. A short or empty page is therefore not the end: continue until `pagination.nextCursor` is
   * undefined.
   *
   * A cursor does not expire, survives restarts and membership changes, and keeps the level of its first page. `offset`
   * lists all earlier keys again for each page, and concurrent writes make it skip or repeat items. Use it to jump to a
   * position, then continue with `nextCursor`.
   *
   * @throws INVALID_ARGUMENT if the cursor was modified, comes from a newer SDK, or is used with another range or
   * level.
   * @throws UNAVAILABLE if a key could be missed because too few replicas respond.
   * @example
   * const { items, pagination } = await client.page({ prefix: 'user/', limit: 20 });
   * if (pagination.hasMore) await client.page({ prefix: 'user/', limit: 20, cursor: pagination.nextCursor });
   */
  async page<T = unknown>(options: PageOptions = {}): Promise<Page<T>> {
    checkOptions('page', options, PAGE_OPTION_NAMES);
    return this.#scanner.page(options) as Promise<Page<T>>;
  }

  /**
   * Like {@link scan}, but yields only the keys. Values are not transferred; docs/sdk/scans.md lists the exceptions.
   *
   * @example
   * for await (const key of client.scanKeys({ prefix: 'user/' })) console.log(key);
   */
  scanKeys(options: ScanOptions = {}): AsyncGenerator<string, void, undefined> {
    checkOptions('scanKeys', options, SCAN_OPTION_NAMES);
    return this.#scanner.scanKeys(options);
  }

  /**
   * Like {@link page}, but returns only the keys. The two methods accept each other's cursors.
   *
   * @example
   * const { keys, pagination } = await client.pageKeys({ prefix: 'user/', limit: 20 });
   */
  async pageKeys(options: PageOptions = {}): Promise<KeysPage> {
    checkOptions('pageKeys', options, PAGE_OPTION_NAMES);
    return this.#scanner.pageKeys(options);
  }

  /**
   * Counts the keys in a range by listing them, so the time grows with their number. The guarantees and errors are
   * those of {@link scan}: the count is not a snapshot.
   *
   * @example
   * const users = await client.count({ prefix: 'user/' });
   */
  async count(options: CountOptions = {}): Promise<number> {
    checkOptions('count', options, COUNT_OPTION_NAMES);
    return this.#scanner.count(options);
  }

  /**
   * Deletes the keys with a prefix, in batches. This is not atomic: keys that are written meanwhile may remain, and a
   * failure leaves the earlier keys deleted. Repeat the call to finish. Locks that are in use are left, and listed in
   * the result. The deletes need a majority under every policy.
   *
   * @throws INVALID_ARGUMENT if the prefix is empty and `all` is not true. The errors of {@link scan} and `delete` also
   * apply; `error.definite` is true only if nothing was deleted.
   * @example
   * const { deleted } = await client.deletePrefix('session/', { onProgress: console.log });
   */
  deletePrefix(prefix: string, options?: DeletePrefixOptions): Promise<DeletePrefixResult> {
    return this.deletePrefixIn('', prefix, options);
  }

  /**
   * Streams the changes of a range or of one `key`, from now on or from the `cursor` of an earlier change, which may
   * come from another process.
   *
   * The latest state of every changed key is delivered, including deletions and expiry, and the versions of a key
   * arrive in order. Intermediate versions may be skipped, and a version may be repeated. The watch starts immediately;
   * no change made after `await watch.begun` is missed.
   *
   * @throws INVALID_ARGUMENT for invalid options or a cursor that is too old.
   * @example
   * for await (const { key, value, deleted } of client.watch({ prefix: 'user/' })) console.log(key, value, deleted);
   */
  watch<T = unknown>(options: WatchOptions = {}): Watcher<T> {
    return this.#watches.begin(options) as Watcher<T>;
  }

  /**
   * Acquires a distributed lock, by default waiting without a time limit. The lease (default `ttlMs`: 10000) is renewed
   * automatically until it is released. `lease.signal` is aborted if the lock is lost. `lease.token` is a fencing
   * token, which increases with every holder. Under an EL or PA policy, a plain write to the key can erase a later
   * holder's lock.
   *
   * @throws TIMEOUT after `waitMs`, ABORTED if `signal` fires, or INVALID_ARGUMENT if the key holds other data.
   * @example
   * await using lease = await client.lock('jobs/nightly', { waitMs: 5_000 });
   * await runJob({ signal: lease.signal, fencingToken: lease.token });
   */
  lock(key: string, options: LockOptions = {}): Promise<Lease> {
    return this.#locks.acquire(key, options);
  }

  /**
   * Starts a session, which provides read-your-writes and monotonic reads at every level. Pass the `token` of an
   * earlier session to resume it in any process.
   *
   * @throws INVALID_ARGUMENT if the token was modified or belongs to another cluster.
   * @example
   * const session = client.session();
   * await session.put('basket/7', ['book'], { level: 'ONE' });
   * const { value } = await client.session(session.token).get('basket/7', { level: 'ONE' });
   */
  session(options: string | SessionOptions = {}): Session {
    const asked: SessionOptions = typeof options === 'string' ? { token: options } : options;
    checkOptions('session', asked, SESSION_OPTION_NAMES);
    const { cursorSecret } = this.#settings;
    return new Session(asked, {
      ...this.#deps,
      incrementer: this.incrementer,
      cursorSecret,
      engine: this.#engine,
      dispatch: this.dispatch,
    });
  }

  /**
   * Returns a typed view of the keys under a prefix. An optional Standard Schema (zod, valibot, arktype and others)
   * validates values on reads and writes. The options declare indexes and the defaults of reads.
   *
   * @throws INVALID_ARGUMENT for an invalid prefix, schema or option.
   * @example
   * const users = client.collection('user/', z.object({ name: z.string() }));
   * await users.put('1', { name: 'Ada' });
   */
  collection<In = unknown, Out = In, IndexName extends string = string>(
    prefix: string,
    schema?: StandardSchema<In, Out>,
    options?: CollectionOptions<NoInfer<Out>, IndexName>,
  ): Collection<In, Out, IndexName> {
    return new Collection(this, prefix, schema, this.collectionDeps, options);
  }

  /**
   * Ends watches and waiting `lock` calls, lets every other call finish, frees locks, then closes the connections.
   * Later calls fail with UNAVAILABLE, unless the callback of a running call may have made them.
   */
  close(): Promise<void> {
    const { gate } = this.#engine;
    const clients = [this, ...this.#interceptedClients];
    for (const client of clients) client.#watches.close();
    const cleanup = clients.flatMap((client) => client.#locks.close(gate.drained));
    gate.close();
    const closed = Promise.allSettled([gate.drained, ...cleanup]).then(() => this.#engine.close());
    return gate.isInCallback ? Promise.resolve() : closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * @internal For `recordHistory`: returns a client that reports each request of a call with several steps, such as
   * `update`, to `tap`. It shares this client's connections and stops when this client closes.
   */
  withTap(tap: CallInterceptor): Omit<Client, 'nearCache' | 'close'> {
    const client = new Client({ ...this.#settings, nearCache: undefined }, this.#engine, this.#deps);
    client.dispatch.cache = this.nearCache;
    client.dispatch.tap = tap;
    this.#interceptedClients.push(client);
    return client;
  }

  /** @internal `deletePrefix` in the collection whose prefix is `base`. */
  deletePrefixIn(base: string, prefix: string, options?: DeletePrefixOptions): Promise<DeletePrefixResult> {
    const deps = { scanner: this.#scanner, writes: this.#lockSafeWrites, engine: this.#engine };
    return deletePrefix(deps, base, prefix, options);
  }

  /** @internal For `import`: see {@link LockSafeWrites.put}. */
  putUnlessLock(key: string, value: unknown, options: Pick<PutOptions, 'level' | 'ttlMs'>): Promise<boolean> {
    return this.dispatch.gate.runOuter('put', () => this.#lockSafeWrites.put(key, value, options));
  }

  /** @internal For the Redis endpoint: see {@link LockSafeWrites.deleteKey}. */
  deleteUnlessLock(key: string, options: Pick<CallOptions, 'level'>): Promise<Pick<MutateResult, 'receipt'>> {
    return this.dispatch.gate.runOuter('delete', () => this.#lockSafeWrites.deleteKey(key, options));
  }

  /** @internal The ID of the node that embeds this client, if any. */
  get localNodeId(): string | undefined {
    return this.#settings.localNodeId;
  }

  /** @internal The number of calls that wait for admission, which is cheaper to read than the metrics. */
  get queuedCalls(): number {
    return this.#engine.queuedCalls;
  }

  /** @internal The cluster's time, for converting between a TTL and an expiry time. */
  clusterTimeMs(): number {
    return this.dispatch.clusterTimeMs();
  }

  /** @internal For the Redis endpoint: reads the local replica at ONE. Returns undefined if `get` must be used. */
  readLocal(key: string, level?: Level): LocalReadResult | undefined {
    const { readLocal, codec } = this.#deps;
    if (readLocal === undefined || (level ?? this.dispatch.level(NO_OPTIONS)) !== 'ONE') return undefined;
    const reply = readLocal(key);
    return reply && new LocalReadResult(reply, codec);
  }

  /** @internal For the Redis endpoint: reports changed keys without values. Returns a function that unsubscribes. */
  subscribeToKeys(listener: KeyListener): () => void {
    return this.#watches.subscribeToUserKeys(listener);
  }

  /**
   * @internal For backups: yields pages of all keys that may have a value, in byte order. Fails if a key could be
   * missed because too many nodes are unreachable.
   */
  listKeys(options: ListKeysOptions = {}): AsyncGenerator<readonly string[], void, undefined> {
    return listKeys(
      { engine: this.#engine, clock: this.#deps.clock, codec: this.#deps.codec },
      { timeoutMs: this.#settings.timeoutMs, ...options },
    );
  }
}
