/** Lists every command by task, in the order of `fulcrum --help`. */
import type { CommandEntry } from './program.js';

export const COMMANDS: readonly CommandEntry[] = [
  ...group('Run a local cluster:', [
    ['up [options]', 'start a new or existing cluster on this machine', () => import('./commands/up.js')],
    ['down [options]', 'stop all nodes and keep their data', () => import('./commands/down.js')],
    ['stop [options] <node>', 'stop one node gracefully', () => import('./commands/stop.js')],
    ['restart [options] <node>', 'restart a node, or start a stopped one', () => import('./commands/restart.js')],
    ['tour [options] [pattern]', 'demonstrate consistency, or one pattern', () => import('./commands/tour.js')],
  ]),
  ...group('Read and write keys:', [
    ['put [options] <key> [value]', 'store a value under a key', () => import('./commands/put.js')],
    ['get [options] <key>', "print a key's value", () => import('./commands/get.js')],
    ['del [options] [key]', 'delete a key, or all keys with a prefix', () => import('./commands/del.js')],
    ['increment [options] <key> [by]', 'add to a counter', () => import('./commands/increment.js')],
    ['scan [options] [prefix]', 'list keys and values in key order', () => import('./commands/scan.js')],
    ['count [options] [prefix]', 'count keys', () => import('./commands/count.js')],
    ['watch [options] [prefix]', 'print changes as they happen', () => import('./commands/watch.js')],
  ]),
  ...group('Monitor a cluster:', [
    ['status [options]', 'show node health and connectivity', () => import('./commands/status.js')],
    ['top [options]', 'show live traffic, latency and staleness', () => import('./commands/top.js')],
    ['console [options]', 'serve the web console for a running cluster', () => import('./commands/console.js')],
    ['inspect [options] <key>', "compare the replicas' copies of a key", () => import('./commands/inspect.js')],
    ['members [options]', 'show membership and rebalancing progress', () => import('./commands/members/members.js')],
    ['conflicts [options]', 'list acknowledged writes lost to conflicts', () => import('./commands/conflicts.js')],
    ['scrub [options] [nodes...]', 'find and repair damaged records', () => import('./commands/scrub.js')],
  ]),
  ...group('Change a running cluster:', [
    ['add [options] [node]', 'add a node and rebalance keys onto it', () => import('./commands/members/add.js')],
    [
      'remove [options] <node>',
      'decommission a node and rebalance its keys',
      () => import('./commands/members/remove.js'),
    ],
    [
      'replace [options] <node>',
      "rebuild a node's data from the other replicas",
      () => import('./commands/members/replace.js'),
    ],
    ['replicas [options] <number>', 'change the replication factor', () => import('./commands/members/replicas.js')],
    [
      'zones [options] [assignments...]',
      'show zones, or assign nodes to zones',
      () => import('./commands/members/zones.js'),
    ],
    ['policy [options] [policy]', 'show or change the consistency policy', () => import('./commands/policy.js')],
    [
      'transactions [options]',
      'enable transactions after an upgrade',
      () => import('./commands/members/transactions.js'),
    ],
  ]),
  ...group('Back up and move data:', [
    [
      'backup [options] <folder>',
      'back up a running cluster, or verify a backup',
      () => import('./commands/bulk/backup.js'),
    ],
    ['restore [options] <folder>', 'create a new cluster from a backup', () => import('./commands/bulk/restore.js')],
    [
      'salvage [options] <folders...>',
      'back up what is readable in damaged nodes',
      () => import('./commands/bulk/salvage.js'),
    ],
    [
      'import [options] <file>',
      'load keys and values from JSON, CSV or etcd',
      () => import('./commands/bulk/import.js'),
    ],
    [
      'export [options] <file>',
      'save all keys and values to an NDJSON file',
      () => import('./commands/bulk/export.js'),
    ],
    ['copy [options]', 'copy live data to another store, or from Redis', () => import('./commands/bulk/copy.js')],
  ]),
  ...group('Serve clients:', [
    ['gateway [options]', 'run the caching HTTP gateway', () => import('./commands/gateway.js')],
    ['redis [options]', 'run a Redis-compatible endpoint', () => import('./commands/redis.js')],
    ['balance [options]', 'run a TCP load balancer for the nodes', () => import('./commands/balance.js')],
  ]),
  ...group('Deploy and secure:', [
    ['init [options] <hosts...>', 'write a cluster file for several machines', () => import('./commands/init.js')],
    ['node [options]', 'run one node in the foreground', () => import('./commands/node.js')],
    ['certs', 'create and renew TLS certificates', () => import('./commands/access/certs.js')],
    ['user', 'manage users, permissions and tokens', () => import('./commands/access/user.js')],
    ['url [options]', 'print a connection string for another program', () => import('./commands/access/url.js')],
    ['cassandra', 'set up and maintain a Cassandra keyspace', () => import('./commands/cassandra.js')],
  ]),
  ...group('Test with faults:', [
    ['chaos', 'inject faults and run fault scenarios', () => import('./commands/chaos.js')],
    ['kill [options] <node>', 'kill a node with SIGKILL to simulate a crash', () => import('./commands/kill.js')],
    ['check [options] <file>', 'check recorded operations for consistency', () => import('./commands/check.js')],
  ]),
  ...group('Other commands:', [
    ['completion [options] <shell>', 'print a shell completion script', () => import('./commands/completion.js')],
    ['version [options]', 'print the release and protocol versions', () => import('./commands/members/version.js')],
  ]),
];

function group(heading: string, commands: readonly CommandEntry[]): CommandEntry[] {
  return commands.map(([line, about, file]) => [line, about, file, heading]);
}
