import { join } from 'node:path';
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { startChaosCluster } from '../../../chaos/index.js';
import { startCluster } from '../../../cluster/index.js';
import { localTopology } from '../../../cluster/planned-topology.js';
import { generateBackupFiles, readBackup } from '../../../src/adapters/backup/backup-files.js';
import { readBackupFiles, saveBackup } from '../../../src/adapters/backup/backup-folder.js';
import { DELETED_RECORD, sha256 } from '../../../src/adapters/backup/part-files.js';
import { RecordReader } from '../../../src/adapters/backup/record-reader.js';
import { writeClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { decodeRecord } from '../../../src/adapters/disk/record-codec.js';
import { AdminClient } from '../../../src/adapters/grpc/admin/admin-client.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { USERS_KEY } from '../../../src/core/access/permissions.js';
import { connect, FulcrumError, type Client } from '../../../src/index.js';
import { putAll, untilAnswered } from '../calls/client-helpers.js';
import { until } from '../../until.js';
import { PAUSE_WHEN_COPYING, resume, whenPaused } from './paused-backup.js';
import { cliIn, ownPorts, RunningCli, workFolder, type Finished } from './run-cli.js';
import { ReadyNodes } from '../../../src/adapters/backup/ready-nodes.js';

const BETWEEN_WRITES_MS = 20;
const KEYS = Array.from({ length: 400 }, (_, index) => `key/${index}`);

interface BackedUp {
  readonly keys: number;
  readonly parts: number;
  readonly missing: readonly string[];
  readonly written: { readonly parts: number };
}

/** Returns each record's contents as text. Omits ballots, which can increase while the version stays the same. */
async function recordsOf(client: Client, token: string): Promise<readonly string[]> {
  const addresses = client.cluster.nodes.map(({ address }) => address);
  const nodes = new ReadyNodes(addresses, (one) => new AdminClient(one, new MsgpackValueCodec(), { token }));
  const keys = [USERS_KEY];
  for await (const page of client.listKeys()) keys.push(...page);
  const records = await new RecordReader(nodes).read(keys);
  nodes.close();
  return records.map(({ key, record }) => {
    const { maxOpTime, state } = decodeRecord(record);
    const { version, expiresAt, owner, windowFloor, window, value } = state!;
    const operations = sha256(window.bytes);
    return JSON.stringify({
      key,
      maxOpTime,
      version,
      expiresAt,
      owner,
      windowFloor,
      operations,
      value: sha256(value!),
    });
  });
}

/** Returns a key's value from the backup in this folder. */
async function backedUp(folder: string, key: string): Promise<unknown> {
  let found: unknown;
  await readBackup(readBackupFiles(folder), async (entries) => {
    const entry = await Promise.resolve(entries.find((one) => one.key === key));
    if (entry === undefined) return;
    const { value, encoding } = decodeRecord(entry.record).state!;
    found = new MsgpackValueCodec().decode(value!, encoding);
  });
  return found;
}

/** Asserts that the command succeeds and returns its output. */
async function saidBy<T>(t: ExecutionContext, finished: Promise<Finished>): Promise<T> {
  const { code, out, err } = await finished;
  t.is(code, 0, `${out}\n${err}`);
  return JSON.parse(out) as T;
}

/** Increments one key in a loop until it is stopped. */
class Counting {
  acknowledged = 0;
  #isEnough = false;
  readonly #ended: Promise<void>;

  constructor(client: Client) {
    this.#ended = this.#count(client);
  }

  stop(): Promise<void> {
    this.#isEnough = true;
    return this.#ended;
  }

  async #count(client: Client): Promise<void> {
    while (!this.#isEnough) {
      await client.put('counter', this.acknowledged + 1);
      this.acknowledged += 1;
      await sleep(BETWEEN_WRITES_MS);
    }
  }
}

