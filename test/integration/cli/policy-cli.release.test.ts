import test, { type ExecutionContext } from 'ava';
import { startChaosCluster } from '../../../chaos/index.js';
import { readClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { AdminClient } from '../../../src/adapters/grpc/admin/admin-client.js';
import { ServerValueCodec } from '../../../src/adapters/wire/server-value-codec.js';
import { connectAdmin } from '../../../src/index.js';
import { until } from '../../until.js';
import { cliIn, ownPorts, workFolder, type Finished } from './run-cli.js';

type Fulcrum = (...args: readonly string[]) => Promise<Finished>;

async function upWith(t: ExecutionContext, ...args: string[]): Promise<Fulcrum> {
  const folder = await workFolder(t);
  const fulcrum = cliIn(folder);
  t.is((await fulcrum('up', '--detach', ...(await ownPorts()), ...args)).code, 0);
  return fulcrum;
}

interface PolicyDocument {
  readonly policy: string;
  readonly epoch: number;
  readonly settled: boolean;
  readonly before?: string;
  readonly nodes: readonly { readonly id: string; readonly policy: string; readonly epoch: number }[];
}

interface Status {
  readonly nodes: readonly { readonly peers: readonly { readonly id: string; readonly reachable: boolean }[] }[];
}

interface Stored {
  readonly receipt: object;
}

const documentOf = ({ out }: Finished): object => JSON.parse(out) as object;

test.serial('policy shows and changes the policy, which survives a restart and is reported by up', async (t) => {
  const fulcrum = await upWith(t, '--policy', 'PC/EC');
  t.regex((await fulcrum('policy')).out, /PC\/EC {2}epoch 1\n(.*\n)*.*n3 +PC\/EC +1 +yes/);
  const weaker = documentOf(await fulcrum('policy', 'pa/el', '--json')) as PolicyDocument;
  t.like(weaker, { policy: 'PA/EL', before: 'PC/EC', settled: true });
  t.deepEqual([...new Set(weaker.nodes.map(({ policy, epoch }) => `${policy} ${epoch}`))], [`PA/EL ${weaker.epoch}`]);

  const put = documentOf(await fulcrum('put', 'key', 'value', '--json')) as Stored;
  t.like(put.receipt, { policy: 'PA/EL', level: 'ONE', guarantee: 'eventual' });
  t.like(documentOf(await fulcrum('status', '--json')), { policy: 'PA/EL', policyEpoch: weaker.epoch });

  t.is((await fulcrum('down')).code, 0);
  t.like(documentOf(await fulcrum('up', '--detach', '--json')), { policy: 'PA/EL' });
  const stronger = await fulcrum('policy', 'PC/EC');
  t.regex(stronger.out, /The policy changed from PA\/EL to PC\/EC/);
  t.like((documentOf(await fulcrum('put', 'another', 'value', '--json')) as Stored).receipt, {
    policy: 'PC/EC',
    guarantee: 'linearizable',
  });
  const wrong = await fulcrum('up', '--detach', '--policy', 'PA/EC');
  t.is(wrong.code, 2);
  t.regex(wrong.err, /npx fulcrum policy PA\/EC/);
});

test.serial(
  'with a node down, a stronger policy is refused, and policy and conflicts both name the node',
  async (t) => {
    const fulcrum = await upWith(t, '--policy', 'PA/EC');
    t.regex((await fulcrum('conflicts')).out, /No acknowledged write was discarded/);
    await fulcrum('kill', 'n2');
    // Until its peers detect that the node is down, a change waits instead of failing immediately.
    await until(async () => {
      const { nodes } = documentOf(await fulcrum('status', '--json')) as Status;
      return nodes.flatMap(({ peers }) => peers).filter(({ id, reachable }) => id === 'n2' && !reachable).length === 2;
    });
    const refused = await fulcrum('policy', 'PC/EC');
    t.is(refused.code, 3);
    t.regex(refused.err, /n2 cannot be reached.*Nothing was changed/);
    t.deepEqual(documentOf(await fulcrum('conflicts', '--json')), { conflicts: [], more: false, missing: ['n2'] });
    t.regex((await fulcrum('status')).out, /n2 +down/);
    t.is((await fulcrum('policy', 'AP')).code, 2);
  },
);

test.serial('in a partition, policy tells both sides, and the commands report the nodes that differ', async (t) => {
  const cluster = await startChaosCluster({ nodes: 3, toxiproxy: 'embedded' });
  t.teardown(() => cluster.stop());
  const run = cliIn(await workFolder(t));
  const fulcrum: Fulcrum = (...args) => run(...args, '--cluster', cluster.file);
  const admin = await connectAdmin({ cluster: cluster.file });
  t.teardown(() => admin.close());
  await cluster.partition('n1 | n2 n3');
  await until(async () => (await admin.status()).flatMap(({ report }) => report?.reachable ?? []).length === 2);
  t.like(documentOf(await fulcrum('policy', 'PA/EC', '--json')), {
    missing: [],
    policyDiffers: false,
    nodesByPolicy: { 'PA/EC': ['n1', 'n2', 'n3'] },
  });

  const [n1] = (await readClusterFile(cluster.file))!.topology.nodes;
  const node = new AdminClient(n1!.address, new ServerValueCodec());
  t.teardown(() => node.close());
  t.like(await node.changePolicy('PA/EL', 60_000), { phase: 'done', waitingFor: ['n2', 'n3'] });
  const differing = { policyDiffers: true, nodesByPolicy: { 'PA/EL': ['n1'], 'PA/EC': ['n2', 'n3'] } };
  t.like(documentOf(await fulcrum('status', '--json')), differing);
  t.like(documentOf(await fulcrum('top', '--once', '--json')), differing);
  t.regex((await fulcrum('status')).out, /mixed policies.*disagree on the policy: PA\/EL on n1; PA\/EC on n2, n3/s);

  await cluster.kill('n1');
  t.regex((await fulcrum('policy', 'PA/EL')).out, /PA\/EC to PA\/EL on 2 of 3 nodes\.\nNot reached: n1\./);
  t.regex(
    (await fulcrum('user', 'add', 'ada', '--read', 'shop/')).err,
    /n1 would stay open to everyone\. Nothing was changed/,
  );
});
