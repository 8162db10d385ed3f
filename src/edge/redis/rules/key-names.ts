/**
 * Maps Redis keys (bytes) to Fulcrum keys (strings). UTF-8 keys are unchanged. Binary keys, reserved keys and keys that
 * start with `$bytes:` are escaped as `$bytes:` followed by one character per byte.
 */
import { isUtf8 } from 'node:buffer';
import { isReservedKey } from '../../../core/idempotency/idempotency-record.js';
import type { CommandArgs } from '../resp/command-args.js';

export const BYTES_PREFIX = '$bytes:';

const PREFIX_FIRST_CHAR_CODE = BYTES_PREFIX.charCodeAt(0);
const REPLACEMENT_CHARACTER = '\ufffd';

/** Converts the argument at `index` to a Fulcrum key. */
export function keyFromArgument(words: CommandArgs, index: number): string {
  const text = words.text(index);
  const isPlain = !text.includes(REPLACEMENT_CHARACTER) || isUtf8(words.bytes(index));
  return isPlain && !needsEscaping(text) ? text : BYTES_PREFIX + words.bytes(index).toString('latin1');
}

/** Whether a UTF-8 key needs escaping. The first character rules out most keys cheaply. */
function needsEscaping(text: string): boolean {
  return text.charCodeAt(0) <= PREFIX_FIRST_CHAR_CODE && (text.startsWith(BYTES_PREFIX) || isReservedKey(text));
}

/** Converts a Fulcrum key to a Redis key. */
export function bytesOfKey(key: string): Buffer {
  return isEscaped(key) ? Buffer.from(key.slice(BYTES_PREFIX.length), 'latin1') : Buffer.from(key);
}

/** Converts a Fulcrum key to a Redis key as a Latin-1 string, for glob matching. */
export function latin1OfKey(key: string): string {
  return isEscaped(key) ? key.slice(BYTES_PREFIX.length) : Buffer.from(key).toString('latin1');
}

/**
 * Whether a stored key is an escaped Redis key: `$bytes:` followed only by characters up to U+00FF. The prefix alone is
 * not enough, because SDK users can write keys that start with it.
 */
export function isEscaped(key: string): boolean {
  // oxlint-disable-next-line no-control-regex
  return key.startsWith(BYTES_PREFIX) && /^[\u0000-\u00ff]*$/.test(key);
}
