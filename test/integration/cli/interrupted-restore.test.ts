/** A restore that is killed or fails keeps its nodes from starting, can be repeated, and deletes no served data. */
import { mkdir, mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { localTopology } from '../../../cluster/planned-topology.js';
import { randomPortRange } from '../../../cluster/processes/ports.js';
import { CERTIFICATE_FILES } from '../../../src/adapters/cluster-file/certificate-files.js';
import { writeClusterFile, type ClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { openDataFolder, ownerOf } from '../../../src/adapters/disk/data-folder.js';
import { planRestore } from '../../../src/bin/restoring/restore-plan.js';
import { refuseUnfinishedRestore } from '../../../src/bin/cluster/unfinished-restore.js';
import { cliIn, RunningCli, workFolder, type Finished } from './run-cli.js';

const backups = await mkdtemp(join(tmpdir(), 'fulcrum-backups-'));
const [BACKUP, LATER_BACKUP] = [join(backups, 'first'), join(backups, 'later')];
const HERE = ['--cluster', 'cluster.json'];

test.before(async (t) => {
  await using source = await startCluster({ nodes: 1 });
  await (await source.connect({ timeoutMs: 30_000 })).put('cart', 3);
  for (const to of [BACKUP, LATER_BACKUP]) t.is((await cliIn(backups)('backup', to, '--cluster', source.file)).code, 0);
});
test.after.always(() => rm(backups, { recursive: true }));

async function newCluster(t: ExecutionContext): Promise<ClusterFile & { readonly folder: string }> {
  const folder = await workFolder(t);
  const first = await randomPortRange(4);
  const ports = { grpc: [first, first + 1], http: [first + 2, first + 3] };
  const topology = localTopology({ name: 'new', nodes: 2, ports });
  return { folder, ...(await writeClusterFile(join(folder, 'cluster.json'), topology)) };
}

function killedRestore(folder: string, step: number, flags = HERE): Promise<Finished> {
  const NODE_OPTIONS = `--import ${new URL('kill-at-rename.js', import.meta.url).href}`;
  return new RunningCli(folder, ['restore', BACKUP, ...flags], undefined, {
    NODE_OPTIONS,
    KILL_AT_RENAME: String(step),
  }).finished;
}

test('after a kill at any step, incomplete nodes cannot start, and the same command completes them', async (t) => {
  t.timeout(300_000);
  // The first step marks the first folder.
  for (let step = 2; ; step += 1) {
    const cluster = await newCluster(t);
    const { folder, topology } = cluster;
    const run = cliIn(folder);
    t.is((await killedRestore(folder, step)).code, null);
    const isHalfDone = (await ownerOf(join(folder, 'n1')))?.cluster === 'new';
    for (const node of topology.nodes.slice(isHalfDone ? 1 : 0))
      await t.throwsAsync(refuseUnfinishedRestore(cluster, [node]), { message: /To repeat the restore/ });
    if (isHalfDone) {
      await writeFile(join(folder, 'n1/store/served'), '');
      t.regex((await run('restore', LATER_BACKUP, ...HERE)).err, /n1 from a different backup/);
    }
    const { code, err } = await run('restore', BACKUP, ...HERE);
    t.is(code, 0, err);
    await t.notThrowsAsync(refuseUnfinishedRestore(cluster, topology.nodes));
    t.deepEqual(
      (await readdir(join(folder, 'n2'))).filter((name) => !name.startsWith('identity.')),
      ['.gitignore', 'created.txt', 'log', 'store'],
    );
    if (!isHalfDone) continue;

    await t.notThrowsAsync(rm(join(folder, 'n1/store/served')));
    await using restored = await startCluster({ folder });
    t.is((await (await restored.connect({ timeoutMs: 30_000 })).get('cart', { level: 'ALL' })).value, 3);
    return;
  }
});

test('up creates no cluster over an interrupted restore, and names a command that completes it', async (t) => {
  const folder = await workFolder(t);
  await killedRestore(folder, 2, ['--nodes', '1']);
  const { code, err } = await cliIn(folder)('up', '--detach');
  t.is(code, 2);
  const repeated = await cliIn(backups)(.../`npx fulcrum (.*)`/.exec(err)![1]!.split(' '));
  t.regex(repeated.out, /restored 1 .* into n1 of/);
  t.deepEqual(await readdir(join(folder, '.fulcrum')), ['.gitignore', 'cluster.json', 'cluster.secret', 'n1']);
});

test('a failed restore blocks its node, and needs neither certificates nor a folder that it can replace', async (t) => {
  const { folder, file, topology } = await newCluster(t);
  await writeClusterFile(file, { ...topology, tls: CERTIFICATE_FILES });
  const [run, volume] = [cliIn(folder), join(folder, 'n1')];
  await mkdir(join(volume, 'lost+found'), { recursive: true });
  await writeFile(join(volume, 'node.log'), '');
  const { ino } = await stat(volume);
  t.regex((await run('restore', '-', ...HERE, '--id', 'n1')).err, /n1 cannot start/);
  t.deepEqual(await readdir(volume), ['.gitignore', 'identity.json', 'lost+found', 'node.log']);
  const { code, err } = await run('node', '--id', 'n1');
  t.is(code, 2);
  t.regex(err, /restore of node n1 has not finished.*--id n1`.*delete everything in \S+n1\./);
  await t.throwsAsync(openDataFolder({ folder: volume, cluster: 'new', node: 'n1' }), {
    message: /unfinished restore/,
  });
  t.is((await run('restore', BACKUP, '--id', 'n1')).code, 0);
  t.is((await stat(volume)).ino, ino);
});

test('a running restore excludes another, and leaves alone a folder that a node has taken over', async (t) => {
  const cluster = await newCluster(t);
  const { nodes } = cluster.topology;
  const { targets, marker } = await planRestore(cluster, nodes, 'restore');
  const target = targets[0]!;
  await target.begin(marker);
  await t.throwsAsync(planRestore(cluster, nodes, 'restore'), { message: /is already restoring/ });
  await t.throwsAsync(refuseUnfinishedRestore(cluster, nodes), { message: /Wait for the restore/ });

  await rm(join(target.path, 'identity.json'));
  await openDataFolder({ folder: target.path, cluster: 'new', node: 'n1' });
  await mkdir(join(target.path, 'store'));
  await t.throwsAsync(target.prepare('backup'), { message: /Another process changed/ });
  await target.discard();
  await t.throwsAsync(planRestore(cluster, nodes, 'restore'), { message: /n1 already has data/ });
  await t.notThrowsAsync(stat(join(target.path, 'store')));
});
