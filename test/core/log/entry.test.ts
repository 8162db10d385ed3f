import { crc32 } from 'node:zlib';
import test from 'ava';
import {
  entriesIn,
  ENTRY_HEAD_BYTES,
  sealEntry,
  contiguousEntriesAfter,
  type LogEntry,
} from '../../../src/core/log/entry.js';
import { fc } from '../../property-testing.js';

const ID = '00c0ffee00c0ffee';
const checksum = (bytes: Uint8Array): number => crc32(bytes);
const read = (segment: Uint8Array, id = ID): LogEntry[] => entriesIn(segment, id, checksum);

function entryOf(position: number, payload: string, id = ID): Buffer {
  const entry = Buffer.alloc(ENTRY_HEAD_BYTES + payload.length);
  entry.write(payload, ENTRY_HEAD_BYTES);
  sealEntry(entry, id, position, checksum);
  return entry;
}

const said = (entries: readonly LogEntry[]): string[] => entries.map(({ payload }) => Buffer.from(payload).toString());

test('WAL entries are read in order, ignoring trailing zeros', (t) => {
  const segment = Buffer.concat([entryOf(1, 'one'), entryOf(2, ''), entryOf(3, 'three'), Buffer.alloc(500)]);
  t.deepEqual(said(contiguousEntriesAfter(read(segment), 0)), ['one', '', 'three']);
  t.deepEqual(said(contiguousEntriesAfter(read(segment), 2)), ['three']);
  t.deepEqual(contiguousEntriesAfter(read(segment), 3), []);
});

test('a final entry torn at any byte is dropped, and earlier entries survive', (t) => {
  const [before, last] = [Buffer.concat([entryOf(1, 'one'), entryOf(2, 'two')]), entryOf(3, 'last')];
  // The tail is either zeros or stale data from an earlier use of the segment.
  for (const old of [
    Buffer.alloc(200),
    Buffer.concat([Buffer.alloc(7, 0xa5), entryOf(1, 'older'), Buffer.alloc(90)]),
  ]) {
    for (let torn = 0; torn < last.length; torn += 1) {
      const segment = Buffer.concat([before, last.subarray(0, torn), old]);
      t.deepEqual(said(contiguousEntriesAfter(read(segment).slice(0, 2), 0)), ['one', 'two']);
      t.is(Math.max(...read(segment).map(({ position }) => position)), 2);
    }
  }
});

test('corruption before an intact entry is an error unless a checkpoint covers it', (t) => {
  const entries = [entryOf(1, 'one'), entryOf(2, 'two'), entryOf(3, 'three')];
  const start = entries[0]!.length;
  for (let at = start; at < start + entries[1]!.length; at += 1) {
    const segment = Buffer.concat(entries);
    segment[at]! ^= 1 << (at % 8);
    t.throws(() => contiguousEntriesAfter(read(segment), 0), { message: /entry 2 of the log is wrong/ });
    t.throws(() => contiguousEntriesAfter(read(segment), 1), { message: /entry 2 of the log is wrong/ });
    t.deepEqual(said(contiguousEntriesAfter(read(segment), 2)), ['three']);
  }
});

test('a log that ends before its checkpoint is refused', (t) => {
  t.throws(() => contiguousEntriesAfter([], 5), { message: /ends before its entry 5/ });
  t.throws(() => contiguousEntriesAfter(read(entryOf(4, 'four')), 5), { message: /ends before its entry 5/ });
});

test("garbage and another WAL's entries are ignored", async (t) => {
  const other = entryOf(9, 'other', 'ffeeddccbbaa9988');
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), (noise) => {
      const segment = Buffer.concat([entryOf(1, 'mine'), noise, other, entryOf(2, 'mine too')]);
      t.deepEqual(said(read(segment)), ['mine', 'mine too']);
    }),
  );
  const zeroFirst = '0000000000c0ffee';
  t.deepEqual(said(read(Buffer.concat([Buffer.alloc(99), entryOf(1, 'found', zeroFirst)]), zeroFirst)), ['found']);
});
