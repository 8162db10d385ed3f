/**
 * The scan cursor format. A cursor holds the last key and identifies the query. It has no node-specific state, so it
 * survives restarts and membership changes. Sizes in bytes:
 *
 *   version 1 | level and direction 1 | range fingerprint 4 | position, UTF-8 | MAC 16
 *
 * A later version must keep the first byte and the MAC, so that this SDK can tell its cursors from arbitrary text.
 */
import { hashText } from '../util/hash.js';
import { boundProblem, type KeyRange } from './key-range.js';
import { LEVELS, type Level } from '../level.js';

export const CURSOR_VERSION = 1;
const HEAD_BYTES = 6;
const LEVEL_BITS = 3;
const REVERSE = 4;

export interface Cursor {
  readonly level: Level;
  /** The fingerprint of the scan's original range. */
  readonly fingerprint: number;
  readonly reverse: boolean;
  /** The last key returned or skipped. */
  readonly position: string;
}

/** Encodes a cursor without its MAC. */
export function encodeCursor({ level, fingerprint, reverse, position }: Cursor): Uint8Array {
  const text = new TextEncoder().encode(position);
  const bytes = new Uint8Array(HEAD_BYTES + text.length);
  bytes[0] = CURSOR_VERSION;
  bytes[1] = LEVELS.indexOf(level) | (reverse ? REVERSE : 0);
  new DataView(bytes.buffer).setUint32(2, fingerprint);
  bytes.set(text, HEAD_BYTES);
  return bytes;
}

/** Decodes a payload whose MAC has been verified. Returns undefined if it is malformed or has another version. */
export function decodeCursor(encoded: Uint8Array): Cursor | undefined {
  if (encoded[0] !== CURSOR_VERSION || encoded.length <= HEAD_BYTES) return undefined;
  const level = LEVELS[encoded[1]! & LEVEL_BITS];
  if (level === undefined || encoded[1]! > (LEVEL_BITS | REVERSE)) return undefined;
  const view = new DataView(encoded.buffer, encoded.byteOffset, encoded.byteLength);
  const position = new TextDecoder('utf-8', { ignoreBOM: true }).decode(encoded.subarray(HEAD_BYTES));
  if (boundProblem('position', position) !== undefined) return undefined;
  return { level, fingerprint: view.getUint32(2), reverse: (encoded[1]! & REVERSE) !== 0, position };
}

/** Hashes a range to detect a cursor passed to the wrong scan. Forgery is prevented by the MAC, not by this hash. */
export function rangeFingerprint({ from, to, reverse }: KeyRange): number {
  return hashText(JSON.stringify([from, to, reverse]));
}
