/** The package's entry point: the public exports, and the functions that wire the SDK to its adapters. */
import { validateTls, clientCredentials, userOf, type TlsOptions } from './adapters/cluster-file/tls-files.js';
import { checkTokenIsProtected, readConnectionString } from './adapters/cluster-file/connection-string.js';
import { environmentUrl, requireOneCluster } from './adapters/cluster-file/environment-url.js';
import { readClusterFile } from './adapters/cluster-file/cluster-file.js';
import { clusterPath } from './adapters/cluster-file/cluster-path.js';
import { mayHoldSecret } from './core/cluster-file/connection-string-parsing.js';
import { clientAddress, type NodeTopology } from './core/cluster-file/topology.js';
import { MAP_ADDRESS, withAddressMapping, type AddressMappingOption } from './adapters/grpc/address-mapping.js';
import { GrpcPipeTransport } from './adapters/grpc/grpc-pipe.js';
import { lazyChangeTransport } from './adapters/grpc/watch/lazy-transport.js';
import { loadModule } from './adapters/system/load-module.js';
import { systemClock } from './adapters/system/system-clock.js';
import { systemContexts } from './adapters/system/system-async-contexts.js';
import { AsyncStackMarker } from './adapters/system/async-stack-marker.js';
import { systemRandom } from './adapters/system/system-random.js';
import { warnOnce } from './adapters/system/process-warnings.js';
import { hmacCursorSigner } from './adapters/system/cursor-signing.js';
import { MsgpackValueCodec, VALUE_CODEC, type CodecOption } from './adapters/wire/value-codec.js';
import { Admin } from './client/admin/admin.js';
import { captureOptions, deepCopy } from './client/calls/copy-arguments.js';
import { Client, type ClientDeps } from './client/client.js';
import { ProcessLoad } from './client/process-load.js';
import { CLIENT_OPTION_NAMES, type ClientOptions } from './client/calls/options.js';
import { refuse, settingsOf } from './client/calls/settings.js';
import type { SeedNode } from './client/nodes/node-pool.js';
import { waitForReady } from './client/wait-for-ready.js';
import type { ClusterWatch } from './adapters/grpc/admin/cluster-watch.js';
import { parseToken } from './core/access/token.js';
import { FulcrumError, permanentRefusal } from './core/errors.js';
import { checkOptions, type OptionNames } from './core/options/option-names.js';
import type { Credentials } from './ports/tls.js';

export type { Admin, Client };
/** `systemClock` is exported for the `fulcrum-kv/resilience` classes that need timers, such as `Throttle`. */
export { FulcrumError, systemClock };
export type { ErrorCode, ValueIssue } from './core/errors.js';
export type { TlsOptions };
export type { Level } from './core/level.js';
export type { Policy } from './core/policy.js';
export type { Guarantee, Receipt } from './core/receipt.js';
export type { ClusterLive, NodeLive } from './core/live/cluster-stats.js';
export type { ClusterWatch };
export type {
  Behind,
  Counterfactual,
  CounterfactualLevel,
  CounterfactualReads,
  CounterfactualReplica,
  CounterfactualWrites,
  Latency,
  LevelSample,
  LiveConflicts,
  LiveHints,
  LiveLink,
  LivePolicy,
  LiveRepair,
  ReadTraffic,
  StalenessEstimate,
  Traffic,
} from './core/live/live-sample.js';
export type { ConditionalReadResult, GetResult, IncrementResult, MutateResult, ReadResult } from './client/results.js';
export type { Entry } from './client/calls/batch.js';
export type { PutRow } from './client/calls/put-entry.js';
export type { ClientEvent, ClientListener } from './client/events.js';
export type { CallMetrics, ClientMetrics, LatencySummary, NodeMetrics } from './client/metrics.js';
export type { Attributes, CallEnd, CallHook, CallObserver, CallStart } from './client/telemetry.js';
export type {
  BreakerState,
  CircuitBreakerOptions,
  HedgeDelayOptions,
  RetryBudgetOptions,
} from './client/resilience/index.js';
export type { ClusterView } from './client/nodes/cluster-view.js';
export type { NodeBreaker } from './client/nodes/node-pool.js';
export type { Balance } from './client/nodes/balancer.js';
export type { DeletePrefixOptions, DeletePrefixResult } from './client/bulk/delete-prefix.js';
export type {
  CountOptions,
  KeysPage,
  Page,
  PageOptions,
  Pagination,
  RangeOptions,
  ScanItem,
  ScanOptions,
} from './client/scan/scan-options.js';
export type { Lease } from './client/lock/lease.js';
export type { LockOptions } from './client/lock/lock.js';
export type { LiveMap, LiveMapOptions } from './client/watch/live-map.js';
export type { Watcher } from './client/watch/watcher.js';
export type { DeliveredChange, WatchedChange, WatchOptions } from './client/watch/watch-options.js';
export type { AtomicOperation } from './client/transaction/atomic.js';
export type {
  AtomicIncrementOptions,
  AtomicPutOptions,
  CommitOptions,
  CommitResult,
  SnapshotOptions,
  SnapshotResults,
  TransactionOptions,
  TransactionRead,
  TransactionResolution,
} from './client/transaction/types.js';
export type { Transaction, TransactionView } from './client/transaction/transaction.js';
export type { Fate, Resolution } from './client/calls/resolve.js';
export type { CacheStats } from './client/cache/cache-counters.js';
export type {
  CachedGetOptions,
  CachedReadResult,
  CachedResult,
  CacheSource,
  NearCache,
} from './client/cache/near-cache.js';
export type { Session } from './client/session/session.js';
export type { Change, ExpireResult, UpdateResult } from './client/update/types.js';
export type { Collection, CollectionChange, CollectionOptions } from './client/collections/collection.js';
export type { ReadDefaults, SkipOptions } from './client/collections/collection-reads.js';
export type { IndexValue } from './client/collections/indexes/index-keys.js';
export type { CollectionIndex, IndexQuery } from './client/collections/indexes/index-reader.js';
export type { IndexOptions } from './client/collections/indexes/indexes.js';
export type { MigrateOptions, MigrationResult } from './client/collections/migration.js';
export type { CollectionWatcher } from './client/collections/collection-watcher.js';
export type { SchemaIssue, SchemaResult, StandardSchema } from './client/collections/standard-schema.js';
export type {
  BatchOptions,
  CallOptions,
  ClientOptions,
  CompareAndSetOptions,
  CreateOptions,
  DeleteOptions,
  GetOptions,
  IncrementOptions,
  HedgeOption,
  MutateOptions,
  NearCacheOptions,
  PutManyOptions,
  PutOptions,
  SessionOptions,
  ThrottleOption,
  UpdateOptions,
} from './client/calls/options.js';

