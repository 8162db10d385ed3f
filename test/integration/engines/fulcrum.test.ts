import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { copyFile } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { writeClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { readSecret, rootToken } from '../../../src/adapters/cluster-file/cluster-secret.js';
import { parseTopology } from '../../../src/core/cluster-file/topology.js';
import { connect } from '../../../src/index.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { RunningCli, workFolder } from '../cli/run-cli.js';
import { assertLiveCopy } from './live-copy.js';
import { testCalls } from './engine.js';

testCalls('Fulcrum', test.serial as typeof test, async (t, options) =>
  clientOf(t, await sharedCluster({}, 'engines'), options),
);

test.serial('Fulcrum: copying a live cluster resumes after a crash and produces identical data', async (t) => {
  await using other = await startCluster({ nodes: 1, replicas: 1 });
  await assertLiveCopy(t, `fulcrum://${other.addresses.join(',')}`);
});

test.serial('Fulcrum: after a rehearsal, a new cluster with the same name and address gets every key', async (t) => {
  t.timeout(180_000);
  await using source = await startCluster({ nodes: 1 });
  const keys = ['shop/1', 'shop/2'];
  await (await source.connect()).putMany(keys.map((key) => ({ key, value: 1 })));
  const [folder, destination] = [await workFolder(t), await workFolder(t)];
  const [address, http] = (await randomFreePorts(2)).map((port) => `127.0.0.1:${port}`);
  const nodes = [{ id: 'n1', address, http }];
  for (const round of ['rehearsal', 'migration']) {
    const file = join(destination, round, 'cluster.json');
    await writeClusterFile(file, parseTopology({ name: 'shop', nodes }));
    // The URL stays the same, because both clusters get the same secret.
    await copyFile(source.file.replace(/json$/, 'secret'), file.replace(/json$/, 'secret'));
    const node = new RunningCli(destination, ['node', '--config', file, '--id', 'n1']);
    t.teardown(() => void node.child.kill('SIGKILL'));
    await using there = await connect({ cluster: file, waitForReadyMs: 120_000 });
    const url = `fulcrum://${rootToken((await readSecret(file))!)}@${address}`;
    const args = ['copy', '--follow', '--cluster', source.file];
    const copy = new RunningCli(folder, args, undefined, { FULCRUM_COPY_TO: url });
    t.teardown(() => void copy.child.kill('SIGKILL'));
    await copy.waitForOutput(/has caught up/);
    copy.child.kill('SIGINT');
    t.is((await copy.finished).code, 0, copy.err);
    t.deepEqual((await there.pageKeys()).keys, keys, round);
    node.child.kill('SIGKILL');
    await node.finished;
  }
});

(process.platform === 'linux' ? test.serial : test.skip)(
  'Fulcrum: the process list does not show the token of a copy',
  async (t) => {
    const silent = createServer((socket) => socket.on('error', () => undefined).unref()).listen(0, '127.0.0.1');
    t.teardown(() => void silent.close());
    await once(silent, 'listening');
    const to = `fulcrum://ada:hunter2@127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const { file } = await sharedCluster({}, 'engines');
    const { child } = new RunningCli(await workFolder(t), ['copy', '--cluster', file, '--to', to]);
    t.teardown(() => void child.kill('SIGKILL'));
    await once(silent, 'connection');
    t.regex(readFileSync(`/proc/${child.pid}/cmdline`, 'utf8'), /--to fulcrum:\/\/\*\*\*@127\.0\.0\.1:\d+\0+$/);
  },
);

test.serial('Fulcrum: a cluster is not copied onto itself', async (t) => {
  const { addresses } = await sharedCluster({}, 'engines');
  const args = ['copy', '--nodes', addresses.join(','), '--to', `fulcrum://${addresses[0]}`];
  const { code, err } = await new RunningCli(await workFolder(t), args).finished;
  t.is(code, 2, err);
  t.regex(err, /--to points at the source cluster/);
});