test('a backup taken under load with a node down restores identical records into clusters of other sizes', async (t) => {
  t.timeout(400_000);
  const folder = await workFolder(t);
  const run = cliIn(folder);
  await using cluster = await startCluster();
  const client = await cluster.connect({ timeoutMs: 30_000 });
  const value = randomBytes(32 * 1024).toString('base64');
  await putAll(
    client,
    KEYS.map((key, index) => ({ key, value: `${index} ${value}`, ttlMs: index % 2 === 0 ? 3_600_000 : undefined })),
  );
  const ada = await (await cluster.admin()).addUser('ada', { admin: [''] });

  await cluster.kill('n2');
  const counting = new Counting(client);
  await until(() => counting.acknowledged > 20);
  const atLeast = counting.acknowledged;
  const backup = (): Promise<BackedUp> => saidBy(t, run('backup', 'b', '--cluster', cluster.file, '--json'));
  const first = await backup();
  await counting.stop();
  t.is(first.keys, KEYS.length + 1);
  t.true(first.parts > 2);
  t.deepEqual(first.missing, ['n2']);
  t.true(((await backedUp(join(folder, 'b'), 'counter')) as number) >= atLeast);

  await client.put('key/7', 'changed');
  const second = await backup();
  t.true(second.written.parts >= 1 && second.written.parts < second.parts, JSON.stringify(second));
  const { version } = await client.get('key/7');
  const records = await recordsOf(client, ada);
  const session = client.session();
  await session.put('key/8', 'after the backup');
  await client.close();

  t.regex((await run('restore', 'b', '--cluster', cluster.file)).err, /already has data/);
  for (const nodes of ['4', '1']) {
    const file = join(folder, nodes, 'cluster.json');
    await saidBy(t, run('restore', 'b', '--cluster', nodes, '--nodes', nodes, '--json'));
    await saidBy(t, run('up', '--cluster', nodes, '--detach', '--json'));
    t.teardown(() => run('down', '--cluster', nodes));
    const restored = await connect({ cluster: file, timeoutMs: 30_000 });
    t.teardown(() => restored.close());
    t.is(restored.cluster.nodes.length, Number(nodes));
    t.deepEqual(await recordsOf(restored, ada), records, 'the restored user can read the restored records');

    const nobody = connect({ cluster: file, token: 'ada:wrong' });
    t.like(await t.throwsAsync(nobody, { instanceOf: FulcrumError }), { code: 'UNAUTHENTICATED' });
    t.throws(() => restored.session(session.token), { message: /session token is invalid/ });
    await restored.compareAndSet('key/7', 'changed again', { expect: version! });
    await restored.create('new', 1);
  }

  // The third node starts without restored data. Its write-ahead log ID is not the expected one, so it copies its
  // peers' data.
  const file = join(folder, 'three', 'cluster.json');
  await writeClusterFile(file, localTopology({ name: 'three', nodes: 3 }));
  for (const id of ['n1', 'n2']) await saidBy(t, run('restore', 'b', '--cluster', 'three', '--id', id, '--json'));
  await saidBy(t, run('up', '--cluster', 'three', '--detach', '--json'));
  t.teardown(() => run('down', '--cluster', 'three'));
  await run('kill', 'n1', '--cluster', 'three');
  const healed = await connect({ cluster: file, timeoutMs: 30_000 });
  t.teardown(() => healed.close());
  t.deepEqual(await recordsOf(healed, ada), records);
});

test('a backup during a partition warns about the missing node, and fails at level ALL', async (t) => {
  t.timeout(400_000);
  const folder = await workFolder(t);
  const run = cliIn(folder);
  const cluster = await startChaosCluster({ policy: 'PA/EL' });
  t.teardown(() => cluster.stop());
  const backup = (...args: string[]): Promise<Finished> => run('backup', 'b', '--cluster', cluster.file, ...args);
  await using beyond = await connect({ nodes: [cluster.nodes[0]!.address], discover: false });
  await putAll(beyond, [{ key: 'stock', value: 1 }], 'ALL');
  await cluster.partition('n1 | n2 n3');
  await untilAnswered(() => beyond.put('stock', 2));

  const partial = await backup();
  t.is(partial.code, 0, partial.err);
  t.is(await backedUp(join(folder, 'b'), 'stock'), 1);
  const warning = /warning .*without n1/;
  t.regex(partial.err, warning);
  const refused = await backup('--level', 'ALL', '--json');
  t.is(refused.code, 3);
  t.like(JSON.parse(refused.out), { error: { code: 'UNAVAILABLE', missing: ['n1'] } });
  for (const later of [backup('--verify', '--json'), run('restore', 'b', '--cluster', 'new', '--json')]) {
    t.like(await saidBy(t, later), { keys: 1, missing: ['n1'] });
    t.regex((await later).err, warning);
  }

  await cluster.heal();
  await untilAnswered(() => beyond.get('stock', { level: 'ALL' }));
  await until(async () => (await backup('--level', 'ALL')).code === 0);
  t.is(await backedUp(join(folder, 'b'), 'stock'), 2);
  t.notRegex((await backup('--verify')).err, /warning/);
});

