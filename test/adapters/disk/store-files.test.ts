/** The scrub's check of an open store's files. */
import { randomBytes } from 'node:crypto';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { openLevelStore } from '../../../src/adapters/disk/level-store.js';
import type { Store } from '../../../src/ports/store.js';
import { plain, recordOf } from '../../conformance/records.js';
import { read, write } from '../../conformance/store-calls.js';

const RECORDS = Array.from({ length: 20 }, (_, index) => ({
  key: `k${index}\n 99:1[`,
  record: recordOf({ value: new Uint8Array(randomBytes(index % 2 === 0 ? 600 : 400)) }, index + 1),
}));
const KEYS = RECORDS.map(({ key }) => key);

const check = (store: Store, name: string) => promisify(store.files!.check.bind(store.files))(name);

function open(folder: string): Promise<Store> {
  const listener = { compacted: () => undefined, failed: () => undefined };
  const compaction = { listener, periodMs: 5 };
  return openLevelStore({ folder, compaction });
}

/** Returns an open store with one table and one value file. */
async function filled(t: ExecutionContext) {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-store-files-'));
  const first = await open(folder);
  await write(first, RECORDS);
  await first.close();
  const store = await open(folder);
  // The store's timers do not keep a process alive. In a node, the servers do.
  const keepAlive = setInterval(() => undefined, 1_000);
  t.teardown(async () => {
    clearInterval(keepAlive);
    await store.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const [table = '', ...others] = store.files!.list();
  t.deepEqual(others, ['000001.val']);
  return { folder, store, table };
}

test('a flipped bit in any block of a live table is damage', async (t) => {
  const { folder, store, table } = await filled(t);
  const content = readFileSync(join(folder, table));
  t.deepEqual(await check(store, table), { bytes: content.length });
  // The last 48 bytes are the footer, which has unused padding.
  for (let at = 0; at < content.length - 48; at += 97) {
    writeFileSync(join(folder, table), content.with(at, content[at]! ^ 1), { flag: 'r+' });
    t.is((await check(store, table)).damage, `${table} does not match its checksums`, `byte ${at}`);
  }
});

test('a missing table is damage only while LevelDB uses it, and another read error is none', async (t) => {
  const { folder, store, table } = await filled(t);
  t.deepEqual(await check(store, '000099.ldb'), { bytes: 0 });
  t.deepEqual(await check(store, '000099.val'), { bytes: 0 });
  rmSync(join(folder, table));
  t.is((await check(store, table)).damage, `${table} is missing`);
  mkdirSync(join(folder, table));
  const error = await t.throwsAsync(check(store, table), { message: /EISDIR/ });
  t.false(store.files!.isDamage(error));
});

const MISHAPS: Record<string, (file: string) => void> = {
  deleted: (file) => rmSync(file),
  'replaced by a copy': (file) => {
    copyFileSync(file, `${file}.new`);
    renameSync(`${file}.new`, file);
  },
};

for (const [title, mishap] of Object.entries(MISHAPS))
  test(`a value file that was ${title} while it is open is written again`, async (t) => {
    const { folder, store } = await filled(t);
    t.deepEqual(await check(store, '000001.val'), { bytes: 0 });
    mishap(join(folder, '000001.val'));
    const checks = await Promise.all([check(store, '000001.val'), check(store, '000001.val')]);
    t.true(checks.some(({ wasRewritten }) => wasRewritten));
    await store.close();
    const again = await open(folder);
    const records = await read(again, KEYS);
    await again.close();
    t.false(again.mayBeDamaged);
    t.deepEqual(
      records.map(plain),
      RECORDS.map(({ record }) => plain(record)),
    );
  });

test('a check fails if the store closes before the rewrite', async (t) => {
  const { folder, store } = await filled(t);
  rmSync(join(folder, '000001.val'));
  await Promise.all([t.throwsAsync(check(store, '000001.val')), store.close()]);
});