/** The options of {@link connect}. Set at most one of `url`, `nodes` and `cluster`. */
export interface ConnectOptions extends ClientOptions {
  /**
   * A connection string: `fulcrum://…`, or `cassandra://HOST,HOST/KEYSPACE` to use an Apache Cassandra keyspace. The
   * Cassandra driver must be installed separately.
   */
  readonly url?: string | undefined;
  /** Node addresses as host:port. One is enough, because the client discovers the others. */
  readonly nodes?: readonly string[] | undefined;
  /**
   * The path of the cluster file or its folder. Without `url`, `nodes` or `cluster`, the client uses the first of: the
   * connection string in FULCRUM_URL, the path in FULCRUM_CLUSTER, and .fulcrum/cluster.json. If both variables are set, the file must list the URL's nodes.
   */
  readonly cluster?: string | undefined;
  /** The CA, certificate and key for mutual TLS. Default: the cluster file's TLS settings, or no TLS with `nodes`. */
  readonly tls?: TlsOptions | undefined;
  /**
   * The user's token, `name:secret`, as printed by `fulcrum user add`. Default: the client is identified by its
   * certificate, or by the cluster's secret if it is next to the cluster file or this account runs the nodes.
   */
  readonly token?: string | undefined;
  /** Sends `token` to other machines even without TLS, like `?tls=off` in a connection string. Default: false. */
  readonly allowPlaintext?: boolean | undefined;
  /**
   * How long to wait for a cluster that is still starting, in milliseconds: until its cluster file exists and it serves
   * a read at this client's level. Default: 0, which fails immediately. `Infinity` waits without a limit.
   */
  readonly waitForReadyMs?: number | undefined;
}

/** The options of {@link connectAdmin} and {@link watchCluster}. */
export type AdminConnectOptions = Pick<ConnectOptions, 'nodes' | 'cluster' | 'tls' | 'token' | 'allowPlaintext'>;

export type {
  ChangeMembersOptions,
  ChangePolicyOptions,
  ConflictLedger,
  ConflictsOptions,
} from './client/admin/admin.js';
export type { Member, Members, MemberState, NodeStatus } from './client/admin/members.js';
export type { MemberAddress, MemberChange } from './core/members/rebalance-plan.js';
export type { Membership } from './core/placement/ring.js';
export type { ZoneStatus } from './core/members/zone-survival.js';
export type { Zones } from './core/placement/zones.js';
export type { Grants } from './core/access/permissions.js';
export type { NodeScrub, ScrubOptions } from './client/admin/scrub.js';
export type { DamageStats, ScrubStats, ScrubStep } from './core/live/damage-stats.js';
export type { NodeReport, PolicyStep, ReportedConflict, ReportedSide, UserReport } from './ports/admin.js';

type InternalOptions = CodecOption & AddressMappingOption;

