/** The Cassandra engine and its commands on one node. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import test from 'ava';
import { openCql } from '../../../src/adapters/cassandra/cql.js';
import { bucketOf } from '../../../src/adapters/cassandra/index-directory.js';
import { parseCassandraUrl } from '../../../src/adapters/cassandra/connection-string.js';
import { migrateKeyspace, sweepKeyspace } from '../../../src/adapters/cassandra/maintenance.js';
import { ADD_SCHEMA_1_ENTRY, READ_VALUE, readSettings, WRITE_VALUE } from '../../../src/adapters/cassandra/schema.js';
import { connect } from '../../../src/index.js';
import { startSingleNode, withCassandra } from '../../chaos/cassandra/with-cassandra.js';
import { CLI, RunningCli, workFolder } from '../cli/run-cli.js';
import { assertLiveCopy } from './live-copy.js';
import { testCalls } from './engine.js';

const QUERY_TIMEOUT_MS = 30_000;

/** The Cassandra node, started by the first test that needs it. */
let starting: ReturnType<typeof startSingleNode> | undefined;

test.after.always('Cassandra is stopped', async () => (await starting)?.stop());

/** Creates a keyspace with `fulcrum cassandra init` and returns its URL. */
async function keyspace(name: string, ...options: readonly string[]): Promise<string> {
  const { addresses } = await (starting ??= startSingleNode());
  const url = `cassandra://${addresses.join(',')}/${name}`;
  await promisify(execFile)(process.execPath, [CLI, 'cassandra', 'init', url, '--copies', '1', ...options]);
  return url;
}

let calls: Promise<string> | undefined;

testCalls('Cassandra', withCassandra as typeof test, async (t, options) => {
  t.timeout(240_000);
  const client = await connect({ url: await (calls ??= keyspace('calls')), timeoutMs: QUERY_TIMEOUT_MS, ...options });
  t.teardown(() => client.close());
  return client;
});

withCassandra('Cassandra: copying a live cluster resumes after a crash and produces identical data', async (t) => {
  await assertLiveCopy(t, await keyspace('copied'));
});

withCassandra('Cassandra: the error for an uninitialized keyspace suggests the init command', async (t) => {
  const url = (await keyspace('made')).replace(/made$/, 'missing');
  await t.throwsAsync(connect(url), {
    code: 'INVALID_ARGUMENT',
    message: /Create them by running "fulcrum cassandra init"/,
  });
});

withCassandra('Cassandra: the CLI connects using only FULCRUM_URL', async (t) => {
  const folder = await workFolder(t);
  const settings = { FULCRUM_URL: await (calls ??= keyspace('calls')) };
  const said = async (...args: readonly string[]): Promise<string> => {
    const { code, out, err } = await new RunningCli(folder, args, undefined, settings).finished;
    return code === 0 ? out : `${code} ${err}`;
  };
  t.regex(await said('put', 'cli/greeting', 'hello', '--level', 'QUORUM'), /QUORUM, quorum · 1 acks? · /);
  t.is(await said('get', 'cli/greeting', '--level', 'QUORUM'), 'hello');
  t.regex(await said('scan', '--prefix', 'cli/', '--level', 'QUORUM'), /"cli\/greeting".*"hello"/);
  t.regex(await said('watch'), /^2 .*need Fulcrum nodes/s);
});

withCassandra('Cassandra: a schema 1 sweep removes only old keys without a value from the key index', async (t) => {
  const url = await keyspace('swept', '--schema', '1');
  const db = await connect({ url, level: 'QUORUM', timeoutMs: QUERY_TIMEOUT_MS });
  t.teardown(() => db.close());
  await db.put('new', 1);
  await db.delete('new');
  await db.put('template', 2);
  await writtenLongAgo(url, 'old', 'template');
  await writtenLongAgo(url, 'gone');
  t.deepEqual(await sweep(url), { examined: 4, removed: 1 });
  const listed: string[] = [];
  for await (const keys of db.listKeys()) listed.push(...keys);
  // A recently deleted key stays in the index, because a client may still assume that it is indexed.
  t.deepEqual(listed, ['new', 'old', 'template']);
  t.is((await db.get('old')).value, 2);
});

withCassandra('Cassandra: a migration from schema 1 keeps every key, and so does a sweep', async (t) => {
  const url = await keyspace('migrated', '--schema', '1');
  {
    await using before = await connect({ url, level: 'QUORUM', timeoutMs: QUERY_TIMEOUT_MS });
    for (const key of ['a', 'b', 'c']) await before.put(key, 1);
  }
  t.like(await migrateKeyspace(url, { clientsUpgraded: true, leaseMs: 400 }), { indexed: 3 });
  await using db = await connect({ url, level: 'QUORUM', timeoutMs: QUERY_TIMEOUT_MS });
  await db.delete('b');
  t.like(await sweepKeyspace(url), { examined: 3 });
  t.deepEqual(
    (await db.page()).items.map(({ key }) => key),
    ['a', 'c'],
  );
});

async function sweep(url: string): Promise<unknown> {
  const { stdout } = await promisify(execFile)(process.execPath, [CLI, 'cassandra', 'sweep', url, '--json']);
  return JSON.parse(stdout) as unknown;
}

/** Indexes `key` with a timestamp one hour old. If `like` is set, also copies that key's value. */
async function writtenLongAgo(url: string, key: string, like?: string): Promise<void> {
  const cql = await openCql(await parseCassandraUrl(url), false);
  const { buckets } = await readSettings(cql, 'swept', QUERY_TIMEOUT_MS);
  const time = BigInt(Date.now() - 3_600_000) * 1_000n;
  await cql.run(ADD_SCHEMA_1_ENTRY, [bucketOf(key, buckets!), key, time], 'ALL', QUERY_TIMEOUT_MS);
  const { rows } = like === undefined ? { rows: [] } : await cql.run(READ_VALUE, [like], 'ALL', QUERY_TIMEOUT_MS);
  for (const { state, revision } of rows)
    await cql.run(WRITE_VALUE, [0, time, state, revision, key], 'ALL', QUERY_TIMEOUT_MS);
  await cql.close();
}
