/** A minimal CQL session. This is the only file that imports the Cassandra driver. */
import { lookup } from 'node:dns/promises';
import type { Client, DseClientOptions, policies as Policies, types as Types } from 'cassandra-driver';
import { parseAddress } from '../../core/cluster-file/address.js';
import { PIPE_RECONNECT_MAX_MS, RECONNECT_BACKOFF_MIN_MS } from '../../core/defaults.js';
import { FulcrumError, invalidArgument, messageOf } from '../../core/errors.js';
import { timeout } from '../../core/refusals.js';
import { serverFailure } from './failures.js';
import type { CassandraConnection } from './connection-string.js';

/** A Cassandra consistency level. A SERIAL read goes through Paxos, so it sees every completed conditional write. */
export type CqlLevel = 'ONE' | 'QUORUM' | 'ALL' | 'SERIAL';

export interface Statement {
  readonly text: string;
  /** Whether the statement can change a key's value. */
  readonly changes: boolean;
}

export interface CqlAnswer {
  readonly rows: readonly Readonly<Record<string, unknown>>[];
  /** host:port of the coordinating Cassandra node. */
  readonly coordinator: string;
}

export interface Cql {
  /** The replication factor, summed over all datacenters. */
  readonly replicas: number;
  /** The datacenter that receives this session's requests. */
  readonly datacenter: string;
  /**
   * Executes a CQL statement. Rejects with a FulcrumError, marked `definite` if the statement had no effect (see
   * failures.ts for exceptions).
   */
  run(statement: Statement, values: readonly unknown[], level: CqlLevel, timeoutMs: number): Promise<CqlAnswer>;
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
export async function openCql(place: CassandraConnection, only: boolean, within = true): Promise<Cql> {
  const driver = await loadDriver();
  const allowed = only ? await Promise.all(place.hosts.map(resolveHost)) : undefined;
  const client = new driver.Client(optionsOf(driver, place, allowed, within));
  try {
    await client.connect();
    return new DriverSession(client, driver, place);
  } catch (error) {
    await client.shutdown().catch(() => undefined);
    throw serverFailure(error, { level: 'ONE', changes: false });
  }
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

/** Resolves a host to ip:port, which is how the driver identifies nodes. */
async function resolveHost(host: string): Promise<string> {
  const { host: name, port } = parseAddress(host)!;
  const { address } = await lookup(name).catch((cause: unknown) => {
    throw serverFailure(Object.assign(cause as Error, { name: 'NoHostAvailableError' }), {
      level: 'ONE',
      changes: false,
    });
  });
  return `${address}:${port}`;
}

/** Builds the driver options. Driver retries are disabled because the SDK retries with the same operation ID. */
function optionsOf(
  { policies }: Driver,
  place: CassandraConnection,
  allowed: readonly string[] | undefined,
  within: boolean,
): DseClientOptions {
  const { hosts, keyspace, datacenter, login, tls } = place;
  const { RoundRobinPolicy, DCAwareRoundRobinPolicy, TokenAwarePolicy, AllowListPolicy } = policies.loadBalancing;
  const near = datacenter === undefined ? new RoundRobinPolicy() : new DCAwareRoundRobinPolicy(datacenter);
  return {
    contactPoints: [...hosts],
    // Discovery reports hosts without ports, so assume the first contact point's port.
    protocolOptions: { port: parseAddress(hosts[0])!.port },
    ...(datacenter !== undefined && { localDataCenter: datacenter }),
    ...(within && { keyspace }),
    ...(login !== undefined && { credentials: login }),
    ...(tls !== undefined && { sslOptions: tls }),
    policies: {
      loadBalancing: allowed ? new AllowListPolicy(near, [...allowed]) : new TokenAwarePolicy(near),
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
interface SchemaWatch {
  checkSchemaAgreement(): Promise<boolean>;
}

interface StoppableHost {
  /** Closes the driver's connections to this host. If `waits` is true, requests in flight finish first. */
  shutdown(waits: boolean): Promise<void>;
}

class DriverSession implements Cql {
  readonly replicas: number;
  readonly datacenter: string;
  readonly #levels: Readonly<Record<CqlLevel, number>>;
  /**
   * Hosts that left the Cassandra cluster. The driver keeps reconnecting to them even after shutdown, so `close` shuts
   * each one down explicitly.
   */
  readonly #removedHosts: StoppableHost[] = [];
  #inFlight = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(
    private readonly client: Client,
    { types: { consistencies } }: Driver,
    { keyspace, datacenter }: CassandraConnection,
  ) {
    const { one: ONE, quorum: QUORUM, all: ALL, serial: SERIAL } = consistencies;
    this.#levels = { ONE, QUORUM, ALL, SERIAL };
    this.datacenter = datacenter ?? client.hosts.values()[0]?.datacenter ?? 'cassandra';
    this.replicas = replicasOf(client, keyspace);
    client.on('hostRemove', (host: StoppableHost) => this.#removedHosts.push(host));
  }

  async run(
    { text, changes }: Statement,
    values: readonly unknown[],
    level: CqlLevel,
    timeoutMs: number,
  ): Promise<CqlAnswer> {
    const { SERIAL: serialConsistency, [level]: consistency } = this.#levels;
    const endMs = performance.now() + timeoutMs;
    if (this.#inFlight >= STATEMENTS_MAX) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    else this.#inFlight += 1;
    try {
      const leftMs = Math.ceil(endMs - performance.now());
      if (leftMs <= 0) throw new FulcrumError(timeout("the request waited in this client's queue").error);
      const how = { prepare: values.length > 0, consistency, serialConsistency, readTimeout: leftMs };
      const result: Partial<Types.ResultSet> = await this.client.execute(text, [...values], how);
      return { rows: result.rows ?? [], coordinator: result.info?.queriedHost ?? '' };
    } catch (error) {
      throw serverFailure(error, { level, changes });
    } finally {
      // Pass the free slot to the oldest queued statement.
      const next = this.#waiting.shift();
      if (next === undefined) this.#inFlight -= 1;
      else next();
    }
  }

  agreesOnSchema(): Promise<boolean> {
    const metadata: object = this.client.metadata;
    return (metadata as SchemaWatch).checkSchemaAgreement();
  }

  async close(): Promise<void> {
    await this.client.shutdown();
    await Promise.all(this.#removedHosts.map((host) => host.shutdown(false)));
  }
}

/**
 * Returns a keyspace's total replication factor from options such as `{ eu: '3', us: '3' }` or `{ replication_factor:
 * '3' }`. `3/1` (one transient replica) counts as 3.
 */
function replicasOf({ metadata }: Client, keyspace: string): number {
  const keyspaces = metadata.keyspaces as unknown as Readonly<
    Record<string, { strategyOptions: Record<string, string> }>
  >;
  const counts = Object.values(keyspaces[keyspace]?.strategyOptions ?? {}).map((count) => parseInt(count, 10));
  return counts.reduce((sum, count) => sum + count, 0);
}
