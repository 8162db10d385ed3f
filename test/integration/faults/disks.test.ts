import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { chmod, chown, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { Level } from 'level';
import { rollbackDisk } from '../../../chaos/index.js';
import { type LocalCluster } from '../../../cluster/index.js';
import { FulcrumError, type Client } from '../../../src/index.js';
import { putAll, connectToNode, untilAnswered } from '../calls/client-helpers.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';

const NODE_PROCESS = fileURLToPath(new URL('../../../src/bin/node-process.js', import.meta.url));
const CLI = fileURLToPath(new URL('../../../src/bin/cli.js', import.meta.url));
const NOBODY = { uid: 65_534, gid: 65_534 };

interface Started {
  readonly cluster: LocalCluster;
  readonly client: Client;
  /** The data folder of n3. */
  readonly folder: string;
}

/** Writes 100 values to all three nodes. */
async function start(t: ExecutionContext): Promise<Started> {
  const cluster = await sharedCluster();
  const client = await clientOf(t, cluster);
  const entries = Array.from({ length: 100 }, (_, index) => ({ key: `key/${index}`, value: index }));
  await putAll(client, entries, 'ALL');
  return { cluster, client, folder: cluster.nodes.find(({ id }) => id === 'n3')!.folder };
}

async function othersServe(t: ExecutionContext, client: Client): Promise<void> {
  await untilAnswered(() => client.put('after', 'served', { level: 'QUORUM' }));
  t.is((await untilAnswered(() => client.get('key/7', { level: 'QUORUM' }))).value, 7);
}

async function nothingIsLost(t: ExecutionContext, { cluster }: Started): Promise<void> {
  const one = await connectToNode(t, cluster.nodes.find(({ id }) => id === 'n3')!.address);
  for (let index = 0; index < 100; index += 1)
    t.is((await untilAnswered(() => one.get(`key/${index}`, { level: 'ONE' }))).value, index);
}

/** Asserts that n3 votes again and that acknowledged writes are readable with either other node paused. */
async function assertRecovered(
  t: ExecutionContext,
  started: Started,
  values: Record<string, unknown> = {},
): Promise<void> {
  const { cluster, client } = started;
  await untilAnswered(() => client.put('all', 'are back', { level: 'ALL' }));
  for (const absent of ['n1', 'n2']) {
    await cluster.pause(absent);
    for (const [key, value] of Object.entries({ 'key/7': 7, 'key/93': 93, ...values })) {
      const read = await untilAnswered(() => client.get(key, { level: 'QUORUM' }));
      t.deepEqual([read.value, read.receipt.guarantee], [value, 'linearizable'], `${key} without ${absent}`);
    }
    await cluster.resume(absent);
    await untilAnswered(() => client.put('all', 'are back', { level: 'ALL' }));
  }
  await nothingIsLost(t, started);
}

const readNodeLog = async (folder: string): Promise<string> => readFile(join(folder, 'node.log'), 'utf8');

test.serial('a node with a wiped disk recovers all data from its peers before voting', async (t) => {
  const started = await start(t);
  const { cluster, folder } = started;
  await cluster.kill('n3');
  await rm(folder, { recursive: true });
  await cluster.restart('n3');
  await assertRecovered(t, started);
  t.regex(await readNodeLog(folder), /"doubt":"node n[12] last saw this node with a different disk"/);
});

test.serial('a node restored from a stale disk copy recovers missing writes before voting', async (t) => {
  const started = await start(t);
  const { cluster, client, folder } = started;
  const copy = rollbackDisk(cluster, 'n3');
  await copy.inject();
  await untilAnswered(() => client.put('later', 'than the copy', { level: 'ALL' }));
  await untilAnswered(() => client.put('key/7', 7, { level: 'ALL' }));
  await copy.heal();
  await assertRecovered(t, started, { later: 'than the copy' });
  t.regex(await readNodeLog(folder), /log ended at entry \d+ at startup, but node n[12] had seen entry \d+/);
});

test.serial('a node moves a corrupt store aside and recovers from its peers', async (t) => {
  const started = await start(t);
  const { cluster, folder } = started;
  await cluster.kill('n3');
  const store = join(folder, 'store');
  const manifest = (await readdir(store)).find((file) => file.startsWith('MANIFEST'))!;
  await writeFile(join(store, manifest), Buffer.alloc((await stat(join(store, manifest))).size, 0xff));
  await cluster.restart('n3');
  await assertRecovered(t, started);
  const [aside = ''] = (await readdir(folder)).filter((name) => name.startsWith('damaged-'));
  t.true((await readdir(join(folder, aside, 'store'))).includes(manifest));
});

test.serial('a node that finds a corrupt record logs its key, and recovers without exiting', async (t) => {
  const started = await start(t);
  const { cluster, client, folder } = started;
  // A graceful restart flushes the whole write-ahead log to LevelDB.
  await cluster.restart('n3');
  await cluster.kill('n3');
  const database = new Level<string, Uint8Array>(join(folder, 'store'), { valueEncoding: 'view' });
  const record = Uint8Array.from(await database.get('rkey/7'));
  record[record.length - 2]! ^= 1;
  await database.put('rkey/7', record);
  await database.close();
  // LevelDB's own checksums are valid, so the node finds the damage only when it reads the record.
  await cluster.restart('n3');
  t.is((await untilAnswered(() => client.get('key/7', { level: 'ALL' }))).value, 7);
  t.regex(await readNodeLog(folder), /The record of key \\"key\/7\\" .* is damaged/);
  await othersServe(t, client);
  await assertRecovered(t, started);
});

test.serial('a second process cannot open a data folder that a running node is using', async (t) => {
  const { cluster, client } = await start(t);
  const second = spawn(process.execPath, [CLI, 'node', '--config', cluster.file, '--id', 'n3', '--json'], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  let said = '';
  second.stdout.setEncoding('utf8').on('data', (text: string) => (said += text));
  const [code] = (await once(second, 'close')) as [number];
  t.is(code, 3);
  t.regex(said, /in use by another process, probably a node that is still running. Nothing was changed/);
  t.is((await untilAnswered(() => client.put('both', 'are here', { level: 'ALL' }))).receipt.acks, 3);
});

/** Runs Node.js with file permissions enforced, even if the tests run as root. */
function spawnUnprivileged(args: readonly string[]): ChildProcessWithoutNullStreams {
  if (process.getuid?.() !== 0) return spawn(process.execPath, args);
  const isOpenToAll = spawnSync(process.execPath, ['--check', NODE_PROCESS], NOBODY).status === 0;
  if (isOpenToAll) return spawn(process.execPath, args, NOBODY);
  // Other users cannot read a checkout in root's home, so stay root and drop CAP_DAC_OVERRIDE.
  return spawn('setpriv', ['--bounding-set=-dac_override', '--inh-caps=-dac_override', process.execPath, ...args]);
}

test.serial('a node refuses to start on a read-only data folder and keeps its data', async (t) => {
  const started = await start(t);
  const { cluster, client, folder } = started;
  await cluster.kill('n3');
  await forEachPath(join(folder, '..'), (path) => chmod(path, 0o555));
  if (process.getuid?.() === 0) await forEachPath(folder, (path) => chown(path, NOBODY.uid, NOBODY.gid));
  const denied = spawnUnprivileged([NODE_PROCESS, '--config', cluster.file, '--id', 'n3']);
  t.teardown(() => denied.kill('SIGKILL'));
  let said = '';
  denied.stderr.setEncoding('utf8').on('data', (text: string) => (said += text));
  const [code] = (await once(denied, 'close')) as [number];
  await forEachPath(join(folder, '..'), (path) => chmod(path, 0o700));
  t.is(code, 11, said);
  t.regex(said, /cannot be written: .*Nothing was changed. Give this user write permission/);
  await othersServe(t, client);
  await cluster.restart('n3');
  await nothingIsLost(t, started);
});

test.serial('a node that cannot write exits with the reason and keeps all acknowledged writes', async (t) => {
  const started = await start(t);
  const { cluster, client } = started;
  await cluster.kill('n3');
  // The file size limit is in blocks of 512 or 1024 bytes.
  const args = ['-c', 'ulimit -f 2000; exec "$0" "$@"', process.execPath, NODE_PROCESS];
  const limited = spawn('/bin/sh', [...args, '--config', cluster.file, '--id', 'n3'], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  t.teardown(() => limited.kill('SIGKILL'));
  let said = '';
  limited.stderr.setEncoding('utf8').on('data', (text: string) => (said += text));
  const ended = once(limited, 'close') as Promise<[number]>;
  const acknowledged: string[] = [];
  for (let index = 0; limited.exitCode === null; index += 1) {
    const key = `large/${index}`;
    const stored = await client.put(key, `${index} `.padEnd(50_000, 'x'), { level: 'ALL' }).then(
      () => true,
      (error: unknown) => {
        if (!(error instanceof FulcrumError)) throw error;
        return false;
      },
    );
    if (stored) acknowledged.push(key);
    if (!stored) await client.get('key/1', { level: 'QUORUM' }).catch(() => undefined);
  }
  const [code] = await ended;
  t.is(code, 1, said);
  t.regex(said, /could not write: .*too large.*Acknowledged writes are kept.*restart the node/i);
  t.true(acknowledged.length > 0);
  await othersServe(t, client);
  await cluster.restart('n3');
  const one = await connectToNode(t, cluster.nodes.find(({ id }) => id === 'n3')!.address);
  for (const key of acknowledged) t.true((await untilAnswered(() => one.get(key, { level: 'ONE' }))).found, key);
  await nothingIsLost(t, started);
});

/** Applies `change` recursively to a folder, children first. */
async function forEachPath(folder: string, change: (path: string) => Promise<void>): Promise<void> {
  const inside = await readdir(folder, { recursive: true });
  for (const name of inside.sort().reverse()) {
    await change(join(folder, name)).catch((error: unknown) => {
      // Running nodes may delete files during the traversal.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    });
  }
  await change(folder);
}
