import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { CHECKOUT } from '../../docs/code-blocks.js';
import { ownPorts, RunningCli, workFolder } from './run-cli.js';

const read = (file: string): string => readFileSync(join(CHECKOUT, file), 'utf8');

test('the "npm start" commands of the README work one after another in the same folder', async (t) => {
  const folder = await workFolder(t);
  const readme = read('README.md');
  const script = /"start": ".* (up .*)"/.exec(read('package.json'))![1]!;
  const variants = [...readme.matchAll(/`npm start --( [^`]+)`/g)].map(([, options]) => options!);
  t.true(variants.some((options) => options.includes('--zones')));
  const zoned = { FULCRUM_CLUSTER: /`export FULCRUM_CLUSTER=([^`]+)`/.exec(readme)?.[1] };
  const ports = await ownPorts();

  for (const options of ['', ...variants]) {
    const up = new RunningCli(folder, [...`${script}${options}`.split(' '), '--no-console', ...ports]);
    try {
      await up.waitForOutput(/Ctrl-C/);
      const env = options.includes('--zones') ? zoned : {};
      const put = await new RunningCli(folder, ['put', 'greeting', 'hello'], undefined, env).finished;
      t.is(put.code, 0, `npm start --${options}: ${put.err}`);
    } finally {
      up.child.kill('SIGINT');
      await up.finished;
    }
  }
});
