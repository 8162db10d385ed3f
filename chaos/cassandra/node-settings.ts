/** Configures a small Cassandra node that starts quickly and syncs each write before acknowledging it. */
import { join } from 'node:path';

export interface CassandraNode {
  /** The node's name, such as `n1`. */
  readonly id: string;
  /** The loopback address on which the node listens. */
  readonly host: string;
  /** The address broadcast to peers and clients. Equals `host` unless the node is behind a proxy. */
  readonly broadcastAddress: string;
  /** Default: {@link DATACENTER}. */
  readonly datacenter?: string;
}

export interface CassandraPlan {
  readonly name: string;
  /** Absolute path of the directory that contains one subdirectory per node. */
  readonly folder: string;
  readonly nodes: readonly CassandraNode[];
  /** The client (CQL) port, which is the same for all nodes. */
  readonly port: number;
  /** The internode port. */
  readonly storagePort: number;
  /** Requires a login and checks permissions. The first role is `cassandra`, with the password `cassandra`. */
  readonly hasRoles?: boolean;
  /** Replaces the server's timeouts for reads and writes, which are between 1 and 10 s by default. */
  readonly requestTimeoutMs?: number;
}

export const DATACENTER = 'datacenter1';
const HEAP_MB = 512;
const TIMEOUT_SETTING_NAMES = [
  'read_request_timeout',
  'range_request_timeout',
  'write_request_timeout',
  'cas_contention_timeout',
  'request_timeout',
];

/** Returns the contents of the node's configuration files, by file name. */
export function configFilesOf(plan: CassandraPlan, node: CassandraNode): ReadonlyMap<string, string> {
  return new Map([
    ['cassandra.yaml', yamlOf(plan, node)],
    ['logback.xml', LOGBACK],
    ['rackdc.properties', `dc=${node.datacenter ?? DATACENTER}\nrack=rack1\n`],
  ]);
}

/** Returns cassandra.yaml, written as JSON (a subset of YAML). */
function yamlOf(plan: CassandraPlan, node: CassandraNode): string {
  const { name, folder, nodes, port, storagePort, hasRoles, requestTimeoutMs } = plan;
  const data = (kind: string): string => join(folder, node.id, kind);
  const seeds = nodes.map(({ broadcastAddress }) => broadcastAddress).join(',');
  const settings = {
    cluster_name: name,
    // Every node is a seed with a fixed token, so that all nodes can start concurrently.
    num_tokens: 1,
    initial_token: tokenOf(nodes.indexOf(node), nodes.length),
    auto_bootstrap: false,
    seed_provider: [{ class_name: 'org.apache.cassandra.locator.SimpleSeedProvider', parameters: [{ seeds }] }],
    partitioner: 'org.apache.cassandra.dht.Murmur3Partitioner',
    // With this snitch, a node prefers its local replica for reads.
    endpoint_snitch: 'GossipingPropertyFileSnitch',
    listen_address: node.host,
    broadcast_address: node.broadcastAddress,
    rpc_address: node.host,
    broadcast_rpc_address: node.broadcastAddress,
    storage_port: storagePort,
    native_transport_port: port,
    // Sync writes before acknowledging them, as Fulcrum does, to keep the comparison fair.
    commitlog_sync: 'group',
    commitlog_sync_group_window: '2ms',
    data_file_directories: [data('data')],
    commitlog_directory: data('commitlog'),
    hints_directory: data('hints'),
    saved_caches_directory: data('saved_caches'),
    cdc_raw_directory: data('cdc'),
    memtable_heap_space: '128MiB',
    memtable_offheap_space: '64MiB',
    concurrent_reads: 8,
    concurrent_writes: 16,
    ...(requestTimeoutMs !== undefined &&
      Object.fromEntries(TIMEOUT_SETTING_NAMES.map((one) => [one, `${requestTimeoutMs}ms`]))),
    ...(hasRoles === true && { authenticator: 'PasswordAuthenticator', authorizer: 'CassandraAuthorizer' }),
  };
  return `${JSON.stringify(settings, null, 2)}\n`;
}

/** Returns a node's token. Tokens are evenly spaced between -2^63 and 2^63. */
function tokenOf(index: number, count: number): string {
  return String(-(2n ** 63n) + (2n ** 64n * BigInt(index)) / BigInt(count));
}

/** Logs warnings and errors to standard output. */
const LOGBACK = `<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d %level %msg%n%ex</pattern></encoder>
  </appender>
  <root level="WARN"><appender-ref ref="out"/></root>
</configuration>
`;

/** The JDK packages whose internals Cassandra accesses, by module. */
const OPENED_JDK_PACKAGES = {
  'java.base': [
    ...['java.io', 'java.lang', 'java.lang.module', 'java.lang.ref', 'java.lang.reflect', 'java.math', 'java.net'],
    ...['java.nio', 'java.util', 'java.util.concurrent', 'java.util.concurrent.atomic', 'jdk.internal.loader'],
    ...['jdk.internal.math', 'jdk.internal.misc', 'jdk.internal.module', 'jdk.internal.ref', 'jdk.internal.reflect'],
    ...['jdk.internal.util.jar', 'jdk.internal.vm', 'sun.nio.ch'],
  ],
  'java.management': ['com.sun.jmx.remote.security'],
  'java.rmi': ['sun.rmi.registry', 'sun.rmi.server', 'sun.rmi.transport.tcp'],
  'java.sql': ['java.sql'],
  'jdk.management': ['com.sun.management.internal'],
  'jdk.management.jfr': ['jdk.management.jfr'],
} as const;

/** Returns the JVM arguments. `lib` is the jar directory and `settings` the configuration directory. */
export function javaArguments(lib: string, settings: string): string[] {
  const opened = Object.entries(OPENED_JDK_PACKAGES).flatMap(([module, packages]) =>
    packages.flatMap((name) =>
      ['--add-opens', '--add-exports'].flatMap((how) => [how, `${module}/${name}=ALL-UNNAMED`]),
    ),
  );
  const properties = {
    'jdk.attach.allowAttachSelf': true,
    'java.net.preferIPv4Stack': true,
    'cassandra.config': `file://${settings}/cassandra.yaml`,
    'cassandra.storagedir': settings,
    'cassandra.logdir': settings,
    'cassandra-rackdc.properties': `file://${settings}/rackdc.properties`,
    'logback.configurationFile': `file://${settings}/logback.xml`,
    'cassandra-foreground': 'yes',
    // All nodes start together, so there is no existing cluster to wait for.
    'cassandra.skip_wait_for_gossip_to_settle': 0,
    'cassandra.ring_delay_ms': 1_000,
    'cassandra.shutdown_announce_in_ms': 0,
    'cassandra.superuser_setup_delay_ms': 0,
    // Raised so that Cassandra's gossip does not evict a slow-starting node, which could then miss all schema changes.
    // Eviction happens after half of this delay, and the default is derived from the short ring delay above.
    'cassandra.gossip_quarantine_delay_ms': 600_000,
  };
  return [
    ...[`-Xms${HEAP_MB}m`, `-Xmx${HEAP_MB}m`, '-XX:+UseSerialGC'],
    ...opened,
    ...Object.entries(properties).map(([name, value]) => `-D${name}=${value}`),
    ...['-cp', join(lib, '*'), 'org.apache.cassandra.service.CassandraDaemon'],
  ];
}
