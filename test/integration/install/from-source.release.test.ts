/** Installations in which npm has to build the package. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { temporaryFolder } from '../cli/consumer-project.js';
import { ownPorts } from '../cli/run-cli.js';
import { Project, unbuiltClone } from './project.js';
import { checkQuickStart } from './quick-start.js';

const SOURCES = {
  'a git URL': (clone: string) => `git+${pathToFileURL(clone).href}`,
  'the path of an unbuilt clone': (clone: string) => clone,
};

for (const [source, specifierOf] of Object.entries(SOURCES)) {
  test.serial(`the quick start works after installing from ${source}`, async (t) => {
    t.timeout(900_000);
    const folder = await temporaryFolder(t);
    const clone = await unbuiltClone(join(folder, 'clone'));
    const project = await Project.install(join(folder, 'project'), specifierOf(clone));
    // Check the library before the CLI, because running `fulcrum` builds the clone and would hide a missing build.
    t.is(await project.node('--print', `typeof require('fulcrum-kv').connect`), 'function\n');
    await project.npx('fulcrum', 'up', '--detach', ...(await ownPorts()));
    t.teardown(async () => {
      await project.npx('fulcrum', 'down');
    });
    await checkQuickStart(t, project);
  });
}
