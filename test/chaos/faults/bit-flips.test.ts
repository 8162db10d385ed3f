/** Flips bits in the stores of stopped nodes, and reads those stores as a node would. */
import { createHash } from 'node:crypto';
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { countFlippedBits } from '../../../chaos/faults/bit-flips.js';
import type { ChaosTarget } from '../../../chaos/faults/fault.js';
import { newestEntries } from '../../../chaos/faults/value-file-bits.js';
import { flipBits, type FlipBitsOptions } from '../../../chaos/index.js';
import { openLevelStore } from '../../../src/adapters/disk/level-store.js';
import { isDamaged } from '../../../src/core/register/damaged-record.js';
import type { Store } from '../../../src/ports/store.js';
import { recordOf } from '../../conformance/records.js';
import { read, write } from '../../conformance/store-calls.js';

const KEYS = Array.from({ length: 60 }, (_, index) => `key-${index}`);

const open = (dataFolder: string): Promise<Store> => openLevelStore({ folder: join(dataFolder, 'store') });
const fileOf = (dataFolder: string): string => join(dataFolder, 'store', '000001.val');

async function putAll(dataFolder: string, version: number): Promise<void> {
  const store = await open(dataFolder);
  const valueOf = (key: string) => new Uint8Array(createHash('shake128', { outputLength: 600 }).update(key).digest());
  await write(
    store,
    KEYS.map((key) => ({ key, record: recordOf({ value: valueOf(key) }, version) })),
  );
  await store.close();
}

async function damagedKeys(dataFolder: string): Promise<string[]> {
  const store = await open(dataFolder);
  const records = await read(store, KEYS);
  await store.close();
  return KEYS.filter((_, at) => isDamaged(records[at])).sort();
}

/** Creates stopped nodes with identical stores. The first two are in zone eu. */
async function stoppedNodes(t: ExecutionContext, count = 3): Promise<{ target: ChaosTarget; folders: string[] }> {
  const root = mkdtempSync(join(tmpdir(), 'fulcrum-bit-flips-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  const folders = Array.from({ length: count }, (_, index) => join(root, `n${index + 1}`));
  await putAll(folders[0]!, 1);
  for (const folder of folders.slice(1)) cpSync(folders[0]!, folder, { recursive: true });
  const targets = folders.map((dataFolder, at) => ({ id: `n${at + 1}`, zone: at < 2 ? 'eu' : 'us', dataFolder }));
  return { target: { targets, processes: { state: () => 'down' } } as never, folders };
}

async function flippedKeys(target: ChaosTarget, name: string, options: FlipBitsOptions): Promise<string[]> {
  const fault = flipBits(target, name, options);
  await fault.inject();
  return fault.flipped.map(({ key }) => key).sort();
}

test('the fault changes exactly the bits that it reports, and each damages the newest record of a key', async (t) => {
  const { target, folders } = await stoppedNodes(t);
  for (const folder of folders) await putAll(folder, 2);
  const file = join(folders[0]!, 'store', '000002.val');
  const expected = readFileSync(file);
  const fault = flipBits(target, 'n1', { bits: 8 });
  t.truthy(await fault.probe());
  await fault.inject();
  await fault.inject();
  t.is(await fault.probe(), undefined);
  t.is(fault.effect?.(), '8 bits flipped on n1');
  t.is(await countFlippedBits(target.targets[0]!), 8);
  for (const { offset, bit } of fault.flipped) expected[offset]! ^= 1 << bit;
  t.true(expected.equals(readFileSync(file)));
  t.deepEqual(await damagedKeys(folders[0]!), fault.flipped.map(({ key }) => key).sort());
});

test('the seed decides which bits flip', async (t) => {
  const flipsOf = async (seed: number) => {
    const fault = flipBits((await stoppedNodes(t)).target, 'n2', { bits: 5, seed });
    await fault.inject();
    return fault.flipped.map(({ key, offset, bit }) => [key, offset, bit]);
  };
  t.deepEqual(await flipsOf(3), await flipsOf(3));
  t.notDeepEqual(await flipsOf(3), await flipsOf(4));
});

test('concurrent flips on all nodes damage no key twice, and say that they ran out of records', async (t) => {
  const { target, folders } = await stoppedNodes(t);
  const faults = ['eu', 'n3'].map((name) => flipBits(target, name, { bits: 1_000 }));
  await Promise.all(faults.map((fault) => fault.inject()));
  t.deepEqual((await Promise.all(folders.map(damagedKeys))).flat().sort(), [...KEYS].sort());
  t.regex(faults[0]!.effect!()!, /^\d+ bits flipped on n1 \(1000 requested, .*\); \d+ bits flipped on n2/);
});

test('a record is spared if the other copies are missing, older or damaged', async (t) => {
  const spared = { code: 'UNAVAILABLE', message: /^No bit was flipped.*512 bytes.*--any-key/ };
  const alone = await stoppedNodes(t, 1);
  await t.throwsAsync(flippedKeys(alone.target, 'n1', { bits: 1 }), spared);
  const newer = await stoppedNodes(t, 2);
  await putAll(newer.folders[0]!, 2);
  await t.throwsAsync(flippedKeys(newer.target, 'n1', { bits: 1 }), spared);
  const { target, folders } = await stoppedNodes(t, 2);
  t.deepEqual(await flippedKeys(target, 'n2', { bits: 1_000, anyKey: true }), [...KEYS].sort());
  await t.throwsAsync(flippedKeys(target, 'n1', { bits: 1 }), spared);
  t.deepEqual(await damagedKeys(folders[0]!), []);
});

test('the entries after one with a damaged length are still found', async (t) => {
  const [folder = ''] = (await stoppedNodes(t, 1)).folders;
  const content = readFileSync(fileOf(folder));
  content[1]! ^= 0x10;
  writeFileSync(fileOf(folder), content);
  t.deepEqual([...(await newestEntries(folder)).keys()], KEYS.slice(1));
});

test('a link to a file outside the data folder is not followed', async (t) => {
  const { target, folders } = await stoppedNodes(t, 1);
  const outside = join(folders[0]!, '..', 'outside.val');
  renameSync(fileOf(folders[0]!), outside);
  symlinkSync(outside, fileOf(folders[0]!));
  await t.throwsAsync(flippedKeys(target, 'n1', { bits: 1, anyKey: true }), { message: /have no intact record/ });
  t.deepEqual(readdirSync(folders[0]!), ['store']);
});

test('invalid options, unknown nodes and clusters without local data folders are refused', async (t) => {
  const { target } = await stoppedNodes(t);
  const remote = { ...target, targets: target.targets.map((node) => ({ ...node, dataFolder: undefined })) };
  const refuses = (make: () => unknown, message: RegExp) => t.throws(make, { code: 'INVALID_ARGUMENT', message });
  for (const bits of [0, -1, 1.5, NaN, 100_001]) refuses(() => flipBits(target, 'n1', { bits }), /from 1 to 100000/);
  refuses(() => flipBits(target, 'n1', { bits: 1, seed: 0.5 }), /seed must be/);
  refuses(() => flipBits(target, 'n1', { bits: 1, anyKey: 'no' as never }), /true or false/);
  refuses(() => flipBits(target, 'n1', { count: 1 } as never), /count/);
  refuses(() => flipBits(target, 'n9', { bits: 1 }), /The nodes are n1, n2, n3/);
  refuses(() => flipBits(remote, 'n1', { bits: 1 }), /only in a local Fulcrum cluster with chaos enabled/);
});
