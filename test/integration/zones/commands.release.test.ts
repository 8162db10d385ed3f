/** Zones through the command line and the cluster file. */
import { copyFile, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { SECRET_FILE } from '../../../src/adapters/cluster-file/cluster-secret.js';
import type { Topology } from '../../../src/core/cluster-file/topology.js';
import { putAll, untilAnswered } from '../calls/client-helpers.js';
import { cliIn, ownPorts, RunningCli, workFolder } from '../cli/run-cli.js';
import { until } from '../../until.js';

const ZONES = ['eu', 'us', 'ap'];
const ENTRIES = Array.from({ length: 40 }, (_, index) => ({ key: `key/${100 + index}`, value: index }));

const read = async (file: string) => JSON.parse(await readFile(file, 'utf8')) as Topology;
const zonesInFile = async (file: string) => (await read(file)).nodes.map(({ zone }) => zone).join();

async function cli(t: ExecutionContext) {
  t.timeout(400_000);
  const folder = await workFolder(t);
  const run = (line: string) => cliIn(folder)(...line.split(' '));
  const expectCode = async (code: number, line: string): Promise<string> => {
    const finished = await run(line);
    t.is(finished.code, code, `${line}: ${finished.err}`);
    return finished.out + finished.err;
  };
  const prints = (line: string, text: RegExp) => until(() => run(line).then(({ out, err }) => text.test(out + err)));
  return { folder, prints, ok: (line: string) => expectCode(0, line), refused: (line: string) => expectCode(2, line) };
}

async function assertEntries(t: ExecutionContext, cluster: LocalCluster): Promise<void> {
  const client = await cluster.connect({ timeoutMs: 30_000 });
  for (const { key, value } of ENTRIES)
    t.is((await untilAnswered(() => client.get(key, { level: 'ALL' }))).value, value);
}

test.serial('init writes zones, and refuses a file in which only some nodes have one', async (t) => {
  const { folder, ok, refused } = await cli(t);
  t.regex(await refused('init db1=eu db2 db3=ap'), /node n2 has no "zone"/);
  t.regex(await refused('init db1=e/u'), /zone/);
  await ok('init db1=eu db2:7500=us db3=ap --file a.json');
  t.is(await zonesInFile(join(folder, 'a.json')), 'eu,us,ap');
  await ok('init db1 db2 db3 db4 --zones eu,us,ap --file b.json');
  t.is(await zonesInFile(join(folder, 'b.json')), 'eu,us,ap,eu');
});

test.serial('zones, add and remove change a running cluster, and status reports the effect', async (t) => {
  const { folder, ok, refused, prints } = await cli(t);
  await ok(`up --detach ${(await ownPorts()).join(' ')}`);
  await ok('put greeting hello');
  t.regex(await ok('zones'), /has no zones/);
  t.regex(await refused('add --zone eu'), /has no zones/);
  t.regex(await refused('zones n1=eu'), /n2, n3/);
  t.regex(await refused('zones n1'), /not an assignment/);
  t.regex(await refused('zones n1=a n1=b'), /assigned twice/);
  t.regex(await refused('zones n1,n2,n3=<b>'), /not a valid name/);
  t.regex(await refused('zones n1,n2,n3,n9=a'), /not a cluster member: n9/);
  t.regex(await refused('zones --apply'), /names no zones/);

  t.regex(await ok('zones n1,n2=eu n3=ap'), /does not survive the loss of zone eu: 100 % of the keys/);
  await ok('zones n2=us');
  await prints('status', /survives the loss of any one zone/);
  t.regex(await refused('add n1 --zone us'), /zones n1=us/);
  t.regex(await ok('add --zone us'), /n4\s+us\s+voting\s+50 %/);
  await ok('kill n2');
  await prints('status --json', /"survivesZoneLoss":\s*false/);
  await ok('remove n2');
  t.is(await zonesInFile(join(folder, '.fulcrum', 'cluster.json')), 'eu,ap,us');
  await ok('down');
  await ok('up --detach');
  await prints('status', /survives the loss of any one zone/);
  t.regex(await ok('get greeting'), /hello/);
});

test.serial('zones that are added to the file of an existing cluster take effect only when applied', async (t) => {
  const { folder, ok, prints } = await cli(t);
  const before = await startCluster({ folder, nodes: 5 });
  t.teardown(() => before.stop());
  await putAll(await before.connect(), ENTRIES);
  await before.replace('n1');
  await before.stop();
  const topology = await read(before.file);
  await writeFile(
    before.file,
    JSON.stringify({ ...topology, nodes: topology.nodes.map((node, at) => ({ ...node, zone: ZONES[at % 3] })) }),
  );
  // An empty node has only the edited file to go by.
  await rm(join(folder, 'n2'), { recursive: true });

  await using cluster = await startCluster({ folder });
  await assertEntries(t, cluster);
  t.true((await (await cluster.admin()).status()).every(({ report }) => report?.members.zones === undefined));
  await prints('status --cluster cluster.json', /not in effect/);
  await ok('zones --apply --cluster cluster.json');
  await prints('status --cluster cluster.json', /survives the loss of any one zone/);
  await assertEntries(t, cluster);
});

test.serial('a node joins a zone of a cluster that has restarted on other ports', async (t) => {
  const { folder, refused } = await cli(t);
  const options = { folder: join(folder, 'data'), zones: ZONES };
  await (await startCluster(options)).stop();
  await using cluster = await startCluster(options);
  await putAll(await cluster.connect(), ENTRIES);
  await copyFile(join(dirname(cluster.file), SECRET_FILE), join(folder, SECRET_FILE));
  const command = `node --join ${cluster.addresses[0]} --id n4`;
  t.regex(await refused(command), /has zones \(ap, eu, us\), so n4 needs one/);
  const node = new RunningCli(folder, `${command} --zone us --json`.split(' '));
  t.teardown(() => node.child.kill('SIGKILL'));
  await node.waitForOutput(/"wanted":null/, 120_000);
  t.like((await (await cluster.admin()).members()).nodes.at(-1), { id: 'n4', zone: 'us', share: 0.5 });
  await assertEntries(t, cluster);
});

test.serial('a backup of a cluster with zones restores into one with other zones', async (t) => {
  const { folder, ok } = await cli(t);
  {
    await using source = await startCluster({ nodes: 4, zones: ZONES });
    await putAll(await source.connect(), ENTRIES);
    await ok(`backup saved --cluster ${source.file}`);
  }
  await ok(`init ${'127.0.0.1 '.repeat(5)}--zones a,b,c,d`);
  await ok('restore saved --cluster cluster.json');
  await using restored = await startCluster({ folder });
  t.is((await (await restored.admin()).members()).zones?.length, 4);
  await assertEntries(t, restored);
});
