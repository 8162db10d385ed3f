/** LevelDB does not verify table checksums on reads, so a flipped bit in a key would hide that key's record. */
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { openLevelStore } from '../../../src/adapters/disk/level-store.js';
import { DamagedStore } from '../../../src/adapters/disk/store-failures.js';
import { textOf, textRecord } from '../../conformance/records.js';
import { read, write } from '../../conformance/store-calls.js';
import { until } from '../../until.js';

/** Size of a table's footer. LevelDB reads only its leading handles and the final 8-byte magic number. */
const FOOTER_BYTES = 48;
const MAGIC_BYTES = 8;

/** Creates a store with each key written twice, into two tables. `table` is the newer one. */
async function written(t: ExecutionContext, count: number, compression = true) {
  const root = await mkdtemp(join(tmpdir(), 'fulcrum-tables-'));
  t.teardown(() => rm(root, { recursive: true, force: true }));
  const folder = join(root, 'store');
  const keys = Array.from({ length: count }, (_, index) => `some/long/prefix/of/a/key/${index}`);
  for (const texts of [['old'], ['new'], []]) {
    const store = await openLevelStore({ folder, compression });
    for (const text of texts)
      await write(
        store,
        keys.map((key) => ({ key, record: textRecord(text) })),
      );
    await store.close();
  }
  const name = (await readdir(folder)).filter((file) => file.endsWith('.ldb')).toSorted()[1]!;
  return { folder, keys, name, table: await readFile(join(folder, name)) };
}

function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[at]! ^= 1 << (at % 8);
  return copy;
}

for (const [title, count, step, compression] of [
  ['a small table', 4, 1, true],
  ['a table of many blocks', 5_000, 499, true],
  ['a table that is not compressed', 500, 499, false],
] as const)
  test(`${title} is rejected with a flipped bit and opens when intact`, async (t) => {
    t.timeout(120_000);
    const { folder, keys, name, table } = await written(t, count, compression);
    const footer = table.length - FOOTER_BYTES;
    const places = [...table.keys()].filter((at) =>
      at < footer ? at % step === 0 : at < footer + 4 || at >= table.length - MAGIC_BYTES,
    );
    const refused = { instanceOf: DamagedStore, message: new RegExp(`is damaged: .*${name}`) };
    for (const at of places) {
      await writeFile(join(folder, name), flipped(table, at));
      await t.throwsAsync(openLevelStore({ folder }), refused, `byte ${at} of ${table.length}`);
    }
    await writeFile(join(folder, name), table.subarray(0, Math.floor(table.length * 0.9)));
    await t.throwsAsync(openLevelStore({ folder }), refused);

    await writeFile(join(folder, name), table);
    const store = await openLevelStore({ folder });
    t.deepEqual(new Set((await read(store, keys)).map(textOf)), new Set(['new']));
    await store.close();
  });

test('a partial table left by a crash does not count as damage', async (t) => {
  const { folder, keys, table } = await written(t, 4);
  await writeFile(join(folder, '000099.ldb'), flipped(table, 20));
  const store = await openLevelStore({ folder });
  t.is(textOf((await read(store, keys))[0]), 'new');
  await store.close();
});

test('after compaction the new tables are verified and the obsolete ones are ignored', async (t) => {
  const { folder, keys, name, table } = await written(t, 4);
  const store = await openLevelStore({ folder, writeBufferBytes: 64 * 1024 });
  const filling = Array.from({ length: 2_000 }, (_, index) => `some/long/prefix/of/a/key/${index}/more`);
  await until(async () => {
    await write(
      store,
      filling.map((key) => ({ key, record: textRecord(key) })),
    );
    return !(await readdir(folder)).includes(name);
  }, 'the table is compacted');
  await store.close();
  await writeFile(join(folder, name), flipped(table, 20));
  const copy = `${folder}-copy`;
  await cp(folder, copy, { recursive: true });
  const again = await openLevelStore({ folder });
  t.is(textOf((await read(again, keys))[0]), 'new');
  await again.close();

  for (const file of (await readdir(copy)).filter((one) => one.endsWith('.ldb') && one !== name))
    await writeFile(join(copy, file), flipped(await readFile(join(copy, file)), 20));
  await t.throwsAsync(openLevelStore({ folder: copy }), { instanceOf: DamagedStore });
});

test('a flipped bit anywhere in the CURRENT file is reported as damage', async (t) => {
  const { folder } = await written(t, 4);
  const root = await readFile(join(folder, 'CURRENT'));
  for (const at of root.keys()) {
    await writeFile(join(folder, 'CURRENT'), flipped(root, at));
    await t.throwsAsync(openLevelStore({ folder }), { instanceOf: DamagedStore }, `byte ${at}`);
  }
});
