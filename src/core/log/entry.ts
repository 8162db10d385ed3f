/**
 * One entry of a node's log:
 *
 *   identity of the log 8 | checksum 4 | length 4 | position 8 | payload
 *
 * The checksum covers all that follows it. The identity tells an entry from whatever else a file may hold, and the
 * position an entry from the one that it was written over.
 */
import {
  INCARNATION_BYTES,
  isIncarnationAt,
  packedIncarnation,
  readUint32,
  readUint64,
  putIncarnation,
  writeUint32,
  writeUint64,
} from '../register/packed-numbers.js';

export type Checksum = (bytes: Uint8Array) => number;

const CHECKSUM_AT = INCARNATION_BYTES;
const LENGTH_AT = CHECKSUM_AT + 4;
const POSITION_AT = LENGTH_AT + 4;
export const ENTRY_HEAD_BYTES = POSITION_AT + 8;

export interface LogEntry {
  /** Counts the entries of this log from 1; never given twice. */
  readonly position: number;
  readonly payload: Uint8Array;
  /** The place in its segment where the entry ends. */
  readonly end: number;
}

/** Makes `bytes`, which have room for the head, the entry of their payload. */
export function sealEntry(bytes: Uint8Array, id: string, position: number, checksum: Checksum): void {
  putIncarnation(bytes, 0, id);
  writeUint32(bytes, LENGTH_AT, bytes.length);
  writeUint64(bytes, POSITION_AT, position);
  writeUint32(bytes, CHECKSUM_AT, checksum(bytes.subarray(LENGTH_AT)));
}

/** Every entry of the log `id` that is whole, in the order of their places; older ones may follow newer ones. */
export function entriesIn(segment: Uint8Array, id: string, checksum: Checksum): LogEntry[] {
  const entries: LogEntry[] = [];
  for (let at = 0; at >= 0;) {
    const entry = entryAt(segment, at, id, checksum);
    if (entry === undefined) at = nextHead(segment, at + 1, id);
    else {
      entries.push(entry);
      at = entry.end;
    }
  }
  return entries;
}

function entryAt(segment: Uint8Array, at: number, id: string, checksum: Checksum): LogEntry | undefined {
  if (at + ENTRY_HEAD_BYTES > segment.length || !isIncarnationAt(segment, at, packedIncarnation(id))) return undefined;
  const end = at + readUint32(segment, at + LENGTH_AT);
  if (end < at + ENTRY_HEAD_BYTES || end > segment.length) return undefined;
  if (checksum(segment.subarray(at + LENGTH_AT, end)) !== readUint32(segment, at + CHECKSUM_AT)) return undefined;
  const position = readUint64(segment, at + POSITION_AT);
  return { position, payload: segment.subarray(at + ENTRY_HEAD_BYTES, end), end };
}

/**
 * Whether there may have been an entry of this position at `at`, where no whole one is: it was begun, is damaged, or was cut
 * off. Either half of its head is enough to tell, since the damage may be in the other; and a file that was not cut has room
 * ahead of its entries.
 */
export function isTorn(segment: Uint8Array, at: number, id: string, position: number, checksum: Checksum): boolean {
  if (at + ENTRY_HEAD_BYTES > segment.length || readUint64(segment, at + POSITION_AT) === position) return true;
  // A whole one is from an earlier use of the segment.
  return isIncarnationAt(segment, at, packedIncarnation(id)) && entryAt(segment, at, id, checksum) === undefined;
}

/** The place where the log's identity stands next; -1: nowhere. */
function nextHead(segment: Uint8Array, from: number, id: string): number {
  const identity = new Uint8Array(INCARNATION_BYTES);
  putIncarnation(identity, 0, id);
  const packed = packedIncarnation(id);
  // Searched for by a byte that is not zero: most of a segment may be zeros.
  const mark = Math.max(
    0,
    identity.findIndex((byte) => byte !== 0),
  );
  let at = segment.indexOf(identity[mark]!, from + mark);
  while (at >= 0 && at - mark + ENTRY_HEAD_BYTES <= segment.length) {
    if (isIncarnationAt(segment, at - mark, packed)) return at - mark;
    at = segment.indexOf(identity[mark]!, at + 1);
  }
  return -1;
}

/**
 * The entries after the position `known`, in their order. Only the last one was never acknowledged, so that a crash may
 * have torn it; where an earlier one is missing, the disk has lost what it had synced, and the node may not vote as if
 * it had never promised it (PROTOCOL.md rules 2 and 3). Throws then.
 */
export function unbroken(entries: readonly LogEntry[], known: number): LogEntry[] {
  const newer = entries.filter(({ position }) => position > known).sort((a, b) => a.position - b.position);
  newer.forEach(({ position }, index) => {
    const expected = known + 1 + index;
    if (position !== expected)
      throw new Error(`corruption: entry ${expected} of the log is wrong or missing, and later ones are whole`);
  });
  const isThere = newer.length > 0 || known === 0 || entries.some(({ position }) => position === known);
  if (!isThere) throw new Error(`corruption: the log ends before its entry ${known}, which was synced`);
  return newer;
}
