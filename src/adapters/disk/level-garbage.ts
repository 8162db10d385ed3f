/**
 * Finds the key ranges of a LevelDB database whose tables hold mostly deleted or overwritten data. It compares a
 * range's size on disk with the size of its live entries, so it needs no bookkeeping and also works after a restart.
 */
import snappy from 'snappyjs';
import { BYTE_KEYS, type LevelDatabase } from './level-database.js';
import { reportNativeGarbage } from './native-memory-pressure.js';

export interface ByteRange {
  readonly from: Buffer;
  /** Exclusive. */
  readonly to: Buffer;
  /** The first keys of the tables that start in this range. */
  readonly tableStarts: readonly Buffer[];
}

interface GarbageEstimate {
  readonly diskBytes: number;
  /** The size that the range is expected to have after a compaction. */
  readonly liveBytes: number;
}

const KEYS_START = Buffer.from([0]);
const KEYS_END = Buffer.from([0xff]);
/** LevelDB's block size, which is its unit of compression. */
const BLOCK_BYTES = 4096;
/** A smaller entry counts as this size in a sample, because it takes as long to read. */
const ENTRY_COST_BYTES = 256;
const STEP_ENTRIES = 512;
const STEP_BYTES = 128 * 1024;

/** Splits the key space at table boundaries into ranges with at least `rangeBytes` of tables, except for the last. */
export function splitIntoRanges(database: LevelDatabase, rangeBytes: number): ByteRange[] {
  const ranges: ByteRange[] = [];
  let from: Buffer = KEYS_START;
  let tableStarts: Buffer[] = [];
  let bytes = 0;
  for (const { start, size } of tablesOf(database)) {
    if (bytes >= rangeBytes && !start.equals(from)) {
      ranges.push({ from, to: start, tableStarts });
      [from, tableStarts, bytes] = [start, [], 0];
    }
    tableStarts.push(start);
    bytes += size;
  }
  return [...ranges, { from, to: KEYS_END, tableStarts }];
}

export function diskBytesOf(database: LevelDatabase, { from, to }: Pick<ByteRange, 'from' | 'to'>): Promise<number> {
  return database.approximateSize(from, to, BYTE_KEYS);
}

/** Reads about `sampleBytes` of live entries at most, and extrapolates from them to the rest of the range. */
export async function estimateGarbage(
  database: LevelDatabase,
  range: ByteRange,
  sampleBytes: number,
  beforeStep?: () => Promise<unknown>,
): Promise<GarbageEstimate> {
  const diskBytes = await diskBytesOf(database, range);
  const bounds = { gte: range.from, lt: range.to, highWaterMarkBytes: STEP_BYTES };
  const iterator = database.iterator<Buffer, Uint8Array>({ ...BYTE_KEYS, ...bounds });
  try {
    for (let readBytes = 0, liveBytes = 0; ;) {
      await beforeStep?.();
      const entries = await iterator.nextv(STEP_ENTRIES);
      if (entries.length === 0) return { diskBytes, liveBytes };
      const firstParts: Uint8Array[] = [];
      let bytes = 0;
      for (const [key, value] of entries) {
        if (bytes < BLOCK_BYTES) firstParts.push(key, value);
        bytes += key.length + value.length;
      }
      const block = Buffer.concat(firstParts, Math.min(bytes, BLOCK_BYTES));
      readBytes += Math.max(bytes, entries.length * ENTRY_COST_BYTES);
      liveBytes += bytes * Math.min(1, snappy.compress(block).length / block.length);
      if (readBytes < sampleBytes) continue;
      const sampled = await diskBytesOf(database, { from: range.from, to: keyAfter(entries.at(-1)![0]) });
      return { diskBytes, liveBytes: Math.max(liveBytes, diskBytes * Math.min(1, liveBytes / sampled)) };
    }
  } finally {
    reportNativeGarbage(iterator, STEP_BYTES);
    await iterator.close();
  }
}

/** Returns a key that sorts after `key` and is never stored, because the byte 0xff does not occur in UTF-8. */
export function keyAfter(key: Buffer): Buffer {
  return Buffer.concat([key, KEYS_END]);
}

/**
 * Parses lines such as ` 12:2048['a' @ 7 : 1 .. 'z' @ 9 : 1]`. LevelDB's escaping is ambiguous, but a misread key only
 * moves the boundary between two ranges.
 */
function tablesOf(database: LevelDatabase): { readonly start: Buffer; readonly size: number }[] {
  const lines = database.getProperty('leveldb.sstables').matchAll(/^ \d+:(\d+)\['(.+?)' @ \d+ : \d+ \.\. /gm);
  return Array.from(lines, ([, size, key]) => {
    const latin1 = key!.replace(/\\x([0-9a-f]{2})/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
    return { start: Buffer.from(latin1, 'latin1'), size: Number(size) };
  }).sort((a, b) => a.start.compare(b.start));
}
