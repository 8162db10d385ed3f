/**
 * Encodes a page of a scan. Its items use the same columns as the replies to single reads.
 *
 * A snapshot is sent as a page with an extra first item, which carries the receipt even if no key has a value.
 */
import { KEY_BYTES_MAX, PAGE_ITEMS_MAX } from '../../../core/defaults.js';
import { NO_BALLOT } from '../../../core/register/ballot.js';
import { NO_VERSION } from '../../../core/register/version.js';
import type { PageReply, SnapshotReply, ValueReply } from '../../../core/requests/request.js';
import type { FrameReader } from '../frame-reader.js';
import type { FrameWriter } from '../frame-writer.js';
import { readNodeName } from './ballot-column.js';
import { readTexts, writeTexts } from './variable-length-columns.js';

const NODES_MAX = 1_024;
/** The key of a snapshot's first item. No real key is empty, so it tells a snapshot from a scan's page. */
const SNAPSHOT_HEADER_KEY = '';
const SNAPSHOT_HEADER = {
  kind: 'value',
  value: new Uint8Array(0),
  encoding: 'bytes',
  version: NO_VERSION,
  accepted: NO_BALLOT,
} as const;

export function snapshotAsPage({ values, receipt, serverMicros }: SnapshotReply): PageReply {
  const items = [{ ...SNAPSHOT_HEADER, receipt, serverMicros }, ...values.values()];
  return { kind: 'page', keys: [SNAPSHOT_HEADER_KEY, ...values.keys()], items, through: null, missing: [] };
}

export function writePage(
  writer: FrameWriter,
  { keys, items, through, missing }: PageReply,
  writeItems: (writer: FrameWriter, items: readonly ValueReply[]) => void,
): void {
  if (through === null) writer.nil();
  else writer.text(through);
  writer.texts(missing);
  writer.number(keys.length);
  writeTexts(writer, keys);
  writer.bool(items.length > 0);
  if (items.length > 0) writeItems(writer, items);
}

export function readPage(
  reader: FrameReader,
  readItems: (reader: FrameReader, count: number) => ValueReply[],
): PageReply | SnapshotReply {
  const through = reader.nil() ? null : reader.text(KEY_BYTES_MAX + 1);
  const missing = Array.from({ length: reader.array(NODES_MAX) }, () => readNodeName(reader));
  const keys = readTexts(reader, reader.uint(PAGE_ITEMS_MAX));
  const items = reader.bool() ? readItems(reader, keys.length) : [];
  if (items.length === 0 || keys[0] !== SNAPSHOT_HEADER_KEY) return { kind: 'page', keys, items, through, missing };
  const { receipt, serverMicros } = items[0]!;
  const values = new Map(keys.slice(1).map((key, at) => [key, items[at + 1]!]));
  return { kind: 'snapshot', values, receipt, serverMicros };
}
