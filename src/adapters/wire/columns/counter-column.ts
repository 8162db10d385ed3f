/**
 * Encodes the signed amounts and the results of increments. An empty column takes no bytes.
 */
import { COUNTER_FAILURES, type CounterResult } from '../../../core/register/counter.js';
import { TRANSACTION_KEYS_MAX } from '../../../core/register/transaction.js';
import type { FrameReader } from '../frame-reader.js';
import type { FrameWriter } from '../frame-writer.js';
import { readIntegers, readUints, writeIntegers, writeUints } from './number-column.js';

export function writeSigned(writer: FrameWriter, values: readonly number[]): void {
  if (values.length === 0) return;
  writeUints(
    writer,
    values.map((value) => (value < 0 ? 1 : 0)),
  );
  writeIntegers(writer, values.map(Math.abs));
}

export function readSigned(reader: FrameReader, count: number): number[] {
  if (count === 0) return [];
  const signs = readUints(reader, count, 1);
  return readIntegers(reader, count).map((magnitude, at) => (signs[at] === 1 ? -magnitude : magnitude));
}

export function writeCounters(writer: FrameWriter, results: readonly CounterResult[]): void {
  if (results.length === 0) return;
  writeUints(
    writer,
    results.map((result) => (typeof result === 'number' ? 0 : COUNTER_FAILURES.indexOf(result) + 1)),
  );
  writeSigned(
    writer,
    results.map((result) => (typeof result === 'number' ? result : 0)),
  );
}

export function readCounters(reader: FrameReader, count: number): CounterResult[] {
  if (count === 0) return [];
  const failures = readUints(reader, count, COUNTER_FAILURES.length);
  return readSigned(reader, count).map((value, at) =>
    failures[at] === 0 ? value : COUNTER_FAILURES[failures[at]! - 1]!,
  );
}

/** Writes one list of sums for each transaction. */
export function writeSums(writer: FrameWriter, lists: readonly (readonly number[])[]): void {
  if (lists.length === 0) return;
  writeUints(
    writer,
    lists.map(({ length }) => length),
  );
  for (const sums of lists) writeSigned(writer, sums);
}

export function readSums(reader: FrameReader, count: number): number[][] {
  return count === 0 ? [] : readUints(reader, count, TRANSACTION_KEYS_MAX).map((length) => readSigned(reader, length));
}
