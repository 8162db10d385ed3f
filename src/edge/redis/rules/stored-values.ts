/**
 * What the SDK and Redis make of each other's values. Redis writes bytes; it reads texts as their UTF-8, numbers as their
 * digits, and everything else as the JSON that the gateway and `fulcrum export` write.
 */
import { toJson } from '../../../core/json-value.js';
import { Failure } from '../resp/reply.js';

/** The bytes that Redis' clients see of a value that the SDK has read. */
export function bytesOfValue(value: unknown): Uint8Array {
  if (value instanceof Uint8Array) return value;
  return Buffer.from(typeof value === 'string' ? value : JSON.stringify(toJson(value)));
}

export const WRONG_TYPE = new Failure(
  'WRONGTYPE This key holds an object or a list that the SDK stored, which cannot be changed as bytes. Nothing was done. ' +
    'Read it with GET, and SET it whole.',
);

/** The same of a value that is to be changed as bytes; undefined: that would make nonsense of it. */
export function changeableBytes(value: unknown): Uint8Array | undefined {
  const isPlain = value instanceof Uint8Array || typeof value === 'string';
  return isPlain || typeof value === 'number' || typeof value === 'bigint' ? bytesOfValue(value) : undefined;
}
