/** The package's entry, and the composition root of the SDK. */
import { checkedTls, clientCredentials, type TlsOptions } from './adapters/cluster-file/tls-files.js';
import { readConnectionString } from './adapters/cluster-file/connection-string.js';
import { readClusterFile } from './adapters/cluster-file/cluster-file.js';
import { clusterPath } from './adapters/cluster-file/cluster-path.js';
import { clientAddress, type NodeTopology } from './core/cluster-file/topology.js';
import { GrpcPipeTransport } from './adapters/grpc/grpc-pipe.js';
import { changesLater } from './adapters/grpc/watch/later.js';
import { systemClock } from './adapters/system/system-clock.js';
import { systemRandom } from './adapters/system/system-random.js';
import { hmacCursorSeal } from './adapters/system/cursor-seal.js';
import { MsgpackValueCodec } from './adapters/wire/value-codec.js';
import { Admin } from './client/admin.js';
import { snapshot } from './client/calls/capture.js';
import { Client, type ClientParts } from './client/client.js';
import { CLIENT, type ClientOptions } from './client/calls/options.js';
import { refuse, settingsOf } from './client/calls/settings.js';
import type { GivenNode } from './client/nodes/nodes.js';
import { waitForReady } from './client/wait-for-ready.js';
import type { ClusterWatch } from './adapters/grpc/admin/cluster-watch.js';
import { FulcrumError, refusedForGood } from './core/errors.js';
import { checkOptions, type OptionNames } from './core/option-names.js';
import type { Credentials } from './ports/tls.js';

export type { Admin, Client };
/** `systemClock`: for the patterns of `fulcrum-kv/resilience` that wait, such as `Throttle`. */
export { FulcrumError, systemClock };
export type { ErrorCode, ValueIssue } from './core/errors.js';
export type { TlsOptions };
export type { Level } from './core/level.js';
export type { Policy } from './core/policy.js';
export type { Guarantee, Receipt } from './core/receipt.js';
export type { ClusterLive, NodeLive } from './core/live/cluster-live.js';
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
  LiveSample,
  ReadTraffic,
  StalenessEstimate,
  Traffic,
} from './core/live/live-sample.js';
export type { GetResult, MutateResult } from './client/results.js';
export type { Entry } from './client/calls/batch.js';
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
export type { NodeBreaker } from './client/nodes/nodes.js';
export type { Balance } from './client/nodes/balancer.js';
export type { Page, PageOptions, Pagination, RangeOptions, ScanItem, ScanOptions } from './client/scan/scan-options.js';
export type { Lease } from './client/lock/lease.js';
export type { LockOptions } from './client/lock/lock.js';
export type { Watcher } from './client/watch/watcher.js';
export type { WatchedChange, WatchOptions } from './client/watch/watch-options.js';
export type { Fate, Resolution } from './client/calls/resolve.js';
export type { CacheStats } from './client/cache/cache-counters.js';
export type { CachedGetOptions, CachedResult, CacheSource, NearCache } from './client/cache/near-cache.js';
export type { Session } from './client/session/session.js';
export type { Change, UpdateResult } from './client/update/types.js';
export type { Collection, CollectionChange, CollectionEntry } from './client/collections/collection.js';
export type { SchemaIssue, SchemaResult, StandardSchema } from './client/collections/standard-schema.js';
export type {
  CallOptions,
  ClientOptions,
  CompareAndSetOptions,
  CreateOptions,
  DeleteOptions,
  GetOptions,
  HedgeOption,
  MutateOptions,
  NearCacheOptions,
  PutManyOptions,
  PutOptions,
  SessionOptions,
  ThrottleOption,
  UpdateOptions,
} from './client/calls/options.js';

/** Which cluster; `url`, `nodes` and `cluster` exclude each other. */
export interface ConnectOptions extends ClientOptions {
  /**
   * A connection string: `fulcrum://…`, or `cassandra://HOST,HOST/KEYSPACE` for the same calls on a keyspace of Apache
   * Cassandra, through its driver, which is installed beside this package.
   */
  readonly url?: string | undefined;
  /** Addresses, host:port each. One is enough: the client finds the others. */
  readonly nodes?: readonly string[] | undefined;
  /**
   * The cluster file, or the folder that holds it. Where neither is given: the file named by the environment
   * variable FULCRUM_CLUSTER, else .fulcrum/cluster.json in the current folder. FULCRUM_URL, a connection string, goes
   * before both.
   */
  readonly cluster?: string | undefined;
  /**
   * The certificate that this client shows, for a cluster that takes nobody without one. By default what the cluster's
   * file says; where nodes are named instead, connections are plain without it.
   */
  readonly tls?: TlsOptions | undefined;
  /**
   * Who this client is, `name:secret` as `fulcrum user add` prints it. By default its certificate says so, or the secret
   * beside the cluster's file, where it may be read.
   */
  readonly token?: string | undefined;
  /**
   * How long to wait for a cluster that is still starting, in milliseconds: until its cluster file exists and it serves a
   * read at this client's level. Default: 0, which fails immediately. `Infinity` waits without a limit.
   */
  readonly waitForReadyMs?: number | undefined;
}

