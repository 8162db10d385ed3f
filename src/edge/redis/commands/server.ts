/** Server commands: INFO, CONFIG and TIME. */
import { DATABASE_COUNT } from '../rules/databases.js';
import { matchesGlob } from '../rules/glob.js';
import { MapReply, ErrorReply, OK, type RespReply } from '../resp/reply.js';
import type { CommandCall, Command } from './command.js';

/** The Redis version whose replies Fulcrum emulates. Clients use it for feature detection. */
export const REDIS_VERSION = '7.2.0';

/** Fixed CONFIG GET values for the settings that clients commonly check. */
const SETTINGS: Readonly<Record<string, string>> = {
  appendonly: 'yes',
  databases: String(DATABASE_COUNT),
  maxmemory: '0',
  'maxmemory-policy': 'noeviction',
  save: '',
  timeout: '0',
};

export const SERVER_COMMANDS: readonly Command[] = [
  { name: 'INFO', arity: -1, summary: 'Describes this endpoint and its cluster.', run: info },
  { name: 'CONFIG', arity: -2, summary: 'CONFIG GET returns the settings that clients commonly check.', run: config },
  { name: 'TIME', arity: 1, summary: 'Returns the server time.', run: time },
];

function info({ words, session, endpoint }: CommandCall): RespReply {
  const { name, policy, replicas, nodes } = session.store.cluster;
  const sections: Readonly<Record<string, Readonly<Record<string, string | number>>>> = {
    Server: {
      redis_version: REDIS_VERSION,
      redis_mode: 'standalone',
      fulcrum_version: endpoint.version,
      process_id: process.pid,
      tcp_port: endpoint.port,
      uptime_in_seconds: Math.floor((endpoint.clock.monotonicMs() - endpoint.startedMs) / 1_000),
    },
    Clients: { connected_clients: endpoint.sessions.size },
    Persistence: { loading: 0, aof_enabled: 1 },
    Stats: { total_connections_received: endpoint.connections, total_commands_processed: endpoint.commands },
    Replication: { role: 'master', connected_slaves: 0 },
    Fulcrum: {
      cluster: name,
      policy,
      replicas,
      nodes: nodes.map(({ id }) => id).join(','),
      connected_nodes: nodes.filter(({ connected }) => connected).length,
    },
  };
  const asked = Array.from({ length: words.count - 1 }, (_, index) => words.name(index + 1));
  const isAll = asked.length === 0 || asked.some((one) => ['ALL', 'DEFAULT', 'EVERYTHING'].includes(one));
  return Object.entries(sections)
    .filter(([title]) => isAll || asked.includes(title.toUpperCase()))
    .map(([title, fields]) => `# ${title}\r\n${linesOf(fields)}`)
    .join('\r\n');
}

function linesOf(fields: Readonly<Record<string, string | number>>): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}:${value}\r\n`)
    .join('');
}

function config({ words, session: { eventFilter } }: CommandCall): RespReply {
  if (words.name(1) === 'SET' && words.count === 4 && words.name(2) === 'NOTIFY-KEYSPACE-EVENTS') {
    eventFilter.set(words.text(3));
    return OK;
  }
  if (words.name(1) !== 'GET' || words.count < 3)
    throw new ErrorReply(
      'ERR Only CONFIG GET and CONFIG SET notify-keyspace-events are supported. Change other settings in the cluster file or with the options of `fulcrum redis`.',
    );
  const patterns = Array.from({ length: words.count - 2 }, (_, index) => words.text(index + 2).toLowerCase());
  return new MapReply(
    Object.entries({ ...SETTINGS, 'notify-keyspace-events': eventFilter.text }).filter(([name]) =>
      patterns.some((pattern) => matchesGlob(pattern, name)),
    ),
  );
}

function time({ session }: CommandCall): RespReply {
  const micros = Math.floor(session.store.clusterTimeMs() * 1_000);
  return [String(Math.floor(micros / 1e6)), String(micros % 1e6)];
}
