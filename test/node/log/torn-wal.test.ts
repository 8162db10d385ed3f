/** Detection of a torn write-ahead log, which is a node's only evidence of data loss if its peers are unreachable. */
import { crc32 } from 'node:zlib';
import test from 'ava';
import { ENTRY_HEAD_BYTES } from '../../../src/core/log/entry.js';
import { WriteAheadLog } from '../../../src/node/log/write-ahead-log.js';
import type { WalDisk, Segment } from '../../../src/ports/wal-disk.js';

const ID = '00c0ffee00c0ffee';
const ENTRY_BYTES = ENTRY_HEAD_BYTES + 16;
const ENTRIES_PER_SEGMENT = 3;
const SEGMENT_BYTES = ENTRIES_PER_SEGMENT * ENTRY_BYTES;

function open(files: Uint8Array[], position = 0): WriteAheadLog {
  const segmentOf = (file: Uint8Array): Segment => ({
    read: () => file,
    write(at, bytes, done) {
      file.set(bytes, at);
      done(null);
    },
  });
  const disk: WalDisk = {
    segments: files.map(segmentOf),
    add: () => segmentOf(files[files.push(new Uint8Array(2 * SEGMENT_BYTES)) - 1]!),
    checksum: (bytes) => crc32(bytes),
    close: () => undefined,
  };
  return WriteAheadLog.open({ disk, segmentBytes: SEGMENT_BYTES }, { id: ID, position })[0];
}

/** Writes a WAL. With `isReused`, checkpoints keep up, so two segments are used alternately. */
function written(entries: number, isReused = false) {
  const files: Uint8Array[] = [];
  const log = open(files);
  for (let position = 1; position <= entries; position += 1) {
    if (isReused) log.release(position - 1);
    log.append(new Uint8Array(ENTRY_BYTES).fill(position), () => undefined);
  }
  const turn = Math.floor((entries - 1) / ENTRIES_PER_SEGMENT);
  const start = ((entries - 1) % ENTRIES_PER_SEGMENT) * ENTRY_BYTES;
  return { files, last: isReused ? turn % 2 : turn, start, checkpoint: isReused ? entries - 1 : 0 };
}

/** WALs that end in the middle, at the end and at the start of a segment, including reused segments. */
const LOGS = [[1], [2], [3], [4], [5], [7, true], [8, true]] as const;

test('a WAL with all its entries is intact', (t) => {
  for (const [entries, isReused] of LOGS) {
    const { files, checkpoint } = written(entries, isReused);
    t.like(open(files, checkpoint), { durable: entries, wasTorn: false });
  }
});

test('a WAL is reported as torn if any byte of its last entry is flipped', (t) => {
  for (const [entries, isReused] of LOGS)
    for (let at = 0; at < ENTRY_BYTES; at += 1) {
      const { files, last, start, checkpoint } = written(entries, isReused);
      files[last]![start + at]! ^= 0xff;
      t.like(open(files, checkpoint), { durable: entries - 1, wasTorn: true }, `byte ${at} of entry ${entries}`);
    }
});

test('a WAL is reported as torn if it is truncated before the end of its last entry', (t) => {
  for (const entries of [1, 3, 4, 6]) {
    const { files, last, start } = written(entries);
    for (let length = 0; length < start + ENTRY_BYTES; length += 1)
      t.true(open(files.with(last, files[last]!.slice(0, length))).wasTorn, `${entries} entries, ${length} bytes`);
  }
});
