/** Encodes columns of little-endian numbers. A constant or consecutive column can shrink to a single number. */
import { FRAME_OPERATIONS_MAX } from '../../../core/defaults.js';
import { CodecError } from '../codec-error.js';
import type { FrameReader } from '../frame-reader.js';
import type { FrameWriter } from '../frame-writer.js';

export const UINT_MAX = 0xffff_ffff;

/** Writes unsigned 32-bit integers, as a single number if all are equal. */
export function writeUints(writer: FrameWriter, values: readonly number[]): void {
  if (values.length > 0 && hasConstantStep(0, values)) return writer.number(values[0]!);
  const at = writer.column(values.length * 4);
  for (let i = 0; i < values.length; i += 1) writer.putUint(at + i * 4, values[i]!);
}

export function readUints(reader: FrameReader, count: number, max = UINT_MAX): number[] {
  if (count > 0 && !reader.atColumn()) return arithmeticSequence(0, reader.uint(max), count);
  const values = new Array<number>(count);
  const at = reader.column(count * 4);
  for (let i = 0; i < count; i += 1) {
    const value = reader.getUint(at + i * 4);
    if (value > max) throw new CodecError(`the frame contains the number ${value}, but at most ${max} is allowed`);
    values[i] = value;
  }
  return values;
}

/** Writes integers from 0 to 2^53-1, such as timestamps and durations. */
export function writeIntegers(writer: FrameWriter, values: readonly number[]): void {
  const at = writer.column(values.length * 8);
  for (let i = 0; i < values.length; i += 1) writer.putFloat(at + i * 8, values[i]!);
}

export function readIntegers(reader: FrameReader, count: number): number[] {
  const at = reader.column(count * 8);
  const values = new Array<number>(count);
  for (let i = 0; i < count; i += 1) {
    const value = reader.getFloat(at + i * 8);
    if (!Number.isSafeInteger(value) || value < 0)
      throw new CodecError(`expected a non-negative integer in the frame, found ${value}`);
    values[i] = value;
  }
  return values;
}

/** Writes 16-bit indexes into a dictionary of `size` entries, or nil if it has at most one entry. */
export function writeIndexes(writer: FrameWriter, indexes: readonly number[], size: number): void {
  if (size <= 1) return writer.nil();
  const at = writer.column(indexes.length * 2);
  for (let i = 0; i < indexes.length; i += 1) writer.putWord(at + i * 2, indexes[i]!);
}

/**
 * Validates a column of indexes into a dictionary of `size` entries. Returns the column's offset, or -1 if the column
 * is omitted because all indexes are 0.
 */
export function readIndexes(reader: FrameReader, count: number, size: number): number {
  if (size === 0 && count > 0) throw new CodecError('the frame refers to entries of an empty dictionary');
  if (size <= 1) {
    if (!reader.nil()) throw new CodecError('unexpected indexes for a dictionary with at most one entry');
    return -1;
  }
  const at = reader.column(count * 2);
  for (let i = 0; i < count; i += 1) {
    if (reader.getWord(at + i * 2) >= size) throw new CodecError('a dictionary index in the frame is out of range');
  }
  return at;
}

export function indexAt(reader: FrameReader, indexes: number, i: number): number {
  return indexes < 0 ? 0 : reader.getWord(indexes + i * 2);
}

/** Writes a count and one integer per message. For consecutive integers, only the first is written. */
export function writeNumbers(writer: FrameWriter, numbers: readonly number[]): void {
  writer.number(numbers.length);
  if (hasConstantStep(1, numbers)) writer.number(numbers[0] ?? 0);
  else writeIntegers(writer, numbers);
}

/** Reads the output of {@link writeNumbers}, rejecting values above `max`. */
export function readNumbers(reader: FrameReader, max: number): number[] {
  const count = reader.uint(FRAME_OPERATIONS_MAX);
  if (!reader.atColumn()) return arithmeticSequence(1, reader.uint(max - Math.max(0, count - 1)), count);
  const numbers = readIntegers(reader, count);
  const wrong = numbers.find((number) => number > max);
  if (wrong !== undefined)
    throw new CodecError(`the frame contains the number ${wrong}, but at most ${max} is allowed`);
  return numbers;
}

function hasConstantStep(step: number, numbers: readonly number[]): boolean {
  for (let i = 1; i < numbers.length; i += 1) if (numbers[i] !== numbers[i - 1]! + step) return false;
  return true;
}

function arithmeticSequence(step: number, first: number, count: number): number[] {
  const numbers = new Array<number>(count);
  for (let i = 0; i < count; i += 1) numbers[i] = first + i * step;
  return numbers;
}

/**
 * Encodes an empty list in the dictionary format: an empty dictionary, nil for the indexes, and `columns` empty
 * columns.
 */
export function writeEmptyDictionaryList(writer: FrameWriter, columns: number): void {
  writer.array(0);
  writer.nil();
  for (let i = 0; i < columns; i += 1) writer.column(0);
}
