/** The key index on one real node, with Cassandra's default limit of 100,000 tombstones per read. */
import { setTimeout as sleep } from 'node:timers/promises';
import driver from 'cassandra-driver';
import { loadKeys, numberedKey } from '../../../chaos/cassandra/bulk-load.js';
import { parseCassandraUrl } from '../../../src/adapters/cassandra/connection-string.js';
import { openCql, type CqlResult } from '../../../src/adapters/cassandra/cql.js';
import { LEASE_MS } from '../../../src/adapters/cassandra/index-directory.js';
import { initKeyspace } from '../../../src/adapters/cassandra/keyspace-init.js';
import { groupsOf } from '../../../src/adapters/cassandra/maintenance-session.js';
import { migrateKeyspace, sweepKeyspace } from '../../../src/adapters/cassandra/maintenance.js';
import { COMPARE_AND_SET, valuePreservingStatement } from '../../../src/adapters/cassandra/schema.js';
import type { Client } from '../../../src/index.js';
import { RunningCli, workFolder } from '../../integration/cli/run-cli.js';
import { convertToSchema1 } from './schema-1.js';
import { client, keyspace, OVER_THE_LIMIT, scanned } from './single-node.js';
import { withCassandra } from './with-cassandra.js';

const SHORT_LEASE_MS = 400;

/** Runs CQL statements, and returns the rows of the last one. */
async function execute(url: string, ...texts: readonly string[]): Promise<CqlResult['rows']> {
  const cql = await openCql(await parseCassandraUrl(url), false);
  try {
    let rows: CqlResult['rows'] = [];
    for (const text of texts) ({ rows } = await cql.run(valuePreservingStatement(text), [], 'ALL', 30_000));
    return rows;
  } finally {
    await cql.close();
  }
}

/** Puts new keys until `work` ends, calls `check` after each, and returns the keys in order. */
async function writeDuring(
  db: Client,
  work: Promise<unknown>,
  check?: (keys: string[]) => Promise<void>,
): Promise<string[]> {
  const keys: string[] = [];
  const ended = work.then(() => true);
  do {
    const key = `written/${String(keys.length).padStart(6, '0')}`;
    await (keys.length % 2 === 0 ? db.put(key, 1) : db.create(key, 1));
    keys.push(key);
    await check?.(keys);
  } while (!(await Promise.race([ended, sleep(50, false)])));
  return keys;
}

withCassandra('init reports what the keyspace has, and refuses options that contradict it', async (t) => {
  const [url, folder] = [await keyspace(t, 'told'), await workFolder(t)];
  const run = (...args: string[]) => new RunningCli(folder, ['cassandra', ...args]).finished;
  t.regex((await run('init', url, '--copies', '1', '--buckets', '16')).out, /CREATE TABLE.*16 buckets per segment/s);
  const again = JSON.parse((await run('init', url, '--json')).out) as unknown;
  t.deepEqual(again, { statements: [], copies: { datacenter1: 1 }, schema: 2, index: true, buckets: 16 });
  const refused = await run('init', url, '--buckets', '64');
  t.like(refused, { code: 2, out: '' });
  t.regex(refused.err, /already has 16 buckets.*sweep --buckets 64/s);
  await t.throwsAsync(initKeyspace(url, { copies: 3 }), { message: /already has the replication datacenter1=1/ });
  await t.throwsAsync(initKeyspace(url, { index: false }), { message: /already has a key index/ });
  await t.throwsAsync(initKeyspace(`${url}2`, { tablesOnly: true }), { message: /does not exist/ });

  const sweeping = new RunningCli(folder, ['cassandra', 'sweep', url, '--every', '1', '--json']);
  t.teardown(() => sweeping.child.kill());
  await sweeping.waitForOutput(/("segments":1\}\n.*){2}/s);
});

withCassandra('a keyspace without an index refuses scans until one is built', async (t) => {
  const url = await keyspace(t, 'bare', { index: false, leaseMs: SHORT_LEASE_MS });
  const db = await client(t, url);
  await db.put('a', 1);
  await db.create('b', 2, { opId: 'once' });
  t.is((await db.get('a')).value, 1);
  t.deepEqual(await execute(url, 'SELECT key FROM fulcrum_index'), []);
  t.like(await t.throwsAsync(scanned(db), { message: /--no-index/ }), { code: 'INVALID_ARGUMENT', retryable: false });
  t.deepEqual(await migrateKeyspace(url, { rebuild: true }), { indexed: 2, segments: 1 });
  t.deepEqual(await scanned(db), ['a', 'b']);
});

