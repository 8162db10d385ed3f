/**
 * Encodes a batch as the payload of a write-ahead log entry, in replay order: frames, records, metadata entries. An
 * optional summary delta follows.
 */
import { type PayloadReader, type PayloadWriter } from '../../core/log/payload.js';
import type { RecordCodec } from '../../ports/codecs.js';
import { METADATA_SPACES, type MetadataChange, type StoreBatch, type StoreChange } from '../../ports/store.js';

export interface LoggedBatch {
  readonly frames: readonly Uint8Array[];
  readonly records: readonly StoreChange[];
  readonly metadata: readonly MetadataChange[];
  readonly summaryDelta: Uint8Array | undefined;
}

export function writeBatch(
  to: PayloadWriter,
  { frames = [], records, metadata, summary }: StoreBatch,
  codec: RecordCodec,
): void {
  to.count(frames.length);
  for (const { bytes } of frames) to.blob(bytes);
  to.count(records.length);
  for (const { key, record } of records) {
    to.text(key);
    to.blob(record === null ? null : codec.encode(record));
  }
  to.count(metadata.length);
  for (const { space, name, bytes } of metadata) {
    to.count(METADATA_SPACES.indexOf(space));
    to.text(name);
    to.blob(bytes);
  }
  if (summary !== undefined) to.blob(summary.delta);
}

export function readBatch(from: PayloadReader, codec: RecordCodec): LoggedBatch {
  const frames = listOf(from, () => from.blob()!);
  const records = listOf(from, () => {
    const key = from.text();
    const bytes = from.blob();
    return { key, record: bytes === null ? null : codec.decode(bytes) };
  });
  const metadata = listOf(from, () => {
    const space = METADATA_SPACES[from.count()]!;
    const name = from.text();
    // Copy the bytes, because a view would keep the whole segment in memory.
    return { space, name, bytes: from.blob()?.slice() ?? null };
  });
  return { frames, records, metadata, summaryDelta: from.hasMore ? from.blob()!.slice() : undefined };
}

function listOf<T>(from: PayloadReader, read: () => T): T[] {
  return Array.from({ length: from.count() }, read);
}
