/** This test has its own file, because the allocations of other tests would cause garbage collections. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { Level } from 'level';
import type { LevelDatabase } from '../../../src/adapters/disk/level-database.js';
import { readUnverifiedEntries } from '../../../src/adapters/disk/level-iterator.js';

const PAGES = 1_500;

test('a long scan does not accumulate closed iterators, which hold their pages in native memory', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-iterator-memory-'));
  const database = new Level<string, Uint8Array>(folder, { valueEncoding: 'view' }) as LevelDatabase;
  t.teardown(() => database.close().finally(() => rmSync(folder, { recursive: true })));
  // A page has 1 MiB, all of it in keys that die young.
  for (let index = 0; index < 32; index += 1) await database.put(`${index}`.padEnd(32 * 1024, 'k'), new Uint8Array(0));
  let [uncollected, most] = [0, 0];
  const registry = new FinalizationRegistry(() => (uncollected -= 1));
  const open = database.iterator.bind(database);
  const observed = Object.assign(database, {
    iterator: (options: object) => {
      const iterator = open(options);
      registry.register(iterator, undefined);
      most = Math.max(most, (uncollected += 1));
      return iterator;
    },
  });
  for (let page = 0; page < PAGES; page += 1) await readUnverifiedEntries(observed, { gte: '0', lt: 'a' }, 32);
  t.log(`at most ${most} iterators were uncollected`);
  t.true(most < PAGES / 3);
});
