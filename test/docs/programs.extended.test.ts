/** Checks that every code sample in the documentation compiles under strict settings and runs. */
import { spawn } from 'node:child_process';
import { copyFile, mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster, type LocalCluster } from '../../cluster/index.js';
import { Authority, certificateFolder } from '../integration/edge/certificates.js';
import { cliIn } from '../integration/cli/run-cli.js';
import { CHECKOUT, codeBlocks, shellCommands } from './code-blocks.js';
import { isProgram, projectOf, syntaxErrors, typeErrors, type Program, type Project } from './programs.js';

const TIMEOUT_MS = 240_000;
const AVA = join(CHECKOUT, 'node_modules', 'ava', 'entrypoints', 'cli.js');

interface ExitResult {
  readonly code: number | null;
  readonly said: string;
}

/** Runs a sample with Node, or with its test runner if the sample is a test, and waits for it to exit. */
function run({ file, text }: Program, folder: string): Promise<ExitResult> {
  const runner = text.includes("from 'ava'")
    ? [AVA, '--timeout=4m', file]
    : text.includes("from 'node:test'")
      ? ['--test', file]
      : [file];
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, FULCRUM_CLUSTER: undefined };
  const child = spawn(process.execPath, runner, {
    cwd: folder,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: TIMEOUT_MS,
  });
  let said = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data: Buffer) => (said += data.toString()));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, said }));
  });
}

/** Commands that are safe to run on the shared cluster. The other commands have their own tests. */
const SAFE_COMMANDS = new Set(['put', 'get', 'del', 'scan', 'status', 'conflicts']);
/** Options that refer to the reader's own hosts or files. Commands that use them are not run. */
const EXTERNAL_OPTIONS = ['--nodes', '--cluster', '--file'];

let project: Project;
let plain: LocalCluster;
/** The cluster for samples that connect with TLS. */
let secured: LocalCluster;
const undo: (() => Promise<void>)[] = [];

/** Puts the cluster file and certificates in .fulcrum/, where the samples expect them. */
test.before(async () => {
  project = await projectOf(codeBlocks());
  undo.push(() => project.remove());
  const certificates = await certificateFolder(await Authority.make('shop'), ['n1']);
  undo.push(() => certificates.remove());
  plain = await startCluster();
  undo.push(() => plain.stop());
  secured = await startCluster({ nodes: 1, replicas: 1, tls: certificates.tls });
  undo.push(() => secured.stop());
  await mkdir(join(project.folder, '.fulcrum'));
  await copyFile(plain.file, join(project.folder, '.fulcrum', 'cluster.json'));
  await symlink(certificates.folder, join(project.folder, '.fulcrum', 'certs'));
});
test.after.always(async () => {
  for (const step of undo.reverse()) await step();
});

test('every code sample compiles under strict settings and uses only Node 26 syntax', async (t) => {
  t.true(project.programs.length > 5);
  t.deepEqual(await typeErrors(project), []);
  t.deepEqual(syntaxErrors(project), []);
});

// test/integration/install/readme.test.ts runs the programs of the README.
for (const { location } of codeBlocks().filter((block) => isProgram(block) && !block.location.startsWith('README'))) {
  test.serial(`the code sample at ${location} runs and exits successfully`, async (t) => {
    const program = project.programs.find((one) => one.location === location)!;
    const { addresses } = program.text.includes('tls:') ? secured : plain;
    await writeFile(program.file, program.plain.replaceAll('127.0.0.1:7401', addresses[0]!));
    const { code, said } = await run(program, project.folder);
    t.is(code, 0, said);
  });
}

test.serial('the documented commands that read and write keys succeed', async (t) => {
  const isHarmless = ([name = '', ...rest]: readonly string[]): boolean =>
    SAFE_COMMANDS.has(name) && !EXTERNAL_OPTIONS.some((option) => rest.includes(option));
  const commands = shellCommands('npx fulcrum').filter(({ words }) => isHarmless(words));
  t.true(commands.length >= 3);
  for (const { words } of commands) {
    const { code, err } = await cliIn(project.folder)(...words);
    t.is(code, 0, `fulcrum ${words.join(' ')}: ${err}`);
  }
});

test('syntax and type errors in a sample are reported with their page and line', async (t) => {
  const text =
    "import { connect } from 'fulcrum-kv';\n@connect class Decorated {}\nawait (await connect()).put(1, 2);\n";
  const wrong = await projectOf([{ location: 'page.md:7', language: 'ts', text }]);
  t.teardown(() => wrong.remove());
  t.regex(syntaxErrors(wrong).join(), /^page\.md:7 \+ 2: /);
  t.regex((await typeErrors(wrong)).join('\n'), /^page\.md:7 \+ 3: .*'number' is not assignable/m);
});
