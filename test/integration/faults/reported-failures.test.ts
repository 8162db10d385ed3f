/** Tests that errors during cleanup, polling and certificate reloading are reported rather than swallowed. */
import { once } from 'node:events';
import fs from 'node:fs';
import { mkdir, mkdtemp, rm, utimes, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { confirmed } from '../../../chaos/faults/fault.js';
import { StepPlayer } from '../../../chaos/run/step-player.js';
import { readClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { readTls } from '../../../src/adapters/cluster-file/tls-files.js';
import { readDamageMarker } from '../../../src/adapters/disk/data-folder.js';
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import { backgroundSaver } from '../../../src/adapters/disk/background-saver.js';
import { planRestore } from '../../../src/bin/restoring/restore-plan.js';
import { runMemberChange, type MemberChangeDeps } from '../../../src/client/admin/member-change.js';
import { until } from '../../until.js';
import { Authority } from '../edge/certificates.js';

const failing = (message: string) => (): Promise<never> => Promise.reject(new Error(message));

async function tempFolder(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-failures-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

test('an invalid replacement certificate causes a warning, and the previous one stays in use', async (t) => {
  const folder = await tempFolder(t);
  const issued = (await Authority.make('ours')).issue('client');
  for (const name of ['ca', 'cert', 'key'] as const) await writeFile(join(folder, name), issued[name]);
  const tls = await readTls({ ca: 'ca', cert: 'cert', key: 'key', name: undefined }, folder);
  const { cert } = tls;
  await writeFile(join(folder, 'cert'), 'truncated');
  await utimes(join(folder, 'cert'), 1, 1);
  // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- process is an EventEmitter
  const warned = once(process, 'warning');
  tls.refresh!();
  t.like((await warned)[0], { code: 'FULCRUM_TLS_RELOAD' });
  t.is(tls.cert, cert);
});

test.serial('a renewed certificate is loaded after a shortage of file descriptors', async (t) => {
  const folder = await tempFolder(t);
  const authority = await Authority.make('ours');
  const [issued, renewed] = [authority.issue('client'), authority.issue('other')];
  for (const name of ['ca', 'cert', 'key'] as const) await writeFile(join(folder, name), issued[name]);
  const tls = await readTls({ ca: 'ca', cert: 'cert', key: 'key', name: undefined }, folder);
  for (const name of ['cert', 'key'] as const) await writeFile(join(folder, name), renewed[name]);
  await utimes(join(folder, 'cert'), 1, 1);
  const { readFileSync } = fs;
  fs.readFileSync = (): never => {
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  };
  syncBuiltinESMExports();
  tls.refresh!();
  fs.readFileSync = readFileSync;
  syncBuiltinESMExports();
  tls.refresh!();
  t.deepEqual(Buffer.from(tls.cert), Buffer.from(renewed.cert));
});

test('a failure to save the users is logged, and the write is repeated', async (t) => {
  const folder = join(await tempFolder(t), 'missing');
  const file = join(folder, 'users.json');
  await new Promise((error) => backgroundSaver(file, { error })('users'));
  await mkdir(folder);
  await until(() => fs.existsSync(file));
  t.is(fs.readFileSync(file, 'utf8'), 'users');
});

test('an unreadable corruption marker file is not treated as a sign of healthy data', async (t) => {
  const folder = await tempFolder(t);
  await mkdir(join(folder, 'damaged.txt'));
  await t.throwsAsync(readDamageMarker(folder), { message: /damaged, but cannot be read/ });
});

test('restore refuses a data folder that it cannot inspect', async (t) => {
  const file = join(await tempFolder(t), 'cluster.json');
  const node = { id: 'n1', address: '127.0.0.1:7401', http: '127.0.0.1:7501', folder: 'cluster.json' };
  await writeFile(file, JSON.stringify({ name: 'test', replicas: 1, nodes: [node] }));
  const cluster = (await readClusterFile(file))!;
  await t.throwsAsync(planRestore(cluster, cluster.topology.nodes, 'restore'), { message: /n1 cannot be read/ });
});

test('a membership change that cannot be observed is not reported as still rebalancing', async (t) => {
  const cluster = {
    clock: systemClock,
    isClosed: () => false,
    status: () => Promise.resolve([{ report: { members: { epoch: 1 } } }]),
    ask: () => Promise.resolve(),
    fetchMembers: failing('no node answers'),
  } as unknown as MemberChangeDeps;
  const change = runMemberChange(cluster, { kind: 'replicas', replicas: 3 }, 1);
  await t.throwsAsync(change, { code: 'TIMEOUT', message: /unknown: no node answers/ });
});

test('if injecting a fault and undoing it both fail, both errors are reported', async (t) => {
  const fault = { description: 'cut', inject: failing('first'), probe: failing('unused'), heal: failing('second') };
  await t.throwsAsync(confirmed(fault), { message: /first.*second.*may still be active/ });
});

test('if a scenario step and undoing it both fail, both errors are reported', async (t) => {
  const states = ['running', 'paused'];
  const processes = { state: () => states.shift(), pause: failing('first'), resume: failing('second') };
  const player = new StepPlayer({ targets: [{ id: 'n1' }], processes } as never);
  await player.play([{ line: 1, atMs: 0, forMs: undefined, action: { kind: 'pause', node: 'n1' } }], 0);
  t.is(player.spans[0]!.problem, 'first; not healed: second');
});