/** What an operator's connection needs. */
export type AdminConnectOptions = Pick<ConnectOptions, 'nodes' | 'cluster' | 'tls' | 'token'>;

export type { ChangeMembersOptions, ChangePolicyOptions, ConflictLedger, ConflictsOptions } from './client/admin.js';
export type { Member, Members, MemberState, NodeStatus } from './client/members.js';
export type { MemberAddress, MemberChange } from './core/members/layout.js';
export type { Membership } from './core/ring.js';
export type { Grants } from './core/rights.js';
export type { NodeReport, PolicyStep, ReportedConflict, ReportedSide, UserReport } from './ports/admin.js';

const WHEREABOUTS: OptionNames<AdminConnectOptions> = { nodes: true, cluster: true, tls: true, token: true };
const CONNECT: OptionNames<ConnectOptions> = { ...CLIENT, ...WHEREABOUTS, url: true, waitForReadyMs: true };

const CLUSTER_FILE_DEFAULT = '.fulcrum/cluster.json';
const KEYSPACE_SCHEME = 'cassandra://';
const TOOLS = { clock: systemClock, random: systemRandom };

/**
 * Connects to a cluster, given its options, or as one text its addresses, `host:port,host:port`, or a connection string,
 * `fulcrum://ada:SECRET@host:port,host:port/?tls=certs`.
 *
 * Rejects with UNAVAILABLE where no node can be reached, NOT_FOUND where there is no cluster file, and
 * INVALID_ARGUMENT where the options or the file make no sense.
 */
export async function connect(options: ConnectOptions | string = {}): Promise<Client> {
  const asked: ConnectOptions = typeof options === 'string' ? inText(options) : options;
  checkOptions('connect', asked, CONNECT);
  const { waitForReadyMs = 0, ...rest } = snapshot(asked);
  await waitForReady(() => openClient({ ...rest, onCall: undefined }), waitForReadyMs, systemClock);
  return openClient(rest);
}

async function openClient(asked: ConnectOptions): Promise<Client> {
  const url = urlOf(asked);
  const ways = url?.startsWith(KEYSPACE_SCHEME) ? await toKeyspace(url, asked) : await toNodes(asked);
  const { nodes, attemptTimeoutMs, transport, changes } = ways;
  const settings = settingsOf({ attemptTimeoutMs, ...asked }, nodes);
  const codec = new MsgpackValueCodec();
  return Client.open(settings, { ...TOOLS, codec, seal: hmacCursorSeal, transport, changes });
}

/** Whom a client asks, and how. */
interface Ways extends Pick<ClientParts, 'transport' | 'changes'> {
  readonly nodes: readonly GivenNode[];
  /** For a client that is not told how long one attempt may take, in milliseconds; undefined: as anywhere. */
  readonly attemptTimeoutMs?: number;
}

async function toNodes(asked: ConnectOptions): Promise<Ways> {
  const { nodes, credentials } = await whereabouts(asked);
  return { nodes, transport: new GrpcPipeTransport(credentials), changes: changesLater(credentials) };
}

/** Loaded only here: most clients never need it. */
async function toKeyspace(url: string, { discover, nearCache, ...asked }: ConnectOptions): Promise<Ways> {
  if (isNamed(asked) || asked.tls !== undefined || asked.token !== undefined) {
    refuse('a cassandra:// address says everything: leave nodes, cluster, tls and token out');
  }
  const { ATTEMPT_MS, noChanges, openKeyspace } = await import('./adapters/cassandra/engine.js');
  if (nearCache?.watch === true) throw noChanges.refusal;
  return { ...(await openKeyspace(url, discover ?? true, TOOLS)), changes: noChanges, attemptTimeoutMs: ATTEMPT_MS };
}

