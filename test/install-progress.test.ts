import { spawn } from 'node:child_process';
import { once } from 'node:events';
import test from 'ava';
import { until } from './until.js';

const PROGRAM = `
  import { readFileSync } from 'node:fs';
  import { withProgress } from '${new URL('../../scripts/progress.mjs', import.meta.url).href}';
  console.log(withProgress('installing', () => readFileSync(0, 'utf8'), 5));`;

test('work that blocks the main thread is reported until it ends', async (t) => {
  const child = spawn(process.execPath, ['--input-type=module', '--eval', PROGRAM]);
  t.teardown(() => child.kill());
  let [out, err] = ['', ''];
  child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (err += chunk.toString()));
  await until(() => /^(fulcrum: still installing after \d+ s\n){2}/.test(err));
  child.stdin.end('result');
  t.deepEqual(await once(child, 'close'), [0, null]);
  t.is(out, 'result\n');
});
