import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { LeafIndexSpool } from '../../../src/bin/restoring/leaf-index-spool.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { emptyRecord } from '../../../src/core/register/register.js';
import { leafIndexName } from '../../../src/core/repair/merkle-tree.js';
import { workFolder } from '../../integration/cli/run-cli.js';

test('the spool sorts the leaf index, keeps the order of the changes of one key, and leaves no file', async (t) => {
  const folder = await workFolder(t);
  const spool = new LeafIndexSpool(join(folder, 'index'), 100);
  const changes = Array.from({ length: 3_000 }, (_, at) => ({
    key: `é-${at % 1_000}`,
    record: at % 7 === 0 ? null : emptyRecord(NO_BALLOT),
  }));
  for (let at = 0; at < changes.length; at += 500) await spool.add(changes.slice(at, at + 500));
  t.not((await readdir(folder)).length, 0);

  const found: string[] = [];
  for await (const bucket of spool.sorted())
    found.push(...bucket.map(({ name, bytes }) => `${name} ${bytes === null}`));
  const expected = changes
    .map(({ key, record }) => `${leafIndexName(key)} ${record === null}`)
    .sort((a, b) => Number.parseInt(a.slice(0, 8), 16) - Number.parseInt(b.slice(0, 8), 16));
  t.deepEqual(found, expected);
  t.deepEqual(await readdir(folder), []);
});
