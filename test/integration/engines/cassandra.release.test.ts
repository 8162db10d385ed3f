/** The Cassandra engine and its commands on one node. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import test from 'ava';
import { migrateKeyspace, sweepKeyspace } from '../../../src/adapters/cassandra/maintenance.js';
import { connect, type Client } from '../../../src/index.js';
import { convertToSchema1 } from '../../chaos/cassandra/schema-1.js';
import { startSingleNode, withCassandra } from '../../chaos/cassandra/with-cassandra.js';
import { CLI, RunningCli, workFolder } from '../cli/run-cli.js';
import { assertLiveCopy } from './live-copy.js';
import { testCalls } from './engine.js';

const QUERY_TIMEOUT_MS = 30_000;

/** The Cassandra node, started by the first test that needs it. */
let starting: ReturnType<typeof startSingleNode> | undefined;

test.after.always('Cassandra is stopped', async () => (await starting)?.stop());

/** Creates a keyspace with `fulcrum cassandra init` and returns its URL. */
async function keyspace(name: string): Promise<string> {
  const { addresses } = await (starting ??= startSingleNode());
  const url = `cassandra://${addresses.join(',')}/${name}`;
  await promisify(execFile)(process.execPath, [CLI, 'cassandra', 'init', url, '--copies', '1']);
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
  t.regex(await said('put', 'cli/greeting', 'hello'), /QUORUM, linearizable · 1 acks? · /);
  t.is(await said('get', 'cli/greeting', '--level', 'QUORUM'), 'hello');
  t.regex(await said('scan', '--prefix', 'cli/', '--level', 'QUORUM'), /"cli\/greeting".*"hello"/);
  t.regex(await said('watch'), /^2 .*need Fulcrum nodes/s);
});

withCassandra(
  'Cassandra: a schema 1 keyspace opens, refuses a sweep, and keeps every key in a migration',
  async (t) => {
    const [url, folder] = [await keyspace('migrated'), await workFolder(t)];
    const run = (...args: readonly string[]) => new RunningCli(folder, ['cassandra', ...args]).finished;
    const keysOf = async (db: Client): Promise<string[]> => (await db.page()).items.map(({ key }) => key);
    await convertToSchema1(url, 16);
    {
      await using before = await connect({ url, level: 'QUORUM', timeoutMs: QUERY_TIMEOUT_MS });
      for (const key of ['a', 'b', 'c']) await before.put(key, 1);
      t.deepEqual(await keysOf(before), ['a', 'b', 'c']);
    }
    t.regex((await run('init', url)).out, /already has schema 1.*fulcrum cassandra migrate/s);
    for (const options of [[], ['--every', '1']]) {
      const refused = await run('sweep', url, ...options);
      t.is(refused.code, 2);
      t.regex(refused.err, /has schema 1.*fulcrum cassandra migrate/s);
    }

    t.like(await migrateKeyspace(url, { leaseMs: 400 }), { indexed: 3 });
    t.regex((await run('migrate', url, '--clients-upgraded')).out, /has schema 2/);
    await using db = await connect({ url, level: 'QUORUM', timeoutMs: QUERY_TIMEOUT_MS });
    await db.delete('b');
    t.like(await sweepKeyspace(url), { examined: 3 });
    t.deepEqual(await keysOf(db), ['a', 'c']);
  },
);
