/** What a node of Cassandra is told when it starts: a small node that is there soon, and syncs before it answers. */
import { join } from 'node:path';

export interface CassandraNode {
  /** n1, n2, … */
  readonly id: string;
  /** The loopback address at which it listens. */
  readonly host: string;
  /** The address that it tells other nodes and clients; the same, unless a proxy is in front of it. */
  readonly told: string;
}

export interface CassandraPlan {
  readonly name: string;
  /** Absolute; each node has a folder of its name in it. */
  readonly folder: string;
  readonly nodes: readonly CassandraNode[];
  /** Where clients are answered: the same port at the address of each node. */
  readonly port: number;
  /** Where nodes talk to each other. */
  readonly storagePort: number;
}

export const DATACENTER = 'datacenter1';
const HEAP_MB = 512;

/** The files that a node reads when it starts, by name. */
export function settingsOf(plan: CassandraPlan, node: CassandraNode): ReadonlyMap<string, string> {
  return new Map([
    ['cassandra.yaml', yamlOf(plan, node)],
    ['logback.xml', LOGBACK],
    ['rackdc.properties', `dc=${DATACENTER}\nrack=rack1\n`],
  ]);
}

/** JSON is a part of YAML. */
function yamlOf({ name, folder, nodes, port, storagePort }: CassandraPlan, node: CassandraNode): string {
  const data = (kind: string): string => join(folder, node.id, kind);
  const seeds = nodes.map(({ told }) => told).join(',');
  const settings = {
    cluster_name: name,
    // Every node is a seed with a token that is known before, so that all can start at the same time.
    num_tokens: 1,
    initial_token: tokenOf(nodes.indexOf(node), nodes.length),
    auto_bootstrap: false,
    seed_provider: [{ class_name: 'org.apache.cassandra.locator.SimpleSeedProvider', parameters: [{ seeds }] }],
    partitioner: 'org.apache.cassandra.dht.Murmur3Partitioner',
    // A node reads its own copy first.
    endpoint_snitch: 'GossipingPropertyFileSnitch',
    listen_address: node.host,
    broadcast_address: node.told,
    rpc_address: node.host,
    broadcast_rpc_address: node.told,
    storage_port: storagePort,
    native_transport_port: port,
    // What is acknowledged is on the disk, as with the nodes that it is compared with.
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
  };
  return `${JSON.stringify(settings, null, 2)}\n`;
}

/** The start of each node's share of the ring, which goes from -2^63 to 2^63. */
function tokenOf(index: number, count: number): string {
  return String(-(2n ** 63n) + (2n ** 64n * BigInt(index)) / BigInt(count));
}

/** Warnings, to standard output. */
const LOGBACK = `<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d %level %msg%n%ex</pattern></encoder>
  </appender>
  <root level="WARN"><appender-ref ref="out"/></root>
</configuration>
`;

/** The packages of Java's modules into which Cassandra reaches. */
const OPENED = {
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

/** Arguments of `java`. `lib`: folder of the jars; `settings`: folder of the files that it reads. */
export function javaArguments(lib: string, settings: string): string[] {
  const opened = Object.entries(OPENED).flatMap(([module, packages]) =>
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
    // Nobody else is there to be waited for.
    'cassandra.skip_wait_for_gossip_to_settle': 0,
    'cassandra.ring_delay_ms': 1_000,
    'cassandra.shutdown_announce_in_ms': 0,
    // A node without a token that is silent for half of this, by default the ring delay, is struck from gossip. One that is
    // merely slow to start comes back, but may never again be told of a change of the schema.
    'cassandra.gossip_quarantine_delay_ms': 600_000,
  };
  return [
    ...[`-Xms${HEAP_MB}m`, `-Xmx${HEAP_MB}m`, '-XX:+UseSerialGC'],
    ...opened,
    ...Object.entries(properties).map(([name, value]) => `-D${name}=${value}`),
    ...['-cp', join(lib, '*'), 'org.apache.cassandra.service.CassandraDaemon'],
  ];
}
