/** Reads and writes big-endian integers and 8-byte process ids (incarnations), without bounds checks. */

const UINT32_RANGE = 0x1_0000_0000;

export function writeUint16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 8;
  bytes[at + 1] = value;
}

export function readUint16(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 8) | bytes[at + 1]!;
}

export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

export function readUint32(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
}

/** Writes an integer from 0 to 2^53 - 1 as eight big-endian bytes. */
export function writeUint64(bytes: Uint8Array, at: number, value: number): void {
  writeUint32(bytes, at, Math.floor(value / UINT32_RANGE));
  writeUint32(bytes, at + 4, value >>> 0);
}

export function readUint64(bytes: Uint8Array, at: number): number {
  return readUint32(bytes, at) * UINT32_RANGE + readUint32(bytes, at + 4);
}

export const INCARNATION_BYTES = 8;

const WORD_DIGITS = 8;
const DIGIT_NINE = '9'.charCodeAt(0);

/** A random 64-bit process id (incarnation), parsed from hexadecimal into two 32-bit words. */
interface PackedIncarnation {
  readonly high: number;
  readonly low: number;
  readonly text: string;
  /** False if `text` is not 16 hexadecimal digits, in which case `high` and `low` are meaningless. */
  readonly isWellFormed: boolean;
}

/** A direct-mapped cache of parsed process ids. A few processes make most writes, so it rarely misses. */
const incarnationCache = new Array<PackedIncarnation | undefined>(1_024).fill(undefined);

export function packedIncarnation(text: string): PackedIncarnation {
  const slot =
    ((text.charCodeAt(13) * 31 + text.charCodeAt(14)) * 31 + text.charCodeAt(15)) & (incarnationCache.length - 1);
  const found = incarnationCache[slot];
  if (found?.text === text) return found;
  const isWellFormed = /^[0-9a-f]{16}$/.test(text);
  return (incarnationCache[slot] = {
    high: parseHexUint32(text, 0),
    low: parseHexUint32(text, WORD_DIGITS),
    text,
    isWellFormed,
  });
}

export function isIncarnationAt(bytes: Uint8Array, at: number, { high, low }: PackedIncarnation): boolean {
  return readUint32(bytes, at) === high && readUint32(bytes, at + 4) === low;
}

export function putIncarnation(bytes: Uint8Array, at: number, incarnation: string): void {
  const { high, low } = packedIncarnation(incarnation);
  writeUint32(bytes, at, high);
  writeUint32(bytes, at + 4, low);
}

export function incarnationAt(bytes: Uint8Array, at: number): string {
  return hexDigits(readUint32(bytes, at)) + hexDigits(readUint32(bytes, at + 4));
}

/** Parses eight hexadecimal digits. Several times faster than parseInt on a slice. */
function parseHexUint32(digits: string, from: number): number {
  let word = 0;
  for (let i = from; i < from + WORD_DIGITS; i += 1) {
    const code = digits.charCodeAt(i);
    word = (word << 4) | ((code & 0xf) + (code > DIGIT_NINE ? 9 : 0));
  }
  return word >>> 0;
}

function hexDigits(word: number): string {
  return word.toString(16).padStart(WORD_DIGITS, '0');
}
