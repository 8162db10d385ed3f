/** Assembles a Redis endpoint: its server, an anonymous client and one client per user. */
import { memoryScale } from '../adapters/system/machine-memory.js';
import { systemClock } from '../adapters/system/system-clock.js';
import { systemRandom } from '../adapters/system/system-random.js';
import type { Client } from '../client/client.js';
import { UploadBudget } from '../core/limits/upload-budget.js';
import { connectAnonymously, UserClients } from '../edge/gateway/user-clients.js';
import { startRedisServer, type RedisServer } from '../edge/redis/redis-server.js';
import type { Log } from '../ports/log.js';
import type { Tls } from '../ports/tls.js';
import { packageVersion } from './package-version.js';

interface RedisEndpointOptions {
  /** Connects a client that authenticates with this token. */
  readonly connectAs: (token: string) => Promise<Client>;
  readonly host: string;
  /** Port to listen on; 0 picks a free port. */
  readonly port: number;
  readonly tls: Tls | undefined;
  readonly log: Log;
}

export interface RedisEndpoint extends RedisServer {
  /** The client for unauthenticated connections, or undefined if the cluster requires authentication. */
  readonly nobody: Client | undefined;
}

/**
 * Starts the endpoint. Before listening, calls `check` with the anonymous client (undefined if the cluster requires
 * authentication). If `check` throws, the clients are closed and the error is rethrown.
 */
export async function openRedisEndpoint(
  { connectAs, ...where }: RedisEndpointOptions,
  check: (nobody: Client | undefined) => void | Promise<void>,
): Promise<RedisEndpoint> {
  const nobody = await connectAnonymously(connectAs);
  const users = new UserClients(connectAs);
  const leave = async (): Promise<void> => {
    await Promise.all([nobody?.close(), users.close()]);
  };
  try {
    await check(nobody);
    const deps = { client: nobody, users, clock: systemClock, random: systemRandom, version: packageVersion() };
    const uploads = new UploadBudget(systemClock, memoryScale());
    const server = await startRedisServer({ ...deps, ...where, uploads });
    const close = async (): Promise<void> => {
      await server.close();
      await leave();
    };
    return { port: server.port, nobody, close };
  } catch (error) {
    await leave();
    throw error;
  }
}
