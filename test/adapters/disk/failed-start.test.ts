/** A start that fails, or is interrupted, leaves the data folder as it was. */
import fs, { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { Level } from 'level';
import type { LevelDatabase } from '../../../src/adapters/disk/level-database.js';
import { readUnverifiedEntries } from '../../../src/adapters/disk/level-iterator.js';
import { openLevelStore, openProvisionalStore } from '../../../src/adapters/disk/level-store.js';
import { DamagedStore, TruncatedLog } from '../../../src/adapters/disk/store-failures.js';
import { encodeRecord } from '../../../src/adapters/disk/record-codec.js';
import { textOf, textRecord } from '../../conformance/records.js';
import { read, write } from '../../conformance/store-calls.js';
import { filesOf, KEYS, splitLog, start, storeFiles, writeFixture, wrongKeys } from './start-fixture.js';

const root = mkdtempSync(join(tmpdir(), 'fulcrum-failed-start-'));
test.after.always(() => rmSync(root, { recursive: true, force: true }));
const fixture = join(root, 'fixture');
test.before(() => writeFixture(fixture));

function copyOf(folder: string): string {
  const copy = mkdtempSync(join(root, 'copy-'));
  cpSync(folder, copy, { recursive: true });
  return copy;
}

const halve = (file: string): void => truncateSync(file, readFileSync(file).length >> 1);
const firstOf = (folder: string, ending: string): string => storeFiles(folder, ending)[0]!;

const UNFINISHED_COPIES: Record<string, (folder: string) => void> = {
  "LevelDB's log is missing": (folder) => rmSync(firstOf(folder, '.log')),
  "LevelDB's log is incomplete": (folder) => halve(firstOf(folder, '.log')),
  'a table is missing': (folder) => rmSync(firstOf(folder, '.ldb')),
  'the store is missing': (folder) => rmSync(join(folder, 'store'), { recursive: true }),
  'the WAL is missing': (folder) => rmSync(join(folder, 'log'), { recursive: true }),
  'the older of two logs is missing': (folder) => {
    splitLog(folder);
    rmSync(firstOf(folder, '.log'));
  },
  'the older of two logs is incomplete': (folder) => {
    splitLog(folder);
    halve(firstOf(folder, '.log'));
  },
};

for (const [title, damage] of Object.entries(UNFINISHED_COPIES))
  test.serial(`a start changes no file if ${title}`, async (t) => {
    const folder = copyOf(fixture);
    damage(folder);
    const before = filesOf(folder);
    await t.throwsAsync(start(folder), { instanceOf: DamagedStore });
    t.deepEqual(filesOf(folder), before);
  });

/** Returns the folder as a process leaves it that is killed after LevelDB has opened. */
async function killedWhileOpening(folder: string): Promise<string> {
  const store = await openProvisionalStore({ folder: join(folder, 'store') });
  const copy = copyOf(folder);
  await store.close();
  return copy;
}

test.serial('a log that arrives after an interrupted start is still replayed', async (t) => {
  const partial = copyOf(fixture);
  const log = firstOf(partial, '.log');
  halve(log);
  const folder = await killedWhileOpening(partial);
  cpSync(firstOf(fixture, '.log'), log.replace(partial, folder));
  t.deepEqual(await wrongKeys(folder), []);
  t.false(existsSync(join(folder, 'store', 'undo')));
});

test.serial('an interrupted start is not undone after an older release has written to the store', async (t) => {
  const folder = join(await killedWhileOpening(copyOf(fixture)), 'store');
  const older = new Level<string, Uint8Array>(folder, { valueEncoding: 'view' });
  await older.put('rlater', encodeRecord(textRecord('kept')).slice());
  await older.close();
  const store = await openLevelStore({ folder });
  t.is(textOf((await read(store, ['later']))[0]), 'kept');
  await store.close();
});

test.serial('a start can be undone on a file system without hard links', async (t) => {
  const { link } = fs.promises;
  const use = (one: typeof link): void => {
    fs.promises.link = one;
    syncBuiltinESMExports();
  };
  use(() => Promise.reject(Object.assign(new Error('operation not permitted'), { code: 'EPERM' })));
  t.teardown(() => use(link));
  const folder = copyOf(fixture);
  await (await openProvisionalStore({ folder: join(folder, 'store') })).close();
  t.deepEqual(filesOf(folder), filesOf(fixture));
  t.deepEqual(await wrongKeys(folder), []);
});

test.serial('a range read fails if LevelDB cannot open a table, whether a count or a size ends it', async (t) => {
  const folder = mkdtempSync(join(root, 'tables-'));
  const open = async () => {
    const database = new Level(join(folder, 'store'), { valueEncoding: 'view' }) as LevelDatabase;
    await database.open();
    return database;
  };
  // Each opening turns the previous writes into a table.
  for (const keys of [KEYS.slice(0, 2), KEYS.slice(2), []]) {
    const database = await open();
    await database.batch(keys.map((key) => ({ type: 'put', key, value: new Uint8Array(100) })));
    await database.close();
  }
  const database = await open();
  rmSync(firstOf(folder, '.ldb'));
  for (const reverse of [false, true])
    for (const bytesMax of [undefined, 150])
      await t.throwsAsync(readUnverifiedEntries(database, { gt: 'a', lt: 'z', reverse }, 10, bytesMax), {
        message: /\.ldb/,
      });
  await database.close();
});

/** Returns the folder of a killed node whose writes are only in its WAL. */
async function withOnlyWal(isListed = false) {
  const live = mkdtempSync(join(root, 'live-'));
  const store = await start(live, { segmentBytes: undefined });
  for (const key of KEYS.slice(0, 10)) await write(store, [{ key, record: textRecord(key.repeat(50)) }]);
  if (isListed) await new Promise((resolve) => store.scan('', 1, resolve));
  const folder = copyOf(live);
  await store.close();
  const file = join(folder, 'log', '001.log');
  const warnings: string[] = [];
  const ignore = (): void => undefined;
  const log = { debug: ignore, info: ignore, error: ignore, warn: (_: object, text: string) => warnings.push(text) };
  const options = { log, segmentBytes: undefined };
  return { folder, file, middle: readFileSync(file).indexOf(KEYS[5]!) + 20, warnings, options };
}

test.serial('a node without a peer refuses a truncated WAL until the operator accepts the loss', async (t) => {
  const { folder, file, middle, warnings, options } = await withOnlyWal();
  truncateSync(file, middle);
  const before = filesOf(folder);
  const marker = join(folder, 'accept-loss');
  const { message } = await t.throwsAsync(start(folder, options), { instanceOf: TruncatedLog });
  t.true(message.includes(marker));
  t.deepEqual(filesOf(folder), before);

  writeFileSync(marker, '');
  const store = await start(folder, options);
  t.deepEqual((await read(store, KEYS.slice(4, 6))).map(textOf), [KEYS[4]!.repeat(50), undefined]);
  await store.close();
  t.regex(warnings.join(), /was truncated; this node has lost acknowledged writes/);
  t.false(existsSync(marker));
});

test.serial('a WAL that ends before what the store holds counts as truncated', async (t) => {
  const { folder, file, middle, options } = await withOnlyWal(true);
  writeFileSync(file, readFileSync(file).fill(0, middle));
  await t.throwsAsync(start(folder, options), { instanceOf: TruncatedLog });
});

test.serial('a node with peers starts with a truncated WAL, and warns', async (t) => {
  const { folder, file, middle, warnings, options } = await withOnlyWal();
  truncateSync(file, middle);
  const store = await start(folder, { ...options, isOnlyCopy: false });
  t.false(store.isIntact);
  t.regex(warnings.join(), /was truncated/);
  await store.close();
});

test.serial(
  'a node warns about any end of its WAL that a crash can explain, but not about an intact one',
  async (t) => {
    const ends: ((file: string, middle: number) => void)[] = [
      (file, middle) => writeFileSync(file, readFileSync(file).fill(0, middle)),
      (file) => truncateSync(file, 0),
      (file) => rmSync(file),
    ];
    for (const damage of [undefined, ...ends]) {
      const { folder, file, middle, warnings, options } = await withOnlyWal();
      damage?.(file, middle);
      await (await start(folder, options)).close();
      t.regex(warnings.join(), damage === undefined ? /^$/ : /incomplete end/);
    }
  },
);
