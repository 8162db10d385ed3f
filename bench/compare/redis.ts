/**
 * Runs a Redis primary and two replicas with `appendfsync always`. The writes of one event loop iteration share one
 * WAIT. Redis has no ordered key scan, so range reads use a sorted set of the keys, as YCSB's Redis binding does.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Peer } from './peer.js';
import { PeerServers } from './peer-servers.js';
import { connectIoredis, connectNodeRedis, type ConnectRedis, type RedisClient } from './redis-clients.js';
import type { Store } from './store.js';

const WAIT_TIMEOUT_MS = 1_000;
const INDEX = 'index';
const PUT_ONCE = "if redis.call('SET', KEYS[2], 1, 'NX', 'EX', 86400) then redis.call('SET', KEYS[1], ARGV[1]) end";

export const redis = redisWith('ioredis', { ioredis: '6.2.0' }, connectIoredis);
export const nodeRedis = redisWith('node-redis', { redis: '6.4.0' }, connectNodeRedis);

function redisWith(client: string, clientPackages: Peer['clientPackages'], connectClient: ConnectRedis): Peer {
  return {
    name: 'Redis',
    client,
    program: 'redis-server',
    debianPackage: 'redis-server',
    clientPackages,
    guarantees: {
      put: 'synced on one, received by another',
      putOnce: 'Lua script with a marker key',
      get: 'from the primary; a failover may lose the value',
      page: 'sorted set index and MGET on the primary',
    },
    open: (load) => open((port) => connectClient(load, port)),
  };
}

async function open(connectTo: (port: number) => Promise<RedisClient>): Promise<Store> {
  const servers = await PeerServers.start(redis.program, ({ port, folder }, [primary]) => [
    ...['--bind', '127.0.0.1', '--port', String(port), '--dir', folder],
    ...['--appendonly', 'yes', '--appendfsync', 'always', '--save', '', '--repl-diskless-sync-delay', '0'],
    ...(port === primary!.port ? [] : ['--replicaof', '127.0.0.1', String(primary!.port)]),
  ]);
  const { port } = servers.configs[0]!;
  await servers.untilReady(() => probe(port));
  // WAIT blocks its connection, so reads have their own.
  const [reader, writer] = [await connectTo(port), await connectTo(port)];
  await servers.untilReady(() => replicatedWrites(writer, servers.configs.length - 1)(['SET', 'ready', '1']));
  const write = replicatedWrites(writer, 1);
  const script = String(await writer.send(['SCRIPT', 'LOAD', PUT_ONCE]));
  return {
    servers: servers.processes,
    put: (key, value) => write(['SET', key, bufferOf(value)]),
    putIndexed: (key, value) => Promise.all([write(['SET', key, bufferOf(value)]), write(['ZADD', INDEX, '0', key])]),
    putOnce: (key, value, id) => write(['EVALSHA', script, '2', key, id, bufferOf(value)]),
    get: { start: (key) => reader.send(['GET', key]), valueOf: (result) => result as Buffer | null },
    page: async ({ from, to }, limit) => {
      const keys = await reader.send(['ZRANGEBYLEX', INDEX, `[${from}`, `(${to}`, 'LIMIT', '0', String(limit)]);
      return (await reader.send(['MGET', ...(keys as Buffer[])])) as Buffer[];
    },
    [Symbol.asyncDispose]: async () => {
      reader.close();
      writer.close();
      await servers[Symbol.asyncDispose]();
    },
  };
}

/** Rejects unless the port accepts a connection. The clients themselves would retry forever. */
async function probe(port: number): Promise<void> {
  const socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  socket.destroy();
}

/** Returns a function that sends a write and resolves once this many replicas have received it. */
function replicatedWrites(client: RedisClient, replicas: number): RedisClient['send'] {
  let received: Promise<void> | undefined;
  const wait = async (): Promise<void> => {
    // This callback is queued before the client's own, so WAIT is the last command of the same batch.
    const count = await new Promise((resolve) => {
      setImmediate(() => {
        received = undefined;
        resolve(client.send(['WAIT', String(replicas), String(WAIT_TIMEOUT_MS)]));
      });
    });
    if (Number(count) < replicas) throw new Error('too few replicas acknowledged the write');
  };
  return (command) => {
    received ??= wait();
    return Promise.all([received, client.send(command)]);
  };
}

/** Wraps the bytes in a Buffer without copying. Neither client accepts a plain Uint8Array. */
function bufferOf({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}
