/**
 * Tests the fulcrum-kv and fulcrum-client tarballs under Node, Jest, TypeScript and esbuild. The tests share one
 * installation and one cluster.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import test from 'ava';
import { build } from 'esbuild';
import { RawRedis } from '../../edge/redis/raw-redis.js';
import { CHECKOUT, COMPILER, temporaryFolder } from '../cli/consumer-project.js';
import { ownPorts } from '../cli/run-cli.js';
import { asJestTest, asScript, HARNESS_PROGRAM, sdkProgram } from './programs.js';
import { Project, tarballs } from './project.js';
import { checkQuickStart } from './quick-start.js';

const JEST = 'jest@30.5.2';
const PACKAGES = ['fulcrum-kv', 'fulcrum-client'];

const folder = mkdtempSync(join(tmpdir(), 'fulcrum-install-'));
const cluster = join(folder, 'project', '.fulcrum');
const programs = [...PACKAGES.map((name) => sdkProgram(name, cluster)), HARNESS_PROGRAM];
let project: Project;

test.before(async () => {
  project = await Project.install(join(folder, 'project'), JEST, ...(await tarballs(join(folder, 'packed'))));
  await project.npx('fulcrum', 'up', '--detach', ...(await ownPorts()));
});

test.after.always(async () => {
  if (existsSync(cluster)) await project.npx('fulcrum', 'down');
  await rm(folder, { recursive: true, force: true });
});

test.serial('every entry point works under Jest without configuration', async (t) => {
  for (const [index, program] of programs.entries()) await project.write(`${index}.test.js`, asJestTest(program));
  const report = await project.npx('jest', '--json', '--runInBand', '--cacheDirectory', join(folder, 'cache'));
  t.like(JSON.parse(report), { success: true, numPassedTests: programs.length });
});

test.serial('every entry point compiles and runs in a CommonJS TypeScript project', async (t) => {
  for (const [index, program] of programs.entries()) await project.write(`${index}.ts`, asScript(program));
  const compilerOptions = { module: 'Node16', target: 'ES2022', lib: ['ESNext', 'DOM'], types: [], strict: true };
  await project.write('tsconfig.json', JSON.stringify({ compilerOptions }));
  await project.node(COMPILER);
  // The legacy resolver, which ignores `exports`, exists only in TypeScript 6 and earlier.
  const legacy = ['--module', 'commonjs', '--moduleResolution', 'node10', '--ignoreDeprecations', '6.0'];
  await project.node(
    join(CHECKOUT, 'node_modules', 'typescript', 'bin', 'tsc'),
    ...legacy,
    '--noEmit',
    '--skipLibCheck',
  );
  for (const [index, { expected }] of programs.entries())
    t.deepEqual(JSON.parse(await project.node(`${index}.js`)), expected);
});

for (const name of PACKAGES) {
  test.serial(`import and require of ${name} return the same classes`, async (t) => {
    const script = `import('${name}').then((sdk) => console.log('%j', sdk.FulcrumError === require('${name}').FulcrumError))`;
    t.is(await project.node('--eval', script), 'true\n');
  });

  for (const format of ['esm', 'cjs'] as const) {
    test.serial(`a minified ${format} bundle of ${name} runs without node_modules`, async (t) => {
      const program = sdkProgram(name, cluster);
      const deployed = new Project(await temporaryFolder(t));
      const outfile = join(deployed.folder, format === 'esm' ? 'app.mjs' : 'app.cjs');
      const stdin = { contents: asScript(program), resolveDir: project.folder };
      const { warnings } = await build({ stdin, outfile, format, bundle: true, minify: true, platform: 'node' });
      t.deepEqual(warnings, []);
      t.deepEqual(JSON.parse(await deployed.node(outfile)), program.expected);
    });
  }
}

test.serial('the Redis endpoint runs Lua scripts after installing from a tarball', async (t) => {
  const program = join(project.folder, 'node_modules', 'fulcrum-kv', 'src', 'bin', 'fulcrum.mjs');
  const endpoint = spawn(process.execPath, [program, 'redis', '--port', '0', '--json'], { cwd: project.folder });
  t.teardown(() => void endpoint.kill('SIGKILL'));
  const [line] = (await once(createInterface(endpoint.stdout), 'line')) as [string];
  const redis = await RawRedis.connect(t, (JSON.parse(line) as { port: number }).port);
  t.is(await redis.ask('EVAL', 'return redis.call("INCR", KEYS[1])', 1, 'script'), 1);
});

test.serial('the quick start works after installing from a tarball', (t) => checkQuickStart(t, project));
