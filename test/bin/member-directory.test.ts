import { existsSync } from 'node:fs';
import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { CERTIFICATE_FILES } from '../../src/adapters/cluster-file/certificate-files.js';
import { CertificateFolder } from '../../src/adapters/cluster-file/certificate-folder.js';
import { loadNodeTls } from '../../src/adapters/cluster-file/tls-files.js';
import { layoutFromFile } from '../../src/bin/node-process/initial-membership.js';
import { MemberDirectory, membersCopyOf } from '../../src/bin/node-process/member-directory.js';
import { parseTopology, type Topology } from '../../src/core/cluster-file/topology.js';
import { LinkNode, SECRET } from '../adapters/grpc/link-node.js';
import { cliIn, workFolder } from '../integration/cli/run-cli.js';
import { addressesAt } from '../integration/members/separate-folders.js';
import { FakeLog } from '../adapters/transport-harness.js';
import { fixture } from '../fixtures/fixture.js';
import { until } from '../until.js';

type DirectoryOptions = ConstructorParameters<typeof MemberDirectory>[0];

const at = (host: string) => ({ address: `${host}:7401`, clients: `${host}:7401`, http: `${host}:7501` });
const entry = (id: string, host: string) => ({ id, address: at(host).address, http: at(host).http });
const topologyOf = (...nodes: object[]): Topology => parseTopology({ name: 'linked', nodes });
const LISTED = topologyOf(entry('n1', 'db1'), entry('n2', 'db2'));

async function directoryIn(folder: string, present = () => LISTED, node = 'n1'): Promise<MemberDirectory> {
  const files = { folder, membersCopy: join(folder, 'copy.json'), secret: SECRET };
  const directory = new MemberDirectory({
    ...files,
    node,
    topology: present(),
    present,
    log: new FakeLog(),
    onMove: () => undefined,
  });
  await directory.load();
  return directory;
}

const shownFor = (directory: MemberDirectory) => directory.withCurrentAddresses(directory.layout).addresses['n2'];
const saved = (folder: string): Promise<void> => until(() => existsSync(join(folder, 'members.json')));

test('an announced address counts once the peer answers there, also after a restart', async (t) => {
  const folder = await workFolder(t);
  const directory = await directoryIn(folder);
  directory.announced('n2', at('db9'));
  t.deepEqual(directory.candidates('n2', at('db2')), ['db9:7401', 'db2:7401']);
  directory.reached('n2', at('db2'), 'db2:7401');
  t.deepEqual(shownFor(directory), at('db2'));
  directory.reached('n2', at('db2'), 'db9:7401');
  await saved(folder);
  const restarted = await directoryIn(folder);
  t.deepEqual(shownFor(restarted), at('db9'));
  t.deepEqual(restarted.candidates('n2', at('db2')), ['db9:7401', 'db2:7401']);
});

test('an edit of the cluster file needs no restart, and a proxy is never bypassed', async (t) => {
  let file = LISTED;
  const directory = await directoryIn(await workFolder(t), () => file);
  file = topologyOf(entry('n1', 'db1'), entry('n2', 'db8'));
  t.deepEqual(directory.candidates('n2', at('db2')), ['db8:7401']);
  file = topologyOf({ ...entry('n1', 'db1'), dial: { n2: 'tunnel:1' } }, entry('n2', 'db2'));
  directory.announced('n2', at('db9'));
  t.deepEqual(directory.candidates('n2', at('db2')), ['tunnel:1']);
});

test('the saved membership takes precedence over the cluster file, unless it is damaged', async (t) => {
  const folder = await workFolder(t);
  const directory = await directoryIn(folder);
  directory.recordLayout({ ...directory.layout, replicas: 1 });
  await saved(folder);
  t.is((await directoryIn(folder)).layout.replicas, 1);
  const text = await readFile(join(folder, 'members.json'), 'utf8');
  for (const damaged of ['', 'null', '{}', text.slice(0, 40), text.replace('"replicas":1', '"replicas":3')]) {
    await writeFile(join(folder, 'members.json'), damaged);
    t.is((await directoryIn(folder)).layout.replicas, 2, damaged);
  }
});

/** A machine whose node n1 has the cluster file `topology`, and can lose its data folder. */
async function machineWith(t: ExecutionContext, topology: Topology) {
  const home = await workFolder(t);
  const [membersCopy, log] = [membersCopyOf(join(home, 'cluster.json'), 'n1'), new FakeLog()];
  const startEmpty = async (given: Partial<DirectoryOptions> = {}): Promise<MemberDirectory> => {
    const [folder, file] = [await workFolder(t), given.topology ?? topology];
    const base = { node: 'n1', folder, membersCopy, secret: SECRET, log, onMove: () => undefined };
    const directory = new MemberDirectory({ ...base, topology: file, present: () => file, ...given });
    await directory.load();
    return directory;
  };
  return { home, membersCopy, log, startEmpty };
}

const numbered = (count: number, hasZones = false): Topology =>
  topologyOf(
    ...Array.from({ length: count }, (_, index) => ({
      ...entry(`n${index + 1}`, `db${index + 1}`),
      ...(hasZones && { zone: `z${index % 3}` }),
    })),
  );

