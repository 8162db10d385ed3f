/** Copies the CRM example from the installed packages into a project outside the clone, as a user would. */
import { cp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { CHECKOUT, COMPILER, temporaryFolder } from '../cli/consumer-project.js';
import { EXAMPLE_OUTPUTS } from '../cli/example-outputs.js';
import { GLUE_LINES_LIMIT, glueLines } from '../crm/glue.js';
import { Project, tarballs } from './project.js';

const LIBRARIES = ['@hono/node-server', '@types/node', 'better-auth', 'hono', 'keyv', 'zod'];
const compilerOptions = {
  target: 'ESNext',
  module: 'NodeNext',
  types: ['node'],
  strict: true,
  noUncheckedIndexedAccess: true,
  skipLibCheck: true,
  rootDir: '.',
  outDir: 'dist',
};

test('the CRM compiles with either package, runs, and has under 40 lines of glue', async (t) => {
  const folder = await temporaryFolder(t);
  const { packages } = JSON.parse(await readFile(join(CHECKOUT, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { version: string }>;
  };
  const libraries = LIBRARIES.map((name) => `${name}@${packages[`node_modules/${name}`]!.version}`);
  const packed = await tarballs(join(folder, 'packed'));
  const project = await Project.install(join(folder, 'project'), ...packed, ...libraries);
  await project.run('npm', 'pkg', 'set', 'type=module');
  for (const name of ['fulcrum-kv', 'fulcrum-client']) {
    await cp(join(project.folder, 'node_modules', name, 'examples'), join(project.folder, name), { recursive: true });
    t.true(glueLines(join(project.folder, name, 'crm')) < GLUE_LINES_LIMIT, name);
  }
  const include = ['fulcrum-kv/crm.ts', 'fulcrum-client/crm'];
  await project.write('tsconfig.json', JSON.stringify({ compilerOptions, include }));
  await project.node(COMPILER);
  const output = await project.node('dist/fulcrum-kv/crm.js');
  for (const expected of EXAMPLE_OUTPUTS['crm']!) t.regex(output, expected);
});
