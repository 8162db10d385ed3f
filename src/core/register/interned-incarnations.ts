/** Decodes process IDs through a cache of fixed size, because a few processes write most records. */
import { incarnationAt, readUint32 } from './packed-numbers.js';

const CACHE_SIZE = 1024;

const incarnationHighs = new Uint32Array(CACHE_SIZE);
const incarnationLows = new Uint32Array(CACHE_SIZE);
const incarnationTexts: string[] = Array.from({ length: CACHE_SIZE }, () => '0000000000000000');

/** Reads an 8-byte process ID as 16 hexadecimal digits. The caller must ensure that 8 bytes are available. */
export function readIncarnation(bytes: Uint8Array, at: number): string {
  const high = readUint32(bytes, at);
  const low = readUint32(bytes, at + 4);
  const slot = (high ^ (high >>> 15) ^ low) & (CACHE_SIZE - 1);
  if (incarnationHighs[slot] === high && incarnationLows[slot] === low) return incarnationTexts[slot]!;
  const text = internString(incarnationAt(bytes, at));
  incarnationHighs[slot] = high;
  incarnationLows[slot] = low;
  incarnationTexts[slot] = text;
  return text;
}

/** Internalizes a string by using it as a property key. V8 compares internalized strings by pointer. */
export function internString(text: string): string {
  return Object.keys({ [text]: true })[0]!;
}