test('neither a backup nor a restore is faster than --rate allows', async (t) => {
  t.timeout(400_000);
  const run = cliIn(await workFolder(t));
  await using cluster = await startCluster({ nodes: 1 });
  await using client = await cluster.connect({ timeoutMs: 30_000 });
  await client.putMany(KEYS.map((key) => ({ key, value: 'x'.repeat(1_000) })));
  for (const [command, where] of Object.entries({ backup: cluster.file, restore: 'new' })) {
    const limited = run(command, 'b', '--cluster', where, '--rate', '200000', '--json');
    const { keys, seconds } = await saidBy<{ keys: number; seconds: number }>(t, limited);
    t.is(keys, KEYS.length);
    // Assert only a lower bound on the duration, so that a slow machine cannot fail the test.
    t.true(seconds >= 2, `${command} of 400 kB took ${seconds} s`);
  }
});

test('a backup starts again if transactions are enabled, and a second one waits until it is interrupted', async (t) => {
  t.timeout(400_000);
  const folder = await workFolder(t);
  await using cluster = await startCluster({ nodes: 1 });
  await using client = await cluster.connect({ timeoutMs: 30_000 });
  await client.put('a', 'x'.repeat(2_000));
  const start = (args: readonly string[], env = {}): RunningCli => {
    const cli = new RunningCli(folder, ['backup', ...args, '--cluster', cluster.file, '--json'], undefined, env);
    t.teardown(() => void cli.child.kill('SIGKILL'));
    return cli;
  };
  const first = start(['first'], PAUSE_WHEN_COPYING);
  await whenPaused(first);
  await client.atomic().put('a', 1).put('b', 1).commit();
  resume(first);
  t.like(await saidBy(t, first.finished), { keys: 2, overrides: undefined });
  t.regex(first.err, /enabled during the copy. Starting again/);

  const slow = start(['slow', '--rate', '1'], PAUSE_WHEN_COPYING);
  await whenPaused(slow);
  resume(slow);
  const waiting = start(['waiting']);
  await waiting.waitForOutput(/Waiting for another backup/);
  t.like(await saidBy(t, start(['plain', '--no-atomic']).finished), { keys: 2 });
  slow.child.kill('SIGINT');
  await slow.finished;
  t.is(slow.child.signalCode, 'SIGINT');
  t.like(await saidBy(t, waiting.finished), { keys: 2 });
});

test('a restore applies the changes, creations and deletions of overriding parts', async (t) => {
  t.timeout(400_000);
  const folder = await workFolder(t);
  await using cluster = await startCluster({ nodes: 1 });
  await using client = await cluster.connect({ timeoutMs: 30_000 });
  const nodes = new ReadyNodes(cluster.addresses, (one) => new AdminClient(one, new MsgpackValueCodec()));
  t.teardown(() => nodes.close());
  const reader = new RecordReader(nodes);
  await client.atomic().put('a', 1).put('b', 1).commit();
  const entries = Readable.from([await reader.read(['a', 'b'])]);
  await client.atomic().put('b', 2).put('c', 2).commit();
  const overrides = Readable.from([
    await reader.read(['b', 'c']),
    ['a', 'never'].map((key) => ({ key, record: DELETED_RECORD })),
  ]);
  await saveBackup(
    join(folder, 'b'),
    generateBackupFiles({
      cluster: 'old',
      entries,
      overrides,
      clock: () => reader.clock,
      hasIdempotencyRecords: () => false,
      missing: new Set(),
    }),
  );

  t.like(await saidBy(t, cliIn(folder)('restore', 'b', '--nodes', '1', '--json')), { keys: 2, overrides: 4 });
  await saidBy(t, cliIn(folder)('up', '--detach', '--json', ...(await ownPorts())));
  await using restored = await connect({ cluster: join(folder, '.fulcrum', 'cluster.json'), timeoutMs: 30_000 });
  const found: Record<string, unknown> = {};
  for await (const { key, value } of restored.scan()) found[key] = value;
  t.deepEqual(found, { b: 2, c: 2 });
});
