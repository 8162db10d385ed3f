/** Checks the command tables in docs/interfaces/redis.md against the Redis endpoint. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { UNSUPPORTED_GROUPS } from '../../src/edge/redis/commands/unsupported.js';
import { REDIS_COMMANDS } from '../../src/edge/redis/commands/command-table.js';
import { CHECKOUT } from './code-blocks.js';

test('docs/interfaces/redis.md lists each Redis command correctly as supported or unsupported', (t) => {
  const page = readFileSync(join(CHECKOUT, 'docs', 'interfaces', 'redis.md'), 'utf8');
  const [here = '', absent = ''] = page.slice(page.indexOf('## Supported commands')).split('## Unsupported commands');
  const namesIn = (text: string): Set<string> =>
    new Set([...text.matchAll(/`([A-Z_]+)(?: [a-z ]+)?`/g)].map(([, name = '']) => name));
  const told = namesIn(here);
  for (const name of REDIS_COMMANDS.keys()) t.true(told.has(name), name);
  const refused = namesIn(absent);
  for (const { names, instead } of UNSUPPORTED_GROUPS) {
    for (const name of names.split(' ')) t.true(refused.has(name), name);
    t.true(absent.includes(instead), `the page advises something else: ${instead}`);
  }
});
