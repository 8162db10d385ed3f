/** Declares one test for each command of the README, in the README's order. */
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { commandsIn, README } from '../../docs/readme.js';
import type { Reader, Steps } from './readme-steps.js';
import { Terminal } from './terminal.js';

/** Settings that would change the output, or point commands at the developer's own cluster or proxies. */
const UNSET = /^(FULCRUM_|TOXIPROXY_|GIT_|NODE_TEST_|FORCE_COLOR$)/;

/** Runs the commands that have a step, in a folder that `create` makes. */
export function walkThroughReadme(steps: Steps, create: (clone: string) => Promise<unknown>): void {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-readme-'));
  const clone = join(folder, 'fulcrum');
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !UNSET.test(name))),
    npm_config_prefer_offline: 'true',
    npm_config_update_notifier: 'false',
  };
  const reader: Reader = {
    first: new Terminal(clone, env),
    // Only `npm start` may download packages. The private cache takes the link to the clone that npx creates.
    second: new Terminal(clone, { ...env, npm_config_offline: 'true', npm_config_cache: join(folder, 'cache') }),
    third: new Terminal(clone, env),
  };

  test.before(async () => {
    await create(clone);
  });

  test.after.always(async () => {
    await Promise.all([reader.first, reader.second, reader.third].map((terminal) => terminal.interrupt()));
    await rm(folder, { recursive: true, force: true });
  });

  for (const command of commandsIn(README).filter((one) => steps.has(one))) {
    test.serial(command, async (t) => {
      t.timeout(900_000);
      await steps.get(command)!(t, command, reader);
    });
  }
}
