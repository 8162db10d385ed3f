/** Gives the key browser access to a cluster's data, with the credentials of the console's user. */
import type { AdminPool } from '../../adapters/grpc/admin/admin-pool.js';
import { inspectKey } from '../../adapters/grpc/admin/inspect-key.js';
import type { KeyStore } from '../../console/keys/key-browser.js';
import type { Client } from '../../index.js';
import { connectForServer } from '../server-client.js';
import type { Credentials } from '../../ports/tls.js';

export function keyStoreOf(
  pool: AdminPool,
  addresses: readonly string[],
  credentials: Credentials,
): KeyStore & { close(): Promise<void> } {
  let client: Promise<Client> | undefined;
  const connected = (): Promise<Client> => {
    // Discovery would replace the addresses with those of the fault-injection proxies.
    client ??= connectForServer({ nodes: addresses, ...credentials, discover: false, name: 'console' }).catch(
      (error: unknown) => {
        client = undefined;
        throw error;
      },
    );
    return client;
  };
  return {
    page: async (request) => {
      const { items, pagination } = await (await connected()).page({ ...request, level: 'ONE' });
      return { items, nextCursor: pagination.nextCursor };
    },
    get: async (key) => {
      const { found, value, version } = await (await connected()).get(key, { level: 'ONE', allowStale: true });
      return found ? { value, version } : undefined;
    },
    inspect: (key) => inspectKey(pool, addresses, key),
    compareAndSet: async (key, value, expect, ttlMs) => {
      const expiry = ttlMs === undefined ? { keepExpiry: true } : { ttlMs: ttlMs || undefined };
      return (await (await connected()).compareAndSet(key, value, { expect, level: 'QUORUM', ...expiry })).version;
    },
    delete: async (key, expect) => (await (await connected()).delete(key, { expect, level: 'QUORUM' })).version,
    close: async () => client?.then((open) => open.close()).catch(() => undefined),
  };
}
