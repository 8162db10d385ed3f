/** Counts the failures of concurrent puts to one key, through each of the cluster's interfaces. */
import { Client as GrpcClient, credentials } from '@grpc/grpc-js';
import { Redis } from 'ioredis';
import type { LocalCluster } from '../../cluster/index.js';
import { KV_SERVICE } from '../../src/adapters/grpc/grpc-services.js';
import { messageOf } from '../../src/core/errors.js';
import { connect, type Client } from '../../src/index.js';
import { CommandProcess } from '../command-process.js';

export const WRITERS = 63;

interface Connection {
  put(key: string, value: string): Promise<unknown>;
  close(): Promise<void> | void;
}

/** Each interface is opened once per node. */
export const INTERFACES: Readonly<Record<string, (address: string) => Connection | Promise<Connection>>> = {
  'SDK, routed to the primary': (address): Promise<Client> => connect({ nodes: [address] }),
  'SDK, through three nodes': (address): Promise<Client> => connect({ nodes: [address], discover: false }),
  'unary gRPC, through three nodes': unary,
  'three gateways': gateway,
  'three Redis endpoints': redis,
};

export interface PutCounts {
  readonly via: string;
  readonly puts: number;
  readonly putsPerSecond: number;
  /** Failures by message. */
  readonly errors: Readonly<Record<string, number>>;
}

/** Writes for at least `seconds`, and until `minPuts` puts have been sent. */
export async function countPutFailures(
  cluster: LocalCluster,
  via: string,
  seconds: number,
  minPuts = 0,
): Promise<PutCounts> {
  const connections: Connection[] = [];
  const key = `hot-${Object.keys(INTERFACES).indexOf(via)}`;
  const errors: Record<string, number> = {};
  let puts = 0;
  try {
    for (const address of cluster.addresses) connections.push(await INTERFACES[via]!(address));
    const startedMs = performance.now();
    const write = async (connection: Connection): Promise<void> => {
      while (puts < minPuts || performance.now() < startedMs + seconds * 1_000) {
        await connection.put(key, String((puts += 1))).catch((error: unknown) => {
          errors[messageOf(error)] = (errors[messageOf(error)] ?? 0) + 1;
        });
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, (_, index) => write(connections[index % connections.length]!)));
    return { via, puts, putsPerSecond: (puts * 1_000) / (performance.now() - startedMs), errors };
  } finally {
    for (const connection of connections) await connection.close();
  }
}

function unary(address: string): Connection {
  const client = new GrpcClient(address, credentials.createInsecure());
  const { path, requestSerialize, responseDeserialize } = KV_SERVICE['Put']!;
  return {
    put: (key, value) =>
      new Promise<void>((resolve, reject) => {
        const done = (error: Error | null): void => (error === null ? resolve() : reject(error));
        client.makeUnaryRequest(path, requestSerialize, responseDeserialize, { key, value: Buffer.from(value) }, done);
      }),
    close: () => client.close(),
  };
}

async function gateway(address: string): Promise<Connection> {
  const server = await CommandProcess.start('gateway', '--nodes', address);
  return {
    put: async (key, body) => {
      const response = await fetch(`${server.address}/kv/${key}`, { method: 'PUT', body });
      const text = await response.text();
      if (!response.ok) throw new Error(`${response.status} ${text}`);
    },
    close: () => server[Symbol.asyncDispose](),
  };
}

async function redis(address: string): Promise<Connection> {
  const server = await CommandProcess.start('redis', '--nodes', address, '--level', 'QUORUM');
  const client = new Redis(server.address);
  return {
    put: (key, value) => client.set(key, value),
    close: () => {
      client.disconnect();
      return server[Symbol.asyncDispose]();
    },
  };
}