const TARGET_OPTIONS: OptionNames<AdminConnectOptions> = {
  nodes: true,
  cluster: true,
  tls: true,
  token: true,
  allowPlaintext: true,
};
const CONNECT: OptionNames<ConnectOptions> = {
  ...CLIENT_OPTION_NAMES,
  ...TARGET_OPTIONS,
  url: true,
  waitForReadyMs: true,
};

const CLUSTER_FILE_DEFAULT = '.fulcrum/cluster.json';
const KEYSPACE_SCHEME = 'cassandra://';
const SYSTEM_DEPS = { clock: systemClock, random: systemRandom, processLoad: new ProcessLoad(systemClock) };

/**
 * Connects to a cluster. Takes options, a list of addresses (`host:port,host:port`), or a connection string
 * (`fulcrum://ada:SECRET@host:port/?tls=certs`). Without arguments, it uses FULCRUM_URL, FULCRUM_CLUSTER or
 * .fulcrum/cluster.json. The client keeps the process alive until `close()` is called.
 *
 * @throws UNAVAILABLE if no node is reachable, or UNAUTHENTICATED if the nodes reject the credentials.
 * @throws NOT_FOUND if the cluster file does not exist.
 * @throws INVALID_ARGUMENT if the options or the cluster file are invalid.
 * @example
 * const client = await connect({ nodes: ['127.0.0.1:7401'] });
 * await client.put('greeting', 'hello');
 * await client.close();
 */
export async function connect(options: ConnectOptions | string = {}): Promise<Client> {
  const asked: ConnectOptions & InternalOptions = typeof options === 'string' ? parseTarget(options) : options;
  checkOptions<ConnectOptions>('connect', asked, CONNECT);
  const { waitForReadyMs = 0, ...rest } = withoutUndefined(deepCopy(asked));
  const { [MAP_ADDRESS]: mapAddress, [VALUE_CODEC]: codec } = asked;
  await waitForReady(() => openClient({ ...rest, onCall: undefined }, mapAddress), waitForReadyMs, systemClock);
  return openClient(rest, mapAddress, codec);
}

async function openClient(
  asked: ConnectOptions,
  mapAddress?: (address: string) => string,
  codec = new MsgpackValueCodec(),
): Promise<Client> {
  const url = await urlOf(asked);
  const backend = await systemContexts.shared.run(() =>
    url?.startsWith(KEYSPACE_SCHEME) ? cassandraBackend(url, asked) : fulcrumBackend(asked),
  );
  const { nodes, attemptTimeoutMs } = backend;
  const { transport, changes } = mapAddress ? withAddressMapping(backend, mapAddress) : backend;
  const settings = settingsOf({ attemptTimeoutMs, ...asked }, nodes);
  const deps = {
    ...SYSTEM_DEPS,
    contexts: systemContexts,
    stacks: new AsyncStackMarker(),
    seal: hmacCursorSigner,
    warn: warnOnce,
  };
  return Client.open(settings, { ...deps, codec, transport, changes, user: backend.user });
}

/** The nodes and transports of a backend, either Fulcrum or Cassandra. */
interface Backend extends Pick<ClientDeps, 'transport' | 'changes' | 'user'> {
  readonly nodes: readonly SeedNode[];
  /** The backend's default `attemptTimeoutMs`, if it differs from the SDK's. */
  readonly attemptTimeoutMs?: number;
}

async function fulcrumBackend(asked: ConnectOptions): Promise<Backend> {
  const { nodes, credentials } = await resolveTarget(asked);
  const [transport, changes] = [new GrpcPipeTransport(credentials), lazyChangeTransport(credentials)];
  return { nodes, transport, changes, user: userOf(credentials) };
}

/** Opens the Cassandra backend. Its adapter is imported lazily, because most clients do not need it. */
async function cassandraBackend(url: string, { discover, nearCache, ...asked }: ConnectOptions): Promise<Backend> {
  if (hasExplicitTarget(asked) || asked.tls !== undefined || asked.token !== undefined) {
    refuse('a cassandra:// URL cannot be combined with the options nodes, cluster, tls or token');
  }
  const { ATTEMPT_MS, noChanges, openKeyspace } = await loadModule(
    'Cassandra',
    import('./adapters/cassandra/engine.js'),
  );
  if (nearCache?.watch === true) throw noChanges.refusal;
  return {
    ...(await openKeyspace(url, discover ?? true, SYSTEM_DEPS)),
    changes: noChanges,
    attemptTimeoutMs: ATTEMPT_MS,
  };
}

/**
 * Creates an admin client for node status, policy, membership, users and the conflict ledger. It finds the cluster like
 * {@link connect}, and opens connections on first use.
 *
 * @throws NOT_FOUND if the cluster file does not exist.
 * @throws INVALID_ARGUMENT if the options or the cluster file are invalid.
 * @example
 * const admin = await connectAdmin();
 * console.log(await admin.members());
 * admin.close();
 */