/**
 * For operators: the state of each node, the cluster's policy and how it is changed, and the conflict ledger.
 *
 * Connects at the first call. Rejects with NOT_FOUND where there is no cluster file, and INVALID_ARGUMENT where the
 * options or the file make no sense.
 */
export async function connectAdmin(options: AdminConnectOptions = {}): Promise<Admin> {
  checkOptions('connectAdmin', options, WHEREABOUTS);
  const { nodes, credentials } = await whereabouts(snapshot(options));
  // Loaded only here: its protos take longer to load than a client takes to connect without them.
  const { AdminClient } = await import('./adapters/grpc/admin/admin-client.js');
  const codec = new MsgpackValueCodec();
  return new Admin(nodes, (address) => new AdminClient(address, codec, credentials), systemClock);
}

/**
 * Watches every node of a cluster, each second: `now()` of what comes back is the whole cluster as its nodes told it
 * last, with what every level would have given. `nodes` are to be all of them. A node that says nothing is `silent`,
 * and watched again once it is back. Runs until `stop()`; rejects as {@link connectAdmin} does.
 *
 * @example
 * const watch = await watchCluster({ cluster: '.fulcrum/cluster.json' });
 * setInterval(() => console.log(watch.now().counterfactual.levels), 1_000);
 */
export async function watchCluster(options: AdminConnectOptions = {}): Promise<ClusterWatch> {
  checkOptions('watchCluster', options, WHEREABOUTS);
  const { nodes, credentials } = await whereabouts(snapshot(options));
  const { ClusterWatch } = await import('./adapters/grpc/admin/cluster-watch.js');
  return new ClusterWatch({ nodes, clock: systemClock, credentials });
}

function inText(text: string): ConnectOptions {
  return /^[a-z]+:\/\//.test(text) ? { url: text } : { nodes: text.split(',') };
}

function isNamed({ nodes, cluster }: AdminConnectOptions): boolean {
  return nodes !== undefined || cluster !== undefined;
}

/** The connection string of the options, or, where they name no cluster, that of the environment. */
function urlOf({ url, ...asked }: ConnectOptions): string | undefined {
  if (url === undefined) return isNamed(asked) ? undefined : process.env['FULCRUM_URL'] || undefined;
  if (isNamed(asked)) refuse('name the cluster by its url, by nodes or by its file, and not by two of them');
  return typeof url === 'string' ? url : refuse('url must be a connection string, such as fulcrum://db1:7401');
}

interface Whereabouts {
  readonly nodes: readonly GivenNode[];
  readonly credentials: Credentials;
}

async function whereabouts(asked: ConnectOptions): Promise<Whereabouts> {
  const url = urlOf(asked);
  const { nodes, cluster, tls, token } = url === undefined ? asked : { ...(await readConnectionString(url)), ...asked };
  const given = { tls: tls && checkedTls(tls), token: token === undefined ? undefined : checkedToken(token) };
  if (nodes !== undefined) return { nodes: givenNodes(nodes, cluster), credentials: given };
  if (cluster !== undefined && typeof cluster !== 'string') refuse('cluster must be the path of a file or folder');
  const file = clusterPath(cluster ?? (process.env['FULCRUM_CLUSTER'] || CLUSTER_FILE_DEFAULT));
  const found = await readClusterFile(file);
  if (found === undefined) {
    const message = `there is no cluster file at ${file}: start a cluster with "fulcrum up", or name its nodes`;
    throw refusedForGood('NOT_FOUND', message);
  }
  const own = given.tls && given.token ? given : await clientCredentials(found);
  const credentials = { tls: given.tls ?? own.tls, token: given.token ?? own.token };
  return { nodes: found.topology.nodes.map(givenNode), credentials };
}

/** What it was is not repeated: errors are written down. */
function checkedToken(token: unknown): string {
  if (typeof token === 'string' && /^[\x21-\x7e]+$/.test(token)) return token;
  return refuse('token must be a text such as name:secret');
}

function givenNodes(nodes: readonly string[], cluster: string | undefined): GivenNode[] {
  if (cluster !== undefined) refuse('name the cluster by nodes or by its file, not by both');
  if (!Array.isArray(nodes)) refuse('nodes must be an array of addresses, host:port each');
  return nodes.map((address: unknown) => ({ address: typeof address === 'string' ? address.trim() : String(address) }));
}

function givenNode(node: NodeTopology): GivenNode {
  return { id: node.id, address: clientAddress(node) };
}
