/** Membership changes, even overlapping ones, must keep joining nodes in the cluster file and drop removed nodes. */
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { withNewNode } from '../../../cluster/planned-topology.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { readClusterFile, writeClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { cliIn, ownPorts, RunningCli, workFolder } from '../cli/run-cli.js';
import { until } from '../../until.js';

const TWO_NODES = { nodes: 2, replicas: 1 };

const namedIn = async (file: string): Promise<string[]> =>
  (await readClusterFile(file))!.topology.nodes.map(({ id }) => id);

test.serial('a node that starts while another change ends stays in the cluster file', async (t) => {
  t.timeout(180_000);
  await using cluster = await startCluster({ nodes: 1 });
  const added = cluster.add();
  await until(() => cluster.nodes.length === 2);
  // Pausing n2 delays its join until the other change has finished.
  await cluster.pause('n2');
  await cluster.changeReplicas(1);
  t.deepEqual(await namedIn(cluster.file), ['n1', 'n2']);
  await cluster.resume('n2');
  t.is(await added, 'n2');
});

test.serial('two nodes added concurrently both join', async (t) => {
  t.timeout(180_000);
  await using cluster = await startCluster();
  t.deepEqual(await Promise.all([cluster.add(), cluster.add()]), ['n4', 'n5']);
  t.deepEqual(await namedIn(cluster.file), ['n1', 'n2', 'n3', 'n4', 'n5']);
  t.is((await (await cluster.admin()).members()).nodes.length, 5);
});

test.serial('fulcrum replicas keeps a node that has not joined yet in the cluster file', async (t) => {
  t.timeout(180_000);
  await using cluster = await startCluster(TWO_NODES);
  const [grpc, http] = (await randomFreePorts(2)) as [number, number];
  const { topology } = (await readClusterFile(cluster.file))!;
  await writeClusterFile(cluster.file, withNewNode(topology, { grpc, http }).topology);
  const { code, err } = await cliIn(await workFolder(t))('replicas', '2', '--cluster', cluster.file);
  t.is(code, 0, err);
  t.deepEqual(await namedIn(cluster.file), ['n1', 'n2', 'n3']);
});

test.serial('repeating fulcrum remove after a completed removal updates the cluster file', async (t) => {
  t.timeout(180_000);
  await using cluster = await startCluster({ nodes: 4 });
  await (await cluster.admin()).changeMembers({ kind: 'remove', node: 'n4' });
  await until(() => cluster.nodes.some(({ running }) => !running));
  const { code, err } = await cliIn(await workFolder(t))('remove', 'n4', '--cluster', cluster.file);
  t.is(code, 0, err);
  t.deepEqual(await namedIn(cluster.file), ['n1', 'n2', 'n3']);
});

test.serial('membership and policy commands work with FULCRUM_URL and no cluster file', async (t) => {
  t.timeout(180_000);
  await using cluster = await startCluster(TWO_NODES);
  const folder = await workFolder(t);
  const settings = { FULCRUM_URL: `fulcrum://${cluster.addresses.join(',')}` };
  for (const line of ['replicas 2', 'remove n9', 'policy PA/EL']) {
    const { code, err } = await new RunningCli(folder, line.split(' '), undefined, settings).finished;
    t.is(code, 0, `${line}: ${err}`);
  }
});

test.serial('fulcrum add uses the cluster file even if FULCRUM_URL points to another cluster', async (t) => {
  t.timeout(180_000);
  await using other = await startCluster({ nodes: 1 });
  const folder = await workFolder(t);
  const settings = { FULCRUM_URL: `fulcrum://${other.addresses.join(',')}` };
  t.is((await cliIn(folder)('up', '--detach', '--nodes', '1', ...(await ownPorts()))).code, 0);
  const adding = new RunningCli(folder, ['add'], undefined, settings);
  t.teardown(() => void adding.child.kill());
  const membersOfOther = async (): Promise<number> => (await (await other.admin()).members()).nodes.length;
  // Poll instead of awaiting the command, which would hang if it contacted the wrong cluster.
  await until(async () => adding.child.exitCode !== null || (await membersOfOther()) > 1);
  t.is(await membersOfOther(), 1);
  const { code, err } = await adding.finished;
  t.is(code, 0, err);
});
