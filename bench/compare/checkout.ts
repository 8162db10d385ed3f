/**
 * Starts a cluster and a client from any checkout of this project. It uses only that checkout's package exports, so the
 * comparison does not depend on its folder layout or wire version.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type * as ClusterLibrary from '../../cluster/index.js';
import type { Client } from '../../src/index.js';
import type { Guarantees } from '../load/compared-workloads.js';
import type { Read, Store, StoreCalls } from './store.js';

export const THIS_CHECKOUT = fileURLToPath(new URL('../../../', import.meta.url));

export const FULCRUM = 'Fulcrum';
export const FULCRUM_GUARANTEES: Guarantees = {
  put: 'synced on two',
  putOnce: 'opId, remembered for 24 hours',
  putBoth: 'strictly serializable',
  putIfUnchanged: 'strictly serializable',
  get: 'from one replica',
  getLinearizable: 'linearizable',
  page: 'each item linearizable',
};

/** Returns the folder's absolute path. Throws unless it holds a built checkout. */
export function builtCheckout(folder: string): string {
  if (existsSync(resolve(folder, 'dist', 'cluster', 'index.js'))) return resolve(folder);
  throw new Error(`${folder} is not a built checkout: run npm ci and npm run build there`);
}

export async function clusterLibraryOf(folder: string): Promise<typeof ClusterLibrary> {
  const entry = createRequire(resolve(folder, 'package.json')).resolve('fulcrum-kv/cluster');
  return (await import(pathToFileURL(entry).href)) as typeof ClusterLibrary;
}

export async function openCheckout(folder: string): Promise<Store> {
  const { startCluster } = await clusterLibraryOf(folder);
  const cluster = await startCluster({ nodes: 3, replicas: 3, policy: 'PC/EC' });
  const client = await cluster.connect();
  return {
    get servers(): Store['servers'] {
      return cluster.nodes.map(({ id, pid }) => ({ name: id, pid }));
    },
    restart: async () => {
      for (const { id } of cluster.nodes) await cluster.restart(id);
    },
    ...sdkCalls(() => client),
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}

/** Makes each call with the client that `client` returns. */
export function sdkCalls(client: () => Client): StoreCalls {
  const get = (level: 'ONE' | 'QUORUM'): Read => ({
    start: (key) => client().get(key, { level }),
    valueOf: (result) => (result as { value?: Uint8Array }).value,
  });
  return {
    put: (key, value) => client().put(key, value, { level: 'QUORUM' }),
    putOnce: (key, value, opId) => client().put(key, value, { level: 'QUORUM', opId }),
    putBoth: (first, second, value) => client().atomic().put(first, value).put(second, value).commit(),
    putIfUnchanged: async (checked) => {
      const { version } = await client().put(checked, '1');
      return (key, value) => client().atomic().check(checked, version).put(key, value).commit();
    },
    get: get('ONE'),
    getLinearizable: get('QUORUM'),
    page: async (range, limit) => {
      const values: Uint8Array[] = [];
      let cursor: string | undefined;
      // A page may end early, and then the rest is part of the same operation.
      do {
        const { items, pagination } = await client().page({
          ...range,
          level: 'QUORUM',
          limit: limit - values.length,
          cursor,
        });
        for (const { value } of items) values.push(value as Uint8Array);
        cursor = pagination.nextCursor;
      } while (values.length < limit && cursor !== undefined);
      return values;
    },
    scan: async (range) => {
      let count = 0;
      for await (const _ of client().scan({ ...range, level: 'QUORUM' })) count += 1;
      return count;
    },
  };
}
