import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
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

test.serial('Fulcrum: a cluster is not copied onto itself', async (t) => {
  const { addresses } = await sharedCluster({}, 'engines');
  const args = ['copy', '--nodes', addresses.join(','), '--to', `fulcrum://${addresses[0]}`];
  const { code, err } = await new RunningCli(await workFolder(t), args).finished;
  t.is(code, 2, err);
  t.regex(err, /--to points at the source cluster/);
});
