import type { Level } from '../core/level.js';
import { checkOptions } from '../core/option-names.js';
import type { ValueReply } from '../core/request.js';
import type { CursorSeal } from '../ports/cursor-seal.js';
import type { ChangeTransport } from '../ports/changes.js';
import type { ValueCodec } from '../ports/value-codec.js';
import type { CallTap } from './calls/dispatch.js';
import type { Settings } from './calls/settings.js';
import { SESSION, type SessionOptions } from './calls/options.js';
import { KeyCalls } from './key-calls.js';
import { Engine, type EngineParts } from './calls/engine.js';
import { listKeys, type ListKeysOptions } from './scan/key-listing.js';
import type { ClientListener } from './events.js';
import type { ClientMetrics } from './metrics.js';
import type { ClusterView } from './nodes/cluster-view.js';
import type { NodeBreaker } from './nodes/nodes.js';
import { Collection } from './collections/collection.js';
import type { StandardSchema } from './collections/standard-schema.js';
import { NearCache } from './cache/near-cache.js';
import { ReadAtHand } from './results.js';
import { Session } from './session/session.js';
import type { Lease } from './lock/lease.js';
import type { LockOptions } from './lock/lock.js';
import { Locks } from './lock/locks.js';
import { Scanner } from './scan/scan.js';
import { PAGE, SCAN, type Page, type PageOptions, type ScanItem, type ScanOptions } from './scan/scan-options.js';
import type { Watcher } from './watch/watcher.js';
import { dropsChanged } from './watch/cache-watch.js';
import type { KeyListener } from './watch/key-listener.js';
import { Watches } from './watch/watches.js';
import type { WatchOptions } from './watch/watch-options.js';

const ANY_LEVEL = {};

export interface ClientParts extends Omit<EngineParts, 'client'> {
  readonly codec: ValueCodec;
  readonly seal: CursorSeal;
  readonly changes: ChangeTransport;
  /** Where the client lives in the process of a node: what a read at ONE gives at once; undefined: it has to be asked. */
  readonly atHand?: (key: string) => ValueReply | undefined;
}

/**
 * A connection to a cluster, for any number of calls at the same time. Made by `connect`.
 *
 * Every call rejects with a FulcrumError and nothing else. `error.definite` tells whether the write certainly did
 * not happen; OUTCOME_UNKNOWN is the one to look at. Calls are retried within their timeout, always as the same
 * operation, so that a write takes effect at most once.
 */
export class Client extends KeyCalls {
  readonly #settings: Settings;
  readonly #engine: Engine;
  readonly #parts: ClientParts;
  readonly #scanner: Scanner;
  readonly #watches: Watches;
  readonly #locks: Locks;
  readonly #tapped: Client[] = [];

  /**
   * Reads through a cache in this process, where `connect` was given `nearCache`: `client.nearCache?.get(key)`. Kept up
   * with whatever this client writes.
   */
  readonly nearCache: NearCache | undefined;

  private constructor(settings: Settings, engine: Engine, parts: ClientParts) {
    super(settings, engine, parts);
    this.#settings = settings;
    this.#engine = engine;
    this.#parts = parts;
    if (settings.nearCache !== undefined) {
      this.nearCache = new NearCache(settings.nearCache, { ...parts, nodes: engine.nodes, dispatch: this.dispatch });
      this.dispatch.cache = this.nearCache;
      // What a user was allowed to read is not to be read by whoever is none any more.
      engine.events.listen(({ kind }) => {
        if (kind === 'unauthenticated') this.nearCache?.invalidate();
      });
    }
    this.#locks = new Locks({ ...parts, calls: this, clusterClock: engine.nodes.clusterClock });
    this.#scanner = new Scanner(settings, { ...parts, engine });
    const { cursorSecret } = settings;
    this.#watches = new Watches({ ...parts, transport: parts.changes, engine, dispatch: this.dispatch, cursorSecret });
    if (settings.nearCache?.watch === true) this.#watches.follow(dropsChanged(this.nearCache!));
  }

  /** Rejects with UNAVAILABLE where no node can be reached. */
  static async open(settings: Settings, parts: ClientParts): Promise<Client> {
    const client = { node: settings.name, incarnation: parts.random.hex64() };
    const engine = new Engine(settings, { ...parts, client });
    try {
      await engine.nodes.connect();
    } catch (error) {
      await engine.close();
      throw error;
    }
    return new Client(settings, engine, parts);
  }

  /** The cluster as this client sees it now. */
  get cluster(): ClusterView {
    return this.#engine.nodes.view;
  }

  /** The state of each node's circuit breaker. */
  get breakers(): NodeBreaker[] {
    return this.#engine.nodes.breakers(this.#parts.clock.monotonicMs());
  }

  /**
   * Counters and latency histograms since the client was made, by kind of call and level; JSON as it is. Costs some ten
   * microseconds for each kind; what it is made of is kept at less than one for each call.
   */
  metrics(): ClientMetrics {
    return this.#engine.metrics();
  }

  /**
   * Tells of what happens beside the calls' own results: breakers, retries, hedges, waiting for the throttle,
   * connections, changes of the cluster. Returns what ends it.
   */
  onEvent(listener: ClientListener): () => void {
    return this.#engine.events.listen(listener);
  }

