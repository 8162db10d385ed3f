/**
 * The scan cursor format. A cursor holds the last key and identifies the query. It has no node-specific state, so it
 * survives restarts and membership changes. Sizes in bytes:
 *
 *   version 1 | level and direction 1 | range fingerprint 4 | position, UTF-8 | MAC 16
 */
import { hashText } from '../util/hash.js';
import type { KeyRange } from './key-range.js';
import { LEVELS, type Level } from '../level.js';
import { splitMac, type PayloadWithMac } from './mac.js';

const VERSION = 1;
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
  bytes[0] = VERSION;
  bytes[1] = LEVELS.indexOf(level) | (reverse ? REVERSE : 0);
  new DataView(bytes.buffer).setUint32(2, fingerprint);
  bytes.set(text, HEAD_BYTES);
  return bytes;
}

/** Splits a cursor into payload and MAC. On failure, returns a message fragment that follows "the cursor". */
export function splitCursorMac(bytes: Uint8Array | undefined): PayloadWithMac | string {
  if (bytes === undefined || bytes.length === 0) return FOREIGN_CURSOR_MESSAGE;
  if (bytes[0]! > VERSION) {
    return `was made by a later version of the SDK (cursor version ${bytes[0]}, supported up to ${VERSION}): upgrade this SDK, or start without a cursor`;
  }
  const sealed = splitMac(bytes);
  return bytes[0] !== VERSION || sealed === undefined || sealed.encoded.length <= HEAD_BYTES
    ? FOREIGN_CURSOR_MESSAGE
    : sealed;
}

/** Decodes a payload whose MAC has been verified. Returns undefined if it is malformed. */
export function decodeCursor(encoded: Uint8Array): Cursor | undefined {
  const level = LEVELS[encoded[1]! & LEVEL_BITS];
  if (level === undefined || encoded[1]! > (LEVEL_BITS | REVERSE)) return undefined;
  const view = new DataView(encoded.buffer, encoded.byteOffset, encoded.byteLength);
  const position = new TextDecoder('utf-8', { ignoreBOM: true }).decode(encoded.subarray(HEAD_BYTES));
  return { level, fingerprint: view.getUint32(2), reverse: (encoded[1]! & REVERSE) !== 0, position };
}

/** Hashes a range to detect a cursor passed to the wrong scan. Forgery is prevented by the MAC, not by this hash. */
export function rangeFingerprint({ from, to, reverse }: KeyRange): number {
  return hashText(JSON.stringify([from, to, reverse]));
}

const FOREIGN_CURSOR_MESSAGE =
  "was not issued by this SDK: pass the previous page's nextCursor unchanged, or start without a cursor";
