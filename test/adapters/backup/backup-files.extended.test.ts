import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { generateBackupFiles, readBackup, type BackupReadResult } from '../../../src/adapters/backup/backup-files.js';
import { readBackupFiles, saveBackup } from '../../../src/adapters/backup/backup-folder.js';
import { MANIFEST_FILE } from '../../../src/adapters/backup/manifest.js';
import type { BackupEntry, BackupFile } from '../../../src/adapters/backup/part-files.js';
import { fromTar, toTar } from '../../../src/adapters/backup/tar.js';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';
import { fc } from '../../property-testing.js';

/** A small part size, so that each backup part file holds about ten records. */
const PART_BYTES = 300;
const ENTRIES = Array.from({ length: 100 }, (_, index) => entry(index));

function entry(index: number, text = 'record'): BackupEntry {
  return { key: `key-${String(index).padStart(4, '0')}`, record: Buffer.from(`${text} ${index}`.padEnd(20, '.')) };
}

const CLUSTER = { cluster: 'shop', clock: () => 5, hasIdempotencyRecords: () => true, missing: new Set<string>() };

async function* pagesOf(entries: readonly BackupEntry[]): AsyncGenerator<readonly BackupEntry[]> {
  for (let at = 0; at < entries.length; at += 7) yield await Promise.resolve(entries.slice(at, at + 7));
}

function backup(entries: readonly BackupEntry[] = ENTRIES): AsyncGenerator<BackupFile> {
  return generateBackupFiles({ ...CLUSTER, entries: pagesOf(entries) }, PART_BYTES);
}

async function* given(files: readonly BackupFile[]): AsyncGenerator<BackupFile> {
  for (const file of files) yield await Promise.resolve(file);
}

async function read(files: AsyncIterable<BackupFile>): Promise<BackupReadResult & { entries: BackupEntry[] }> {
  const entries: BackupEntry[] = [];
  const found = await readBackup(files, async (some) => void entries.push(...(await Promise.resolve(some))));
  return { ...found, entries: entries.map(({ key, record }) => ({ key, record: Buffer.from(record) })) };
}

async function folderOf(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-backup-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

async function allOf<T>(some: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const one of some) all.push(one);
  return all;
}

const namesOf = (files: readonly BackupFile[]): string[] => files.map(({ name }) => name);

test('a backup round-trips through a folder and through a chunked tar stream', async (t) => {
  const folder = await folderOf(t);
  await saveBackup(folder, backup());
  async function* stream(): AsyncGenerator<Uint8Array> {
    for await (const bytes of toTar(backup()))
      for (let at = 0; at < bytes.length; at += 100) yield bytes.subarray(at, at + 100);
  }
  for (const files of [readBackupFiles(folder), fromTar(stream())]) {
    const { manifest, problems, entries } = await read(files);
    t.deepEqual(problems, []);
    t.deepEqual(entries, ENTRIES);
    t.like(manifest, { cluster: 'shop', keys: 100, clock: 5 });
    t.true(manifest.parts.length > 3);
  }
});

test('a flipped bit at any offset is detected, and the damaged file is named', async (t) => {
  const files = await allOf(backup(ENTRIES.slice(0, 30)));
  for (const [index, { name, bytes }] of files.entries()) {
    for (let at = 0; at < bytes.length; at += 1) {
      const flipped = Buffer.from(bytes);
      flipped[at]! ^= 1 << (at % 8);
      const reading = read(given(files.with(index, { name, bytes: flipped })));
      if (name === MANIFEST_FILE) await t.throwsAsync(reading, { instanceOf: CodecError, message: /backup\.json/ });
      else t.regex((await reading).problems.join('\n'), new RegExp(`^${name} is damaged: \\d+ keys from "key-.*"$`));
    }
  }
});

test('truncated, missing and foreign part files are reported, and a truncated backup is rejected', async (t) => {
  const files = await allOf(backup());
  const [first, second] = files as [BackupFile, BackupFile];
  const cut = { ...first, bytes: first.bytes.subarray(0, -1) };
  t.regex((await read(given(files.with(0, cut)))).problems.join(), new RegExp(`^${first.name} is damaged`));
  t.regex((await read(given(files.toSpliced(1, 1)))).problems.join(), new RegExp(`^${second.name} is missing`));
  const [other] = await allOf(backup([entry(0, 'other')]));
  t.deepEqual((await read(given([other!, ...files]))).problems, [`${other!.name} belongs to another backup`]);
  await t.throwsAsync(read(given(files.slice(0, -1))), { instanceOf: CodecError, message: /backup is truncated/ });

  const tar = Buffer.concat(await allOf(toTar(given(files))));
  for (const length of [100, 5_000, tar.length - 1_100]) {
    async function* begun(): AsyncGenerator<Uint8Array> {
      yield await Promise.resolve(tar.subarray(0, length));
    }
    await t.throwsAsync(read(fromTar(begun())), { instanceOf: CodecError, message: /backup is truncated/ });
  }
});

