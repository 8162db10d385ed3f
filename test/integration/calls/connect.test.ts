/** Tests that `connect` finds a cluster, waits for one that is starting, and works under fake timers. */
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { connect, connectAdmin } from '../../../src/index.js';
import { workFolder } from '../cli/run-cli.js';
import { sharedCluster } from '../shared-cluster.js';

const SDK = new URL('../../../src/index.js', import.meta.url).href;
const FAKE_TIMERS_APP = fileURLToPath(new URL('./fake-timers-app.js', import.meta.url));

async function runNode(args: string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
  return (await promisify(execFile)(process.execPath, args, { env, timeout: 60_000 })).stdout;
}

for (const when of ['before-import', 'after-connect'])
  test.serial(`the client works with fake timers enabled ${when}, and after they are reset`, async (t) => {
    const { file } = await sharedCluster();
    const output = await runNode([FAKE_TIMERS_APP, file, when]);
    t.deepEqual(JSON.parse(output), { watched: 1, scanned: 1, timedOut: true, updated: 2 });
  });

test.serial('the cluster option and FULCRUM_CLUSTER accept the folder of the cluster file', async (t) => {
  const folder = dirname((await sharedCluster()).file);
  await using db = await connect({ cluster: folder });
  const admin = await connectAdmin({ cluster: folder });
  t.teardown(() => admin.close());
  t.is((await admin.status()).length, 3);
  const program = `const db = await (await import(process.argv[1])).connect(); console.log(db.cluster.name); await db.close();`;
  const output = await runNode(['--input-type=module', '-e', program, SDK], { FULCRUM_CLUSTER: folder });
  t.is(output.trim(), db.cluster.name);
});

test.serial('waitForReadyMs waits for a cluster whose folder does not exist yet', async (t) => {
  const folder = join(await workFolder(t), 'data');
  await t.throwsAsync(connect({ cluster: folder }), { code: 'NOT_FOUND' });
  const firstWrite = connect({ cluster: folder, waitForReadyMs: 120_000 }).then((db) => {
    t.teardown(() => db.close());
    return db.put('first', 1);
  });
  await using _cluster = await startCluster({ folder });
  t.is((await firstWrite).receipt.guarantee, 'linearizable');
});

test.serial('waitForReadyMs waits for a majority, and reports the last failure when the time is up', async (t) => {
  const cluster = await sharedCluster();
  const nodes = cluster.addresses.slice(0, 1);
  await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);
  await t.throwsAsync(connect({ nodes, waitForReadyMs: 300 }), {
    code: 'UNAVAILABLE',
    message: /not ready within 300 ms: ./,
  });
  const connecting = connect({ nodes, waitForReadyMs: 120_000 });
  await Promise.all([cluster.restart('n2'), cluster.restart('n3')]);
  await using db = await connecting;
  t.is((await db.put('after-wait', 1)).receipt.guarantee, 'linearizable');
});

test.serial('waitForReadyMs does not wait when the options are invalid', async (t) => {
  const cluster = await workFolder(t);
  for (const options of [
    { waitForReadyMs: -1 },
    { waitForReadyMs: NaN },
    { waitForReadyMs: '5' as never },
    { waitForReadyMs: Infinity, token: 'with space' },
  ])
    await t.throwsAsync(connect({ cluster, ...options }), { code: 'INVALID_ARGUMENT' });
});
