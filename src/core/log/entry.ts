/**
 * The format of a write-ahead log (WAL) entry, with sizes in bytes:
 *
 *   WAL id 8 | checksum 4 | length 4 | position 8 | payload
 *
 * The checksum covers everything after it. The id distinguishes entries from other bytes in the file, and the position
 * distinguishes an entry from older ones in a reused segment.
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

/** A segment grows by whole disk sectors, even if a crash or a full disk interrupts the allocation. */
const SECTOR_BYTES = 512;

export interface LogEntry {
  /** The entry's sequence number. Starts at 1 and is never reused. */
  readonly position: number;
  readonly payload: Uint8Array;
  /** The entry's end offset in its segment. */
  readonly end: number;
}

/** Fills in the entry header. `bytes` holds the payload, preceded by space for the header. */
export function sealEntry(bytes: Uint8Array, id: string, position: number, checksum: Checksum): void {
  putIncarnation(bytes, 0, id);
  writeUint32(bytes, LENGTH_AT, bytes.length);
  writeUint64(bytes, POSITION_AT, position);
  writeUint32(bytes, CHECKSUM_AT, checksum(bytes.subarray(LENGTH_AT)));
}

/** Returns the intact entries of WAL `id` in file order. In a reused segment, older entries may follow newer ones. */
export function entriesIn(segment: Uint8Array, id: string, checksum: Checksum): LogEntry[] {
  const entries: LogEntry[] = [];
  for (let at = 0; at >= 0;) {
    const entry = entryAt(segment, at, id, checksum);
    if (entry === undefined) at = findNextEntryHeader(segment, at + 1, id);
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
 * Whether offset `at` may hold a partly written, corrupt or truncated entry with this position. A matching id or a
 * matching position suffices, since the other may be damaged. Segments are preallocated, so one that ends here was
 * truncated.
 */
export function isTorn(segment: Uint8Array, at: number, id: string, position: number, checksum: Checksum): boolean {
  if (at + ENTRY_HEAD_BYTES > segment.length || readUint64(segment, at + POSITION_AT) === position) return true;
  // An entry with a valid checksum but another position is not torn: it is left over from before the segment file was
  // reused.
  return isIncarnationAt(segment, at, packedIncarnation(id)) && entryAt(segment, at, id, checksum) === undefined;
}

/**
 * Whether the segment file was cut off inside, or directly before, the entry with this position. Space is allocated
 * before an append starts, so a crash never leaves a file that ends inside an entry. A crash can leave a file that ends
 * before the entry, but only at a sector boundary, so that case returns false.
 */
export function isTruncated(segment: Uint8Array, at: number, id: string, position: number): boolean {
  if (at + ENTRY_HEAD_BYTES > segment.length) return segment.length % SECTOR_BYTES !== 0;
  const isThisEntry =
    isIncarnationAt(segment, at, packedIncarnation(id)) && readUint64(segment, at + POSITION_AT) === position;
  return isThisEntry && at + readUint32(segment, at + LENGTH_AT) > segment.length;
}

/** Returns the offset of the next occurrence of the WAL id, or -1. */
function findNextEntryHeader(segment: Uint8Array, from: number, id: string): number {
  const identity = new Uint8Array(INCARNATION_BYTES);
  putIncarnation(identity, 0, id);
  const packed = packedIncarnation(id);
  // Search for a non-zero byte of the id, because most of a segment may be zeros.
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
 * Returns the entries after position `known`, in order. A crash can tear only the last entry, which was never
 * acknowledged. Throws if an earlier one is missing: the disk has lost synced data, so the node must not vote
 * (docs/protocol.md rules 2 and 3).
 */
export function contiguousEntriesAfter(entries: readonly LogEntry[], known: number): LogEntry[] {
  const newer = entries.filter(({ position }) => position > known).sort((a, b) => a.position - b.position);
  newer.forEach(({ position }, index) => {
    const expected = known + 1 + index;
    if (position !== expected)
      throw new Error(`corruption: entry ${expected} of the log is wrong or missing, but later entries are intact`);
  });
  const isThere = newer.length > 0 || known === 0 || entries.some(({ position }) => position === known);
  if (!isThere) throw new Error(`corruption: the log ends before its entry ${known}, which was synced`);
  return newer;
}
