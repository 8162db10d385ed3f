import { cp, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { openLevelStore } from '../../../src/adapters/disk/level-store.js';
import { FulcrumError } from '../../../src/core/errors.js';
import type { FrameReplay, StoreBatch, StoreChange } from '../../../src/ports/store.js';
import { ballotAt, recordOf, textOf, textRecord } from '../../conformance/records.js';
import { expiring, list, metadata, read, write } from '../../conformance/store-calls.js';
import { openedNodeStore } from './opened-node-store.js';

async function newFolder(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-log-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

/** Simulates a power failure by copying the folder of an open, idle store. */
async function afterPowerCut(t: ExecutionContext, folder: string): Promise<string> {
  const copy = await newFolder(t);
  await cp(folder, copy, { recursive: true });
  return copy;
}

const firstSegment = (folder: string): string => join(folder, 'log', '001.log');

test('acknowledged writes survive a power failure, and a clean shutdown leaves nothing to replay', async (t) => {
  const folder = await newFolder(t);
  const store = await openedNodeStore(folder);
  for (const text of ['one', 'two']) await write(store, [{ key: 'k', record: textRecord(text) }]);
  await write(store, [{ key: 'gone', record: textRecord('gone') }]);
  await write(store, [{ key: 'gone', record: null }], [{ space: 'conflict', name: 'n', bytes: new Uint8Array([7]) }]);
  const again = await openedNodeStore(await afterPowerCut(t, folder));
  t.is(again.position, 4);
  t.deepEqual((await read(again, ['k', 'gone'])).map(textOf), ['two', undefined]);
  t.deepEqual(
    (await metadata(again)).map(({ name }) => name),
    ['n'],
  );
  t.deepEqual((await list(again)).keys, ['k']);
  await again.close();
  await store.close();
  const behind = await openLevelStore({ folder: join(folder, 'store') });
  t.is(textOf((await read(behind, ['k']))[0]), 'two');
  await behind.close();
});

test('a torn last WAL entry is discarded, but damage to an earlier entry is reported', async (t) => {
  const folder = await newFolder(t);
  const store = await openedNodeStore(folder);
  for (const text of ['first', 'second', 'last']) await write(store, [{ key: text, record: textRecord(text) }]);
  const damagedAt = async (text: string): Promise<string> => {
    const copy = await afterPowerCut(t, folder);
    const content = await readFile(firstSegment(copy));
    content[content.indexOf(text)]! ^= 1;
    await writeFile(firstSegment(copy), content);
    return copy;
  };
  const torn = await openedNodeStore(await damagedAt('last'));
  t.deepEqual((await read(torn, ['second', 'last'])).map(textOf), ['second', undefined]);
  await write(torn, [{ key: 'last', record: textRecord('again') }]);
  t.is(torn.position, 3);
  await torn.close();
  const error = await t.throwsAsync(openedNodeStore(await damagedAt('second')), { instanceOf: FulcrumError });
  t.regex(error.message, /is damaged: .*entry 2 of the log is wrong.*nothing in it was changed/);
  await store.close();
});

test('a folder that has lost its WAL or its LevelDB store is rejected', async (t) => {
  const folder = await newFolder(t);
  const store = await openedNodeStore(folder);
  await write(store, [{ key: 'k', record: textRecord('v') }]);
  await store.close();
  const damaged = { instanceOf: FulcrumError, message: /is damaged: .*nothing in it was changed/ };
  for (const part of ['log', 'store']) {
    const copy = await afterPowerCut(t, folder);
    await rm(join(copy, part), { recursive: true });
    await t.throwsAsync(openedNodeStore(copy), damaged);
  }
});

test('a store from a release without a WAL is migrated and logged once', async (t) => {
  const folder = await newFolder(t);
  await mkdir(join(folder, 'store'));
  const old = await openLevelStore({ folder: join(folder, 'store') });
  await write(old, [{ key: 'k', record: textRecord('old') }]);
  await old.close();
  const said: string[] = [];
  const log = {
    debug: () => undefined,
    info: (_: object, line: string) => said.push(line),
    warn: () => undefined,
    error: () => undefined,
  };
  for (let start = 0; start < 2; start += 1) {
    const store = await openedNodeStore(folder, { log });
    t.is(textOf((await read(store, ['k']))[0]), 'old');
    await store.close();
  }
  t.deepEqual(said, ['Upgrading a store from an earlier version: adding a write-ahead log']);
});

test('WAL segments are reused, so repeated overwrites need no extra files', async (t) => {
  const folder = await newFolder(t);
  const store = await openedNodeStore(folder, { segmentBytes: 10_000 });
  const value = new Uint8Array(1_000);
  for (let round = 0; round < 200; round += 1)
    await write(store, [{ key: `k${round % 10}`, record: recordOf({ value }) }]);
  const files = await readdir(join(folder, 'log'));
  t.true(files.length <= 4, files.join());
  t.is((await stat(firstSegment(folder))).mode & 0o777, 0o600);
  t.is((await stat(join(folder, 'log'))).mode & 0o777, 0o700);
  await store.close();
});

test('listing expiring keys excludes those that expire after the cutoff', async (t) => {
  const store = await openedNodeStore(await newFolder(t));
  const [soon, late] = [1_000, 2_000].map((expiresAt) => recordOf({ expiresAt }));
  await write(store, [
    { key: 'soon', record: soon! },
    { key: 'late', record: late! },
  ]);
  t.deepEqual(await expiring(store, 1_500), [{ key: 'soon', expiresAt: 1_000 }]);
  t.deepEqual(
    (await expiring(store, 2_500)).map(({ key }) => key),
    ['soon', 'late'],
  );
  await store.close();
});

/**
 * A minimal write-ahead log batch for tests: a timestamp and a list of keys. Replay stores the timestamp in each key
 * unless the key holds a later one.
 */
const FRAMES: FrameReplay = {
  keysOf: (bytes) => Buffer.from(bytes).toString().split(' ').slice(1),
  replay: (bytes, recordOfKey) => {
    const [time, ...keys] = Buffer.from(bytes).toString().split(' ');
    const isNewer = (key: string): boolean => (recordOfKey(key)?.accepted.time ?? 0) < ballotAt(Number(time)).time;
    return keys.filter(isNewer).map((key): StoreChange => ({ key, record: recordOf({}, Number(time)) }));
  },
};

function framed(time: number, ...keys: readonly string[]): StoreBatch {
  const changes = keys.map((key) => ({ key, record: recordOf({}, time) }));
  return { frames: [{ bytes: Buffer.from([time, ...keys].join(' ')), changes }], records: [], metadata: [] };
}

test('writes logged as replication batches are readable immediately and replay in order after the last checkpoint', async (t) => {
  const folder = await newFolder(t);
  const store = await openedNodeStore(folder, { frames: FRAMES });
  const write1 = (batch: StoreBatch): Promise<Error | null> => new Promise((resolve) => store.write(batch, resolve));
  await write1(framed(1, 'a', 'b', 'c'));
  await write1(framed(2, 'a', 'b'));
  // Listing keys forces a checkpoint to LevelDB, from which the log replay then starts.
  await list(store);
  await write1({ ...framed(3, 'a'), records: [{ key: 'b', record: null }] });
  const times = async (one: typeof store): Promise<unknown[]> =>
    (await read(one, ['a', 'b', 'c'])).map((record) => record?.accepted.time);
  const expected = [ballotAt(3).time, undefined, ballotAt(1).time];
  t.deepEqual(await times(store), expected);
  const again = await openedNodeStore(await afterPowerCut(t, folder), { frames: FRAMES });
  t.deepEqual(await times(again), expected);
  await again.close();
  await store.close();
});
