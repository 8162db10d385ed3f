/** Validation of keys, values and TTLs, run in the client and again in the node. */
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../defaults.js';
import type { ValueEncoding } from '../register/state.js';

/** Returns an error message unless the key is 1 to 1024 bytes of valid UTF-8. */
export function keyProblem(key: unknown): string | undefined {
  if (typeof key !== 'string') return `a key must be a string, not ${typeof key}`;
  if (key.length === 0) return 'a key must not be empty';
  if (!key.isWellFormed()) return 'a key must be valid Unicode: this one holds half of a surrogate pair';
  // A UTF-16 code unit is at most three bytes of UTF-8, so most keys need no counting.
  if (key.length * 3 <= KEY_BYTES_MAX) return undefined;
  const bytes = utf8Length(key);
  return bytes > KEY_BYTES_MAX ? `a key is at most ${KEY_BYTES_MAX} bytes of UTF-8; this one is ${bytes}` : undefined;
}

/** The MessagePack header of a large string, which does not count towards the value size limit. */
const MSGPACK_HEADER_BYTES = 5;

/** Returns the size of a value as the limits count it. */
export function countedBytes({ length }: { readonly length: number }, encoding: ValueEncoding): number {
  return encoding === 'bytes' ? length : Math.max(0, length - MSGPACK_HEADER_BYTES);
}

/** Returns an error message if the value exceeds 1 MiB, not counting the encoding header. */
export function valueProblem(value: { readonly length: number }, encoding: ValueEncoding): string | undefined {
  const bytes = countedBytes(value, encoding);
  if (bytes <= VALUE_BYTES_MAX) return undefined;
  return `a value is at most ${VALUE_BYTES_MAX} bytes; this one is ${bytes}. Split it over several keys`;
}

export const TTL_MS_MAX = 100 * 365 * 24 * 3_600_000;

/** Whether this is a valid TTL in milliseconds. 0 means no expiry. */
export function isTtl(ttlMs: number): boolean {
  return Number.isInteger(ttlMs) && ttlMs >= 0 && ttlMs <= TTL_MS_MAX;
}

export function utf8Length(text: string): number {
  let bytes = 0;
  for (let i = 0; i < text.length; i += 1) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) bytes += 1;
    else if (unit < 0x800) bytes += 2;
    else if (unit >= 0xd800 && unit <= 0xdbff) {
      bytes += 4;
      i += 1;
    } else bytes += 3;
  }
  return bytes;
}
