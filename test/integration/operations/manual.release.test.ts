/** The full walk through docs/operations. It starts on the previous release, and uses real npm and real systemd. */
import { spawnSync } from 'node:child_process';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { buildRelease, PREVIOUS_RELEASE } from '../../compatibility/release.js';
import { CHECKOUT } from '../cli/consumer-project.js';
import { Project } from '../install/project.js';
import { canCreateMachines, canRunSystemd, Network } from './machines.js';
import { BLOCKS } from './procedures.js';
import { pack, Site, type Step } from './site.js';
import {
  addNode,
  backUpAndRestore,
  decommission,
  moveNode,
  renewCertificates,
  replaceDisk,
  startApplication,
} from './steps.js';

const hasPrevious = spawnSync('git', ['cat-file', '-e', PREVIOUS_RELEASE], { cwd: CHECKOUT }).status === 0;
// Separate tests, because together they can take longer than AVA waits for a result.
const stage = canCreateMachines && hasPrevious ? test.serial : test.serial.skip;

let network: Network | undefined;
let site: Site;
let tarballs: { readonly previous: string; readonly current: string };

test.after.always(() => network?.close());

/** Downloads the tarballs' dependencies, and returns a script that lets a machine's npm install them offline. */
async function offlineNpm(folder: string): Promise<string> {
  const files = join(folder, 'files');
  for (const [name, tarball] of Object.entries(tarballs))
    await Project.install(join(folder, name), '--cache', join(files, 'cache'), join(files, tarball));
  const registry = await new Project(folder).run('npm', 'config', 'get', 'registry');
  await writeFile(join(files, 'npmrc'), `offline=true\naudit=false\ncache=/tmp/cache\nregistry=${registry}`);
  return 'cp -r /mnt/files/cache /tmp/; cp /mnt/files/npmrc .npmrc; sudo cp .npmrc /root/';
}

const versionOf = (text: string): string => /\d+\.\d+\.\d+/.exec(text)![0];

async function runningVersions(): Promise<string[]> {
  const members = await site.administrator.run('npx fulcrum members');
  return Array.from(members.matchAll(/^ *n\d .*? (\d+\.\d+\.\d+)(?!\.)/gm), ([, version]) => version!);
}

stage('npm installs the packed release', async (t) => {
  network = await Network.create(canRunSystemd ? [] : ['systemctl']);
  const source = join(network.folder, 'source');
  await mkdir(source);
  await buildRelease(PREVIOUS_RELEASE, source);
  const name = await pack(network, source);
  // Renamed, because both have the same version number until the next release is prepared.
  await rename(join(network.folder, 'files', name), join(network.folder, 'files', `previous-${name}`));
  tarballs = { previous: `previous-${name}`, current: await pack(network) };
  site = await Site.create(network, `${await offlineNpm(network.folder)}; cp /mnt/files/${tarballs.current} .`);
  t.is(versionOf(await site.administrator.run('npx fulcrum --version')), versionOf(tarballs.current));
});

stage('a cluster of the previous release is deployed', async (t) => {
  // The manual installs the current release, which the previous one then replaces.
  await site.install('10.0.0.1', '10.0.0.2', '10.0.0.3');
  const previous = `/mnt/files/${tarballs.previous}`;
  await site.onMembers((machine) => machine.run(`sudo npm install --prefix /opt/fulcrum ${previous}`));
  await site.administrator.run(`npm install ${previous}
    ${site.script('deployment.md: Three machines', "the administrator's machine")}
    npm install ./${tarballs.current}`);
  await startApplication(site);
  t.deepEqual(await runningVersions(), Array(3).fill(versionOf(tarballs.previous)));
});

stage('the cluster is upgraded, and no call fails', async (t) => {
  const upgrade: Step = () => site.follow('upgrade.md: Rolling upgrade');
  await site.walk(t, [upgrade]);
  t.deepEqual(await runningVersions(), Array(3).fill(versionOf(tarballs.current)));
});

stage('all other procedures work on the upgraded cluster, and no call fails', async (t) => {
  await site.walk(t, [addNode, renewCertificates, moveNode, replaceDisk, decommission, backUpAndRestore]);
  t.deepEqual(
    BLOCKS.filter((block) => !site.usedBlocks.has(block)),
    [],
  );
});