export async function connectAdmin(options: AdminConnectOptions = {}): Promise<Admin> {
  checkOptions('connectAdmin', options, TARGET_OPTIONS);
  const { nodes, credentials } = await resolveTarget(withoutUndefined(deepCopy(options)));
  // Imported lazily, because loading the admin protos would more than double an ordinary client's connect time.
  const { AdminClient } = await loadModule('connectAdmin', import('./adapters/grpc/admin/admin-client.js'));
  const codec = new MsgpackValueCodec();
  return new Admin(nodes, (address) => new AdminClient(address, codec, credentials), systemClock);
}

/**
 * Streams live statistics from every node once per second, until `stop()` is called. `now()` returns the latest view of
 * the cluster, with estimates for each consistency level. If you set `nodes`, list all of them. An unreachable node is
 * reported as `silent` until it reconnects. Rejects like {@link connectAdmin}.
 *
 * @example
 * const watch = await watchCluster({ cluster: '.fulcrum/cluster.json' });
 * setInterval(() => console.log(watch.now().counterfactual.levels), 1_000);
 */
export async function watchCluster(options: AdminConnectOptions = {}): Promise<ClusterWatch> {
  checkOptions('watchCluster', options, TARGET_OPTIONS);
  const { nodes, credentials } = await resolveTarget(withoutUndefined(deepCopy(options)));
  const { ClusterWatch } = await loadModule('watchCluster', import('./adapters/grpc/admin/cluster-watch.js'));
  return new ClusterWatch({ nodes, clock: systemClock, credentials });
}

/** Removes undefined options, which would otherwise replace the settings of a connection string or backend. */
function withoutUndefined(options: ConnectOptions): ConnectOptions {
  const entries = Object.entries(captureOptions(options, CONNECT));
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

function parseTarget(text: string): ConnectOptions {
  return /^[a-z]+:\/\//.test(text.trim()) ? { url: text } : { nodes: text.split(',') };
}

function hasExplicitTarget({ nodes, cluster }: AdminConnectOptions): boolean {
  return nodes !== undefined || cluster !== undefined;
}

/** Returns the `url` option, or FULCRUM_URL if the options do not identify a cluster. */
async function urlOf({ url, ...asked }: ConnectOptions): Promise<string | undefined> {
  if (hasExplicitTarget(asked))
    return url === undefined ? undefined : refuse('set only one of the options url, nodes and cluster');
  if (url !== undefined)
    return typeof url === 'string' ? url.trim() : refuse('url must be a connection string, such as fulcrum://db1:7401');
  await requireOneCluster();
  return environmentUrl();
}

interface ClusterTarget {
  readonly nodes: readonly SeedNode[];
  readonly credentials: Credentials;
}

async function resolveTarget(asked: ConnectOptions): Promise<ClusterTarget> {
  const url = await urlOf(asked);
  const { nodes, cluster, tls, token, allowPlaintext } =
    url === undefined ? asked : { ...(await readConnectionString(url)), ...asked };
  const given = { tls: tls && validateTls(tls), token: token === undefined ? undefined : parseToken(token) };
  if (nodes !== undefined) {
    const addresses = givenAddresses(nodes, cluster);
    checkTokenIsProtected({ nodes: addresses, ...given, allowPlaintext });
    return { nodes: addresses.map((address) => ({ address })), credentials: given };
  }
  if (cluster !== undefined && typeof cluster !== 'string') refuse('cluster must be the path of a file or folder');
  const file = clusterPath(cluster ?? (process.env['FULCRUM_CLUSTER'] || CLUSTER_FILE_DEFAULT));
  const found = await readClusterFile(file);
  if (found === undefined) {
    const message = `there is no cluster file at ${file}: start a cluster with "fulcrum up", or name its nodes`;
    throw permanentRefusal('NOT_FOUND', message);
  }
  const own = given.tls && given.token ? given : await clientCredentials(found);
  const credentials = { tls: given.tls ?? own.tls, token: given.token ?? own.token };
  return { nodes: found.topology.nodes.map(givenNode), credentials };
}

function givenAddresses(nodes: readonly string[], cluster: string | undefined): string[] {
  if (cluster !== undefined) refuse('set either the option nodes or the option cluster, not both');
  if (!Array.isArray(nodes)) refuse('nodes must be an array of addresses, host:port each');
  const addresses = nodes.map((address: unknown) => String(address).trim());
  if (addresses.some(mayHoldSecret))
    refuse('an address must be host:port, without credentials. Pass a token as token, and fulcrum://… as url');
  return addresses;
}

function givenNode(node: NodeTopology): SeedNode {
  return { id: node.id, address: clientAddress(node) };
}
