/**
 * Runs a Redis primary and two replicas with `appendfsync always`. The writes of one event loop iteration share one
 * pipeline and one WAIT.
 */
import type { LoadPackage, Peer } from './peer.js';
import { PeerServers } from './peer-servers.js';
import type { Store } from './store.js';

/** The parts of `ioredis` that are used here. */
interface Pipeline {
  /** ioredis converts any value other than a Buffer to a string. */
  set(key: string, value: Buffer): void;
  getBuffer(key: string): void;
  wait(replicas: number, timeoutMs: number): void;
  exec(): Promise<readonly (readonly [error: Error | null, result: unknown])[]>;
}
interface Redis {
  pipeline(): Pipeline;
  disconnect(): void;
  on(event: 'error', listener: (error: Error) => void): void;
}

const WAIT_TIMEOUT_MS = 1_000;

export const redis: Peer = {
  name: 'Redis',
  program: 'redis-server',
  debianPackage: 'redis-server',
  clientPackages: { ioredis: '5.11.1' },
  promises: {
    put: 'synced by the primary, received by a replica',
    get: 'read from the primary; a failover may lose the value',
  },
  open,
};

async function open(load: LoadPackage): Promise<Store> {
  const servers = await PeerServers.start(redis.program, ({ port, folder }, [primary]) => [
    ...['--bind', '127.0.0.1', '--port', String(port), '--dir', folder],
    ...['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''],
    ...(port === primary!.port ? [] : ['--replicaof', '127.0.0.1', String(primary!.port)]),
  ]);
  const { Redis } = load('ioredis') as { Redis: new (port: number, host: string) => Redis };
  const client = new Redis(servers.places[0]!.port, '127.0.0.1');
  // Ignore connection error events. Each one also fails the pending calls, and those failures are counted.
  client.on('error', () => undefined);
  const puts = new Batches(client, servers.places.length - 1);
  await servers.untilReady(() => puts.add((pipeline) => pipeline.set('ready', Buffer.alloc(1))));
  puts.replicas = 1;
  const gets = new Batches(client, 0);
  return {
    servers: servers.processes,
    calls: {
      put: { start: (key, value) => puts.add((pipeline) => pipeline.set(key, bufferOf(value))) },
      get: {
        start: (key) => gets.add((pipeline) => pipeline.getBuffer(key)),
        foundBy: (result) => result as Uint8Array | null,
      },
    },
    [Symbol.asyncDispose]: async () => {
      client.disconnect();
      await servers[Symbol.asyncDispose]();
    },
  };
}

/** Wraps the bytes in a Buffer without copying. */
function bufferOf({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

interface Waiter {
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

class Batches {
  readonly #client: Redis;
  #pipeline: Pipeline | undefined;
  #waiters: Waiter[] = [];

  constructor(
    client: Redis,
    /** How many replicas must have received a batch before it is answered. */
    public replicas: number,
  ) {
    this.#client = client;
  }

  add(command: (pipeline: Pipeline) => void): Promise<unknown> {
    if (this.#pipeline === undefined) {
      this.#pipeline = this.#client.pipeline();
      setImmediate(() => void this.#flush());
    }
    command(this.#pipeline);
    return new Promise((resolve, reject) => this.#waiters.push({ resolve, reject }));
  }

  async #flush(): Promise<void> {
    const [pipeline, waiters, { replicas }] = [this.#pipeline!, this.#waiters, this];
    this.#pipeline = undefined;
    this.#waiters = [];
    try {
      if (replicas > 0) pipeline.wait(replicas, WAIT_TIMEOUT_MS);
      const results = await pipeline.exec();
      const received = replicas > 0 ? Number(results.at(-1)![1]) : 0;
      if (received < replicas) throw new Error('too few replicas acknowledged the write');
      waiters.forEach(({ resolve, reject }, index) => {
        const [error, result] = results[index]!;
        if (error === null) resolve(result);
        else reject(error);
      });
    } catch (error) {
      for (const { reject } of waiters) reject(error);
    }
  }
}