test('updating, adding or deleting a key changes at most two part files', async (t) => {
  const before = new Set(namesOf(await allOf(backup())));
  const changes: readonly (readonly BackupEntry[])[] = [
    ENTRIES.with(50, entry(50, 'newer')),
    ENTRIES.toSpliced(50, 1),
    ENTRIES.toSpliced(50, 0, { key: 'key-0049-and-more', record: Buffer.from('added') }),
  ];
  for (const entries of changes) {
    const after = namesOf(await allOf(backup(entries))).filter((name) => name !== MANIFEST_FILE);
    const written = after.filter((name) => !before.has(name));
    t.true(written.length >= 1 && written.length <= 2, `${written.length} of ${after.length}`);
  }
});

test('a repeated backup writes only new or damaged part files and deletes unreferenced ones', async (t) => {
  const folder = await folderOf(t);
  const first = await saveBackup(folder, backup());
  t.deepEqual(await saveBackup(folder, backup()), { parts: 0, bytes: 0 });

  async function* brokenOff(): AsyncGenerator<BackupFile> {
    for await (const file of backup(ENTRIES.map((_, index) => entry(index, 'later')))) {
      if (file.name === MANIFEST_FILE) throw new Error('the cluster is gone');
      yield file;
    }
  }
  await t.throwsAsync(saveBackup(folder, brokenOff()), { message: 'the cluster is gone' });
  t.deepEqual((await read(readBackupFiles(folder))).entries, ENTRIES, 'the previous backup is intact');

  const [part] = (await readdir(folder)).filter((name) => name !== MANIFEST_FILE);
  const names = namesOf(await allOf(readBackupFiles(folder)));
  const damaged = names.includes(part!) ? part! : names[0]!;
  await writeFile(join(folder, damaged), (await readFile(join(folder, damaged))).subarray(1));
  t.is((await saveBackup(folder, backup())).parts, 1);
  t.deepEqual((await read(readBackupFiles(folder))).problems, []);
  t.is((await readdir(folder)).length, first.parts + 1, 'parts that no manifest names are gone');
});

test('without the lock, a backup that another one overtakes either fails or is complete', async (t) => {
  const version = fc
    .uniqueArray(fc.nat(29), { maxLength: 4 })
    .map((changed) => ENTRIES.slice(0, 30).map((one, index) => (changed.includes(index) ? entry(index, 'new') : one)));
  const outcomes = new Set<boolean>();
  const overtaken = fc.property(version, version, version, fc.nat(), async (old, slow, fast, position) => {
    const folder = await folderOf(t);
    await saveBackup(folder, backup(old));
    const files = await allOf(backup(slow));
    async function* interrupted(): AsyncGenerator<BackupFile> {
      for (const [index, file] of files.entries()) {
        if (index === position % files.length) await saveBackup(folder, backup(fast));
        yield file;
      }
    }
    const isSaved = await saveBackup(folder, interrupted()).then(Boolean, () => false);
    outcomes.add(isSaved);
    t.like(await read(readBackupFiles(folder)), { problems: [] });
    t.deepEqual((await read(readBackupFiles(folder))).entries, isSaved ? slow : fast);
  });
  await fc.assert(overtaken, { numRuns: 20 });
  t.is(outcomes.size, 2);
});

test('a backup that is replaced while it is read is not reported as damaged', async (t) => {
  const folder = await folderOf(t);
  await saveBackup(folder, backup());
  const reading = readBackupFiles(folder);
  await reading.next();
  await saveBackup(folder, backup([entry(0, 'later')]));
  await t.throwsAsync(read(reading), { code: 'UNAVAILABLE', message: /replaced while it was read/ });
});

test('a backup deletes the temporary files of a killed one, and no file of the user', async (t) => {
  const folder = await folderOf(t);
  for (const name of [`${MANIFEST_FILE}.17.tmp`, `${'0'.repeat(64)}.part.5.tmp`, 'notes.5.tmp'])
    await writeFile(join(folder, name), '');
  await saveBackup(folder, backup([]));
  t.deepEqual((await readdir(folder)).sort(), [MANIFEST_FILE, 'notes.5.tmp']);
});

test('overriding parts win in any file order, are verified, and alone raise the format', async (t) => {
  const filesWith = (changes: readonly BackupEntry[]): Promise<BackupFile[]> => {
    const contents = { ...CLUSTER, entries: pagesOf(ENTRIES) };
    return allOf(generateBackupFiles({ ...contents, overrides: pagesOf(changes) }, PART_BYTES));
  };
  t.like((await read(given(await filesWith([])))).manifest, { format: 1, overrides: undefined });

  const rounds = ['second', 'third'].flatMap((text) => ENTRIES.map((_, index) => entry(index + 50, text)));
  const changes = [...rounds, entry(3, 'brief'), { ...entry(3), record: Buffer.alloc(0) }];
  const latest = (entries: readonly BackupEntry[]) =>
    Object.fromEntries(entries.map(({ key, record }) => [key, record]));
  const files = await filesWith(changes);
  for (const order of [files, files.toReversed(), files.toSorted((a, b) => a.name.localeCompare(b.name))]) {
    const { manifest, problems, entries } = await read(given(order));
    t.deepEqual([manifest.format, manifest.keys, problems], [2, 100, []]);
    t.deepEqual(latest(entries), latest([...ENTRIES, ...changes]));
  }
  t.regex((await read(given(files.toSpliced(-2, 1)))).problems.join(), /is missing/);
});