test('a node that has lost its data folder starts with the last known members, if its file lacks any', async (t) => {
  for (const [listed, sizes, hasZones] of [
    [1, [2], false],
    [1, [2, 3, 5], false],
    [2, [3, 5, 4], false],
    [1, [3, 5], true],
    [3, [5, 3], false],
  ] as const) {
    const file = numbered(listed);
    const { membersCopy, startEmpty } = await machineWith(t, file);
    for (const size of sizes) {
      const layout = layoutFromFile(numbered(size, hasZones));
      (await startEmpty()).recordLayout(layout);
      await until(async () => {
        const found = layoutFromFile((await startEmpty()).withSavedMembers(file));
        return isDeepStrictEqual(found, layout) && existsSync(membersCopy) === size > listed;
      }, `${listed} listed, ${size} members`);
    }
  }
  t.pass();
});

test('a node that an earlier release left with only members.json saves the copy', async (t) => {
  const [folder, { membersCopy, startEmpty }] = [await workFolder(t), await machineWith(t, numbered(1))];
  const layout = layoutFromFile(numbered(3));
  (await directoryIn(folder, () => numbered(3))).recordLayout(layout);
  await saved(folder);
  (await startEmpty({ folder })).recordLayout(layout);
  await t.notThrowsAsync(until(() => existsSync(membersCopy)));
});

test('the members that release 0.6.0 saved beside the cluster file are read', async (t) => {
  const { membersCopy, startEmpty } = await machineWith(t, numbered(1));
  await copyFile(fixture('members-0.6.0.txt'), membersCopy);
  t.deepEqual((await startEmpty({ secret: Buffer.alloc(32, 7) })).layout, layoutFromFile(numbered(3)));
});

test('a new cluster ignores the saved members after a change of name or secret, and after init', async (t) => {
  const file = numbered(1);
  const { home, membersCopy, startEmpty } = await machineWith(t, file);
  (await startEmpty()).recordLayout(layoutFromFile(numbered(3)));
  await until(() => existsSync(membersCopy));
  t.is((await startEmpty({ topology: { ...file, name: 'other' } })).layout.nodes.length, 1);
  t.is((await startEmpty({ secret: Buffer.alloc(32) })).layout.nodes.length, 1);
  t.is((await startEmpty()).layout.nodes.length, 3);
  t.is((await cliIn(home)('init', '127.0.0.1', '--name', file.name)).code, 0);
  t.is((await startEmpty()).layout.nodes.length, 1);
});

test('a node that cannot write beside its cluster file warns, and still saves members.json', async (t) => {
  const [folder, { home, log, startEmpty }] = [await workFolder(t), await machineWith(t, numbered(1))];
  const directory = await startEmpty({ folder, membersCopy: join(home, 'missing', 'copy.json') });
  directory.recordLayout(layoutFromFile(numbered(3)));
  await saved(folder);
  t.regex(await until(() => log.lines[0]), /List all members in the cluster file/);
});

/** Links n1 to an n2 whose own file has the host `announced`, while the file of n1 has `listed`. */
async function linkUnderTls(
  t: ExecutionContext,
  hosts: { listed: string; announced: string; listens: string },
  commonName: string,
) {
  const folder = await workFolder(t);
  const file = join(folder, 'cluster.json');
  const certificates = new CertificateFolder(file);
  await certificates.authority('test');
  await certificates.addNode('n1', [], 1);
  await certificates.addNode(commonName, [hosts.listens], 1);
  const [first, second] = [await addressesAt('127.0.0.1'), await addressesAt('HOST')];
  const secondAt = (host: string) => ({
    address: second.address.replace('HOST', host),
    http: second.http.replace('HOST', host),
  });
  const start = async (id: string, name: string, host: string, listen: string): Promise<LinkNode> => {
    const topology = topologyOf({ id: 'n1', ...first }, { id: 'n2', ...secondAt(host) });
    const node = new LinkNode({ node: id, incarnation: id[1]!.repeat(16) });
    node.tls = await loadNodeTls({ file, topology: { ...topology, tls: CERTIFICATE_FILES } }, name);
    node.addresses = await directoryIn(folder, () => topology, id);
    await node.start({ n1: first.address, n2: secondAt(host).address }, undefined, listen);
    t.teardown(() => node.stop());
    return node;
  };
  const n1 = await start('n1', 'n1', hosts.listed, first.address);
  return { folder, n1, n2: await start('n2', commonName, hosts.announced, secondAt(hosts.listens).address) };
}

const MOVED = { listed: '127.0.0.2', announced: '127.0.0.3', listens: '127.0.0.3' };
/** Only Linux has several loopback addresses by default. */
const linuxTest = process.platform === 'linux' ? test : test.skip;

linuxTest('a peer follows a node whose certificate names only its new host', async (t) => {
  const { folder, n1 } = await linkUnderTls(t, MOVED, 'n2');
  await saved(folder);
  t.is(n1.ups[0]?.node, 'n2');
});

linuxTest("another node's certificate cannot announce a new host", async (t) => {
  const { n1, n2 } = await linkUnderTls(t, MOVED, 'n3');
  t.regex(await until(() => n2.links.refusals.get('n1')), /certificate does not name 127\.0\.0\.2/);
  t.deepEqual(n1.ups, []);
});

linuxTest('a node behind NAT is still reached at its listed address', async (t) => {
  const { n1, n2 } = await linkUnderTls(t, { ...MOVED, listens: MOVED.listed }, 'n2');
  await until(() => n1.ups.length > 0 && n2.ups.length > 0);
  const before = n1.ups.length;
  n1.links.reset('n2');
  await until(() => n1.ups.length > before);
  t.regex(n1.addresses instanceof MemberDirectory ? shownFor(n1.addresses)!.address : '', /^127\.0\.0\.2:/);
});
