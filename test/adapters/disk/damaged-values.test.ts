/** Damage in a value file affects only the records that it touches, and never their ballots. */
import { createHash } from 'node:crypto';
import fs, { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { Level } from 'level';
import {
  openLevelStore,
  openProvisionalStore,
  type LevelStoreOptions,
} from '../../../src/adapters/disk/level-store.js';
import { decodeRecord, encodeRecord } from '../../../src/adapters/disk/record-codec.js';
import { UnreplayableWrites } from '../../../src/adapters/disk/store-failures.js';
import { decodePointer } from '../../../src/adapters/disk/value-pointer.js';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';
import { replicationCodec } from '../../../src/adapters/wire/replication-codec.js';
import { encodeState, readState } from '../../../src/adapters/wire/state-codec.js';
import { headerOf, isDamaged } from '../../../src/core/register/damaged-record.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import { applyOwnerWrite } from '../../../src/core/register/owner-path.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { createFrameReplay } from '../../../src/node/replica/owner-path.js';
import type { Store } from '../../../src/ports/store.js';
import { ballotAt, plain, recordOf, TIME, windowOf } from '../../conformance/records.js';
import { list, read, scan, write } from '../../conformance/store-calls.js';
import { until } from '../../until.js';
import { openedNodeStore } from './opened-node-store.js';

const root = mkdtempSync(join(tmpdir(), 'fulcrum-damaged-values-'));
test.after.always(() => rmSync(root, { recursive: true, force: true }));

const noise = (seed: string) => new Uint8Array(createHash('shake128', { outputLength: 600 }).update(seed).digest());
const RECORDS: Record<string, ReplicaRecord> = {
  compressed: recordOf({ value: new Uint8Array(5_000).fill(7), window: windowOf(3) }, 1),
  expiring: { ...recordOf({ value: noise('a'), expiresAt: TIME + 9 }, 2), promised: ballotAt(8, 3) },
  'é/東': recordOf({ value: noise('b'), lww: true, blind: true, owner: null }, 3),
};
const KEYS = Object.keys(RECORDS);
const INTACT = KEYS.map((key) => plain(RECORDS[key]));

const open = (folder: string, options: Partial<LevelStoreOptions> = {}) => openLevelStore({ folder, ...options });
const filesIn = (folder: string) => readdirSync(folder).filter((name) => name.endsWith('.val'));
const firstFile = (folder: string) => join(folder, '000001.val');
const headerBytes = (record: ReplicaRecord) => Buffer.from(encodeRecord(headerOf(record)));
const damagedKeys = async (store: Store) =>
  (await read(store, KEYS)).flatMap((one, at) => (isDamaged(one) ? KEYS[at]! : []));
const putAll = (store: Store, keys = KEYS) =>
  write(
    store,
    keys.map((key) => ({ key, record: RECORDS[key]! })),
  );

function compacting() {
  const failures: unknown[] = [];
  const seen = { collections: 0, failures };
  const listener = {
    compacted: () => void (seen.collections += 1),
    failed: (error: unknown) => void failures.push(error),
  };
  return { seen, compaction: { listener, periodMs: 1 } };
}

async function using<T>(folder: string, options: Partial<LevelStoreOptions>, use: (store: Store) => Promise<T>) {
  const store = await open(folder, options);
  try {
    return await use(store);
  } finally {
    await store.close();
  }
}

async function inLevel<T>(folder: string, use: (level: Level<string, Buffer>) => Promise<T>): Promise<T> {
  const level = new Level<string, Buffer>(folder, { valueEncoding: 'buffer' });
  try {
    return await use(level);
  } finally {
    await level.close();
  }
}

async function filled(): Promise<string> {
  const folder = mkdtempSync(join(root, 'store-'));
  await using(folder, {}, putAll);
  return folder;
}

function flipIn(folder: string, key: string): void {
  const content = readFileSync(firstFile(folder));
  content[content.indexOf(RECORDS[key]!.state!.value!) + 100]! ^= 4;
  writeFileSync(firstFile(folder), content);
}

test.serial(
  'a flipped bit anywhere in a value file leaves each record exact, or damaged with its exact header',
  async (t) => {
    const folder = await filled();
    const content = readFileSync(firstFile(folder));
    const file = fs.openSync(firstFile(folder), 'r+');
    let damaged = 0;
    await using(folder, {}, async (store) => {
      for (const [at, byte] of content.entries()) {
        fs.writeSync(file, Uint8Array.of(byte ^ (1 << (at % 8))), 0, 1, at);
        const found = await read(store, KEYS);
        fs.writeSync(file, Uint8Array.of(byte), 0, 1, at);
        t.true(found.filter(isDamaged).length <= 1);
        for (const [index, record] of found.entries()) {
          const expected = RECORDS[KEYS[index]!]!;
          damaged += Number(isDamaged(record));
          t.true(
            Buffer.from(encodeRecord(record!)).equals(
              isDamaged(record) ? headerBytes(expected) : encodeRecord(expected),
            ),
          );
        }
      }
    });
    fs.closeSync(file);
    // A changed offset in compressed data can produce the same bytes.
    t.true(damaged > 0.8 * content.length);
  },
);

test.serial('scans and key lists include a damaged record', async (t) => {
  const folder = await filled();
  flipIn(folder, 'expiring');
  await using(folder, {}, async (store) => {
    t.deepEqual((await list(store)).keys, KEYS);
    t.deepEqual(
      (await scan(store)).entries.map(({ record }) => isDamaged(record)),
      [false, true, false],
    );
  });
});

test.serial('a damaged state has no content to read, and no peer or backup accepts it', (t) => {
  const header = headerOf(RECORDS['expiring']!);
  t.throws(() => header.state!.value);
  t.throws(() => header.state!.window);
  t.throws(() => encodeState(header.state!));
  t.throws(() => decodeRecord(encodeRecord(header)), { instanceOf: CodecError });
  const encoded = encodeState(RECORDS['expiring']!.state!);
  t.throws(() => readState(encoded.with(1, encoded[1]! | 128)), { instanceOf: CodecError });
});

test.serial('a store opens with a missing or truncated value file, and reports the possible damage', async (t) => {
  const folder = await filled();
  t.false(await using(folder, {}, async (store) => store.mayBeDamaged));
  truncateSync(firstFile(folder), readFileSync(firstFile(folder)).length - 1);
  t.deepEqual(await using(folder, {}, async (store) => [store.mayBeDamaged, await damagedKeys(store)]), [
    true,
    ['é/東'],
  ]);
  rmSync(firstFile(folder));
  t.deepEqual(await using(folder, {}, async (store) => [store.mayBeDamaged, await damagedKeys(store)]), [true, KEYS]);
});

test.serial('a value file that is put back restores its records, with the promises made in the meantime', async (t) => {
  const folder = await filled();
  const content = readFileSync(firstFile(folder));
  rmSync(firstFile(folder));
  const { seen, compaction } = compacting();
  const promised = ballotAt(50);
  await using(folder, { compaction }, async (store) => {
    await write(
      store,
      (await read(store, KEYS)).map((record, at) => ({ key: KEYS[at]!, record: { ...record!, promised } })),
    );
    await until(() => seen.collections > 0);
  });
  writeFileSync(firstFile(folder), content);
  const expected = KEYS.map((key) => plain({ ...RECORDS[key]!, promised }));
  t.deepEqual((await using(folder, {}, (store) => read(store, KEYS))).map(plain), expected);
});

test.serial('a changed pointer, or the pointer of another key, is an error', async (t) => {
  const folder = await filled();
  const pointer = await inLevel(folder, (level) => level.get('rexpiring'));
  const changed = Array.from(pointer, (byte, at) => Buffer.from(pointer.with(at, byte ^ (1 << (at % 8)))));
  await inLevel(folder, (level) => level.put('rother', pointer));
  await using(folder, {}, (store) => t.throwsAsync(read(store, ['other']), { instanceOf: CodecError }));
  t.truthy(decodePointer('expiring', pointer));
  for (const bytes of changed) t.throws(() => decodePointer('expiring', bytes), { instanceOf: CodecError });
});

test.serial('one failed read is damage only in a running store; other errors fail the call', async (t) => {
  const { readSync } = fs;
  t.teardown(() => (Object.assign(fs, { readSync }), syncBuiltinESMExports()));
  const folders = [await filled(), await filled()] as const;
  const valueFiles = folders.map((folder) => fs.statSync(firstFile(folder)).ino);
  const provisional = await openProvisionalStore({ folder: folders[0] });
  const running = await open(folders[1]);
  const failWith = (code: string) => {
    fs.readSync = ((fd: number, ...rest: [Buffer, number, number, number]) => {
      if (!valueFiles.includes(fs.fstatSync(fd).ino)) return readSync(fd, ...rest);
      throw Object.assign(new Error(code), { code });
    }) as typeof readSync;
    syncBuiltinESMExports();
  };
  failWith('EIO');
  t.true(isDamaged((await read(running, ['expiring']))[0]));
  await t.throwsAsync(read(provisional, ['expiring']), { message: /could not be read: EIO/ });
  failWith('ENOMEM');
  await t.throwsAsync(read(running, ['expiring']), { message: /could not be read/ });
  Object.assign(fs, { readSync });
  syncBuiltinESMExports();
  for (const store of [provisional, running]) await store.close();
});

test.serial(
  'without a peer, a logged write on a missing record stops the start until the loss is accepted',
  async (t) => {
    const [live, folder] = [mkdtempSync(join(root, 'live-')), mkdtempSync(join(root, 'killed-'))];
    const start = (at: string, isOnlyCopy = true) =>
      openedNodeStore(at, { frames: createFrameReplay(replicationCodec), isOnlyCopy });
    const [key, parent] = ['compressed', RECORDS['compressed']!];
    const first = await start(live);
    await putAll(first);
    await first.close();
    const put = { kind: 'put', value: noise('new'), encoding: 'bytes', ttlMs: 0, expect: null } as const;
    const [operation, context] = [
      makeOperation(ballotAt(60), 'consensus', put),
      { now: TIME, windowSize: 8, lifetime: 1e6 },
    ];
    const { record } = applyOwnerWrite(parent, operation, context)!;
    const bytes = replicationCodec.pack({
      context,
      messages: [{ kind: 'ownerWrite', key, parent: parent.accepted, operation }],
    });
    const second = await start(live);
    await new Promise((done) =>
      second.write({ frames: [{ bytes, changes: [{ key, record }] }], records: [], metadata: [] }, done),
    );
    cpSync(live, folder, { recursive: true });
    await second.close();

    const file = firstFile(join(folder, 'store'));
    const content = readFileSync(file);
    rmSync(file);
    await t.throwsAsync(start(folder), { instanceOf: UnreplayableWrites, message: /"compressed".*accept-loss/ });
    const readAfter = async (prepare: (copy: string) => void, isOnlyCopy?: boolean) => {
      const copy = mkdtempSync(join(root, 'copy-'));
      cpSync(folder, copy, { recursive: true });
      prepare(copy);
      const store = await start(copy, isOnlyCopy);
      const [found] = await read(store, [key]);
      await store.close();
      return Buffer.from(encodeRecord(found!));
    };
    t.deepEqual(
      await readAfter((copy) => writeFileSync(firstFile(join(copy, 'store')), content)),
      Buffer.from(encodeRecord(record)),
    );
    t.deepEqual(await readAfter((copy) => writeFileSync(join(copy, 'accept-loss'), '')), headerBytes(record));
    t.deepEqual(await readAfter(() => undefined, false), headerBytes(record));
  },
);

test.serial('the collector keeps a damaged file until its damaged records are replaced', async (t) => {
  const folder = await filled();
  flipIn(folder, 'expiring');
  const { seen, compaction } = compacting();
  await using(folder, { compaction }, async (store) => {
    await putAll(store, ['compressed']);
    await until(() => seen.collections > 0);
    t.true(filesIn(folder).includes('000001.val'));
    t.deepEqual(await damagedKeys(store), ['expiring']);
    await putAll(store, ['expiring']);
    await until(() => !filesIn(folder).includes('000001.val'));
    t.deepEqual((await read(store, KEYS)).map(plain), INTACT);
  });
  t.deepEqual(seen.failures, []);
});
