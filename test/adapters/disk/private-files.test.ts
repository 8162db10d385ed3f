import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { writeFileAtomic } from '../../../src/adapters/disk/private-files.js';

test('concurrent atomic writes to one file all succeed and leave one complete version', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-'));
  t.teardown(() => rm(folder, { recursive: true }));
  const file = join(folder, 'cluster.json');
  const contents = Array.from({ length: 8 }, (_, index) => String(index).repeat(1_000 * (index + 1)));
  await Promise.all(contents.map((content) => writeFileAtomic(file, content)));
  t.true(contents.includes(await readFile(file, 'utf8')));
  t.deepEqual(await readdir(folder), ['cluster.json']);
});
