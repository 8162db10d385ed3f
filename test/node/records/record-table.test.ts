import assert from 'node:assert/strict';
import test from 'ava';
import { recordCodec } from '../../../src/adapters/disk/record-codec.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { State } from '../../../src/core/register/state.js';
import { RecordTable } from '../../../src/node/records/record-table.js';
import { ballotAt, stateWith } from '../../core/register/operations.js';
import { fc } from '../../property-testing.js';

const SIZES = { small: 1_000, large: 5_000 };
const TABLE_BYTES = 32_000;

function tableOf(bytesMax = TABLE_BYTES, seed = 7): RecordTable {
  return new RecordTable(bytesMax, recordCodec, seed);
}

function recordOf(valueBytes: number, time = 1): ReplicaRecord {
  const state = stateWith(State.absent(0), { value: new Uint8Array(valueBytes).fill(time) });
  return { promised: ballotAt(time), accepted: ballotAt(time), state, maxOpTime: 0 };
}

function fill(table: RecordTable, prefix: string, count: number, valueBytes: number, commit = 0): string[] {
  const keys = Array.from({ length: count }, (_, i) => `${prefix}${i}`);
  for (const key of keys) table.set(key, recordOf(valueBytes), commit);
  return keys;
}

function isSame(found: ReplicaRecord | undefined, record: ReplicaRecord): boolean {
  return found !== undefined && Buffer.compare(recordCodec.encode(found).slice(), recordCodec.encode(record)) === 0;
}

for (const [size, valueBytes] of Object.entries(SIZES)) {
  test(`${size} records: the newest are kept within the memory budget`, (t) => {
    const table = tableOf();
    const keys = fill(table, 'k', 200, valueBytes);
    const kept = keys.filter((key) => table.get(key) !== undefined);
    t.deepEqual(kept, keys.slice(-kept.length));
    t.true(kept.length * valueBytes > TABLE_BYTES / 2, `${kept.length}`);
    t.true(table.bytes <= TABLE_BYTES, `${table.bytes}`);
  });

  test(`${size} records: a record is evicted only after it is durable`, (t) => {
    const table = tableOf();
    const changed = fill(table, 'changed', 50, valueBytes, 1);
    fill(table, 'k', 100, valueBytes);
    for (const key of changed) t.is(table.get(key)?.commit, 1);
    table.durable = 1;
    t.is(table.get(changed[0]!)?.commit, 0);
    fill(table, 'later', 100, valueBytes);
    t.true(table.bytes <= TABLE_BYTES, `${table.bytes}`);
  });

  test(`${size} records: a returned record is unaffected by later writes to its key`, (t) => {
    const table = tableOf();
    table.set('k', recordOf(valueBytes, 1));
    const given = table.get('k')!.record;
    table.set('k', recordOf(valueBytes, 2));
    t.true(isSame(given, recordOf(valueBytes, 1)));
  });
}

test('a large record is shared between readers and stays cached while in use', (t) => {
  const table = tableOf();
  const hot = recordOf(SIZES.large);
  table.set('hot', hot);
  for (let i = 0; i < 100; i += 1) {
    table.set(`k${i}`, recordOf(SIZES.large));
    t.is(table.get('hot')?.record, hot);
  }
});

test('a key with a 100-byte value uses less than 500 bytes, however often it is written', (t) => {
  const table = tableOf(Infinity);
  const keys = fill(table, 'user/profile/', 20_000, 100);
  const { bytes } = table;
  t.true(bytes / keys.length < 500, `${bytes / keys.length}`);
  fill(table, 'user/profile/', keys.length, 100);
  t.is(table.bytes, bytes);
  t.deepEqual([...table.keys()], keys);
});

test('the space freed when a record grows is reused by the next record', (t) => {
  const [growing, grown] = [tableOf(Infinity), tableOf(Infinity)];
  for (const key of fill(grown, 'k', 5_000, 1_000))
    for (const valueBytes of [500, 1_000]) growing.set(key, recordOf(valueBytes));
  t.is(growing.bytes, grown.bytes);
});

test('lookups return the latest record, and only durable records are evicted', async (t) => {
  const key = fc.oneof(fc.nat(40).map(String), fc.string({ unit: 'grapheme', minLength: 1, maxLength: 6 }));
  const does = fc.constantFrom('set', 'set', 'set', 'delete', 'sync');
  const step = fc.record({ key, bytes: fc.oneof(fc.nat(300), fc.nat(4_000)), does });
  const memory = fc.constantFrom(0, 4_096, TABLE_BYTES, Infinity);
  const holds = fc.property(fc.array(step, { maxLength: 300, size: 'max' }), memory, fc.nat(), (steps, max, seed) => {
    const table = tableOf(max, seed);
    const newest = new Map<string, ReplicaRecord>();
    steps.forEach((one, index) => {
      if (one.does === 'sync') table.durable = index;
      else if (one.does === 'delete') {
        newest.delete(one.key);
        table.delete(one.key);
      } else {
        newest.set(one.key, recordOf(one.bytes, index + 1));
        table.set(one.key, newest.get(one.key)!, index + 1);
      }
    });
    for (const [name, record] of newest) {
      const found = table.get(name)?.record;
      assert(found === undefined ? max < Infinity && record.accepted.time <= table.durable : isSame(found, record));
    }
    assert.deepEqual([...table.keys()].sort(), [...newest.keys()].filter((name) => table.get(name)).sort());
  });
  await t.notThrowsAsync(fc.assert(holds, { numRuns: 200 }));
});
