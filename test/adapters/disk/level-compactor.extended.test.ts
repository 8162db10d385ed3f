import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { DiskMonitor } from '../../../src/adapters/disk/disk-monitor.js';
import type { CompactionOptions } from '../../../src/adapters/disk/level-compactor.js';
import { openLevelDatabase } from '../../../src/adapters/disk/level-database.js';
import { estimateGarbage, splitIntoRanges } from '../../../src/adapters/disk/level-garbage.js';
import { openLevelStore } from '../../../src/adapters/disk/level-store.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import type { Store } from '../../../src/ports/store.js';
import { textOf, textRecord } from '../../conformance/records.js';
import { read, write } from '../../conformance/store-calls.js';
import { until } from '../../until.js';
import { putInLevel } from './migrations/old-store.js';

const MEBIBYTE = 2 ** 20;
/** With `largeText` as their values, these keys hold 12 MiB. */
const KEYS = Array.from({ length: 192 }, (_, index) => `blob/é\\x/${String(index).padStart(3, '0')}`);
const largeText = (): string => randomBytes(49_152).toString('base64');

async function newFolder(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-compactor-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

function writeAll(store: Store, keys: readonly string[], record: () => ReplicaRecord | null): Promise<unknown> {
  return write(
    store,
    keys.map((key) => ({ key, record: record() })),
  );
}

/** Leaves large values in table files. With `purged`, one table holds both the values and their deletions. */
async function filledFolder(t: ExecutionContext, purged = false): Promise<string> {
  const folder = await newFolder(t);
  const puts = KEYS.map((key) => ({ key, record: textRecord(largeText()) }));
  await putInLevel(folder, purged ? [...puts, ...KEYS.map((key) => ({ key, record: null }))] : puts);
  await (await openLevelStore({ folder })).close();
  return folder;
}

async function openCompacting(folder: string, options: Partial<CompactionOptions> = {}) {
  const [reclaimed, failures]: [number[], unknown[]] = [[], []];
  const listener = {
    compacted: (bytes: number) => void reclaimed.push(bytes),
    failed: (error: unknown) => void failures.push(error),
  };
  const store = await openLevelStore({ folder, compaction: { listener, periodMs: 1, ...options } });
  return { store, reclaimed, failures };
}

for (const [change, text] of [
  ['purging keys', undefined],
  ['overwriting with small values', 'small'],
] as const) {
  test(`${change} frees disk space and keeps the other records`, async (t) => {
    const folder = await filledFolder(t);
    const { store, reclaimed, failures } = await openCompacting(folder);
    const kept = KEYS.filter((_, index) => index % 16 === 0);
    const changed = KEYS.filter((key) => !kept.includes(key));
    const before = (await read(store, kept)).map(textOf);
    await writeAll(store, changed, () => (text === undefined ? null : textRecord(text)));
    await until(() => reclaimed.length > 0);
    await store.close();
    t.deepEqual(failures, []);
    t.true(reclaimed[0]! > 10 * MEBIBYTE);
    t.true(folderMiB(folder) < 2);
    const reopened = await openLevelStore({ folder });
    t.deepEqual((await read(reopened, kept)).map(textOf), before);
    t.true((await read(reopened, changed)).every((record) => textOf(record) === text));
    await reopened.close();
  });
}

/** Returns a folder's total size, counting hard links once and ignoring files that are deleted during the scan. */
function folderMiB(folder: string): number {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const files = names.flatMap((name) => statSync(join(folder, name), { throwIfNoEntry: false }) ?? []);
  const sizes = new Map(files.map(({ ino, size }) => [ino, size]));
  return [...sizes.values()].reduce((sum, size) => sum + size, 0) / 2 ** 20;
}

test.serial('a process stall during one compaction pass does not postpone the next pass for minutes', async (t) => {
  const { store, reclaimed } = await openCompacting(await filledFolder(t));
  // The compactor's timer fires first, so its first pass is running when the process stalls.
  await new Promise((resolve) => setTimeout(resolve, 1));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400);
  await read(store, KEYS);
  await writeAll(store, KEYS, () => textRecord('small'));
  await until(() => reclaimed.length > 0);
  await store.close();
  t.true(reclaimed[0]! > 0);
});

