/** A minimal CQL session. This is the only file that imports the Cassandra driver. */
import { lookup } from 'node:dns/promises';
import type { Client, DseClientOptions, policies as Policies, types as Types } from 'cassandra-driver';
import { formatAddress, parseAddress, type HostPort } from '../../core/cluster-file/address.js';
import { PIPE_RECONNECT_MAX_MS, RECONNECT_BACKOFF_MIN_MS } from '../../core/defaults.js';
import { FulcrumError, invalidArgument, messageOf } from '../../core/errors.js';
import { timeout } from '../../core/requests/refusals.js';
import { CONNECT_STATEMENT_INFO, fromDriverError } from './failures.js';
import type { CassandraConnection } from './connection-string.js';

/**
 * A Cassandra consistency level. A SERIAL read goes through Paxos, so it sees every completed conditional write. A
 * session with `consistency=local` sends LOCAL_ONE, LOCAL_QUORUM and LOCAL_SERIAL instead; ALL is always global.
 */
export type CqlLevel = 'ONE' | 'QUORUM' | 'ALL' | 'SERIAL';

export interface Statement {
  readonly text: string;
  /** Whether the statement can change a key's value. */
  readonly changes: boolean;
}

export interface CqlResult {
  readonly rows: readonly Readonly<Record<string, unknown>>[];
  /** host:port of the coordinating Cassandra node. */
  readonly coordinator: string;
}

export interface CqlSession {
  /** The replication factor, summed over all datacenters. */
  readonly replicas: number;
  /** The datacenter that receives this session's requests. */
  readonly datacenter: string;
  /** Set if the session uses the LOCAL_* levels: their datacenter and its replication factor. */
  readonly local?: { readonly datacenter: string; readonly replicas: number } | undefined;
  /** Executes a CQL statement. Rejects with a FulcrumError, marked `definite` if no value can have changed. */
  run(statement: Statement, values: readonly unknown[], level: CqlLevel, timeoutMs: number): Promise<CqlResult>;
  /** Returns whether all reachable Cassandra nodes have the same schema version. */
  agreesOnSchema(): Promise<boolean>;
  close(): Promise<void>;
}

interface Driver {
  readonly Client: typeof Client;
  readonly policies: typeof Policies;
  readonly types: typeof Types;
}

/**
 * Maximum statements in flight. The rest queue in the client, so one that expires in the queue is known to be unsent. A
 * Cassandra node executes 128 at a time, and a much larger backlog makes every request time out.
 */
const STATEMENTS_MAX = 512;

/**
 * Connects to Cassandra and returns a CQL session.
 * @param only - use only the listed hosts, not discovered ones
 * @param within - select the keyspace; pass false if it may not exist yet
 */
export async function openCql(connection: CassandraConnection, only: boolean, within = true): Promise<CqlSession> {
  const driver = await loadDriver();
  const addresses = await resolveHosts(connection.hosts);
  const client = new driver.Client(buildDriverOptions(driver, connection, addresses, { only, within }));
  try {
    await client.connect();
    const session = new DriverSession(client, driver, connection);
    if (within && session.local?.replicas === 0) throw noLocalReplicas(connection);
    return session;
  } catch (error) {
    await client.shutdown().catch(() => undefined);
    throw fromDriverError(error, CONNECT_STATEMENT_INFO);
  }
}

function noLocalReplicas({ keyspace, datacenter }: CassandraConnection): FulcrumError {
  return invalidArgument(
    `consistency=local cannot be used, because keyspace ${keyspace} has no replication factor for datacenter ${datacenter}. ` +
      'Nothing was done. Choose another datacenter, or add this one to the keyspace with NetworkTopologyStrategy',
  );
}

async function loadDriver(): Promise<Driver> {
  try {
    const loaded = (await import('cassandra-driver')) as unknown as { readonly default: Driver };
    return loaded.default;
  } catch (cause) {
    const message = `The Cassandra driver could not be loaded. Run: npm install cassandra-driver (${messageOf(cause)})`;
    throw invalidArgument(message, cause);
  }
}

/**
 * Returns every IP address of the hosts that can be resolved. The driver's own resolver would ask DNS before the hosts
 * file, and the driver identifies nodes by address.
 */
async function resolveHosts(hosts: readonly string[]): Promise<HostPort[]> {
  const lookups = await Promise.allSettled(
    hosts.map(async (text) => {
      const { host, port } = parseAddress(text)!;
      return (await lookup(host, { all: true })).map(({ address }) => ({ host: address, port }));
    }),
  );
  const addresses = lookups.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  if (addresses.length > 0) return addresses;
  const cause = (lookups[0] as PromiseRejectedResult).reason as Error;
  throw fromDriverError(Object.assign(cause, { name: 'NoHostAvailableError' }), CONNECT_STATEMENT_INFO);
}

