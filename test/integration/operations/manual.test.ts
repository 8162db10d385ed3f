/**
 * The short walk through docs/operations, with DNS names in place of its addresses. manual.release.test.ts keeps the
 * addresses, and adds the upgrade, real npm and real systemd.
 */
import test from 'ava';
import { pages } from '../../docs/code-blocks.js';
import { canCreateMachines, Network } from './machines.js';
import { BLOCKS } from './procedures.js';
import { pack, Site } from './site.js';
import { addNode, backUpAndRestore, decommission, deploy, moveNode, renewCertificates, replaceDisk } from './steps.js';

const withMachines = canCreateMachines ? test : test.skip;

/** The deployment files that the manual links to or gives an installed path for, relative to the package. */
function documentedFiles(): string[] {
  const path = /(?<=node_modules\/fulcrum-kv\/)[\w@./-]+|(?<=\]\(\.\.\/\.\.\/)(?:examples|dashboards)[^)]*/g;
  return pages().flatMap(({ name, content }) => (name.startsWith('docs/operations/') && content.match(path)) || []);
}

withMachines('the procedures of the manual work on separate machines with DNS names, and no call fails', async (t) => {
  const network = await Network.create(['npm', 'npx', 'systemctl']);
  t.teardown(() => network.close());
  const site = await Site.create(network, `cp /mnt/files/${await pack(network)} .`, 'names');
  const installed = await site.administrator.run(`cd node_modules/fulcrum-kv; ls -d ${documentedFiles().join(' ')}`);
  t.regex(installed, /fulcrum@\.service/);

  await site.walk(t, [deploy, addNode, renewCertificates, moveNode, replaceDisk, decommission, backUpAndRestore]);
  const unused = BLOCKS.filter((block) => !site.usedBlocks.has(block)).map(({ section }) => section);
  t.deepEqual(unused, ['upgrade.md: Rolling upgrade']);
});
