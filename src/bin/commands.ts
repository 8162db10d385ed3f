/** Every command: its line in `fulcrum --help`, what it is for, and the file that holds its options and its work. */
import type { ListedCommand } from './program.js';

export const COMMANDS: readonly ListedCommand[] = [
  [
    'up [options]',
    'start a cluster on this machine: a new one, or the one whose data is there',
    () => import('./commands/up.js'),
  ],
  [
    'tour [options]',
    'see in a minute what each choice costs: six steps on a cluster of its own, with real results',
    () => import('./commands/tour.js'),
  ],
  ['down [options]', 'stop every node of the cluster cleanly; the data stays', () => import('./commands/down.js')],
  ['status [options]', 'show which nodes are up, ready and reach each other', () => import('./commands/status.js')],
  [
    'top [options]',
    'show each second what happens: nodes, links, every level, and what the other levels would have given',
    () => import('./commands/top.js'),
  ],
  [
    'policy [options] [policy]',
    'show the policy of each node, or change that of the running cluster',
    () => import('./commands/policy.js'),
  ],
  [
    'members [options]',
    'show who keeps keys, and how far a change of that is',
    () => import('./commands/members/members.js'),
  ],
  [
    'add [options] [node]',
    'start one more node on this machine, and give it its share of the keys',
    () => import('./commands/members/add.js'),
  ],
  [
    'remove [options] <node>',
    'move the keys of a node to the others, and end it',
    () => import('./commands/members/remove.js'),
  ],
  [
    'replace [options] <node>',
    'give a node whose disk is lost a fresh one; it learns from the others',
    () => import('./commands/members/replace.js'),
  ],
  [
    'replicas [options] <number>',
    'change how many nodes keep each key',
    () => import('./commands/members/replicas.js'),
  ],
  [
    'version [options]',
    'print the release that is installed here; members shows the one that each node runs',
    () => import('./commands/members/version.js'),
  ],
  [
    'conflicts [options]',
    'list acknowledged writes that the merge after a partition discarded',
    () => import('./commands/conflicts.js'),
  ],
  ['put [options] <key> [value]', 'store a value under a key', () => import('./commands/put.js')],
  [
    'get [options] <key>',
    'print the value of a key: text and bytes as they are, anything else as JSON',
    () => import('./commands/get.js'),
  ],
  ['del [options] <key>', 'delete a key; one that has no value is no error', () => import('./commands/del.js')],
  [
    'scan [options]',
    'print keys and values in key order, as lines that import reads, and the cursor of what follows',
    () => import('./commands/scan.js'),
  ],
  [
    'watch [options] [prefix]',
    'print what changes, a line each, until told to stop; goes on from a cursor, also elsewhere',
    () => import('./commands/watch.js'),
  ],
  [
    'gateway [options]',
    'serve the cluster over HTTP: keys with ETags behind a cache, pages, idempotent PUT and POST',
    () => import('./commands/gateway.js'),
  ],
  [
    'redis [options]',
    'serve the cluster to every client of Redis: strings, counters, expiry, SCAN, and receipts',
    () => import('./commands/redis.js'),
  ],
  [
    'import [options] <file>',
    'store every line {"key": …, "value": …} of a file; bytes are {"$bytes": base64}',
    () => import('./commands/bulk/import.js'),
  ],
  [
    'export [options] <file>',
    'write every key and value, sorted by key, as lines that import reads',
    () => import('./commands/bulk/export.js'),
  ],
  [
    'backup [options] <folder>',
    'copy what the cluster holds while it works, again only what has changed; --verify reads it back',
    () => import('./commands/bulk/backup.js'),
  ],
  [
    'restore [options] <folder>',
    'make a new cluster of any size from a backup: values, versions, expiry and users',
    () => import('./commands/bulk/restore.js'),
  ],
  [
    'copy [options]',
    'bring everything to another store while the cluster works, also to Apache Cassandra; --verify compares both',
    () => import('./commands/bulk/copy.js'),
  ],
  [
    'cassandra',
    'prepare a keyspace of Apache Cassandra for the same calls, and keep it tidy',
    () => import('./commands/cassandra.js'),
  ],
  ['stop [options] <node>', 'stop a node cleanly', () => import('./commands/stop.js')],
  ['kill [options] <node>', 'end a node at once with SIGKILL, as a crash would', () => import('./commands/kill.js')],
  [
    'restart [options] <node>',
    'start a node again with its data, stopping it first where it runs',
    () => import('./commands/restart.js'),
  ],
  [
    'init [options] <hosts...>',
    'write the cluster file for a cluster on several machines',
    () => import('./commands/init.js'),
  ],
  [
    'node [options]',
    'run one node of a cluster that a file describes, in the foreground, logging to standard error',
    () => import('./commands/node.js'),
  ],
  [
    'user',
    'add users with rights on prefixes, list them, remove them, and give them other tokens',
    () => import('./commands/access/user.js'),
  ],
  [
    'certs',
    'make the certificates of nodes and clients, and renew them without a restart',
    () => import('./commands/access/certs.js'),
  ],
  [
    'balance [options]',
    'listen on one port and hand whole TCP connections (L4) to nodes that are ready, until told to stop',
    () => import('./commands/balance.js'),
  ],
  [
    'check [options] <file>',
    'judge a recorded history: linearizability, lost writes, sessions, receipts and more',
    () => import('./commands/check.js'),
  ],
  [
    'chaos',
    'cut, slow, kill and pause a cluster that was started with up --chaos, heal it, and run scenarios',
    () => import('./commands/chaos.js'),
  ],
  [
    'completion [options] <shell>',
    'make `fulcrum` a command of this shell, without npx, and let Tab complete it',
    () => import('./commands/completion.js'),
  ],
];
