/** Adapts ioredis and node-redis to one interface. Both send the commands of an event loop iteration together. */
import type { LoadPackage } from './peer.js';

export interface RedisClient {
  /** Queues a command, in order. Strings in the reply are Buffers. */
  send(command: [name: string, ...args: (string | Buffer)[]]): Promise<unknown>;
  close(): void;
}

export type ConnectRedis = (load: LoadPackage, port: number) => Promise<RedisClient>;

const HOST = '127.0.0.1';
/** A connection error also fails the pending calls, and those failures are counted. */
const ignore = (): void => undefined;

/** The parts of `ioredis` that are used here. */
interface Pipeline {
  callBuffer(name: string, ...args: (string | Buffer)[]): void;
  exec(): Promise<readonly (readonly [error: Error | null, result: unknown])[]>;
}
interface Ioredis {
  pipeline(): Pipeline;
  disconnect(): void;
  on(event: 'error', listener: () => void): void;
}

interface Waiter {
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** ioredis writes each command separately unless it is in a pipeline. */
export const connectIoredis: ConnectRedis = async (load, port) => {
  const { Redis } = load('ioredis') as { Redis: new (port: number, host: string) => Ioredis };
  const client = new Redis(port, HOST);
  client.on('error', ignore);
  let batch: { readonly pipeline: Pipeline; readonly waiters: Waiter[] } | undefined;
  const flush = async (): Promise<void> => {
    const { pipeline, waiters } = batch!;
    batch = undefined;
    try {
      (await pipeline.exec()).forEach(([error, result], index) => {
        if (error === null) waiters[index]!.resolve(result);
        else waiters[index]!.reject(error);
      });
    } catch (error) {
      for (const { reject } of waiters) reject(error);
    }
  };
  return {
    send: (command) => {
      if (batch === undefined) setImmediate(() => void flush());
      const { pipeline, waiters } = (batch ??= { pipeline: client.pipeline(), waiters: [] });
      pipeline.callBuffer(...command);
      return new Promise((resolve, reject) => waiters.push({ resolve, reject }));
    },
    close: () => client.disconnect(),
  };
};

/** The parts of `redis` that are used here. */
interface NodeRedis {
  readonly RESP_TYPES: { readonly BLOB_STRING: number };
  readonly createClient: (options: object) => {
    on(event: 'error', listener: () => void): void;
    connect(): Promise<unknown>;
    sendCommand(command: readonly (string | Buffer)[]): Promise<unknown>;
    destroy(): void;
  };
}

export const connectNodeRedis: ConnectRedis = async (load, port) => {
  const { createClient, RESP_TYPES } = load('redis') as NodeRedis;
  // A command timeout costs a timer per call, and ioredis has none by default.
  const commandOptions = { typeMapping: { [RESP_TYPES.BLOB_STRING]: Buffer }, timeout: undefined };
  const client = createClient({ socket: { host: HOST, port }, commandOptions });
  client.on('error', ignore);
  await client.connect();
  return { send: (command) => client.sendCommand(command), close: () => client.destroy() };
};
