/**
 * Reads a range of LevelDB without missing an error. LevelDB's iterator skips a table that it cannot open, and so
 * returns older values or none. classic-level reports that only if the iterator reaches its end, not if the caller
 * stops at a limit.
 */
import type { LevelDatabase } from './level-database.js';
import { reportNativeGarbage } from './native-memory-pressure.js';

/** The approximate native sizes of an empty iterator, and of an entry without its key and value. */
const ITERATOR_BYTES = 4096;
const ENTRY_BYTES = 96;

export type Bounds = {
  readonly lt: string;
  readonly reverse?: boolean;
  readonly snapshot?: ReturnType<LevelDatabase['snapshot']>;
} & ({ readonly gt: string } | { readonly gte: string });

type Entry = [key: string, value: Uint8Array];

export interface EntryPage {
  readonly entries: Entry[];
  /** True if the page ended because of its size in bytes. */
  readonly isCut: boolean;
}

/** Unlike the public `nextv`, this method can read past the iterator's limit, which makes the binding report errors. */
interface NativeIterator {
  _nextv(size: number): Promise<Entry[]>;
}

/** Use `readEntries` of level-verified-reads.ts, which also verifies the blocks that were read. */
export async function readUnverifiedEntries(
  database: LevelDatabase,
  bounds: Bounds,
  limit: number,
  bytesMax = 2 ** 31,
): Promise<EntryPage> {
  const iterator = database.iterator({ ...bounds, limit, highWaterMarkBytes: bytesMax });
  const native = iterator as unknown as NativeIterator;
  try {
    const entries = await native._nextv(limit + 1);
    // This costs nothing if the iterator has ended.
    const isCut = (await native._nextv(1)).length > 0;
    if (isCut) {
      iterator.seek(bounds.lt);
      await native._nextv(1);
    }
    reportNativeGarbage(iterator, retainedBytes(entries, isCut));
    return { entries, isCut };
  } finally {
    await iterator.close();
  }
}

/** classic-level keeps the entries of an iterator's last read until it is garbage collected, even if it is closed. */
function retainedBytes(entries: readonly Entry[], isCut: boolean): number {
  let bytes = ITERATOR_BYTES + entries.length * ENTRY_BYTES;
  if (!isCut) for (const [key, value] of entries) bytes += key.length + value.length;
  return bytes;
}
