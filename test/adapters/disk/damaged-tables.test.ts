/** Damage to a table of an open store reaches no caller, even after LevelDB has compacted the table. */
import { cpSync, existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { openLevelDatabase } from '../../../src/adapters/disk/level-database.js';
import { openLevelStore } from '../../../src/adapters/disk/level-store.js';
import { readEntries, readValues } from '../../../src/adapters/disk/level-verified-reads.js';
import { DamagedStore } from '../../../src/adapters/disk/store-failures.js';
import { newestEntries } from '../../../src/adapters/salvage/level-merge.js';
import { surveyLevel } from '../../../src/adapters/salvage/level-survey.js';
import type { Store } from '../../../src/ports/store.js';
import { recordOf, TIME } from '../../conformance/records.js';
import { expiring, list, metadata, read, readHeaders, scan, write } from '../../conformance/store-calls.js';
import { until } from '../../until.js';
import { compactAll, flipBitIn, KEYS, newFolder, openDatabase, tablesIn, writeTables } from './table-fixture.js';

const MISMATCH = { instanceOf: DamagedStore, message: /is damaged: .*\d+\.ldb does not match its checksums/ };
const COMPACTED = { instanceOf: DamagedStore, message: /\.ldb does not match its checksums, and has been compacted/ };
const RECORDS = { gt: 'r', lt: 's' };

/** For each read: the stored name that is damaged, and the call. The bit turns a final 0 into 1. */
const READS: Record<string, [string, (store: Store) => Promise<unknown>]> = {
  'a get of the key that the damaged name spells': ['ruser0', (store) => read(store, ['user1'])],
  'a get of the renamed key': ['ruser0', (store) => read(store, ['user0'])],
  'a header read': ['ruser0', (store) => readHeaders(store, ['user0'])],
  'a key listing': ['ruser0', (store) => list(store)],
  'a reverse key listing': ['ruser0', (store) => list(store, { reverse: true })],
  'a scan': ['ruser0', (store) => scan(store)],
  'a read of metadata': ['entry0', (store) => metadata(store)],
  'a read of the expiry index': [`${TIME}user0`, (store) => expiring(store, TIME)],
};

for (const [title, [name, call]] of Object.entries(READS))
  test(`${title} reports a flipped bit in a name, and so does every later call`, async (t) => {
    const folder = newFolder(t);
    const first = await openLevelStore({ folder });
    const records = ['user0', 'user1'].map((key) => ({ key, record: recordOf({ expiresAt: TIME }) }));
    await write(first, records, [{ space: 'conflict', name: 'entry0', bytes: Uint8Array.of(1) }]);
    await first.close();
    const store = await openLevelStore({ folder, compression: false });
    t.teardown(() => store.close());
    await call(store);
    flipBitIn(tablesIn(folder)[0]!, name);
    await t.throwsAsync(call(store), MISMATCH);
    flipBitIn(tablesIn(folder)[0]!, name.replace(/0$/, '1'));
    await t.throwsAsync(read(store, ['other']), MISMATCH);
    await t.throwsAsync(write(store, records), MISMATCH);
  });

test('a bit that flips just before LevelDB reads the block is found', async (t) => {
  const folder = newFolder(t);
  await writeTables(folder, false);
  const opened = await openDatabase(folder);
  t.teardown(() => opened.close());
  const keys = [`r${KEYS[1]!}`];
  const flipAndRead = (): Promise<(Uint8Array | undefined)[]> => {
    flipBitIn(tablesIn(folder)[0]!, '1é');
    return opened.database.getMany(keys);
  };
  await t.throwsAsync(readValues(opened.database, keys, flipAndRead), MISMATCH);
});

test('a damaged key far beyond the start of a page is found if only deleted keys precede it', async (t) => {
  const keys = Array.from({ length: 40 }, (_, id) => `r${id + 10}-${id + 10}`);
  for (const reverse of [false, true]) {
    const folder = newFolder(t);
    const purged = reverse ? keys.slice(1) : keys.slice(0, -1);
    // Each value fills a block.
    const puts = keys.map((key) => ({ type: 'put' as const, key, value: Buffer.alloc(4_096) }));
    for (const changes of [puts, purged.map((key) => ({ type: 'del' as const, key }))]) {
      const earlier = await openDatabase(folder);
      await earlier.database.batch(changes);
      await earlier.close();
    }
    const opened = await openDatabase(folder);
    t.teardown(() => opened.close());
    flipBitIn(tablesIn(folder)[0]!, keys.at(reverse ? 0 : -1)!.slice(3));
    await t.throwsAsync(readEntries(opened.database, { ...RECORDS, reverse }, 1), { instanceOf: DamagedStore });
  }
});

/** Returns an open database in whose oldest table the name of the second key has a flipped bit. */
async function withRenamedKey(t: ExecutionContext) {
  const folder = join(newFolder(t), 'store');
  const texts = await writeTables(folder, false);
  const opened = await openDatabase(folder);
  t.teardown(() => opened.close());
  flipBitIn(tablesIn(folder)[0]!, '1é', 0);
  return { folder, texts, opened, database: opened.database };
}

test('a read reports damage that a compaction has copied into a table with valid checksums', async (t) => {
  const { folder, opened, database } = await withRenamedKey(t);
  await compactAll(database);
  await t.throwsAsync(readValues(database, [`r${KEYS[1]!}`]), MISMATCH);
  await opened.close();
  await t.throwsAsync(openLevelStore({ folder }), COMPACTED);
});

test('the inputs of a compaction are verified even if nothing is read', async (t) => {
  const { database } = await withRenamedKey(t);
  await compactAll(database);
  await until(() => database.tables.damageAfter(undefined) !== undefined);
  await t.throwsAsync(readEntries(database, RECORDS, 1), MISMATCH);
});

test('after a crash directly after that compaction, the start fails and a salvage reads the inputs', async (t) => {
  const { folder, texts, database } = await withRenamedKey(t);
  await compactAll(database);
  cpSync(folder, `${folder}-crashed`, { recursive: true });
  await t.throwsAsync(openLevelStore({ folder: `${folder}-crashed` }), COMPACTED);
  const survey = await surveyLevel(`${folder}-crashed`);
  const saved: string[] = [];
  for await (const page of newestEntries(survey, 'r'))
    for (const { key, value } of page) if (value !== undefined) saved.push(Buffer.from(key, 'latin1').toString());
  const [gap, ...others] = survey.tables.flatMap(({ gaps }) => gaps);
  t.deepEqual(others, []);
  const isExpected = (key: string): boolean => key >= gap!.to || !texts.get(key.slice(1))!.startsWith('first');
  t.deepEqual(
    saved,
    KEYS.filter((key) => texts.has(key))
      .map((key) => `r${key}`)
      .filter(isExpected),
  );
});

test('a compaction of intact tables changes no answer and leaves no links', async (t) => {
  const folder = newFolder(t);
  await writeTables(folder, true);
  const opened = await openDatabase(folder);
  const before = await readEntries(opened.database, RECORDS, KEYS.length);
  await compactAll(opened.database);
  t.deepEqual(await readEntries(opened.database, RECORDS, KEYS.length), before);
  await until(() => readdirSync(join(folder, 'undo')).length === tablesIn(folder).length);
  await opened.close();
  t.false(existsSync(join(folder, 'undo')));
});

test('reads stay right while many compactions run and the manifest grows beyond one block', async (t) => {
  const folder = newFolder(t);
  const opened = await openLevelDatabase(folder, { writeBufferBytes: 65_536 });
  t.teardown(() => opened.close());
  await opened.confirm();
  const { database } = opened;
  // The manifest holds each table's first and last key.
  const keys = Array.from({ length: 40 }, (_, id) => `r${String(id).padStart(2, '0')}`.padEnd(1_000, '.'));
  for (let round = 0; round < 30; round += 1) {
    const values = keys.map((_, id) => Buffer.alloc(1_000, `${round} ${id}`));
    await database.batch(keys.map((key, id) => ({ type: 'put', key, value: values[id]! })));
    const compacting = round % 5 === 0 ? compactAll(database) : undefined;
    t.deepEqual(await readValues(database, keys), values);
    const { entries } = await readEntries(database, { ...RECORDS, reverse: true }, keys.length);
    t.deepEqual(entries.map(([, value]) => value).reverse(), values);
    await compacting;
  }
  const manifest = readdirSync(folder).find((name) => name.startsWith('MANIFEST'))!;
  t.true(statSync(join(folder, manifest)).size > 32 * 1024);
});
