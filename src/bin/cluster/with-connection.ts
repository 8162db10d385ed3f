/** Opens a client or admin connection for the duration of a command. */
import { connect, connectAdmin, type Admin, type Client, type ConnectOptions } from '../../index.js';
import type { NodesOptions } from '../arguments.js';
import { locateNodes, locateStore } from './locate-cluster.js';

/** Longer timeouts for bulk commands, which saturate the cluster and must tolerate queueing and rate limits. */
export const BULK_TIMEOUTS = { timeoutMs: 30_000, attemptTimeoutMs: 10_000, waitForRateLimit: true } as const;

/** Calls `run` with a connected client and always closes the client afterwards. */
export async function withClient<T>(
  options: NodesOptions,
  run: (client: Client) => Promise<T>,
  settings: Pick<ConnectOptions, 'timeoutMs' | 'attemptTimeoutMs' | 'waitForRateLimit' | 'zone'> = {},
): Promise<T> {
  // No command has a flag for stale reads, so errors must not offer them.
  const client = await connect({ allowStale: false, ...(await locateStore(options)), ...settings });
  try {
    return await run(client);
  } finally {
    await client.close();
  }
}

/** Calls `run` with an admin client and always closes the client afterwards. */
export async function withAdmin<T>(options: NodesOptions, run: (admin: Admin) => Promise<T>): Promise<T> {
  const admin = await connectAdmin(await locateNodes(options));
  try {
    return await run(admin);
  } finally {
    admin.close();
  }
}
