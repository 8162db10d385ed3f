/**
 * Tests the fulcrum-kv and fulcrum-client tarballs under Node, Bun, Deno, Jest, TypeScript and esbuild. The tests share one
 * installation and one cluster.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync } from 'node:fs';
import { readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import test from 'ava';
import { build } from 'esbuild';
import { RawRedis } from '../../edge/redis/raw-redis.js';
import { CHECKOUT, COMPILER, temporaryFolder } from '../cli/consumer-project.js';
import { ownPorts } from '../cli/run-cli.js';
import { securedCluster } from '../security/secured-cluster.js';
import { deadLinks, filesOf } from './dead-links.js';
import { asJestTest, asScript, HARNESS_PROGRAM, sdkProgram } from './programs.js';
import { Project, tarballs } from './project.js';
import { installRuntimes, RUNTIME_PROGRAM } from './runtimes.js';
import { CLIENT_PROGRAM, FULL_PROGRAM, outputOf } from './strict-programs.js';

const JEST = 'jest@30.5.2';
const PACKAGES = ['fulcrum-kv', 'fulcrum-client'];
const CLIENT_PACKAGES_MAX = 11;
const CLIENT_BYTES_MAX = 5_000_000;

interface LockFile {
  readonly packages: Readonly<Record<string, { readonly hasInstallScript?: boolean }>>;
}

const folder = mkdtempSync(join(tmpdir(), 'fulcrum-install-'));
const cluster = join(folder, 'project', '.fulcrum');
const programs = [...PACKAGES.map((name) => sdkProgram(name, cluster)), HARNESS_PROGRAM];
let packed: string[];
let project: Project;
let addresses: string[];

test.before(async () => {
  packed = await tarballs(join(folder, 'packed'));
  project = await Project.install(join(folder, 'project'), ...packed);
  const report = await project.npx('fulcrum', 'up', '--detach', '--json', ...(await ownPorts()));
  addresses = (JSON.parse(report) as { nodes: { address: string }[] }).nodes.map(({ address }) => address);
});

test.after.always(async () => {
  if (existsSync(cluster)) await project.npx('fulcrum', 'down');
  await rm(folder, { recursive: true, force: true });
});

test.serial('the fulcrum command works, and finds its version and its scenarios', async (t) => {
  await project.npx('fulcrum', 'put', 'greeting', 'hello');
  t.regex(await project.npx('fulcrum', 'get', 'greeting'), /hello/);
  t.regex(await project.npx('fulcrum', '--version'), /^\d+\.\d+\.\d+/);
  t.regex(await project.npx('fulcrum', 'chaos', 'scenarios'), /split-brain/);
  const command = join(project.folder, 'node_modules', '.bin', 'fulcrum');
  await t.throwsAsync(new Project(folder).run(command, 'get', 'k'), { message: /There is no cluster.*fulcrum up/ });
});

test.serial('every entry point of fulcrum-kv compiles under strict settings and works', async (t) => {
  t.deepEqual(await outputOf(FULL_PROGRAM, project), {
    text: 'hello',
    guarantee: 'linearizable',
    code: 'INVALID_ARGUMENT',
    breaker: 'open',
    cuts: 2,
    verdict: 'valid',
  });
});

test.serial('fulcrum-client is small, has no native code, and works on its own', async (t) => {
  const tarball = packed.find((path) => basename(path).startsWith('fulcrum-client'))!;
  const alone = await Project.install(join(folder, 'alone'), tarball);
  const lock = JSON.parse(await readFile(join(alone.folder, 'package-lock.json'), 'utf8')) as LockFile;
  const packages = Object.entries(lock.packages).filter(([path]) => path !== '');
  t.true(packages.length >= 1 && packages.length <= CLIENT_PACKAGES_MAX, `${packages.length} packages`);
  t.deepEqual(
    packages.filter(([, { hasInstallScript }]) => hasInstallScript),
    [],
  );
  const files = await filesBelow(join(alone.folder, 'node_modules'));
  const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
  t.true(bytes < CLIENT_BYTES_MAX, `${bytes} bytes`);
  t.deepEqual(
    files.filter(({ path }) => /\.(node|gyp|wasm)$/.test(path)),
    [],
  );
  t.log(`${packages.length} packages, ${(bytes / 1e6).toFixed(1)} MB`);
  for (const page of ['README.md', 'writes.md'])
    t.true(existsSync(join(alone.folder, 'node_modules', 'fulcrum-client', page)), page);

  t.deepEqual(await outputOf(CLIENT_PROGRAM, alone, ...addresses), {
    guarantee: 'linearizable',
    value: 'second',
    seen: ['alone/a=first', 'alone/b=second'],
    up: 3,
    watched: 'alone/a',
    isOurs: true,
    lacksDriver: true,
    patterns: 'function',
  });
});

test.serial('every entry point works under Jest without configuration', async (t) => {
  // Jest is installed elsewhere, because it brings Node's types, which the packages must not need.
  const tools = await Project.install(join(folder, 'tools'), JEST);
  const jest = join(tools.folder, 'node_modules', '.bin', 'jest');
  for (const [index, program] of programs.entries()) await project.write(`${index}.test.js`, asJestTest(program));
  const report = await project.run(jest, '--json', '--runInBand', '--cacheDirectory', join(folder, 'cache'));
  t.like(JSON.parse(report), { success: true, numPassedTests: programs.length });
});

test.serial('every entry point compiles and runs in a CommonJS TypeScript project', async (t) => {
  for (const [index, program] of programs.entries()) await project.write(`${index}.ts`, asScript(program));
  const compilerOptions = { module: 'Node16', target: 'ES2022', lib: ['ESNext', 'DOM'], types: [], strict: true };
  await project.write('tsconfig.json', JSON.stringify({ compilerOptions, include: ['*.ts'] }));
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
  test.serial(`no link in the installed ${name} is dead`, (t) => {
    const files = filesOf(join(project.folder, 'node_modules', name));
    t.true(files.has(name === 'fulcrum-kv' ? 'docs/policies.md' : 'policies.md'));
    t.deepEqual(deadLinks(files), []);
  });

  test.serial(`import and require of ${name} return the same classes`, async (t) => {
    const script = `import('${name}').then((sdk) => console.log('%j', sdk.FulcrumError === require('${name}').FulcrumError))`;
    t.is(await project.node('--eval', script), 'true\n');
  });

  test.serial(`${name} names a missing built-in on import, also in a bundle that uses one export`, async (t) => {
    const deployed = await temporaryFolder(t);
    // Node.js would print the source line of the error, which is most of a minified bundle.
    const setup = `delete Error.isError; process.on('uncaughtException', (error) => console.log(error.message));`;
    const preload = ['--import', `data:text/javascript,${setup}`];
    const message = /^Fulcrum needs Error\.isError, which this runtime lacks/;
    for (const [entry, used] of [
      [name, 'connect'],
      [name, 'FulcrumError'],
      [`${name}/resilience`, 'Throttle'],
    ])
      for (const [format, file, contents] of [
        ['esm', 'one.mjs', `import { ${used} } from '${entry}'; console.log(${used});`],
        ['cjs', 'one.cjs', `console.log(require('${entry}').${used});`],
      ] as const) {
        await project.write(file, contents);
        const [source, outfile] = [join(project.folder, file), join(deployed, file)];
        await build({ entryPoints: [source], outfile, format, bundle: true, minify: true, platform: 'node' });
        for (const program of [source, outfile])
          t.regex(await project.node(...preload, program), message, `${contents} as ${program}`);
      }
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
  await redis.ask('AUTH', (await project.run(process.execPath, program, 'url', '--token')).trim());
  t.is(await redis.ask('EVAL', 'return redis.call("INCR", KEYS[1])', 1, 'script'), 1);
});

async function filesBelow(folder: string): Promise<{ readonly path: string; readonly bytes: number }[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  return Promise.all(paths.map(async (path) => ({ path, bytes: (await stat(path)).size })));
}

test.serial('the SDK of both packages works in Bun and Deno, with and without TLS', async (t) => {
  const runtimes = await installRuntimes(join(folder, 'runtimes'));
  const { authority, cluster: secured } = await securedCluster(t);
  await project.write('runtime.mjs', RUNTIME_PROGRAM);
  const tls = authority.issue('client');
  for (const [runtime, [command, ...args]] of Object.entries(runtimes)) {
    const run = (name: string, prefix: string, options: object): Promise<string> =>
      project.run(command!, ...args, 'runtime.mjs', name, prefix, JSON.stringify(options));
    for (const name of PACKAGES)
      for (const options of [{ nodes: addresses }, { nodes: secured.addresses, tls }])
        t.is(await run(name, `${runtime}/${name}/`, options), 'a,b,c\n', `${name} in ${runtime}`);
    const otherName = { nodes: secured.addresses, tls: { ...tls, name: 'other.example' } };
    await t.throwsAsync(run('fulcrum-client', 'refused/', otherName), { message: /does not name the host/ });
  }
});