withCassandra('two sweeps split and clean the index while a client writes and scans', async (t) => {
  const url = await keyspace(t, 'churn', { buckets: 2, leaseMs: SHORT_LEASE_MS });
  await loadKeys(url, 4_000, (at) => (['live', 'deleted', 'expired', 'gone'] as const)[at % 4]!);
  const live = Array.from({ length: 1_000 }, (_, at) => numberedKey(4 * at));
  const [db, reader] = [await client(t, url), await client(t, url)];
  await db.put('brief', 1, { ttlMs: 600_000 });
  const sweep = () => sweepKeyspace(url, { partitionKeysMax: 100, buckets: 3 });
  const written = await writeDuring(db, Promise.all([sweep(), sweep()]), async (keys) => {
    t.deepEqual(await scanned(reader, { prefix: 'written/' }), keys);
  });
  const all = ['brief', ...live, ...written];
  t.deepEqual(await scanned(reader), all);
  t.deepEqual(await scanned(reader, { reverse: true }), [...all].reverse());
  t.true((await sweep()).segments >= 5);
  t.is((await execute(url, 'SELECT key FROM fulcrum_index')).length, all.length);
});

withCassandra('a sweep keeps a key whose value is accepted but not committed', async (t) => {
  const url = await keyspace(t, 'accepted', { buckets: 1, leaseMs: SHORT_LEASE_MS });
  await loadKeys(url, 3, (at) => (at === 0 ? 'live' : 'gone'));
  const [row] = await execute(url, 'SELECT state, revision FROM fulcrum_values');
  const contactPoints = [new URL(url).host];
  const direct = new driver.Client({ contactPoints, localDataCenter: 'datacenter1', keyspace: 'accepted' });
  t.teardown(() => direct.shutdown());
  // The only node accepts the proposal, and then cannot commit it on two.
  const options = { prepare: true, consistency: driver.types.consistencies.two };
  const values = [0, row!['state'], row!['revision'], numberedKey(1), null];
  await t.throwsAsync(direct.execute(COMPARE_AND_SET.text, values, options), { any: true });
  t.is((await execute(url, 'SELECT key FROM fulcrum_values')).length, 1);

  t.like(await sweepKeyspace(url), { removed: 1 });
  t.deepEqual(await scanned(await client(t, url)), [numberedKey(0), numberedKey(1)]);
});

withCassandra(
  'a schema 1 index with too many tombstones is explained, and a migration under writes replaces it',
  async (t) => {
    const url = await keyspace(t, 'broken', {});
    // Each purged row has two tombstones, so the values table cannot be read in one range either.
    await loadKeys(url, OVER_THE_LIMIT / 2, (at) => (at === 0 ? 'live' : 'purged'));
    await convertToSchema1(url, 1);
    const dead = Array.from({ length: OVER_THE_LIMIT }, (_, at) => `'${numberedKey(at + 1)}'`);
    await execute(
      url,
      `INSERT INTO fulcrum_keys (bucket, key, listed) VALUES (0, '${numberedKey(0)}', true)`,
      ...groupsOf(dead, 2_000).map((keys) => `DELETE FROM fulcrum_keys WHERE bucket = 0 AND key IN (${keys.join()})`),
    );
    const db = await client(t, url);
    const message = /tombstones.*retrying does not help.*fulcrum cassandra migrate/;
    t.like(await t.throwsAsync(scanned(db), { message }), { retryable: false });

    // The first wait must outlast the client's schema 1 lease, which is not stored in the keyspace.
    let extraMs = LEASE_MS;
    const wait = async (ms: number): Promise<void> => {
      await sleep(ms + extraMs);
      extraMs = 0;
    };
    const written = await writeDuring(db, migrateKeyspace(url, { leaseMs: SHORT_LEASE_MS, sleep: wait }));
    t.deepEqual(await scanned(db), [numberedKey(0), ...written]);
    t.like(await initKeyspace(url), { schema: 2, index: true, statements: [] });
    await t.throwsAsync(execute(url, 'SELECT key FROM fulcrum_keys'), { code: 'INVALID_ARGUMENT' });
    t.deepEqual(await migrateKeyspace(url), { indexed: 0, segments: 1 });
  },
);
