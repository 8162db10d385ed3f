/**
 * Collects evidence of a damaged folder's keys from secondary sources: the Merkle leaf index, the value files and the
 * write-ahead log.
 */
import { metadataKey } from '../../adapters/disk/level-changes.js';
import { recordCodec } from '../../adapters/disk/record-codec.js';
import { byteKey, type ByteKey } from '../../adapters/salvage/byte-keys.js';
import type { KeySorter } from '../../adapters/salvage/key-sorter.js';
import { newestEntries } from '../../adapters/salvage/level-merge.js';
import type { StoredRecords } from '../../adapters/salvage/stored-records.js';
import { replicationCodec } from '../../adapters/wire/replication-codec.js';
import { PayloadReader } from '../../core/log/payload.js';
import { keyOfLeafIndexName } from '../../core/repair/merkle-tree.js';
import { readBatch } from '../../node/log/batch-codec.js';
import type { WalChange } from './salvaged-copy.js';
import type { SourceSurvey } from './source-survey.js';

/**
 * `indexed`: the Merkle leaf index lists the key. `unlinked`: a value file has this record, which may be garbage. The
 * others are changes in the write-ahead log.
 */
const EVIDENCE_KINDS = ['indexed', 'unlinked', 'record', 'operation'] as const;
const POSITION_BYTES = 6;
const HEADER_BYTES = 1 + POSITION_BYTES;
const EMPTY_BYTES = new Uint8Array(0);
const LEAF_INDEX_NAME = /^[0-9a-f]{8}/;

export interface KeyEvidence {
  readonly kind: (typeof EVIDENCE_KINDS)[number];
  readonly position: number;
  readonly content: Uint8Array;
}

/** Adds the evidence of each key to `sorter`, in the order in which it must be applied. */
export async function collectKeyEvidence(
  survey: SourceSurvey,
  records: StoredRecords,
  sorter: KeySorter,
): Promise<void> {
  const { level, gaps, checkpoint, lastMissing } = survey;
  const add = (key: ByteKey, { kind, position, content }: KeyEvidence): boolean => {
    const bytes = Buffer.allocUnsafe(HEADER_BYTES + content.length);
    bytes.writeUIntLE(position, bytes.writeUInt8(EVIDENCE_KINDS.indexOf(kind)), POSITION_BYTES);
    bytes.set(content, HEADER_BYTES);
    return sorter.add(key, bytes);
  };
  const arePointersLost = level.damagedLogs.length > 0 && lastMissing > checkpoint;
  if (gaps.spans.length > 0)
    for await (const key of keysOfUnreadableBlocks(survey))
      if (add(key, { kind: 'indexed', position: 0, content: EMPTY_BYTES })) await sorter.flush();
  if (gaps.spans.length > 0 || arePointersLost)
    for await (const [key, content] of records.unlinked())
      if ((arePointersLost || gaps.has(key)) && add(key, { kind: 'unlinked', position: 0, content }))
        await sorter.flush();
  for (const [key, trace] of evidenceFromWal(survey)) if (add(byteKey(key), trace)) await sorter.flush();
}

export function decodeKeyEvidence(bytes: Buffer): KeyEvidence {
  const content = new Uint8Array(bytes.buffer, bytes.byteOffset + HEADER_BYTES, bytes.length - HEADER_BYTES);
  return { kind: EVIDENCE_KINDS[bytes[0]!]!, position: bytes.readUIntLE(1, POSITION_BYTES), content };
}

export function decodeWalChange({ kind, content }: KeyEvidence): WalChange {
  if (kind !== 'operation') return { record: content.length === 0 ? null : recordCodec.decode(content) };
  const { context, messages } = replicationCodec.unpack(content);
  return { context, message: messages[0]! };
}

/** Yields each key change in the WAL. An item's `content` is valid only until the next item is requested. */
function* evidenceFromWal({ wal }: SourceSurvey): Generator<[string, KeyEvidence]> {
  for (const { position, payload } of wal.entries) {
    const { frames, records } = readBatch(new PayloadReader(payload), recordCodec);
    for (const frame of frames) {
      const { context, messages } = replicationCodec.unpack(frame);
      for (const message of messages) {
        const content = replicationCodec.pack({ context, messages: [message] });
        yield [message.key, { kind: 'operation', position, content }];
      }
    }
    for (const { key, record } of records)
      yield [key, { kind: 'record', position, content: record === null ? EMPTY_BYTES : recordCodec.encode(record) }];
  }
}

/** The leaf index is stored apart from the records, so it still names the keys of an unreadable block. */
async function* keysOfUnreadableBlocks({ level, gaps }: SourceSurvey): AsyncGenerator<ByteKey> {
  const prefix = metadataKey('place', '');
  for await (const page of newestEntries(level, prefix))
    for (const { key, value } of page) {
      const name = key.slice(prefix.length);
      if (value !== undefined && LEAF_INDEX_NAME.test(name) && gaps.has(keyOfLeafIndexName(name)))
        yield keyOfLeafIndexName(name);
    }
}
