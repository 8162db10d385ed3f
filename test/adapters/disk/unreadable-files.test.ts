/** A file that stays unreadable is damage. A read that fails once is repeated, and loses nothing. */
import fs, { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { ReopeningStore } from '../../../src/adapters/disk/reopening-store.js';
import { DamagedStore, openWithRereads, readFailure } from '../../../src/adapters/disk/store-failures.js';
import { numberedFiles, readDamagedFile } from '../../../src/adapters/salvage/damaged-file.js';
import { isDamaged } from '../../../src/core/register/damaged-record.js';
import type { Store } from '../../../src/ports/store.js';
import { textRecord } from '../../conformance/records.js';
import { read, write } from '../../conformance/store-calls.js';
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
for (const [name, syscall] of Object.entries({ open: 'open', readFile: 'open', stat: 'stat', readdir: 'scandir' })) {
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

const FILES = {
  'a table': 'store/\\d+\\.ldb',
  'the manifest': 'store/MANIFEST-\\d+',
  "LevelDB's log": 'store/\\d+\\.log',
  'the write-ahead log': 'log/\\d+\\.log',
  'the list of tables': 'store',
};

for (const [title, file] of Object.entries(FILES)) {
  for (const errno of ['EIO', 'EBADMSG'])
    test(`a start that always gets ${errno} for ${title} reports damage, and changes nothing`, async (t) => {
      const folder = copyOfFixture();
      const before = filesOf(join(folder, 'store'));
      const fault = fail(folder, file, errno);
      const refusal = { instanceOf: DamagedStore, message: new RegExp(`is damaged: ${errno}`) };
      await t.throwsAsync(
        openWithRereads(folder, () => start(folder)),
        refusal,
      );
      fault.times = 0;
      t.deepEqual(filesOf(join(folder, 'store')), before);
      t.deepEqual(await wrongKeys(folder), []);
    });

  test(`a start reads ${title} again after two errors`, async (t) => {
    const folder = copyOfFixture();
    const fault = fail(folder, file, 'EIO', 2);
    t.deepEqual([await openWithRereads(folder, () => wrongKeys(folder)), fault.times], [[], 0]);
  });
}

test('a lost server is no damage', async (t) => {
  const folder = copyOfFixture();
  fail(folder, FILES['a table'], 'ESTALE');
  t.false((await t.throwsAsync(openWithRereads(folder, () => start(folder)))) instanceof DamagedStore);
});

test('a value file with a damaged inode damages only its own records', async (t) => {
  const folder = mkdtempSync(join(root, 'node-'));
  const options = { recordHeaders: () => true };
  for (const key of ['first', 'second']) {
    const store = await start(folder, options);
    await write(store, [{ key, record: textRecord(key.repeat(200)) }]);
    await store.close();
  }
  fail(folder, 'store/000001\\.val', 'EBADMSG');
  const store = await openWithRereads(folder, () => start(folder, options));
  t.teardown(() => store.close());
  t.true(store.mayBeDamaged);
  t.deepEqual((await read(store, ['first', 'second'])).map(isDamaged), [true, false]);
});

test('a running store reports damage if LevelDB keeps failing a read, or misses a table', async (t) => {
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
