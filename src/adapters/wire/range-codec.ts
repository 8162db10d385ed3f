/** Field codecs for range reads between nodes. A reply's rows are encoded in columns. */
import { FRAME_OPERATIONS_MAX, KEY_BYTES_MAX } from '../../core/defaults.js';
import { keyProblem, valueProblem } from '../../core/limits/key-value-limits.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import {
  ROW_STATUSES,
  type CreatedBounds,
  type CreationCheck,
  type CreationMark,
  type RangeRow,
  type RowContent,
} from '../../core/scan/range-rows.js';
import { CodecError } from './codec-error.js';
import { readBallots, writeBallots } from './columns/ballot-column.js';
import { readIntegers, readUints, writeIntegers, writeUints } from './columns/number-column.js';
import { readByteArrays, readTexts, writeByteArrays, writeTexts } from './columns/variable-length-columns.js';
import { readVersions, writeVersions } from './columns/version-column.js';
import {
  bytesField,
  flag,
  objectField,
  incarnationField,
  keyField,
  text,
  uint,
  type FieldCodec,
} from './field-codecs.js';
import { readFrame, type FrameReader } from './frame-reader.js';
import { FrameWriter } from './frame-writer.js';

const STATUS_BITS = 3;
const HAS_CONTENT = 4;
const MSGPACK = 8;
const LWW = 16;
const KNOWN_BITS = 31;

/** A bound is one character longer than the longest key if it is that key's successor. */
const rangeBoundField = text(KEY_BYTES_MAX + 1);

export const rangeField = objectField<KeyRange>({ from: rangeBoundField, to: rangeBoundField, reverse: flag });
export const creationMarkField = objectField<CreationMark>({ incarnation: incarnationField, position: uint() });
export const creationCheckField = objectField<CreationCheck>({
  from: rangeBoundField,
  to: rangeBoundField,
  since: creationMarkField,
});
export const createdBoundsField = objectField<CreatedBounds>({ first: keyField, last: keyField });

const writer = new FrameWriter();
/** The encoding of no rows, as in a reply that has only a digest. */
const ENCODED_EMPTY_ROWS = new Uint8Array(0);

export const rowsField: FieldCodec<readonly RangeRow[]> = {
  pack: (rows) => (rows.length === 0 ? ENCODED_EMPTY_ROWS : encodeRows(rows)),
  unpack: (raw) => {
    const { buffer, byteOffset, length } = bytesField.unpack(raw);
    return length === 0 ? [] : readFrame(Buffer.from(buffer, byteOffset, length), readRows);
  },
};

function encodeRows(rows: readonly RangeRow[]): Buffer {
  const contents = rows.map(({ content }) => content).filter((content) => content !== null);
  writer.begin().number(rows.length);
  writeUints(writer, rows.map(rowFlagsOf));
  writeTexts(
    writer,
    rows.map(({ key }) => key),
  );
  writeBallots(
    writer,
    rows.map(({ accepted }) => accepted),
  );
  writeVersions(
    writer,
    contents.map(({ version }) => version),
  );
  writeIntegers(
    writer,
    contents.map(({ expiresAt }) => expiresAt),
  );
  writeByteArrays(
    writer,
    contents.map(({ value }) => value!),
  );
  return writer.finish();
}

function rowFlagsOf({ status, content }: RangeRow): number {
  const bits = ROW_STATUSES.indexOf(status);
  if (content === null) return bits;
  return bits | HAS_CONTENT | (content.encoding === 'msgpack' ? MSGPACK : 0) | (content.lww ? LWW : 0);
}

function readRows(reader: FrameReader): RangeRow[] {
  const count = reader.uint(FRAME_OPERATIONS_MAX);
  const words = readUints(reader, count, KNOWN_BITS);
  const keys = readTexts(reader, count);
  const ballots = readBallots(reader, count, false);
  const contents = readContents(
    reader,
    words.filter((bits) => (bits & HAS_CONTENT) !== 0),
  );
  let next = 0;
  return words.map((bits, at) => {
    const key = keys[at]!;
    const status = ROW_STATUSES[bits & STATUS_BITS];
    const problem = keyProblem(key);
    if (problem !== undefined || status === undefined)
      throw new CodecError(problem ?? 'a row of the range read has an unknown status');
    return { key, accepted: ballots[at]!, status, content: (bits & HAS_CONTENT) === 0 ? null : contents[next++]! };
  });
}

function readContents(reader: FrameReader, words: readonly number[]): RowContent[] {
  const versions = readVersions(reader, words.length);
  const expiries = readIntegers(reader, words.length);
  const values = readByteArrays(reader, words.length);
  return words.map((bits, at) => {
    const [value, encoding] = [values[at]!, (bits & MSGPACK) === 0 ? 'bytes' : 'msgpack'] as const;
    const problem = valueProblem(value, encoding);
    if (problem !== undefined) throw new CodecError(problem);
    return { version: versions[at]!, value, encoding, expiresAt: expiries[at]!, lww: (bits & LWW) !== 0 };
  });
}
