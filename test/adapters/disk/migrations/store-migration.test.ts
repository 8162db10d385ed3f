/** How a start treats the damaged, incomplete or unreadable store of an earlier release, and what it reports. */
import { createHash } from 'node:crypto';
import fs, { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { isDeviceError } from '../../../../src/adapters/disk/disk-errors.js';
import { DamagedStore, StoppedMigration, TruncatedLog } from '../../../../src/adapters/disk/store-failures.js';
import type { NodeStoreOptions } from '../../../../src/bin/node-process/node-store.js';
import { recordFilesOf } from '../../../../src/bin/salvage/record-extents.js';
import { isDamaged } from '../../../../src/core/register/damaged-record.js';
import { flipBit, salvage, scratchFolder, valuesOf, writeBatches } from '../../../bin/salvage/salvage-fixture.js';
import { LARGE_VALUE } from '../../../compatibility/stored-data.js';
import { textOf, textRecord } from '../../../conformance/records.js';
import { read } from '../../../conformance/store-calls.js';
import { fixture } from '../../../fixtures/fixture.js';
import { filesOf } from '../start-fixture.js';
import { systemError } from '../system-error.js';
import { start } from './generated-store.js';
import { formatOf, inLevel, makeOld, MIGRATED } from './old-store.js';

const KEYS = ['a', 'b', 'é/東'];
const noise = (seed: string): string => createHash('shake128', { outputLength: 600 }).update(seed).digest('base64');
const TEXTS = KEYS.map(noise);
const valueFile = (folder: string): string => join(folder, 'store', '000001.val');
const damage = (folder: string, text: string): void =>
  flipBit(valueFile(folder), readFileSync(valueFile(folder)).indexOf(text) + 100);

/** In format 5, only the pointer of key `a` has a header. */
async function oldFolder(t: ExecutionContext, format = 4): Promise<string> {
  const folder = scratchFolder(t);
  const records = KEYS.map((key) => ({ key, record: textRecord(noise(key)) }));
  await writeBatches(folder, [{ records, metadata: [] }]);
  await makeOld(folder, format, (key) => key === 'a');
  return folder;
}

async function textsIn(folder: string, options?: Partial<NodeStoreOptions>): Promise<(string | undefined)[]> {
  const store = await start(folder, options);
  try {
    return (await read(store, KEYS)).map((record) => (isDamaged(record) ? 'damaged' : textOf(record)));
  } finally {
    await store.close();
  }
}

test.serial('a migration logs its start and end, reports each step, and runs once', async (t) => {
  const folder = await oldFolder(t);
  await inLevel(folder, (level) => level.put('n4gone', Buffer.alloc(0)));
  const said: string[] = [];
  const info = (fields: object, message: string): void => void said.push(`${message} ${JSON.stringify(fields)}`);
  const migration = { log: { info }, onProgress: (progress: string) => void said.push(progress) };
  for (const round of ['first', 'second']) t.deepEqual(await textsIn(folder, { migration }), TEXTS, round);
  await (await start(scratchFolder(t), { migration })).close();
  t.deepEqual(said, [
    '1 of 1 value files verified',
    'Migrating the store of an earlier release {"from":"4","to":"5"}',
    '3 records migrated',
    '1 tombstones indexed',
    'The store is migrated {}',
  ]);
  t.like(await formatOf(folder), MIGRATED);
});

test.serial('a node that is told to stop ends its migration, and the next start continues it', async (t) => {
  const [folder, stop] = [await oldFolder(t), new AbortController()];
  const migration = { signal: stop.signal, log: { info: () => stop.abort() } };
  await t.throwsAsync(start(folder, { migration }), { instanceOf: StoppedMigration });
  t.like(await formatOf(folder), { format: '5', isMarked: true });
  t.deepEqual(await textsIn(folder), TEXTS);
  t.like(await formatOf(folder), MIGRATED);
});

for (const format of [4, 5])
  test.serial(`damage under an old pointer in format ${format} refuses the start, and changes no file`, async (t) => {
    const folder = await oldFolder(t, format);
    const content = readFileSync(valueFile(folder));
    const second = content.readUInt32LE(0);
    const flips = [second, second + 4, second + 7, second + 400, content.length - 1];
    for (const damaged of [
      ...flips.map((at) => content.with(at, content[at]! ^ 1)),
      content.subarray(0, -1),
      Buffer.alloc(0),
      undefined,
    ]) {
      if (damaged === undefined) rmSync(valueFile(folder));
      else writeFileSync(valueFile(folder), damaged);
      const before = filesOf(folder);
      await t.throwsAsync(start(folder), { instanceOf: DamagedStore, message: /000001\.val/ });
      t.deepEqual(filesOf(folder), before);
    }
    writeFileSync(valueFile(folder), content);
    t.deepEqual(await textsIn(folder), TEXTS);
  });

test.serial('damage in garbage, or under a pointer with a header, does not stop a migration', async (t) => {
  const [withGarbage, halfConverted] = [await oldFolder(t), await oldFolder(t, 5)];
  await inLevel(withGarbage, (level) => level.del('ra'));
  for (const [folder, first] of [
    [withGarbage, undefined],
    [halfConverted, 'damaged'],
  ] as const) {
    damage(folder, TEXTS[0]!);
    const store = await start(folder);
    await store.close();
    t.true(store.mayBeDamaged);
    t.deepEqual(await textsIn(folder), [first, ...TEXTS.slice(1)]);
    t.like(await formatOf(folder), MIGRATED);
  }
});

test.serial('damage that appears after the verification refuses the start, and keeps the old pointer', async (t) => {
  const folder = await oldFolder(t);
  const migration = { log: { info: () => damage(folder, TEXTS[1]!) } };
  await t.throwsAsync(start(folder, { migration }), { instanceOf: DamagedStore, message: /store is damaged.*\.val/ });
  await t.throwsAsync(start(folder), { instanceOf: DamagedStore });
  // The second flip repairs the bit.
  flipBit(valueFile(folder), readFileSync(valueFile(folder)).indexOf(TEXTS[1]!.slice(0, 100)) + 100);
  t.deepEqual(await textsIn(folder), TEXTS);
});

test.serial('a failed read under an old pointer fails the start with its errno, and loses nothing', async (t) => {
  const folder = await oldFolder(t);
  const [{ readSync }, { ino }] = [fs, fs.statSync(valueFile(folder))];
  const restore = (): void => (Object.assign(fs, { readSync }), syncBuiltinESMExports());
  t.teardown(restore);
  fs.readSync = ((fd: number, ...rest: [Buffer, number, number, number]) => {
    if (fs.fstatSync(fd).ino === ino) throw systemError('EIO', 'read');
    return readSync(fd, ...rest);
  }) as typeof readSync;
  syncBuiltinESMExports();
  for (const allowsUnreadableValues of [false, true])
    t.true(isDeviceError(await t.throwsAsync(start(folder, { allowsUnreadableValues }))));
  restore();
  t.deepEqual(await textsIn(folder), TEXTS);
});

test.serial('a start that the write-ahead log refuses migrates nothing', async (t) => {
  const folder = await oldFolder(t);
  await inLevel(folder, (level) => level.put('n5flushed', Buffer.from('9')));
  const refuses = async (instanceOf: new (...given: never[]) => Error): Promise<void> => {
    const before = filesOf(folder);
    await t.throwsAsync(start(folder), { instanceOf });
    t.deepEqual(filesOf(folder), before);
  };
  await refuses(TruncatedLog);
  rmSync(join(folder, 'log'), { recursive: true });
  await refuses(DamagedStore);
});

test.serial('salvage follows old pointers, and lists a key whose entry is damaged', async (t) => {
  const recorded = scratchFolder(t);
  cpSync(fixture('releases/0.3.0/folders/n1'), recorded, { recursive: true });
  t.true(
    valuesOf(await salvage(recorded))
      .get('large')
      ?.includes(LARGE_VALUE),
  );
  t.like(await formatOf(recorded), { format: '4', newPointers: 0 });

  const folder = await oldFolder(t, 5);
  rmSync(join(folder, 'log', '001.log'));
  damage(folder, TEXTS[1]!);
  const result = await salvage(folder);
  t.deepEqual([...valuesOf(result).values()].sort(), [TEXTS[0], TEXTS[2]].sort());
  t.is(result.listed.get('b'), 'lost');
});

test.serial('the table blocks with old pointers stay in a store that was moved aside', async (t) => {
  const folder = await oldFolder(t);
  // Opening LevelDB writes its log to a table.
  await formatOf(folder);
  const newest = (await Array.fromAsync(recordFilesOf(folder))).findLast(({ path }) => path.endsWith('.ldb'))!;
  const extents = await Array.fromAsync(newest.extentsOf(readFileSync(newest.path)));
  t.deepEqual(
    extents.map(({ records }) => records),
    [undefined],
  );
});
