import { execFile } from 'node:child_process';
import { isDeepStrictEqual, promisify } from 'node:util';
import test from 'ava';
import { startCassandra } from '../../../chaos/cassandra/cassandra-cluster.js';
import { openCql } from '../../../src/adapters/cassandra/cql.js';
import { bucketOf } from '../../../src/adapters/cassandra/key-order.js';
import { readPlace } from '../../../src/adapters/cassandra/place.js';
import { LIST_KEY, READ, readSettings, WRITE } from '../../../src/adapters/cassandra/schema.js';
import { connect, type Level } from '../../../src/index.js';
import { withCassandra } from '../../chaos/cassandra/with-cassandra.js';
import { refusal, untilAnswered } from '../calls/calls-through.js';
import { CLI, RunningCli, workFolder } from '../cli/run-cli.js';
import { copiesWhileItWorks } from './copied.js';
import { testCalls } from './engine.js';

const PATIENCE_MS = 30_000;

/** Started with the first test that is not skipped. */
let starting: ReturnType<typeof startCassandra> | undefined;

test.after.always('Cassandra is stopped', async () => (await starting)?.stop());

/** The address of a keyspace, made as its operator would. */
async function keyspace(name: string): Promise<string> {
  const { addresses } = await (starting ??= startCassandra());
  const url = `cassandra://${addresses.join(',')}/${name}`;
  await promisify(execFile)(process.execPath, [CLI, 'cassandra', 'init', url]);
  return url;
}

let calls: Promise<string> | undefined;

testCalls('Cassandra', withCassandra as typeof test, async (t, options) => {
  t.timeout(240_000);
  const client = await connect({ url: await (calls ??= keyspace('calls')), ...options });
  t.teardown(() => client.close());
  return client;
});

withCassandra('Cassandra: a copy of a cluster that works goes on after a crash, and both are the same', async (t) => {
  await copiesWhileItWorks(t, await keyspace('copied'));
});

withCassandra('Cassandra: a keyspace without tables is refused with the command that makes them', async (t) => {
  const url = (await keyspace('made')).replace(/made$/, 'missing');
  await t.throwsAsync(connect(url), {
    code: 'INVALID_ARGUMENT',
    message: /Create them by running "fulcrum cassandra init"/,
  });
});

withCassandra('Cassandra: the command needs no more than the address in FULCRUM_URL', async (t) => {
  const folder = await workFolder(t);
  const settings = { FULCRUM_URL: await (calls ??= keyspace('calls')) };
  const said = async (...args: readonly string[]): Promise<string> => {
    const { code, out, err } = await new RunningCli(folder, args, undefined, settings).finished;
    return code === 0 ? out : `${code} ${err}`;
  };
  t.regex(await said('put', 'cli/greeting', 'hello', '--level', 'QUORUM'), /QUORUM, quorum · 2 acks · /);
  t.is(await said('get', 'cli/greeting', '--level', 'QUORUM'), 'hello');
  t.regex(await said('scan', '--prefix', 'cli/', '--level', 'QUORUM'), /"cli\/greeting".*"hello"/);
  t.regex(await said('watch'), /^2 .*need Fulcrum nodes/s);
});

withCassandra('Cassandra: a sweep takes keys out of the order that have no value, and leaves the others', async (t) => {
  const url = await keyspace('swept');
  const db = await connect({ url, level: 'QUORUM' });
  t.teardown(() => db.close());
  await db.put('new', 1);
  await db.delete('new');
  await db.put('template', 2);
  await writtenLongAgo(url, 'old', 'template');
  await writtenLongAgo(url, 'gone');
  t.deepEqual(await sweep(url), { examined: 4, removed: 1 });
  const listed: string[] = [];
  for await (const keys of db.listKeys()) listed.push(...keys);
  // What was deleted a moment ago may be in the hands of a client that counts on its being listed.
  t.deepEqual(listed, ['new', 'old', 'template']);
  t.is((await db.get('old')).value, 2);
});

withCassandra(
  'Cassandra: with PC/EC whatever is asked at QUORUM is linearizable, and a plain write says so',
  async (t) => {
    const db = await connect(`${await (calls ??= keyspace('calls'))}?policy=PC/EC`);
    t.teardown(() => db.close());
    const told = async (level: Level): Promise<unknown> => {
      await db.put('decided', level, { level });
      const { receipt } = await db.get('decided', { level: 'QUORUM' });
      return [receipt.guarantee, receipt.afterLatencyWrite];
    };
    t.deepEqual(await told('QUORUM'), ['linearizable', false]);
    t.deepEqual(await told('ONE'), ['quorum', true]);
    t.deepEqual(await told('QUORUM'), ['linearizable', false]);
  },
);

withCassandra('Cassandra: where servers die, each level goes on or refuses as it must', async (t) => {
  t.timeout(240_000);
  const db = await connect({ url: await (calls ??= keyspace('calls')), level: 'QUORUM' });
  t.teardown(() => db.close());
  const cluster = await starting!;
  await db.put('alone', 1, { level: 'ALL' });
  await cluster.kill('n3');
  await untilAnswered(() => db.update<number>('alone', (n = 0) => n + 1));
  t.is((await untilAnswered(() => db.get('alone'))).value, 2);
  await untilRefused(() => db.put('at all', 3, { level: 'ALL' }), { required: 3, received: 2 });

  await cluster.kill('n2');
  await untilRefused(() => db.put('at quorum', 4), { required: 2, received: 1 });
  await untilRefused(() => db.create('other', 4), { required: 2, received: 1 });
  const stale = await untilAnswered(() => db.get('alone', { allowStale: true }));
  t.like(stale, { value: 2, receipt: { guarantee: 'eventual', degraded: true } });
  t.like(await untilAnswered(() => db.put('at one', 5, { level: 'ONE' })), { receipt: { guarantee: 'eventual' } });

  await cluster.kill('n1');
  await Promise.all(['n1', 'n2', 'n3'].map((id) => cluster.start(id)));
  await untilAnswered(() => db.update<number>('alone', (n = 0) => n + 1));
  t.is((await untilAnswered(() => db.get('alone', { level: 'ALL' }))).value, 3);
});

/** Servers notice after a while that others are gone; until then nobody answers in time. */
async function untilRefused(call: () => Promise<unknown>, counts: object): Promise<void> {
  for (;;) {
    const error = await refusal(call());
    if (
      error.code === 'UNAVAILABLE' &&
      isDeepStrictEqual({ required: error.required, received: error.received }, counts)
    )
      return;
  }
}

async function sweep(url: string): Promise<unknown> {
  const { stdout } = await promisify(execFile)(process.execPath, [CLI, 'cassandra', 'sweep', url, '--json']);
  return JSON.parse(stdout) as unknown;
}

/** A key that was listed an hour ago, with the value of another one, or without any. */
async function writtenLongAgo(url: string, key: string, like?: string): Promise<void> {
  const cql = await openCql(await readPlace(url), false);
  const { buckets } = await readSettings(cql, 'swept', PATIENCE_MS);
  const time = BigInt(Date.now() - 3_600_000) * 1_000n;
  await cql.run(LIST_KEY, [bucketOf(key, buckets), key, time], 'ALL', PATIENCE_MS);
  const { rows } = like === undefined ? { rows: [] } : await cql.run(READ, [like], 'ALL', PATIENCE_MS);
  for (const { state, revision } of rows) await cql.run(WRITE, [0, time, state, revision, key], 'ALL', PATIENCE_MS);
  await cql.close();
}
