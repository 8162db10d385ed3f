/** Strict protobuf validation. The parser behind grpc-js silently accepts truncated fields and invalid UTF-8. */
import { isUtf8 } from 'node:buffer';
import type { TextFields } from './grpc-services.js';

const VARINT_BYTES_MAX = 10;
const FIXED_64 = 1;
const DELIMITED = 2;
const FIXED_32 = 5;

/** Returns why a message is malformed, or undefined if it is valid. */
export function messageProblem(message: Buffer, texts: TextFields): string | undefined {
  for (let at = 0; at < message.length;) {
    const tag = varintAt(message, at);
    if (tag === undefined) return 'the message has a field without a valid tag';
    const end = fieldEnd(message, tag.end, tag.value % 8);
    if (end === undefined || end > message.length)
      return 'the message has a field that is cut short or of an unknown kind';
    const field = tag.value % 8 === DELIMITED ? texts.get(Math.floor(tag.value / 8)) : undefined;
    const problem = field && contentProblem(message.subarray(varintAt(message, tag.end)?.end, end), field);
    if (problem !== undefined) return problem;
    at = end;
  }
  return undefined;
}

function contentProblem(content: Buffer, field: 'string' | TextFields): string | undefined {
  if (field !== 'string') return messageProblem(content, field);
  return isUtf8(content) ? undefined : 'the message has a string field that is not UTF-8';
}

function fieldEnd(message: Buffer, at: number, kind: number): number | undefined {
  if (kind === FIXED_64) return at + 8;
  if (kind === FIXED_32) return at + 4;
  if (kind > DELIMITED) return undefined;
  const varint = varintAt(message, at);
  if (varint === undefined || kind !== DELIMITED) return varint?.end;
  return varint.end + varint.value;
}

function varintAt(message: Buffer, at: number): { readonly value: number; readonly end: number } | undefined {
  let value = 0;
  for (let i = 0; i < VARINT_BYTES_MAX && at + i < message.length; i += 1) {
    const byte = message[at + i]!;
    value += (byte & 0x7f) * 2 ** (7 * i);
    if (byte < 0x80) return { value, end: at + i + 1 };
  }
  return undefined;
}
