/** Reverting or completing membership changes that are blocked by a stopped node. */
import test, { type ExecutionContext } from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import { logTail } from '../../../cluster/processes/node-log.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import type { MemberChange } from '../../../src/index.js';
import { putAll, refusal, untilAnswered } from '../calls/client-helpers.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { until } from '../../until.js';

const ENTRIES = Array.from({ length: 60 }, (_, index) => ({ key: `key/${index}`, value: index }));

/** Starts `change`, which blocks on a stopped node, reverts it with `back` and returns the member IDs. */
async function revertBlockedChange(
  t: ExecutionContext,
  cluster: LocalCluster,
  change: MemberChange,
  back: MemberChange,
): Promise<string[]> {
  const admin = await cluster.admin();
  const waiting = refusal(admin.changeMembers(change));
  await until(async () => (await admin.status()).some(({ report }) => report?.members.next != null));
  const { nodes } = await admin.changeMembers(back, { timeoutMs: 60_000 });
  const { code, message } = await waiting;
  t.is(code, 'CONDITION_FAILED');
  t.regex(message, /reverted this membership change/);
  return nodes.map(({ id }) => id);
}

/** A test that needs a new cluster names itself as the `owner`. */
async function filledCluster(t: ExecutionContext, owner?: string): Promise<LocalCluster> {
  t.timeout(180_000);
  const cluster = await sharedCluster({}, owner);
  await putAll(await clientOf(t, cluster), ENTRIES, 'ALL');
  return cluster;
}

async function assertAllKept(t: ExecutionContext, cluster: LocalCluster): Promise<void> {
  const client = await clientOf(t, cluster);
  for (const { key, value } of ENTRIES)
    t.is((await untilAnswered(() => client.get(key, { level: 'ALL' }))).value, value);
}

test.serial('a membership change requested without a majority completes when the nodes restart', async (t) => {
  const cluster = await filledCluster(t);
  await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);
  await Promise.all([cluster.changeReplicas(2), cluster.restart('n2'), cluster.restart('n3')]);
  t.is((await (await cluster.admin()).members()).replicas, 2);
  await assertAllKept(t, cluster);
  await cluster.changeReplicas(3);
});

test.serial('an added node that never starts can be removed, and another node can join', async (t) => {
  const cluster = await filledCluster(t);
  const [address, http] = (await randomFreePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  const add = { kind: 'add', node: 'n9', at: { address, clients: address, http } } as const;
  t.deepEqual(await revertBlockedChange(t, cluster, add, { kind: 'remove', node: 'n9' }), ['n1', 'n2', 'n3']);
  t.is(await cluster.add(), 'n4');
  await assertAllKept(t, cluster);
});

test.serial('adding a node again cancels its decommission and keeps its keys', async (t) => {
  const cluster = await filledCluster(t);
  if (cluster.nodes.length === 3) await cluster.add();
  const [first] = await (await cluster.admin()).status();
  const add = { kind: 'add', node: 'n4', at: first!.report!.members.addresses['n4']! } as const;
  await cluster.kill('n3');
  t.deepEqual(await revertBlockedChange(t, cluster, { kind: 'remove', node: 'n4' }, add), ['n1', 'n2', 'n3', 'n4']);
  await cluster.restart('n3');
  await assertAllKept(t, cluster);
});

test.serial('a join blocked by a dead node completes once the dead node is removed', async (t) => {
  const cluster = await filledCluster(t, t.title);
  const admin = await cluster.admin();
  await cluster.kill('n3');
  const added = cluster.add();
  await until(async () => (await admin.status()).some(({ report }) => report?.members.next != null));
  await Promise.all([added, cluster.remove('n3')]);
  t.deepEqual(
    (await admin.members()).nodes.map(({ id, state }) => `${id} ${state}`),
    ['n1 voting', 'n2 voting', 'n4 voting'],
  );
  await assertAllKept(t, cluster);
});

test.serial('a joining node exits if it is removed before it receives its keys', async (t) => {
  const cluster = await filledCluster(t, t.title);
  const admin = await cluster.admin();
  await cluster.kill('n3');
  const added = refusal(cluster.add());
  const says = (text: string): boolean =>
    cluster.nodes.some(({ id, folder }) => id === 'n4' && logTail(folder).join().includes(text));
  await until(() => says('This node is voting'));
  await admin.changeMembers({ kind: 'remove', node: 'n4' });
  t.is((await added).code, 'CONDITION_FAILED');
  await until(() => says('The node has stopped'));
});
