/** Encodes strings and byte arrays as a column of lengths followed by their concatenated bytes. */
import { isUtf8 } from 'node:buffer';
import { CodecError } from '../codec-error.js';
import type { FrameReader } from '../frame-reader.js';
import { utf8Bytes, type FrameWriter } from '../frame-writer.js';

/**
 * ASCII strings are decoded in chunks of about this length and then sliced, which takes 15 ns each instead of 80 ns. A
 * slice retains its chunk, so the length limits the memory that one key can pin.
 */
const TEXT_CHUNK_CHARACTERS = 256;

/** Placeholder for a string that is not valid UTF-8. It is a lone surrogate, so key validation rejects it later. */
const NOT_UTF8 = '\ud800';

export function writeTexts(writer: FrameWriter, texts: readonly string[]): void {
  const lengths = writer.column(texts.length * 4);
  let total = 0;
  for (let i = 0; i < texts.length; i += 1) {
    const length = utf8Bytes(texts[i]!);
    writer.putUint(lengths + i * 4, length);
    total += length;
  }
  for (let i = 0, at = writer.column(total); i < texts.length; i += 1) {
    const length = writer.getUint(lengths + i * 4);
    writer.putText(at, texts[i]!, length);
    at += length;
  }
}

export function readTexts(reader: FrameReader, count: number): string[] {
  const column = readColumnLayout(reader, count);
  if (!reader.isAscii(column.at, column.at + column.length)) return readUtf8Texts(reader, column);
  return readItemsInChunks(reader, column, TEXT_CHUNK_CHARACTERS, copyText, sliceText);
}

function copyText(reader: FrameReader, from: number, to: number): string {
  return reader.getLatin1(from, to);
}

function sliceText(run: string, from: number, to: number): string {
  return run.slice(from, to);
}

function readUtf8Texts(reader: FrameReader, { lengths, count, at: start }: ColumnLayout): string[] {
  const texts = new Array<string>(count);
  let at = start;
  for (let i = 0; i < count; i += 1) {
    const length = reader.getUint(lengths + i * 4);
    const text = reader.getUtf8(at, at + length);
    texts[i] = text.includes('\ufffd') && !isUtf8(reader.getBytes(at, length)) ? NOT_UTF8 : text;
    at += length;
  }
  return texts;
}

/**
 * Values are views of chunks of about this size, copied from the frame. A retained value therefore pins one chunk
 * rather than the whole frame.
 */
const VALUE_CHUNK_BYTES = 8 * 1024;

export function writeByteArrays(writer: FrameWriter, values: readonly Uint8Array[]): void {
  let total = 0;
  const lengths = writer.column(values.length * 4);
  for (let i = 0; i < values.length; i += 1) {
    const { length } = values[i]!;
    writer.putUint(lengths + i * 4, length);
    total += length;
  }
  let at = writer.column(total);
  for (let i = 0; i < values.length; i += 1) {
    const value = values[i]!;
    writer.putBytes(at, value);
    at += value.length;
  }
}

/** Reads byte arrays. They are copied from the frame, so the caller may retain them. */
export function readByteArrays(reader: FrameReader, count: number): Uint8Array[] {
  return readItemsInChunks(reader, readColumnLayout(reader, count), VALUE_CHUNK_BYTES, copyBytes, sliceBytes);
}

function sliceBytes(run: ArrayBuffer, from: number, to: number): Uint8Array {
  return new Uint8Array(run, from, to - from);
}

/** Copies outside Node's Buffer pool, so that a retained value does not pin unrelated buffers. */
function copyBytes(reader: FrameReader, from: number, to: number): ArrayBuffer {
  const copy = Buffer.allocUnsafeSlow(to - from);
  copy.set(reader.getBytes(from, to - from));
  return copy.buffer;
}

interface ColumnLayout {
  readonly count: number;
  /** Offset in the frame of the array that holds each item's length. */
  readonly lengths: number;
  /** Offset in the frame of the items' concatenated bytes. */
  readonly at: number;
  readonly length: number;
}

function readColumnLayout(reader: FrameReader, count: number): ColumnLayout {
  const lengths = reader.column(count * 4);
  const { at, length } = reader.openColumn();
  let sum = 0;
  for (let i = 0; i < count; i += 1) sum += reader.getUint(lengths + i * 4);
  if (sum !== length)
    throw new CodecError(`the frame's item lengths add up to ${sum} bytes, but the items occupy ${length}`);
  return { count, lengths, at, length };
}

/** Copies chunks of about `max` bytes from the frame and slices them into items. */
function readItemsInChunks<R, T>(
  reader: FrameReader,
  { count, lengths, at: start }: ColumnLayout,
  max: number,
  copy: (reader: FrameReader, from: number, to: number) => R,
  cut: (run: R, from: number, to: number) => T,
): T[] {
  const items = new Array<T>(count);
  let at = start;
  for (let i = 0; i < count;) {
    const first = i;
    const runStart = at;
    do {
      at += reader.getUint(lengths + i * 4);
      i += 1;
    } while (i < count && at - runStart + reader.getUint(lengths + i * 4) <= max);
    const run = copy(reader, runStart, at);
    let from = 0;
    for (let j = first; j < i; j += 1) {
      const to = from + reader.getUint(lengths + j * 4);
      items[j] = cut(run, from, to);
      from = to;
    }
  }
  return items;
}
