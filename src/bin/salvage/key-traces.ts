/** Collects what a data folder knows of its keys besides their entries in LevelDB. */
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
import type { WalChange } from './copy.js';
import type { SourceSurvey } from './source-survey.js';

/**
 * `indexed`: the Merkle leaf index lists the key. `unlinked`: a value file has this record, which may be garbage. The
 * others are changes in the write-ahead log.
 */
const KINDS = ['indexed', 'unlinked', 'record', 'operation'] as const;
const POSITION_BYTES = 6;
const HEAD_BYTES = 1 + POSITION_BYTES;
const NOTHING = new Uint8Array(0);
const LEAF_INDEX_NAME = /^[0-9a-f]{8}/;

export interface Trace {
  readonly kind: (typeof KINDS)[number];
  readonly position: number;
  readonly content: Uint8Array;
}

/** Adds the traces in the order in which they must be applied. */
export async function collectTraces(survey: SourceSurvey, records: StoredRecords, sorter: KeySorter): Promise<void> {
  const { level, gaps, checkpoint, lastMissing } = survey;
  const add = (key: ByteKey, { kind, position, content }: Trace): boolean => {
    const bytes = Buffer.allocUnsafe(HEAD_BYTES + content.length);
    bytes.writeUIntLE(position, bytes.writeUInt8(KINDS.indexOf(kind)), POSITION_BYTES);
    bytes.set(content, HEAD_BYTES);
    return sorter.add(key, bytes);
  };
  const arePointersLost = level.damagedLogs.length > 0 && lastMissing > checkpoint;
  if (gaps.spans.length > 0)
    for await (const key of indexedInGaps(survey))
      if (add(key, { kind: 'indexed', position: 0, content: NOTHING })) await sorter.flush();
  if (gaps.spans.length > 0 || arePointersLost)
    for await (const [key, content] of records.unlinked())
      if ((arePointersLost || gaps.has(key)) && add(key, { kind: 'unlinked', position: 0, content }))
        await sorter.flush();
  for (const [key, trace] of walTraces(survey)) if (add(byteKey(key), trace)) await sorter.flush();
}

export function decodeTrace(bytes: Buffer): Trace {
  const content = new Uint8Array(bytes.buffer, bytes.byteOffset + HEAD_BYTES, bytes.length - HEAD_BYTES);
  return { kind: KINDS[bytes[0]!]!, position: bytes.readUIntLE(1, POSITION_BYTES), content };
}

export function changeIn({ kind, content }: Trace): WalChange {
  if (kind !== 'operation') return { record: content.length === 0 ? null : recordCodec.decode(content) };
  const { context, messages } = replicationCodec.unpack(content);
  return { context, message: messages[0]! };
}

/** Each trace's content is valid until the next one is requested. */
function* walTraces({ wal }: SourceSurvey): Generator<[string, Trace]> {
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
      yield [key, { kind: 'record', position, content: record === null ? NOTHING : recordCodec.encode(record) }];
  }
}

/** The leaf index is stored apart from the records, so it still names the keys of an unreadable block. */
async function* indexedInGaps({ level, gaps }: SourceSurvey): AsyncGenerator<ByteKey> {
  const prefix = metadataKey('place', '');
  for await (const page of newestEntries(level, prefix))
    for (const { key, value } of page) {
      const name = key.slice(prefix.length);
      if (value !== undefined && LEAF_INDEX_NAME.test(name) && gaps.has(keyOfLeafIndexName(name)))
        yield keyOfLeafIndexName(name);
    }
}
