/** A file that stays unreadable on a working disk is damage. Any other read error is waited out, and loses nothing. */
import fs, { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { markDamaged, readDamageMarker } from '../../../src/adapters/disk/data-folder.js';
import { PERSISTENT_AFTER_MS } from '../../../src/adapters/disk/disk-outage.js';
import { ReopeningStore } from '../../../src/adapters/disk/reopening-store.js';
import { DamagedStore, damagedStore, readFailure } from '../../../src/adapters/disk/store-failures.js';
import { numberedFiles, readDamagedFile } from '../../../src/adapters/salvage/damaged-file.js';
import { openStoreOrAwaitPeers } from '../../../src/bin/node-process/damaged-store-guard.js';
import { isDamaged } from '../../../src/core/register/damaged-record.js';
import type { Store } from '../../../src/ports/store.js';
import { Seeded } from '../../chaos/support/seeded.js';
import { textRecord } from '../../conformance/records.js';
import { read, write } from '../../conformance/store-calls.js';
import { SEED } from '../../property-testing.js';
import { guardOptions } from './guard-options.js';
import { filesOf, start, storeFiles, writeFixture, wrongKeys } from './start-fixture.js';
import { systemError } from './system-error.js';

/** The tests run at the same time, each with its own paths. */
const faults: { readonly path: RegExp; readonly errno: string; times: number }[] = [];

function check(syscall: string, path: unknown): void {
  const fault = faults.find((one) => one.times > 0 && one.path.test(String(path)));
  if (fault === undefined) return;
  fault.times -= 1;
  throw systemError(fault.errno, syscall);
}

const { openSync } = fs;
fs.openSync = (...given) => (
  typeof given[1] === 'number' && given[1] !== 0 && check('open', given[0]),
  openSync(...given)
);
const SYSCALLS = { open: 'open', readFile: 'open', writeFile: 'write', stat: 'stat', readdir: 'scandir' };
for (const [name, syscall] of Object.entries(SYSCALLS)) {
  const real = fs.promises[name as 'open'] as (...given: unknown[]) => Promise<unknown>;
  Object.assign(fs.promises, { [name]: async (...given: unknown[]) => (check(syscall, given[0]), real(...given)) });
}
syncBuiltinESMExports();

const root = mkdtempSync(join(tmpdir(), 'fulcrum-unreadable-'));
test.before(() => writeFixture(join(root, 'fixture')));
test.after.always(() => rmSync(root, { recursive: true, force: true }));

function copyOfFixture(): string {
  const folder = mkdtempSync(join(root, 'node-'));
  cpSync(join(root, 'fixture'), folder, { recursive: true });
  return folder;
}

function fail(folder: string, file: string, errno: string, times = Infinity) {
  faults.push({ path: new RegExp(`^${folder}/${file}$`), errno, times });
  return faults.at(-1)!;
}

/** Starts the only node of a cluster. Each pause takes a third of the time after which an error counts as persistent. */
function guardedStart(folder: string, onPause = (_count: number): void => undefined, signal?: AbortSignal) {
  let pauses = 0;
  const clock = {
    monotonicMs: () => (pauses * PERSISTENT_AFTER_MS) / 3,
    setTimer: (_ms: number, fire: () => void) => (
      onPause((pauses += 1)),
      setImmediate(fire),
      { cancel: () => undefined }
    ),
  };
  const options = { ...guardOptions(folder, { n1: [] }), clock, ...(signal && { signal }) };
  return openStoreOrAwaitPeers((given) => start(folder, given), options) as ReturnType<typeof start>;
}

/** One bad sector can make these unreadable, while the disk otherwise works. */
const SINGLE_FILES = { 'the manifest': 'store/MANIFEST-\\d+', "LevelDB's log": 'store/\\d+\\.log' };
const OUTAGES = {
  'every table': 'store/\\d+\\.ldb',
  'every value file': 'store/\\d+\\.val',
  'the write-ahead log': 'log/\\d+\\.log',
  'the list of tables': 'store',
  'every file': '.*',
  'the manifest and all writes': '(store/MANIFEST-\\d+|disk-probe)',
};

for (const [index, [title, file]] of Object.entries({ ...SINGLE_FILES, ...OUTAGES }).entries())
  test(`a start resumes with all data after repeated errors for ${title}`, async (t) => {
    const random = new Seeded(SEED * 100 + index);
    const folder = copyOfFixture();
    for (const pausesMax of [1, 2, title in OUTAGES ? 5 + random.below(5) : 3]) {
      const errno = random.pick(['EIO', 'ENODATA', 'ESTALE', 'ETIMEDOUT', ...(pausesMax <= 3 ? ['EBADMSG'] : [])]);
      const fault = fail(folder, file, errno);
      const store = await guardedStart(folder, (pauses) => {
        if (pauses === pausesMax) fault.times = 0;
      });
      t.deepEqual([fault.times, store.mayBeDamaged], [0, false], `${errno} for ${pausesMax} pauses`);
      await store.close();
    }
    t.deepEqual(await wrongKeys(folder), []);
  });

const DAMAGE = [
  ...Object.entries(SINGLE_FILES).map(([title, file]) => ({ title, file, errno: 'EIO' })),
  ...(['every table', 'the write-ahead log', 'the list of tables'] as const).map((title) => ({
    title,
    file: OUTAGES[title],
    errno: 'EBADMSG',
  })),
];

for (const { title, file, errno } of DAMAGE)
  test(`a start that always gets ${errno} for ${title} reports damage, and changes nothing`, async (t) => {
    const folder = copyOfFixture();
    const before = filesOf(join(folder, 'store'));
    const fault = fail(folder, file, errno);
    await t.throwsAsync(guardedStart(folder), { message: new RegExp(`is damaged: ${errno}.*fulcrum salvage`) });
    fault.times = 0;
    t.deepEqual(filesOf(join(folder, 'store')), before);
    t.deepEqual(await wrongKeys(folder), []);
  });

test('a wrong checksum is damage as soon as an outage has ended', async (t) => {
  const folder = copyOfFixture();
  const table = storeFiles(folder, '.ldb')[0]!;
  fs.writeFileSync(table, readFileSync(table).fill(1, 10, 20));
  const fault = fail(folder, '.*', 'EIO');
  const heal = (pauses: number): void => (t.is(pauses, 1), void (fault.times = 0));
  await t.throwsAsync(guardedStart(folder, heal), { message: /is damaged: corruption/ });
});

test('neither a lost server nor a stop during the wait is damage', async (t) => {
  const [stale, stopped, stop] = [copyOfFixture(), copyOfFixture(), new AbortController()];
  fail(stale, SINGLE_FILES['the manifest'], 'ESTALE');
  fail(stopped, SINGLE_FILES['the manifest'], 'EIO');
  await t.throwsAsync(guardedStart(stale), { message: /cannot be opened: ESTALE/ });
  await t.throwsAsync(
    guardedStart(stopped, () => stop.abort(), stop.signal),
    { message: /keeps its data/ },
  );
});

test('the marker of an earlier release counts only if it records more than a failed read', async (t) => {
  const folder = mkdtempSync(join(root, 'node-'));
  const counts = async (text: string): Promise<boolean> => (
    markDamaged(folder, text),
    (await readDamageMarker(folder)) !== undefined
  );
  const textOf = (cause: Error): string => damagedStore(folder, cause).message;
  for (const errno of ['EIO', 'EBADMSG']) t.false(await counts(textOf(systemError(errno, 'read'))));
  t.false(await counts(textOf(new Error('IO error: 000005.ldb: Input/output error'))));
  t.false(await counts('The store is damaged: 000005.ldb has an unreadable sector.'));
  t.true(await counts(textOf(new Error('IO error: 000005.ldb: No such file or directory'))));
  t.true(await counts(textOf(new Error('corruption: 000005.ldb does not match its checksums'))));
  t.true(await counts(''));
});

test('a value file with a damaged inode damages only its own records', async (t) => {
  const folder = mkdtempSync(join(root, 'node-'));
  for (const key of ['first', 'second']) {
    const store = await start(folder);
    await write(store, [{ key, record: textRecord(key.repeat(200)) }]);
    await store.close();
  }
  fail(folder, 'store/000001\\.val', 'EBADMSG');
  const store = await guardedStart(folder);
  t.teardown(() => store.close());
  t.true(store.mayBeDamaged);
  t.deepEqual((await read(store, ['first', 'second'])).map(isDamaged), [true, false]);
});

test('a running store stops if LevelDB keeps failing a read, or misses a table', async (t) => {
  const readAfter = (failures: number, text: string) => {
    const failure = readFailure('store', new Error(`IO error: store/000005.ldb: ${text}`));
    let reads = 0;
    const flaky: Store['read'] = (_keys, done) => done(reads++ < failures ? failure : null, []);
    const reopen = (): Promise<Store> => Promise.reject(new Error('a read must not reopen the store'));
    return read(new ReopeningStore({ read: flaky } as Store, { folder: 'store', reopen }), []);
  };
  await Promise.all([
    t.notThrowsAsync(readAfter(3, 'Input/output error')),
    t.throwsAsync(readAfter(Infinity, 'Input/output error'), { instanceOf: DamagedStore }),
    t.throwsAsync(readAfter(1, 'Stale file handle'), { instanceOf: DamagedStore }),
    t.throwsAsync(readAfter(1, 'No such file or directory'), { instanceOf: DamagedStore }),
  ]);
});

test('salvage skips a file or folder with a damaged inode, but not one that fails once', async (t) => {
  const [damaged, flaky] = [copyOfFixture(), copyOfFixture()];
  const [lost, kept] = [storeFiles(damaged, '.val')[0]!, storeFiles(flaky, '.val')[0]!];
  fail(damaged, '(log|store/.*)', 'EBADMSG');
  fail(flaky, 'store/.*', 'EBADMSG', 1);
  fail(flaky, 'log', 'EIO', 1);
  const listed = [damaged, flaky].map(async (folder) => (await numberedFiles(join(folder, 'log'), /log/)).length > 0);
  t.deepEqual(await Promise.all([readDamagedFile(lost), readDamagedFile(kept), ...listed]), [
    { bytes: Buffer.alloc(0), hasBadPages: true },
    { bytes: readFileSync(kept), hasBadPages: false },
    false,
    true,
  ]);
});
