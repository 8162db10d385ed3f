/** Files of lines: those that import reads and export writes, {"key": …, "value": …}, and histories. */
import { type FulcrumError, invalidArgument } from '../core/errors.js';
import { keyProblem } from '../core/limits.js';
import { parseJson, fromJson, toJson, type Json } from '../core/json-value.js';

export interface Line {
  /** Counted from 1. */
  readonly number: number;
  /** Bytes read up to its end. */
  readonly end: number;
  /** undefined where it is not UTF-8. */
  readonly text: string | undefined;
}

/** Twice what a value may take as JSON: each of its letters may take three bytes, and few do. */
const LINE_BYTES_MAX = 64 * 1024 * 1024;
const NEWLINE = 0x0a;

/**
 * The lines of a stream of UTF-8, ended by LF alone: readline also splits at U+2028, which JSON text may hold.
 * Throws INVALID_ARGUMENT for a line that is too long.
 */
export async function* linesOf(input: AsyncIterable<Uint8Array>): AsyncGenerator<Line> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let rest: Buffer[] = [];
  let restBytes = 0;
  let number = 0;
  let end = 0;
  const line = (bytes: Uint8Array): Line => {
    number += 1;
    try {
      return { number, end, text: decoder.decode(bytes) };
    } catch {
      return { number, end, text: undefined };
    }
  };
  for await (const piece of input) {
    const chunk = Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength);
    let from = 0;
    for (let at = chunk.indexOf(NEWLINE); at >= 0; at = chunk.indexOf(NEWLINE, from)) {
      const tail = chunk.subarray(from, at);
      end += tail.length + 1;
      yield line(rest.length === 0 ? tail : Buffer.concat([...rest, tail]));
      rest = [];
      restBytes = 0;
      from = at + 1;
    }
    if (from === chunk.length) continue;
    rest.push(chunk.subarray(from));
    restBytes += chunk.length - from;
    end += chunk.length - from;
    if (restBytes > LINE_BYTES_MAX) throw tooLong(number + 1);
  }
  if (rest.length > 0) yield line(Buffer.concat(rest));
}

function tooLong(number: number): FulcrumError {
  const most = `${LINE_BYTES_MAX / 1024 / 1024} MiB`;
  return invalidArgument(
    `Line ${number} is longer than ${most}: this is not a file of lines as they are written here.`,
  );
}

export interface Pair {
  readonly key: string;
  readonly value: unknown;
}

/** Throws INVALID_ARGUMENT saying what is wrong with the line. */
export function parseLine(line: string): Pair {
  const document = parseJson(line);
  if (typeof document !== 'object' || document === null || Array.isArray(document)) {
    throw invalidArgument('it is not an object {"key": …, "value": …}');
  }
  const { key, value } = document as { readonly key?: Json; readonly value?: Json };
  const problem = keyProblem(key);
  if (problem !== undefined) throw invalidArgument(problem);
  if (value === undefined) throw invalidArgument('it has no "value"');
  return { key: key as string, value: fromJson(value) };
}

/** Throws INVALID_ARGUMENT naming a key whose value is too much for a line. */
export function formatLine({ key, value }: Pair): string {
  try {
    return `${JSON.stringify({ key, value: toJson(value) })}\n`;
  } catch (cause) {
    throw invalidArgument(`${JSON.stringify(key)} cannot be written as a line. ${(cause as Error).message}`, cause);
  }
}
