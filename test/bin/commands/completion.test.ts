import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test from 'ava';

const CLI = fileURLToPath(new URL('../../../src/bin/cli.js', import.meta.url));
const run = promisify(execFile);

/** Returns bash's completions for the last word, in a folder with a three-node cluster file. */
const COMPLETE = `
eval "$script"
COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
_fulcrum
printf '%s\\n' "\${COMPREPLY[@]}"`;

let folder: string;
let script: string;
test.before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'fulcrum-completion-'));
  await mkdir(join(folder, '.fulcrum'));
  const nodes = ['n1', 'n2', 'other'].map((id) => ({ id, address: '127.0.0.1:1', http: '127.0.0.1:2' }));
  await writeFile(join(folder, '.fulcrum', 'cluster.json'), JSON.stringify({ name: 'c', nodes }, null, 2));
  await writeFile(join(folder, 'words.ndjson'), '');
  script = (await run(process.execPath, [CLI, 'completion', 'bash'])).stdout;
});
test.after.always(() => rm(folder, { recursive: true, force: true }));

async function offered(...words: readonly string[]): Promise<string[]> {
  const env = { PATH: process.env.PATH, script };
  const { stdout } = await run('bash', ['--norc', '-c', COMPLETE, 'bash', 'fulcrum', ...words], { cwd: folder, env });
  return stdout.split('\n').filter((word) => word !== '');
}

test('bash completes commands and chaos subcommands', async (t) => {
  t.deepEqual(await offered('ga'), ['gateway']);
  t.true((await offered('')).includes('up'));
  t.deepEqual(await offered('chaos', 'pa'), ['partition', 'pause']);
});

test('bash completes the options of the current command', async (t) => {
  t.deepEqual(await offered('put', 'key', '--j'), ['--json', '--json-value']);
  t.deepEqual(await offered('get', 'key', '--json-v'), []);
  t.deepEqual(await offered('chaos', 'latency', 'n1', 'n2', '--ji'), ['--jitter']);
});

test('bash completes levels, policies, files and the names of nodes', async (t) => {
  t.deepEqual(await offered('get', 'key', '--level', ''), ['ONE', 'QUORUM', 'ALL']);
  t.deepEqual(await offered('policy', 'PA'), ['PA/EC', 'PA/EL']);
  t.deepEqual(await offered('up', '--policy', 'PC/EL'), ['PC/EL']);
  t.deepEqual(await offered('kill', ''), ['n1', 'n2', 'other']);
  t.deepEqual(await offered('chaos', 'resets', 'n'), ['n1', 'n2']);
  t.deepEqual(await offered('import', 'wo'), ['words.ndjson']);
  t.deepEqual(await offered('kill', '--cluster', 'nowhere', ''), []);
});

test('the completion script defines fulcrum only if the shell has no such command', async (t) => {
  const env = { PATH: process.env.PATH, script };
  const made = await run('bash', ['--norc', '-c', 'eval "$script"; fulcrum --version'], { cwd: folder, env });
  t.regex(made.stdout, /^\d+\.\d+\.\d+/);
  const own = 'fulcrum() { echo own; }; eval "$script"; fulcrum --version';
  t.is((await run('bash', ['--norc', '-c', own], { cwd: folder, env })).stdout, 'own\n');
});

test('completion supports zsh and fish and rejects unknown shells', async (t) => {
  for (const shell of ['zsh', 'fish']) {
    const { stdout } = await run(process.execPath, [CLI, 'completion', shell]);
    t.regex(stdout, /fulcrum\.mjs/, shell);
  }
  await t.throwsAsync(run(process.execPath, [CLI, 'completion', 'tcsh']), { message: /Allowed choices are bash, zsh/ });
});
