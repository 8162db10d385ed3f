/** One Cassandra node that the tests of a file share, with the default limit of 100,000 tombstones per read. */
import test, { type ExecutionContext } from 'ava';
import { initKeyspace, type InitOptions } from '../../../src/adapters/cassandra/keyspace-init.js';
import { connect, type Client } from '../../../src/index.js';
import { startSingleNode } from './with-cassandra.js';

export const OVER_THE_LIMIT = 106_000;

let starting: ReturnType<typeof startSingleNode> | undefined;

test.after.always('Cassandra is stopped', async () => (await starting)?.stop());

export async function keyspace(t: ExecutionContext, name: string, options?: InitOptions): Promise<string> {
  t.timeout(240_000);
  const url = `cassandra://${(await (starting ??= startSingleNode())).addresses[0]}/${name}`;
  if (options !== undefined) await initKeyspace(url, { copies: 1, ...options });
  return url;
}

export async function client(t: ExecutionContext, url: string): Promise<Client> {
  const db = await connect({ url, level: 'QUORUM', timeoutMs: 30_000 });
  t.teardown(() => db.close());
  return db;
}

export async function scanned(db: Client, options: Parameters<Client['scan']>[0] = {}): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of db.scan(options)) keys.push(key);
  return keys;
}
