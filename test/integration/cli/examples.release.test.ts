/** Runs the programs in examples/ as a user would. */
import { spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { commandsIn, README } from '../../docs/readme.js';
import { EXAMPLE_OUTPUTS } from './example-outputs.js';

const FOLDER = fileURLToPath(new URL('../../../examples/', import.meta.url));
const TIMEOUT_MS = 240_000;

interface Ended {
  readonly code: number | null;
  readonly output: string;
}

function run(program: string): Promise<Ended> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [program], { stdio: ['ignore', 'pipe', 'pipe'], timeout: TIMEOUT_MS });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data: Buffer) => (output += data.toString()));
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, output }));
  });
}

const programs = readdirSync(FOLDER).filter((name) => name.endsWith('.js'));

test('every example has an expected output', (t) => {
  t.deepEqual(programs.map((name) => basename(name, '.js')).sort(), Object.keys(EXAMPLE_OUTPUTS).sort());
});

/** install/readme.test.ts runs the examples that the README names. */
const isInReadme = (name: string): boolean => commandsIn(README).includes(`npm run example ${name}`);

for (const name of Object.keys(EXAMPLE_OUTPUTS).filter((one) => !isInReadme(one))) {
  test.serial(`the example ${name} finishes and prints its expected output`, async (t) => {
    t.timeout(TIMEOUT_MS + 10_000);
    const { code, output } = await run(`${FOLDER}${name}.js`);
    t.is(code, 0, output);
    for (const shown of EXAMPLE_OUTPUTS[name]!) t.regex(output, shown);
  });
}
