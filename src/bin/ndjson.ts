/** Reads and writes newline-delimited JSON (NDJSON) for import, export and history files. */
import { type FulcrumError, invalidArgument } from '../core/errors.js';
import { toExactJson } from '../core/values/json-value.js';

export interface Line {
  /** Line number, starting at 1. */
  readonly number: number;
  /** Byte offset of the end of the line in the input. */
  readonly end: number;
  readonly text: string;
}

/** Maximum size of an input line: twice the length of the largest value as JSON, to allow for multi-byte characters. */
export const LINE_BYTES_MAX = 64 * 1024 * 1024;
const NEWLINE = 0x0a;

/**
 * Splits valid UTF-8 on LF only. node:readline is unsuitable because it also splits on U+2028, which is valid inside
 * JSON strings. Throws INVALID_ARGUMENT if a line is too long.
 */
export async function* linesOf(input: AsyncIterable<Uint8Array>): AsyncGenerator<Line> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let rest: Buffer[] = [];
  let restBytes = 0;
  let number = 0;
  let end = 0;
  const line = (bytes: Uint8Array): Line => ({ number: (number += 1), end, text: decoder.decode(bytes) });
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
  const max = `${LINE_BYTES_MAX / 1024 / 1024} MiB`;
  return invalidArgument(`Line ${number} is longer than ${max}. Check that the file has one record per line.`);
}

export interface KeyValuePair {
  readonly key: string;
  readonly value: unknown;
  /** Expiry time in milliseconds since 1970. */
  readonly expiresAtMs?: number | undefined;
  /** Time to live, counted from the write. Only import files have it. */
  readonly ttlMs?: number | undefined;
}

/** Formats a pair as an NDJSON line. Throws INVALID_ARGUMENT, naming the key, if the value is too large. */
export function formatLine({ key, value, expiresAtMs, ttlMs }: KeyValuePair): string {
  try {
    return `${JSON.stringify({ key, value: toExactJson(value), expiresAtMs, ttlMs })}\n`;
  } catch (cause) {
    throw invalidArgument(`${JSON.stringify(key)} cannot be written as a line. ${(cause as Error).message}`, cause);
  }
}
