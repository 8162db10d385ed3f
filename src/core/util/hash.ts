/** MurmurHash3 x86 32-bit (Appleby, public domain), used for ring placement and payload fingerprints. */

const C1 = 0xcc9e2d51;
const C2 = 0x1b873593;
/** From this size on, reading whole words repays the creation of a DataView. */
const VIEW_BYTES_MIN = 512;

export function hashBytes(bytes: Uint8Array, seed = 0): number {
  const alignedLength = bytes.length & ~3;
  let hash = seed | 0;
  if (alignedLength >= VIEW_BYTES_MIN) {
    const view = new DataView(bytes.buffer, bytes.byteOffset, alignedLength);
    for (let i = 0; i < alignedLength; i += 4) hash = mix(hash, view.getInt32(i, true));
  } else
    for (let i = 0; i < alignedLength; i += 4) {
      hash = mix(hash, bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24));
    }
  let tail = 0;
  for (let i = bytes.length - 1; i >= alignedLength; i -= 1) tail = (tail << 8) | bytes[i]!;
  return finish(hash ^ scramble(tail), bytes.length);
}

/** Hashes a string's UTF-16 code units directly, which avoids encoding it. */
export function hashText(text: string, seed = 0): number {
  const alignedLength = text.length & ~1;
  let hash = seed | 0;
  for (let i = 0; i < alignedLength; i += 2) hash = mix(hash, text.charCodeAt(i) | (text.charCodeAt(i + 1) << 16));
  if (alignedLength < text.length) hash ^= scramble(text.charCodeAt(alignedLength));
  return finish(hash, text.length * 2);
}

/** Replaces two seeds with the text's {@link hashText} under each, in one pass. */
export function hashTextTwice(text: string, seeds: Int32Array): void {
  const alignedLength = text.length & ~1;
  let first = seeds[0]!;
  let second = seeds[1]!;
  for (let i = 0; i < alignedLength; i += 2) {
    const block = text.charCodeAt(i) | (text.charCodeAt(i + 1) << 16);
    first = mix(first, block);
    second = mix(second, block);
  }
  const tail = alignedLength < text.length ? scramble(text.charCodeAt(alignedLength)) : 0;
  seeds[0] = finish(first ^ tail, text.length * 2);
  seeds[1] = finish(second ^ tail, text.length * 2);
}

function scramble(block: number): number {
  const k = Math.imul(block, C1);
  return Math.imul((k << 15) | (k >>> 17), C2);
}

function mix(hash: number, block: number): number {
  const h = hash ^ scramble(block);
  return (Math.imul((h << 13) | (h >>> 19), 5) + 0xe6546b64) | 0;
}

function finish(hash: number, length: number): number {
  let h = hash ^ length;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}
