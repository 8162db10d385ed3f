/** Commands with a cluster file that is out of date, against stand-ins for the nodes' /readyz. */
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { writeRunFile } from '../../cluster/processes/run-file.js';
import { readClusterFile } from '../../src/adapters/cluster-file/cluster-file.js';
import { openDataFolder } from '../../src/adapters/disk/data-folder.js';
import { recordChange } from '../../src/bin/cluster/cluster-file-update.js';
import { faultToleranceWarning } from '../../src/bin/cluster/member-change.js';
import { findNode } from '../../src/bin/cluster/node-control.js';
import { findNodes } from '../../src/bin/cluster/node-or-zone.js';
import { expiryWarnings } from '../../src/bin/cluster/expiry-warnings.js';
import { Output } from '../../src/bin/terminal/output.js';
import type { Members } from '../../src/index.js';
import type { MemberReport } from '../../src/ports/admin.js';
import { cliIn, workFolder } from '../integration/cli/run-cli.js';
import { addressesAt } from '../integration/members/separate-folders.js';

async function folderWith(t: ExecutionContext, nodes: readonly object[]): Promise<string> {
  const folder = await workFolder(t);
  await writeFile(join(folder, 'cluster.json'), JSON.stringify({ name: 'shop', nodes }));
  return folder;
}

/** Runs `status` with a file that lists only n1. `reaches` has the peers that each running node reaches. */
async function statusWith(t: ExecutionContext, reaches: Record<string, string[]>) {
  const ids = ['n1', 'n2', 'n3'];
  const addresses: Record<string, { address: string; clients: string; http: string }> = {};
  for (const node of ids) {
    const peers = ids.filter((id) => id !== node).map((id) => ({ id, reachable: reaches[node]?.includes(id) }));
    const members = { epoch: 4, replicas: 3, addresses };
    const body = { cluster: 'shop', node, pid: 7, ready: true, peers, members };
    const server = createServer((_, reply) => (node in reaches ? reply.end(JSON.stringify(body)) : reply.destroy()));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => void server.close());
    const { address } = await addressesAt('127.0.0.1');
    addresses[node] = { address, clients: address, http: `127.0.0.1:${(server.address() as AddressInfo).port}` };
  }
  return cliIn(await folderWith(t, [{ id: 'n1', ...addresses['n1'], clients: undefined }]))('status');
}

test.serial('status exits with 1 if all members are ready but a link is missing', async (t) => {
  const { code, out } = await statusWith(t, { n1: ['n2', 'n3'], n2: ['n1'], n3: ['n1', 'n2'] });
  t.is(code, 1);
  t.regex(out, /3 replicas of each key/);
  t.deepEqual(out.match(/n\d cannot reach n\d/g), ['n2 cannot reach n3']);
});

test.serial('status shows no fact about a silent member', async (t) => {
  const { code, out } = await statusWith(t, { n1: ['n2'], n2: ['n1'] });
  t.is(code, 1);
  t.regex(out, /n3 +down +\S+ +\S+( +unknown){6}/);
});

/** An entry with an address that is reserved for documentation. Nothing connects to it. */
const remote = (n: number) => ({ id: `n${n}`, address: `203.0.113.${n}:7401`, http: `203.0.113.${n}:7501` });

test('a node of another machine is not mistaken for the local one that has the same folder', async (t) => {
  const cluster = await folderWith(
    t,
    [1, 2].map((n) => ({ ...remote(n), folder: 'data', zone: 'eu' })),
  );
  const folder = join(cluster, 'data');
  await openDataFolder({ folder, cluster: 'shop', node: 'n1' });
  await writeRunFile(folder, { ...remote(1), node: 'n1', incarnation: '' });
  t.is((await findNode('n1', { cluster })).run?.pid, process.pid);
  for (const find of [findNode, findNodes]) await t.throwsAsync(find('n2', { cluster }), { message: /n2 is on 203/ });
  t.deepEqual(
    (await findNodes('eu', { cluster })).nodes.map(({ node }) => node.id),
    ['n1'],
  );
});

function reportOf(...numbers: number[]): MemberReport {
  const entries = numbers.map(remote).map(({ id, ...at }) => [id, { ...at, clients: at.address }] as const);
  return { addresses: Object.fromEntries(entries), replicas: 3, goal: null } as MemberReport;
}

test('a removal leaves a valid cluster file that lists the nodes that joined elsewhere', async (t) => {
  const cluster = await folderWith(t, [1, 2, 3].map(remote));
  await recordChange({ kind: 'remove', node: 'n1' }, reportOf(1, 2, 3, 4), { cluster }, new Output(false));
  const { nodes, replicas } = (await readClusterFile(join(cluster, 'cluster.json')))!.topology;
  t.deepEqual([nodes.map(({ id }) => id), replicas], [['n2', 'n3', 'n4'], 3]);
});

test('a file that cannot record a change is kept, with a warning', async (t) => {
  const cluster = await folderWith(t, [{ id: 'n1', address: '127.0.0.1:1', http: '127.0.0.1:2' }]);
  await mkdir(join(cluster, 'n1'));
  const before = await readFile(join(cluster, 'cluster.json'), 'utf8');
  const warnings: string[] = [];
  const output = Object.assign(new Output(false), { warning: (line: string) => void warnings.push(line) });
  await recordChange({ kind: 'remove', node: 'n1' }, reportOf(1, 2), { cluster }, output);
  t.regex(warnings.join(), /The change is in effect, but .* was not updated/);
  t.is(await readFile(join(cluster, 'cluster.json'), 'utf8'), before);
});

function warningFor(replicas: number, count: number, down = 0): string {
  const nodes = Array.from({ length: count }, (_, i) => ({ id: `n${i + 1}`, state: i < down ? 'down' : 'voting' }));
  return faultToleranceWarning({ replicas, nodes } as unknown as Members) ?? '';
}

test('a membership that tolerates no failure causes a warning', (t) => {
  t.deepEqual([warningFor(3, 3), warningFor(5, 5, 1)], ['', '']);
  t.regex(warningFor(2, 2), /tolerates no node failure.*Add nodes/);
  t.regex(warningFor(1, 4), /tolerates no node failure.*replicas 3/);
  t.regex(warningFor(4, 4, 1), /no further node failure\. Start or remove n1/);
});

test('an expiring CA is reported once, and a silent node has no certificate date', (t) => {
  const certificateExpiresAtMs = { node: 30 * 86_400_000, authority: -1 };
  const nodes = [{ id: 'n1', certificateExpiresAtMs }, { id: 'n2', certificateExpiresAtMs }, { id: 'n3' }];
  t.regex(expiryWarnings(nodes, undefined, 0).join('\n'), /^The certificate of the CA has expired: replace the CA.*$/);
});
