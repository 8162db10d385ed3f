import type { Level } from '../core/level.js';
import { checkOptions } from '../core/options/option-names.js';
import type { ValueReply } from '../core/requests/request.js';
import { NO_CONTEXTS, type AsyncContexts } from '../ports/async-contexts.js';
import type { CallStacks } from '../ports/call-stacks.js';
import type { CursorSigner } from '../ports/cursor-signer.js';
import type { ChangeTransport } from '../ports/changes.js';
import type { ValueCodec } from '../ports/value-codec.js';
import { fromDeprecatedTap, type DeprecatedTap } from './calls/deprecated-tap.js';
import type { CallTap } from './calls/dispatch.js';
import type { Settings } from './calls/settings.js';
import { SESSION, type SessionOptions } from './calls/options.js';
import { TransactionCalls } from './transaction/transaction-calls.js';
import { Engine, type EngineDeps } from './calls/engine.js';
import { listKeys, type ListKeysOptions } from './scan/key-pages.js';
import type { ClientListener } from './events.js';
import type { ClientMetrics } from './metrics.js';
import type { ClusterView } from './nodes/cluster-view.js';
import type { NodeBreaker } from './nodes/node-pool.js';
import { Collection } from './collections/collection.js';
import type { StandardSchema } from './collections/standard-schema.js';
import { NearCache } from './cache/near-cache.js';
import { LocalReadResult } from './results.js';
import { changesIn, clockIn } from './shared-context.js';
import { Session } from './session/session.js';
import type { Lease } from './lock/lease.js';
import type { LockOptions } from './lock/lock.js';
import { lockCalls } from './lock/lock-calls.js';
import { Locks } from './lock/locks.js';
import { Scanner } from './scan/scan.js';
import {
  COUNT,
  PAGE,
  SCAN,
  type CountOptions,
  type KeysPage,
  type Page,
  type PageArguments,
  type ScanItem,
  type ScanArguments,
} from './scan/scan-options.js';
import type { Watcher } from './watch/watcher.js';
import { cacheInvalidator } from './watch/cache-invalidation.js';
import type { KeyListener } from './watch/key-listener.js';
import { Watches } from './watch/watches.js';
import type { WatchOptions } from './watch/watch-options.js';
import type { Warn } from '../core/options/warnings.js';
import { deletePrefix, type DeletePrefixOptions, type DeletePrefixResult } from './scan/delete-prefix.js';

const ANY_LEVEL = {};

export interface ClientDeps extends Omit<EngineDeps, 'client' | 'contexts'> {
  /** Default: async contexts are neither restored nor left. */
  readonly contexts?: AsyncContexts;
  /** Default: a direct write inside a transaction's function causes no warning. */
  readonly stacks?: CallStacks;
  readonly codec: ValueCodec;
  readonly seal: CursorSigner;
  readonly changes: ChangeTransport;
  /** Receives warnings about the application's arguments. Default: they are discarded. */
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
export class Client extends TransactionCalls {
  readonly #settings: Settings;
  readonly #engine: Engine;
  readonly #deps: ClientDeps;
  readonly #scanner: Scanner;
  readonly #watches: Watches;
  readonly #locks: Locks;
  readonly #tapped: Client[] = [];

  /** The in-process cache, or undefined unless `connect` was given `nearCache`. This client's writes update it. */
  readonly nearCache: NearCache | undefined;

  private constructor(settings: Settings, engine: Engine, deps: ClientDeps) {
    super(settings, engine, deps);
    this.#settings = settings;
    this.#engine = engine;
    this.#deps = deps;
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
    const { cursorSecret } = settings;
    const { shared } = deps.contexts ?? NO_CONTEXTS;
    const transport = changesIn(shared, deps.changes);
    this.#watches = new Watches({ ...deps, transport, shared, engine, dispatch: this.dispatch, cursorSecret });
    if (settings.nearCache?.watch === true) this.#watches.follow(cacheInvalidator(this.nearCache!));
  }

