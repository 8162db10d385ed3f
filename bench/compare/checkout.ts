/**
 * Starts a cluster and a client from any checkout of this project. It uses only that checkout's package exports, so the
 * comparison does not depend on its folder layout or wire version.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type * as ClusterLibrary from '../../cluster/index.js';
import type { Call, Store } from './store.js';

export const THIS_CHECKOUT = fileURLToPath(new URL('../../../', import.meta.url));

export async function openCheckout(folder: string, nodes = 3): Promise<Store> {
  const entry = createRequire(join(folder, 'package.json')).resolve('fulcrum-kv/cluster');
  const { startCluster } = (await import(pathToFileURL(entry).href)) as typeof ClusterLibrary;
  const cluster = await startCluster({ nodes, replicas: 3, policy: 'PC/EC' });
  const client = await cluster.connect();
  const get = (level: 'ONE' | 'QUORUM'): Call => ({
    start: (key) => client.get(key, { level }),
    foundBy: (result) => (result as { value?: Uint8Array }).value,
  });
  return {
    servers: cluster.nodes.map(({ id, pid }) => ({ name: id, pid })),
    calls: {
      'put-quorum': { start: (key, value) => client.put(key, value, { level: 'QUORUM' }) },
      'get-quorum': get('QUORUM'),
      'get-one': get('ONE'),
    },
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}
