import { cpSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { crc32 } from 'node:zlib';
import test, { type ExecutionContext } from 'ava';
import { Level } from 'level';
import { headerOf } from '../../../src/core/register/damaged-record.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { INITIAL_MEMBERSHIP_CONFIG } from '../../../src/core/members/membership-config.js';
import { entriesIn } from '../../../src/core/log/entry.js';
import { incarnationAt } from '../../../src/core/register/packed-numbers.js';
import { USERS_KEY } from '../../../src/core/access/permissions.js';
import type { Intent } from '../../../src/core/register/intent.js';
import { formatVersion, versionOf } from '../../../src/core/register/version.js';
import { encodeSlot } from '../../../src/core/transaction/slot-codec.js';
import { slotKey } from '../../../src/core/transaction/slot.js';
import {
  floorEntry,
  membershipConfigEntry,
  peerPositionsEntry,
} from '../../../src/node/replica/persistent-metadata.js';
import type { MetadataChange, StoreBatch } from '../../../src/ports/store.js';
import { filesOf } from '../../adapters/disk/start-fixture.js';
import { LARGE_VALUE, PAIR, VALUES, type Expected } from '../../compatibility/stored-data.js';
import { ballotAt, INCARNATION, recordOf, TIME } from '../../conformance/records.js';
import {
  dataFiles,
  flipBit,
  nodeMetadata,
  salvage,
  scratchFolder,
  unreported,
  valuesOf,
  writeAndCrash,
  writeBatches,
  writeHistory,
} from './salvage-fixture.js';

const NODES = ['n1', 'n2', 'n3'];
const FIXTURES = fileURLToPath(new URL('../../../../test/fixtures', import.meta.url));

const encoded = (text: string): Uint8Array => new TextEncoder().encode(text);
const put = (key: string, text: string | null, time: number): StoreBatch => ({
  records: [{ key, record: recordOf({ value: text === null ? null : encoded(text) }, time) }],
  metadata: [],
});
const metadata = (...entries: MetadataChange[]): StoreBatch => ({ records: [], metadata: entries });
const filesLike = (folder: string, pattern: RegExp): string[] => dataFiles(folder).filter((path) => pattern.test(path));
const largest = (paths: readonly string[]): string => paths.toSorted((a, b) => statSync(b).size - statSync(a).size)[0]!;

const histories = new Map<number, Promise<{ folder: string; expected: Map<string, string> }>>();
const shared = scratchFolder({ teardown: (run) => test.after.always(run) });

/** Returns a copy of the same history for each node. */
async function cluster(t: ExecutionContext, nodes: readonly string[]) {
  const folder = join(shared, String(nodes.length));
  if (!histories.has(nodes.length))
    histories.set(
      nodes.length,
      writeHistory(folder, nodes).then((expected) => ({ folder, expected })),
    );
  const { expected } = await histories.get(nodes.length)!;
  const root = scratchFolder(t);
  for (const node of nodes) cpSync(folder, join(root, node), { recursive: true });
  return { expected, folders: nodes.map((node) => join(root, node)) };
}

/** Creates one empty store for each node. */
async function emptyNodes(t: ExecutionContext, nodes: readonly string[]): Promise<string[]> {
  const root = scratchFolder(t);
  for (const node of nodes) await writeBatches(join(root, node), [metadata(...nodeMetadata(nodes))]);
  return nodes.map((node) => join(root, node));
}

/**
 * Writes each group of batches to a table, and returns the last table. LevelDB creates it at the next start, and does
 * not compact fewer than four. The WAL keeps only its last entry, as if its segment had been reused.
 */
async function writeTables(folder: string, groups: StoreBatch[][], logged = metadata()): Promise<string> {
  for (const batches of [...groups, [logged]]) await writeBatches(folder, batches, Infinity);
  const file = join(folder, 'log', '001.log');
  const wal = readFileSync(file);
  const [before, last] = entriesIn(wal, incarnationAt(wal, 0), (bytes) => crc32(bytes)).slice(-2);
  writeFileSync(file, Buffer.concat([wal.subarray(before!.end, last!.end)], wal.length));
  return filesLike(folder, /\.ldb$/).at(-1)!;
}

const HARMLESS: Record<string, (folder: string) => void> = {
  'no damage': () => undefined,
  'a missing CURRENT': (folder) => rmSync(join(folder, 'store', 'CURRENT')),
  'a missing manifest': (folder) => rmSync(filesLike(folder, /MANIFEST/)[0]!),
  'a damaged manifest': (folder) => flipBit(filesLike(folder, /MANIFEST/)[0]!, 60),
  'tables without their footers': (folder) =>
    filesLike(folder, /\.ldb$/).forEach((file) => truncateSync(file, statSync(file).size - 60)),
  'a damaged LevelDB log whose writes the WAL still holds': (folder) => {
    const [log] = filesLike(folder, /store.\d+\.log$/) as [string];
    flipBit(log, statSync(log).size - 400);
  },
};

for (const [title, damage] of Object.entries(HARMLESS))
  test(`every key is salvaged and none is listed after ${title}`, async (t) => {
    const { folders, expected } = await cluster(t, ['n1']);
    damage(folders[0]!);
    const before = filesOf(folders[0]!);
    const result = await salvage(...folders);
    t.deepEqual([[...result.listed], result.ranges], [[], []]);
    t.deepEqual([...valuesOf(result)].sort(), [...expected].sort());
    t.deepEqual(filesOf(folders[0]!), before);
  });

test('a bad block costs only its own keys, which are named', async (t) => {
  const [folder] = (await emptyNodes(t, ['n1'])) as [string];
  const keys = Array.from({ length: 900 }, (_, at) => `k${1000 + at}`);
  const records = keys.flatMap((key, at) => put(key, key, at).records);
  const index = keys.map((key): MetadataChange => ({ space: 'place', name: `00000000${key}`, bytes: encoded('') }));
  const table = await writeTables(folder, [[metadata(...index)], [{ records, metadata: [] }]]);
  flipBit(table, Math.floor(statSync(table).size * 0.6));
  const { records: found, listed, ranges } = await salvage(folder);
  const lost = keys.filter((key) => !found.has(key));
  t.true(lost.length > 0 && lost.length < 50);
  t.deepEqual(
    [...listed].filter(([, kind]) => kind === 'lost').map(([key]) => key),
    lost,
  );
  t.deepEqual(ranges, [{ from: keys[keys.indexOf(lost[0]!) - 1], to: keys[keys.indexOf(lost.at(-1)!) + 1] }]);
});

test('an older or deleted value behind a bad block is listed, and a newer one is not', async (t) => {
  const [folder] = (await emptyNodes(t, ['n1'])) as [string];
  const older = [put('deleted', 'old', 1), put('overwritten', 'old', 1), put('rewritten', 'old', 1)];
  const newer = [put('deleted', null, 2), put('overwritten', 'new', 2), put('zebra', 'new', 2)];
  flipBit(await writeTables(folder, [older, newer], put('rewritten', 'newest', 3)), 9);
  const result = await salvage(folder);
  t.deepEqual(Object.fromEntries(valuesOf(result)), { deleted: 'old', overwritten: 'old', rewritten: 'newest' });
  t.deepEqual(Object.fromEntries(result.listed), { deleted: 'outdated', overwritten: 'outdated' });
  t.deepEqual(result.ranges, [{ from: null, to: 'zebra' }]);
});

test('a large value is found in its value file after its pointer is lost', async (t) => {
  const [folder] = (await emptyNodes(t, ['n1'])) as [string];
  rmSync(await writeTables(folder, [[put('large', `1${LARGE_VALUE}`, 1), put('large', `2${LARGE_VALUE}`, 2)]]));
  const result = await salvage(folder);
  t.deepEqual([[...valuesOf(result)], [...result.listed]], [[['large', `2${LARGE_VALUE}`]], [['large', 'outdated']]]);
});

test('the keys of a missing value file are listed as lost', async (t) => {
  const [folder] = (await emptyNodes(t, ['n1'])) as [string];
  await writeTables(folder, [[put('large', LARGE_VALUE, 1), put('small', 'value', 1)]]);
  rmSync(filesLike(folder, /\.val$/)[0]!);
  const result = await salvage(folder);
  t.deepEqual(
    [[...valuesOf(result)], [...result.listed], result.ranges],
    [[['small', 'value']], [['large', 'lost']], []],
  );
});

test('a record of which a node has only logged the header is listed as lost', async (t) => {
  const [folder] = (await emptyNodes(t, ['n1'])) as [string];
  await writeAndCrash(folder, [{ records: [{ key: 'a', record: headerOf(recordOf()) }], metadata: [] }]);
  const result = await salvage(folder);
  t.deepEqual([result.records.size, [...result.listed]], [0, [['a', 'lost']]]);
});

test('an older copy is listed if the pointer of a damaged value shows a newer ballot', async (t) => {
  const [n1, n2, n3] = (await emptyNodes(t, NODES)) as [string, string, string];
  await writeTables(n1, [[put('newer', LARGE_VALUE, 2), put('same', LARGE_VALUE, 1)]]);
  rmSync(filesLike(n1, /\.val$/)[0]!);
  for (const folder of [n2, n3]) await writeBatches(folder, [put('newer', 'old', 1), put('same', LARGE_VALUE, 1)]);
  t.deepEqual([...(await salvage(n1, n2, n3)).listed], [['newer', 'outdated']]);
  t.deepEqual([...(await salvage(n1, n2)).listed], [['newer', 'outdated']]);
});

test('a store of an unknown format is refused', async (t) => {
  const [folder] = (await emptyNodes(t, ['n1'])) as [string];
  const database = new Level(join(folder, 'store'));
  await database.put('mformat', '99');
  await database.close();
  await t.throwsAsync(salvage(folder), { message: /has format 99/ });
});

test('entries after a damaged WAL entry are read, and its position is listed', async (t) => {
  const [folder] = (await emptyNodes(t, ['n1'])) as [string];
  await writeAndCrash(folder, [put('a', 'first', 1), put('a', 'second', 2), put('b', 'third', 3)]);
  const wal = join(folder, 'log', '001.log');
  flipBit(wal, readFileSync(wal).indexOf('second'));
  const result = await salvage(folder);
  t.deepEqual(Object.fromEntries(valuesOf(result)), { a: 'first', b: 'third' });
  t.deepEqual([...result.listed], [['a', 'outdated']]);
  t.deepEqual(
    result.damage.map(({ positions }) => positions),
    [{ from: 3, to: 3 }],
  );
});

for (const [title, damage] of Object.entries({
  'ends before the checkpoint': (folder: string) => writeFileSync(join(folder, 'log', '001.log'), Buffer.alloc(4_096)),
  'is missing': (folder: string) => rmSync(join(folder, 'log'), { recursive: true }),
}))
  test(`the store is salvaged, and every key is listed, if the WAL ${title}`, async (t) => {
    const [folder] = (await emptyNodes(t, ['n1'])) as [string];
    await writeBatches(folder, [put('a', 'stored', 1)]);
    damage(folder);
    const result = await salvage(folder);
    t.deepEqual([[...valuesOf(result)], [...result.listed]], [[['a', 'stored']], [['a', 'outdated']]]);
    t.deepEqual(result.ranges, [{ from: null, to: null }]);
    t.deepEqual(
      result.damage.map(({ positions }) => positions),
      [{ from: 3, to: null }],
    );
  });

test('damage in different keys of three nodes loses nothing', async (t) => {
  const { folders, expected } = await cluster(t, NODES);
  for (const [index, folder] of folders.entries()) {
    const table = largest(filesLike(folder, /\.ldb$/));
    flipBit(table, Math.floor(statSync(table).size * (0.3 + 0.25 * index)));
  }
  const result = await salvage(...folders);
  t.is(result.damage.length, 3);
  t.deepEqual([...valuesOf(result)].sort(), [...expected].sort());
  t.deepEqual([[...result.listed], result.ranges], [[], []]);
});

test('one intact folder of three confirms no key', async (t) => {
  const { folders, expected } = await cluster(t, NODES);
  const result = await salvage(folders[0]!);
  t.deepEqual([result.listed.size, result.ranges], [expected.size, [{ from: null, to: null }]]);
  t.deepEqual(unreported(expected, result), []);
  t.is((await salvage(folders[0]!, folders[2]!)).listed.size, 0);
});

test('a key that the other replicas deleted and collected does not return', async (t) => {
  const [n1, n2, n3] = (await emptyNodes(t, NODES)) as [string, string, string];
  const collection = { records: [{ key: 'collected', record: null }], metadata: [] };
  flipBit(await writeTables(n1, [[put('collected', 'old', 1)], [collection]]), 9);
  t.true((await salvage(n1)).records.has('collected'));
  for (const folder of [n2, n3]) await writeBatches(folder, [metadata(floorEntry(ballotAt(2)))]);
  const result = await salvage(n1, n2, n3);
  t.deepEqual([result.records.size, result.listed.size], [0, 0]);
});

for (const [title, entry] of Object.entries({
  'a peer has seen more of its WAL': peerPositionsEntry({
    unwritten: () => ({ n1: { log: INCARNATION, position: 99, incarnation: INCARNATION } }),
  })!,
  'its node has recovered since': membershipConfigEntry({
    ...INITIAL_MEMBERSHIP_CONFIG,
    epoch: 3,
    logs: { n1: '1'.repeat(16) },
  }),
}))
  test(`a folder confirms no key if ${title}`, async (t) => {
    const [n1, n2] = (await emptyNodes(t, NODES)) as [string, string];
    await writeBatches(n1, [put('a', 'value', 1)]);
    await writeBatches(n2, [put('a', 'value', 1), metadata(entry)]);
    const result = await salvage(n1, n2);
    t.deepEqual([[...result.listed], result.damage.map(({ folder }) => folder)], [[['a', 'outdated']], [n1]]);
  });

test('a pending write is applied only if its transaction committed', async (t) => {
  const [folder] = (await emptyNodes(t, ['n1'])) as [string];
  const stamp = versionOf(ballotAt(2), 0);
  const attemptAt = (time: number) => ({ time: TIME + time, incarnation: INCARNATION, slot: 7, generation: 0 });
  const locked = (key: string, time: number, value: string | null) => {
    const write = { value: value === null ? null : encoded(value), encoding: 'bytes', expiresAt: 0 } as const;
    const intent: Intent = { attempt: attemptAt(time), holdMs: 1, recoverAt: TIME, stamp, write };
    return { key, record: recordOf({ value: encoded('before'), intent }, 2) };
  };
  const writes = ['put', 'deleted'].map((key) => ({ key, stamp }));
  const slot = encodeSlot({ generation: 0, commits: [{ attempt: attemptAt(1), writes }], mark: null });
  const records = [locked('put', 1, 'after'), locked('deleted', 1, null), locked('aborted', 2, 'after')];
  await writeBatches(folder, [
    { records: [...records, { key: slotKey(7), record: recordOf({ value: slot }) }], metadata: [] },
  ]);
  const result = await salvage(folder);
  t.deepEqual(Object.fromEntries(valuesOf(result)), { aborted: 'before', put: 'after' });
  t.true([...result.records.values()].every(({ state }) => state!.intent === null));
});

for (const recording of ['data-ecadb32', 'releases/fd80d53', 'releases/0.2.0', 'releases/0.3.0'])
  test(`the data folders of ${recording} are salvaged with their values and versions`, async (t) => {
    const expected = JSON.parse(readFileSync(join(FIXTURES, recording, 'expected.json'), 'utf8')) as Partial<Expected>;
    const { records, listed, damage } = await salvage(
      ...NODES.map((node) => join(FIXTURES, recording, 'folders', node)),
    );
    const valueOf = (key: string): unknown => {
      const { value, encoding } = records.get(key)!.state!;
      return encoding === 'bytes' ? Buffer.from(value!) : new MsgpackValueCodec().decode(value!, encoding);
    };
    t.deepEqual([[...listed], damage], [[], []]);
    const keys = [...records.keys()].filter((key) => key.startsWith('data/'));
    t.deepEqual(Object.fromEntries(keys.map((key) => [key, valueOf(key)])), VALUES);
    t.deepEqual(
      Object.fromEntries(keys.map((key) => [key, formatVersion(records.get(key)!.state!.version)])),
      expected.versions,
    );
    t.is(records.has(USERS_KEY), expected.userToken !== undefined);
    if (expected.commits !== undefined)
      t.deepEqual([...PAIR, 'large', 'counter'].map(valueOf), [expected.commits, expected.commits, LARGE_VALUE, 5]);
  });