test('garbage left by an earlier process is freed without a new write', async (t) => {
  const folder = await filledFolder(t, true);
  const { store, reclaimed } = await openCompacting(folder);
  await until(() => reclaimed.length > 0);
  await store.close();
  t.true(folderMiB(folder) < 1);
});

test('garbage inside a table of the deepest level is freed', async (t) => {
  const folder = await newFolder(t);
  const opened = await openLevelDatabase(folder, {});
  const { database } = opened;
  await opened.confirm();
  await database.batch(KEYS.map((key) => ({ type: 'put', key, value: randomBytes(65_536) })));
  await database.batch(KEYS.map((key) => ({ type: 'del', key })));
  await database.compactRange(Buffer.from('a'), Buffer.from('z'), { keyEncoding: 'buffer' });
  await opened.close();
  t.true(folderMiB(folder) > 11, 'a plain compaction leaves the garbage');
  const { store, reclaimed } = await openCompacting(folder);
  await until(() => reclaimed.length > 0);
  await store.close();
  t.true(folderMiB(folder) < 1);
});

test('a compaction that could fill the disk is reported and not started', async (t) => {
  const folder = await filledFolder(t, true);
  const { store, reclaimed, failures } = await openCompacting(folder, { freeBytes: async () => MEBIBYTE });
  await until(() => failures.length > 0);
  t.regex(String(failures[0]), /needs 6\d MiB of free disk space, but only 1 MiB are free\. No data was changed/);
  await writeAll(store, ['later'], () => textRecord('later'));
  t.is(textOf((await read(store, ['later']))[0]), 'later');
  await store.close();
  t.deepEqual(reclaimed, []);
});

test('closing at any stage of a compaction reports no failure and loses nothing', async (t) => {
  for (const delayMs of [0, 2, 10]) {
    const folder = await filledFolder(t, true);
    let closing: Promise<void> | undefined;
    const close = (): void => void (closing = store.close());
    const freeBytes = async (): Promise<number> => {
      await writeAll(store, ['kept'], () => textRecord('kept'));
      if (delayMs === 0) close();
      else setTimeout(close, delayMs);
      return Infinity;
    };
    const { store, failures } = await openCompacting(folder, { freeBytes });
    await until(() => closing !== undefined);
    await closing;
    t.deepEqual(failures, []);
    const reopened = await openLevelStore({ folder });
    t.deepEqual((await read(reopened, ['kept', KEYS[0]!])).map(textOf), ['kept', undefined]);
    await reopened.close();
  }
});

test('ranges cover all tables, and live data is not mistaken for garbage, compressible or not', async (t) => {
  for (const value of [() => randomBytes(16_384), () => Buffer.from('abcdefgh'.repeat(2_048))]) {
    const { database } = await openLevelDatabase(await newFolder(t), { writeBufferBytes: 65_536 });
    for (const key of KEYS) await database.put(key, value());
    const ranges = splitIntoRanges(database, 16_384);
    t.true(ranges.length > 1);
    t.true(ranges.slice(1).every(({ from }, index) => from.equals(ranges[index]!.to)));
    for (const range of [...ranges, ...splitIntoRanges(database, Infinity)]) {
      for (const sampleBytes of [1, Infinity]) {
        const { diskBytes, liveBytes } = await estimateGarbage(database, range, sampleBytes);
        t.true(liveBytes >= diskBytes / 2, `${liveBytes} of ${diskBytes}`);
      }
    }
    await database.close();
  }
});

test('the disk monitor reports folder sizes and compactions, and logs failures', async (t) => {
  const folder = await newFolder(t);
  for (const [part, bytes] of Object.entries({ store: 300, log: 20 })) {
    await mkdir(join(folder, part));
    for (const name of ['a', 'b']) await writeFile(join(folder, part, name), Buffer.alloc(bytes));
  }
  const logged: unknown[] = [];
  const line = (fields: object): void => void logged.push(fields);
  const monitor = new DiskMonitor(folder, { debug: line, info: line, warn: line, error: line });
  await monitor.start();
  monitor.stop();
  monitor.compacted(7);
  monitor.failed('no space');
  t.deepEqual(monitor.stats, {
    storeBytes: 600,
    walBytes: 40,
    compactions: 1,
    compactionFailures: 1,
    reclaimedBytes: 7,
  });
  t.deepEqual(logged, [{ error: 'no space' }]);
});
