/**
 * Converts SDK values to bytes for Redis clients: strings as UTF-8, numbers as decimal text, and other values as the
 * JSON used by the gateway and `fulcrum export`. Redis clients always write bytes.
 */
import { toJson } from '../../../core/values/json-value.js';
import { ErrorReply } from '../resp/reply.js';

/** Returns a stored value as Redis clients see it. */
export function bytesOfValue(value: unknown): Uint8Array {
  if (value instanceof Uint8Array) return value;
  return Buffer.from(typeof value === 'string' ? value : JSON.stringify(toJson(value)));
}

export const WRONG_TYPE = new ErrorReply(
  'WRONGTYPE This key holds an object or a list that the SDK stored, which cannot be changed as bytes. Nothing was done. ' +
    'Read it with GET and replace it with SET.',
);

/** Returns a value's bytes for editing, or undefined for a structured value that byte edits would corrupt. */
export function changeableBytes(value: unknown): Uint8Array | undefined {
  const isPlain = value instanceof Uint8Array || typeof value === 'string';
  return isPlain || typeof value === 'number' || typeof value === 'bigint' ? bytesOfValue(value) : undefined;
}