  /**
   * Keys and values of the whole cluster in key order, the order of the bytes of their UTF-8, read a page at a time
   * while the caller goes on: `for await (const { key, value } of client.scan({ prefix: 'user/' }))`.
   *
   * Every key that has a value throughout appears exactly once, none twice, whatever else is written, deleted or fails
   * meanwhile; each item is as its own read found it, at the level asked, so that the whole is not one moment's
   * picture. A key that comes or goes meanwhile may appear or not. That is said of values that a majority of their home
   * replicas holds, at QUORUM and ALL; one written at ONE, or degraded, and any value at ONE, appears where it has
   * reached a node that answers.
   *
   * Throws INVALID_ARGUMENT at once for options that make no sense. While it runs: UNAVAILABLE where so few home
   * replicas of some keys answer that one could be missing (never silence), or what a read of a value fails with.
   */
  scan<T = unknown>(options: ScanOptions = {}): AsyncGenerator<ScanItem<T>, void, undefined> {
    checkOptions('scan', options, SCAN);
    return this.#scanner.scan(options) as AsyncGenerator<ScanItem<T>, void, undefined>;
  }

  /**
   * One page of a scan. It ends after `limit` items (50 by default, 1000 at most), 1 MiB of keys and values, 10 000
   * records looked at on one node, or half of its timeout; so it may be short, or empty, and go on all the same.
   * ONLY where `pagination.nextCursor` is undefined is there nothing more.
   *
   * A cursor is a position and nothing else: any client of the cluster takes it, at any time, after restarts and
   * changes of the cluster's members. It goes on at the level it was made at. INVALID_ARGUMENT for one that was changed,
   * is of a later version, or comes with another range or level.
   *
   * `offset` instead of a cursor leaves out that many items. Every such page lists all keys before it again, and a key
   * that is put or deleted before the page moves all that follow by one, so that items are seen twice or not at all.
   * What is sure of a cursor is not sure of offsets; take them to jump, and its `nextCursor` to go on from there.
   */
  async page<T = unknown>(options: PageOptions = {}): Promise<Page<T>> {
    checkOptions('page', options, PAGE);
    return this.#scanner.page(options) as Promise<Page<T>>;
  }

  /**
   * What changes from now on, or after the `cursor` of an earlier change, also on another machine:
   * `for await (const { key, value, deleted, cursor } of client.watch({ prefix: 'user/' }))`.
   *
   * The last version of every key comes for certain, each key's versions in their order, deletions and expiry included.
   * Those in between may be left out, and one may come again. Begins at once; `await watch.begun` to know since when
   * nothing is missed. Throws INVALID_ARGUMENT for options that make no sense, and for a cursor that is too old.
   */
  watch<T = unknown>(options: WatchOptions = {}): Watcher<T> {
    return this.#watches.begin(options) as Watcher<T>;
  }

  /**
   * Waits until nobody else holds the lock of this name, and holds it until it is released:
   * `await using lease = await client.lock('jobs/nightly')`. Renewed meanwhile; `lease.signal` is aborted where it is
   * lost, and `lease.token` rises with every holder, so that others can refuse one that does not know yet.
   */
  lock(key: string, options: LockOptions = {}): Promise<Lease> {
    return this.#locks.acquire(key, options);
  }

  /**
   * Begins a session: its reads show what it wrote and never less than it saw, at ONE too. Given the `token` of another
   * one, alone or as an option, it goes on from there, in this process or another.
   *
   * Throws INVALID_ARGUMENT at once for a token that was changed or belongs to another cluster.
   */
  session(options: string | SessionOptions = {}): Session {
    const asked: SessionOptions = typeof options === 'string' ? { token: options } : options;
    checkOptions('session', asked, SESSION);
    const { cursorSecret } = this.#settings;
    return new Session(asked, { ...this.#parts, cursorSecret, engine: this.#engine, dispatch: this.dispatch });
  }

  /** Typed values under a prefix, checked by a schema of zod, valibot, arktype or others, where one is given. */
  collection<In = unknown, Out = In>(prefix: string, schema?: StandardSchema<In, Out>): Collection<In, Out> {
    return new Collection(this, prefix, schema);
  }

  /**
   * Internal, for `recordHistory`: `update` and `lock` on this client's connections, with every read and write that they
   * send reported to `tap`. They are closed with this client.
   */
  tapped(tap: CallTap): Pick<Client, 'update' | 'lock'> {
    const client = new Client({ ...this.#settings, nearCache: undefined }, this.#engine, this.#parts);
    client.dispatch.cache = this.nearCache;
    client.dispatch.tap = tap;
    this.#tapped.push(client);
    return client;
  }

  /** Internal: the node in whose process this client lives. */
  get own(): string | undefined {
    return this.#settings.own;
  }

  /** Internal, for the Redis door of a node: a read that need not leave its process; undefined: `get` has to ask. */
  atHand(key: string, level?: Level): ReadAtHand | undefined {
    const { atHand, codec } = this.#parts;
    if (atHand === undefined || (level ?? this.dispatch.level(ANY_LEVEL)) !== 'ONE') return undefined;
    const reply = atHand(key);
    return reply && new ReadAtHand(reply, codec);
  }

  /** Internal, for the Redis door: which keys change, without their values. Returns what ends it. */
  followKeys(listener: KeyListener): () => void {
    return this.#watches.follow(listener);
  }

  /**
   * Internal, for `fulcrum export`: every key that has a value, in byte order, a page at a time. Fails where so many
   * nodes are unreachable that a key could be missing.
   */
  listKeys(options: ListKeysOptions = {}): AsyncGenerator<readonly string[], void, undefined> {
    return listKeys(
      { engine: this.#engine, clock: this.#parts.clock },
      { timeoutMs: this.#settings.timeoutMs, ...options },
    );
  }

  /** Frees locks, waits for calls in flight, then closes the connections. Later calls fail with UNAVAILABLE. */
  close(): Promise<void> {
    for (const client of [this, ...this.#tapped]) client.#watches.close();
    const cleanup = [this, ...this.#tapped].flatMap((client) => [...client.#locks.close(), ...client.updater.close()]);
    return cleanup.length === 0 ? this.#engine.close() : Promise.allSettled(cleanup).then(() => this.#engine.close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