/** Builds the driver options. Driver retries are disabled because the SDK retries with the same operation ID. */
function buildDriverOptions(
  { policies }: Driver,
  connection: CassandraConnection,
  addresses: readonly HostPort[],
  { only, within }: { readonly only: boolean; readonly within: boolean },
): DseClientOptions {
  const { keyspace, datacenter, login, tls } = connection;
  const allowed = addresses.map(({ host, port }) => `${host}:${port}`);
  const { RoundRobinPolicy, DCAwareRoundRobinPolicy, TokenAwarePolicy, AllowListPolicy } = policies.loadBalancing;
  // Only the policy gets the datacenter. With a wrong `localDataCenter` option, the driver leaves its connections open.
  const near = datacenter === undefined ? new RoundRobinPolicy() : new DCAwareRoundRobinPolicy(datacenter);
  return {
    contactPoints: addresses.map(formatAddress),
    // Discovery reports hosts without ports, so assume the first contact point's port.
    protocolOptions: { port: addresses[0]!.port },
    ...(within && { keyspace }),
    ...(login !== undefined && { credentials: login }),
    ...(tls !== undefined && { sslOptions: tls }),
    policies: {
      loadBalancing: only ? new AllowListPolicy(near, allowed) : new TokenAwarePolicy(near),
      retry: new policies.retry.FallthroughRetryPolicy(),
      // The driver's default reconnection delay grows to ten minutes.
      reconnection: new policies.reconnection.ExponentialReconnectionPolicy(
        RECONNECT_BACKOFF_MIN_MS,
        PIPE_RECONNECT_MAX_MS,
        true,
      ),
    },
    // Treat a slow connection as dead only if every statement in flight has timed out.
    socketOptions: { defunctReadTimeoutThreshold: STATEMENTS_MAX },
    monitorReporting: { enabled: false },
    encoding: { useBigIntAsLong: true },
  };
}

/** A driver method that is missing from its type declarations. */
interface SchemaAgreementChecker {
  checkSchemaAgreement(): Promise<boolean>;
}

interface StoppableHost {
  /** Closes the driver's connections to this host. If `waits` is true, requests in flight finish first. */
  shutdown(waits: boolean): Promise<void>;
}

class DriverSession implements CqlSession {
  readonly replicas: number;
  readonly datacenter: string;
  readonly local: CqlSession['local'];
  readonly #levels: Readonly<Record<CqlLevel, number>>;
  /**
   * Hosts that left the Cassandra cluster. The driver keeps reconnecting to them even after shutdown, so `close` shuts
   * each one down explicitly.
   */
  readonly #removedHosts: StoppableHost[] = [];
  #inFlight = 0;
  readonly #queuedStatements: (() => void)[] = [];

  constructor(
    private readonly client: Client,
    { types: { consistencies } }: Driver,
    { keyspace, datacenter, isLocal }: CassandraConnection,
  ) {
    const { one, quorum, all, serial, localOne, localQuorum, localSerial } = consistencies;
    this.#levels = isLocal
      ? { ONE: localOne, QUORUM: localQuorum, ALL: all, SERIAL: localSerial }
      : { ONE: one, QUORUM: quorum, ALL: all, SERIAL: serial };
    this.datacenter = datacenter ?? client.hosts.values()[0]?.datacenter ?? 'cassandra';
    const factors = replicationOf(client, keyspace);
    this.replicas = [...factors.values()].reduce((sum, count) => sum + count, 0);
    this.local = isLocal ? { datacenter: this.datacenter, replicas: factors.get(this.datacenter) ?? 0 } : undefined;
    client.on('hostRemove', (host: StoppableHost) => this.#removedHosts.push(host));
  }

  async run(
    { text, changes }: Statement,
    values: readonly unknown[],
    level: CqlLevel,
    timeoutMs: number,
  ): Promise<CqlResult> {
    const { SERIAL: serialConsistency, [level]: consistency } = this.#levels;
    const endMs = performance.now() + timeoutMs;
    if (this.#inFlight >= STATEMENTS_MAX) await new Promise<void>((resolve) => this.#queuedStatements.push(resolve));
    else this.#inFlight += 1;
    try {
      const leftMs = Math.ceil(endMs - performance.now());
      if (leftMs <= 0) throw new FulcrumError(timeout("the request waited in this client's queue").error);
      const how = { prepare: values.length > 0, consistency, serialConsistency, readTimeout: leftMs };
      const result: Partial<Types.ResultSet> = await this.client.execute(text, [...values], how);
      return { rows: result.rows ?? [], coordinator: result.info?.queriedHost ?? '' };
    } catch (error) {
      const isLocal = this.local !== undefined && level !== 'ALL';
      throw fromDriverError(error, { text, changes, level: isLocal ? `LOCAL_${level}` : level });
    } finally {
      // Pass the free slot to the oldest queued statement.
      const next = this.#queuedStatements.shift();
      if (next === undefined) this.#inFlight -= 1;
      else next();
    }
  }

  agreesOnSchema(): Promise<boolean> {
    const metadata: object = this.client.metadata;
    return (metadata as SchemaAgreementChecker).checkSchemaAgreement();
  }

  async close(): Promise<void> {
    await this.client.shutdown();
    await Promise.all(this.#removedHosts.map((host) => host.shutdown(false)));
  }
}

/**
 * Returns a keyspace's replication factors from options such as `{ eu: '3', us: '3' }` or `{ replication_factor:
 * '3' }`. `3/1` (one transient replica) counts as 3.
 */
function replicationOf({ metadata }: Client, keyspace: string): ReadonlyMap<string, number> {
  const keyspaces = metadata.keyspaces as unknown as Readonly<
    Record<string, { strategyOptions: Record<string, string> }>
  >;
  const options = Object.entries(keyspaces[keyspace]?.strategyOptions ?? {});
  return new Map(options.map(([name, count]) => [name, parseInt(count, 10)]));
}