  /** Internal: use `connect`. Rejects with UNAVAILABLE if no node is reachable. */
  static async open(settings: Settings, deps: ClientDeps): Promise<Client> {
    const client = { node: settings.name, incarnation: deps.random.hex64() };
    const { contexts = NO_CONTEXTS } = deps;
    const engine = new Engine(settings, { ...deps, client, contexts, clock: clockIn(contexts.shared, deps.clock) });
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
  scan<T = unknown>(options: ScanArguments = {}): AsyncGenerator<ScanItem<T>, void, undefined> {
    checkOptions('scan', options, SCAN, this.dispatch.warn);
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
  async page<T = unknown>(options: PageArguments = {}): Promise<Page<T>> {
    checkOptions('page', options, PAGE, this.dispatch.warn);
    return this.#scanner.page(options) as Promise<Page<T>>;
  }

  /**
   * Like {@link scan}, but yields only the keys. Values are not transferred; docs/sdk/scans.md lists the exceptions.
   *
   * @example
   * for await (const key of client.scanKeys({ prefix: 'user/' })) console.log(key);
   */
  scanKeys(options: ScanArguments = {}): AsyncGenerator<string, void, undefined> {
    checkOptions('scanKeys', options, SCAN, this.dispatch.warn);
    return this.#scanner.scanKeys(options);
  }

  /**
   * Like {@link page}, but returns only the keys. The two methods accept each other's cursors.
   *
   * @example
   * const { keys, pagination } = await client.pageKeys({ prefix: 'user/', limit: 20 });
   */
  async pageKeys(options: PageArguments = {}): Promise<KeysPage> {
    checkOptions('pageKeys', options, PAGE, this.dispatch.warn);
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
    checkOptions('count', options, COUNT, this.dispatch.warn);
    return this.#scanner.count(options);
  }

  /**
   * Deletes the keys with a prefix, in batches. This is not atomic: keys that are written meanwhile may remain, and a
   * failure leaves the earlier keys deleted. Repeat the call to finish.
   *
   * @throws INVALID_ARGUMENT if the prefix is empty and `all` is not true. The errors of {@link scan} and `delete` also
   * apply; `error.definite` is true only if nothing was deleted.
   * @example
   * const { deleted } = await client.deletePrefix('session/', { onProgress: console.log });
   */
  deletePrefix(prefix: string, options?: DeletePrefixOptions): Promise<DeletePrefixResult> {
    return deletePrefix(this, prefix, options);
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
   * token, which increases with every holder.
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
    checkOptions('session', asked, SESSION);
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
   * validates values on reads and writes.
   *
   * @throws INVALID_ARGUMENT for an invalid prefix or schema.
   * @example
   * const users = client.collection('user/', z.object({ name: z.string() }));
   * await users.put('1', { name: 'Ada' });
   */
  collection<In = unknown, Out = In>(prefix: string, schema?: StandardSchema<In, Out>): Collection<In, Out> {
    return new Collection(this, prefix, schema);
  }

  /**
   * Internal, for `recordHistory`: returns versions of `update`, `lock` and transactions that report each request
   * to `tap`. They share this client's connections and stop when it closes.
   */
  withTap(
    tap: CallTap,
  ): Pick<Client, 'update' | 'lock' | 'transaction' | 'atomic' | 'snapshot' | 'resolveTransaction'> {
    const client = new Client({ ...this.#settings, nearCache: undefined }, this.#engine, this.#deps);
    client.dispatch.cache = this.nearCache;
    client.dispatch.tap = tap;
    this.#tapped.push(client);
    return client;
  }

  /** Internal: the ID of the node that embeds this client, if any. */
  get localNodeId(): string | undefined {
    return this.#settings.localNodeId;
  }

  /** Internal, for the Redis endpoint: reads the local replica at ONE. Returns undefined if `get` must be used. */
  readLocal(key: string, level?: Level): LocalReadResult | undefined {
    const { readLocal, codec } = this.#deps;
    if (readLocal === undefined || (level ?? this.dispatch.level(ANY_LEVEL)) !== 'ONE') return undefined;
    const reply = readLocal(key);
    return reply && new LocalReadResult(reply, codec);
  }

  /** Internal, for the Redis endpoint: reports changed keys without values. Returns a function that unsubscribes. */
  subscribeToKeys(listener: KeyListener): () => void {
    return this.#watches.subscribeToUserKeys(listener);
  }

  /**
   * Internal, for backups: yields pages of all keys that may have a value, in byte order. Fails if a key could be
   * missed because too many nodes are unreachable.
   */
  listKeys(options: ListKeysOptions = {}): AsyncGenerator<readonly string[], void, undefined> {
    return listKeys(
      { engine: this.#engine, clock: this.#deps.clock, codec: this.#deps.codec },
      { timeoutMs: this.#settings.timeoutMs, ...options },
    );
  }

  /** @deprecated Internal. Use `recordHistory` from `fulcrum-kv/chaos` to record calls. */
  tapped(tap: DeprecatedTap): Pick<Client, 'update' | 'lock'> {
    return this.withTap(fromDeprecatedTap(tap));
  }

  /** @deprecated Internal. Always undefined for a client from `connect`. */
  get own(): string | undefined {
    return this.localNodeId;
  }

  /** @deprecated Internal. Use {@link get} at level ONE. */
  atHand(key: string, level?: Level): LocalReadResult | undefined {
    return this.readLocal(key, level);
  }

  /** @deprecated Internal. Use {@link watch}. */
  followKeys(listener: KeyListener): () => void {
    return this.subscribeToKeys(listener);
  }

  /** Frees locks, waits for calls in flight, then closes the connections. Later calls fail with UNAVAILABLE. */
  close(): Promise<void> {
    for (const client of [this, ...this.#tapped]) client.#watches.close();
    const cleanup = [this, ...this.#tapped].flatMap((client) => [
      ...client.#locks.close(),
      ...client.updater.close(),
      ...client.transactionRunner.close(),
    ]);
    return cleanup.length === 0 ? this.#engine.close() : Promise.allSettled(cleanup).then(() => this.#engine.close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
