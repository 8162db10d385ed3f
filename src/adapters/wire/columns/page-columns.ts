/** Encodes a page of a scan. Its items use the same columns as the replies to single reads. */
import { KEY_BYTES_MAX, PAGE_ITEMS_MAX } from '../../../core/defaults.js';
import type { PageReply, ValueReply } from '../../../core/requests/request.js';
import type { FrameReader } from '../frame-reader.js';
import type { FrameWriter } from '../frame-writer.js';
import { readNodeName } from './ballot-column.js';
import { readTexts, writeTexts } from './variable-length-columns.js';

const NODES_MAX = 1_024;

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
): PageReply {
  const through = reader.nil() ? null : reader.text(KEY_BYTES_MAX + 1);
  const missing = Array.from({ length: reader.array(NODES_MAX) }, () => readNodeName(reader));
  const keys = readTexts(reader, reader.uint(PAGE_ITEMS_MAX));
  return { kind: 'page', keys, items: reader.bool() ? readItems(reader, keys.length) : [], through, missing };
}
