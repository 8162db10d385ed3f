/**
 * The stored encoding of a slot's value. Numbers are sizes in bytes, and text has a 2-byte length.
 *
 *   format 1 | generation 8 | commit count 2 | commits | has mark 1 | [mark]
 *   commit: attempt 16 | write count 1 | (key | stamp 22) for each write
 *   mark: backup | createdAt 8 | changedAt 8 | pauseMs 2 | sequence 4 | key count 4 | keys | taken count 4 | taken
 */
import { SHARED_STATE_BYTES_MAX, slabAllocator } from '../register/slab-allocator.js';
import { ByteReader, ByteWriter, ID_BYTES, textBytes, VERSION_BYTES } from './byte-cursor.js';
import type { BackupMark, CommitEntry, Slot, StampedKey } from './slot.js';

const FORMAT = 1;
const UNMARKED = 0;
const MARKED = 1;
const MARK_NUMBERS_BYTES = 8 + 8 + 2 + 4 + 4 + 4;

const allocateBytes = slabAllocator(SHARED_STATE_BYTES_MAX);

export function encodeSlot(slot: Slot): Uint8Array {
  const { generation, commits, mark } = slot;
  const writer = new ByteWriter(allocateBytes(slotBytes(slot)));
  writer.uint8(FORMAT);
  writer.uint64(generation);
  writer.uint16(commits.length);
  for (const { attempt, writes } of commits) {
    writer.id(attempt);
    writer.uint8(writes.length);
    for (const { key, stamp } of writes) {
      writer.text(key);
      writer.version(stamp);
    }
  }
  writer.uint8(mark === null ? UNMARKED : MARKED);
  if (mark === null) return writer.bytes;
  writer.text(mark.backup);
  writer.uint64(mark.createdAt);
  writer.uint64(mark.changedAt);
  writer.uint16(mark.pauseMs);
  writer.uint32(mark.sequence);
  for (const keys of [mark.keys, mark.taken]) {
    writer.uint32(keys.length);
    for (const key of keys) writer.text(key);
  }
  return writer.bytes;
}

/** Returns undefined if the value is malformed. */
export function decodeSlot(bytes: Uint8Array): Slot | undefined {
  const reader = new ByteReader(bytes);
  try {
    if (reader.uint8(FORMAT) !== FORMAT) return undefined;
    const generation = reader.uint64();
    const slot = { generation, commits: reader.list(reader.uint16(), readCommit), mark: readMark(reader) };
    reader.end();
    return slot;
  } catch {
    return undefined;
  }
}

function slotBytes({ commits, mark }: Slot): number {
  let bytes = 1 + 8 + 2 + 1;
  for (const { writes } of commits) {
    bytes += ID_BYTES + 1;
    for (const { key } of writes) bytes += textBytes(key) + VERSION_BYTES;
  }
  if (mark === null) return bytes;
  return [mark.backup, ...mark.keys, ...mark.taken].reduce(
    (sum, text) => sum + textBytes(text),
    bytes + MARK_NUMBERS_BYTES,
  );
}

function readCommit(reader: ByteReader): CommitEntry {
  return { attempt: reader.id(), writes: reader.list(reader.uint8(0xff), readStampedKey) };
}

function readStampedKey(reader: ByteReader): StampedKey {
  return { key: reader.text(), stamp: reader.version() };
}

function readMark(reader: ByteReader): BackupMark | null {
  if (reader.uint8(MARKED) === UNMARKED) return null;
  return {
    backup: reader.text(),
    createdAt: reader.uint64(),
    changedAt: reader.uint64(),
    pauseMs: reader.uint16(),
    sequence: reader.uint32(),
    keys: reader.list(reader.uint32(), () => reader.text()),
    taken: reader.list(reader.uint32(), () => reader.text()),
  };
}
