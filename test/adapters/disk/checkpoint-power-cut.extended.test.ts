/** Rebuilds the files that a power cut leaves at each stage of a checkpoint that takes several LevelDB writes. */
import { cpSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { openLevelStore } from '../../../src/adapters/disk/level-store.js';
import { DamagedStore } from '../../../src/adapters/disk/store-failures.js';
import { textOf, textRecord } from '../../conformance/records.js';
import { read, write } from '../../conformance/store-calls.js';
import { openedNodeStore } from './opened-node-store.js';

const BLOCK_BYTES = 32_768;
const HEAD_BYTES = 7;
const [FULL, LAST] = [1, 4];

const keys = Array.from({ length: 4_500 }, (_, index) => `key/${index}`);
/** Every tenth value is large enough for a value file. */
const textAt = (key: string): string => (key.endsWith('0') ? key.repeat(150) : key);
const records = keys.map((key) => ({ key, record: textRecord(textAt(key)) }));
const root = await mkdtemp(join(tmpdir(), 'fulcrum-power-cut-'));
test.after.always(() => rm(root, { recursive: true, force: true }));

/** Returns the start and end of each write in a LevelDB log, from offset `from` on. */
function writesIn(log: Buffer, from: number): [number, number][] {
  const writes: [number, number][] = [];
  for (let at = from; at < log.length;) {
    const rest = BLOCK_BYTES - (at % BLOCK_BYTES);
    if (rest < HEAD_BYTES) at += rest;
    const type = log[at + 6];
    at += HEAD_BYTES + log.readUint16LE(at + 4);
    if (type === FULL || type === LAST) writes.push([writes.at(-1)?.[1] ?? from, at]);
  }
  return writes;
}

test('a power cut in any write of a checkpoint loses nothing, and damage to an earlier write is detected', async (t) => {
  t.timeout(120_000);
  const [live, before] = [join(root, 'live'), join(root, 'before')];
  const store = await openedNodeStore(live);
  await write(store, records);
  cpSync(live, before, { recursive: true });
  await store.close();
  const name = (await readdir(join(live, 'store'))).find((file) => file.endsWith('.log'))!;
  const log = await readFile(join(live, 'store', name));
  const writes = writesIn(log, (await readFile(join(before, 'store', name))).length);
  t.true(writes.length > 2 && writes.length < 10, `${writes.length} syncs`);

  const openWith = async (bytes: Buffer) => {
    const folder = await mkdtemp(join(root, 'cut-'));
    cpSync(before, folder, { recursive: true });
    cpSync(join(live, 'store', '000001.val'), join(folder, 'store', '000001.val'));
    await writeFile(join(folder, 'store', name), bytes);
    return openedNodeStore(folder);
  };
  for (const [start, end] of writes) {
    const middle = (start + end) >> 1;
    const withHole = Buffer.from(log).fill(0, start, middle);
    for (const bytes of [log.subarray(0, middle), withHole.subarray(0, end), log.subarray(0, end)]) {
      const reopened = await openWith(bytes);
      const found = await read(reopened, keys);
      await reopened.close();
      t.deepEqual(
        keys.filter((key, index) => textOf(found[index]) !== textAt(key)),
        [],
      );
    }
    if (end < log.length) await t.throwsAsync(openWith(withHole), { instanceOf: DamagedStore });
  }
});

test('no part of a large batch with an invalid record is written, even by the next write', async (t) => {
  const store = await openLevelStore({ folder: join(root, 'invalid') });
  await t.throwsAsync(write(store, [...records, { key: 'bad', record: { ...textRecord('bad'), state: null } }]));
  await write(store, [{ key: 'next', record: textRecord('next') }]);
  t.deepEqual((await read(store, [...keys, 'next'])).map(textOf).filter(Boolean), ['next']);
  await store.close();
});
