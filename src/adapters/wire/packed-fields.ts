/**
 * Encodes the node names, process IDs (incarnations) and timestamps in stored records. Decoded strings are interned
 * because a few processes write most records. The caches have a fixed size and evict on collision, so a flood of names
 * cannot exhaust memory.
 */
import { NODE_NAME_LENGTH_MAX, type Micros } from '../../core/register/ballot.js';
import { internString } from '../../core/register/interned-incarnations.js';
import { packedIncarnation } from '../../core/register/packed-numbers.js';
import { readUint64, writeUint32, writeUint64 } from '../../core/register/packed-numbers.js';
import { CodecError } from './codec-error.js';

const NAME_CACHE_SIZE = 1024;

/** Writes 16 hexadecimal digits as 8 bytes. */
export function writeIncarnation(bytes: Uint8Array, at: number, incarnation: string): void {
  const { high, low, isWellFormed } = packedIncarnation(incarnation);
  if (!isWellFormed) throw new CodecError(`a process ID must be 16 hexadecimal digits, not ${incarnation}`);
  writeUint32(bytes, at, high);
  writeUint32(bytes, at + 4, low);
}

interface InternedName {
  readonly bytes: Uint8Array;
  readonly text: string;
}

const decodedNameCache: (InternedName | undefined)[] = new Array<InternedName | undefined>(NAME_CACHE_SIZE).fill(
  undefined,
);
/** Caches the UTF-8 bytes of node names. Cleared when full. */
const packedNames = new Map<string, Uint8Array>();
let lastName: InternedName | undefined;
const utf8Decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const utf8Encoder = new TextEncoder();

/** Returns a node name as UTF-8 (at most 255 bytes). The array is shared, so do not modify it. */
export function packName(name: string): Uint8Array {
  if (name !== lastName?.text) lastName = { bytes: bytesOfName(name), text: name };
  return lastName.bytes;
}

/** Writes a length-prefixed name and returns the end offset. */
export function writeName(bytes: Uint8Array, at: number, name: string): number {
  const packed = packName(name);
  bytes[at] = packed.length;
  for (let i = 0; i < packed.length; i += 1) bytes[at + 1 + i] = packed[i]!;
  return at + 1 + packed.length;
}

function bytesOfName(name: string): Uint8Array {
  const known = packedNames.get(name);
  if (known !== undefined) return known;
  if (name.length === 0 || name.length > NODE_NAME_LENGTH_MAX || !name.isWellFormed()) {
    throw new CodecError(`invalid node name: ${JSON.stringify(name)}`);
  }
  const bytes = utf8Encoder.encode(name);
  if (packedNames.size >= NAME_CACHE_SIZE) packedNames.clear();
  packedNames.set(name, bytes);
  return bytes;
}

/** Decodes and interns a short UTF-8 string. The caller must ensure that `length` bytes are available. */
export function readInternedName(bytes: Uint8Array, at: number, length: number): string {
  let hash = length;
  for (let i = at; i < at + length; i += 1) hash = (Math.imul(hash, 31) + bytes[i]!) | 0;
  const slot = (hash ^ (hash >>> 11)) & (NAME_CACHE_SIZE - 1);
  const known = decodedNameCache[slot];
  if (known !== undefined && matchesBytesAt(bytes, at, length, known.bytes)) return known.text;
  const packed = Uint8Array.from(bytes.subarray(at, at + length));
  const text = internString(decodeName(packed));
  decodedNameCache[slot] = { bytes: packed, text };
  return text;
}

/** Decodes a node name and validates its length. */
export function unpackName(bytes: Uint8Array, at: number, length: number): string {
  const text = readInternedName(bytes, at, length);
  if (text.length === 0 || text.length > NODE_NAME_LENGTH_MAX)
    throw new CodecError('the encoded node name is empty or too long');
  return text;
}

function decodeName(packed: Uint8Array): string {
  try {
    return utf8Decoder.decode(packed);
  } catch (cause) {
    throw new CodecError('the encoded name is not valid UTF-8', { cause });
  }
}

function matchesBytesAt(bytes: Uint8Array, at: number, length: number, name: Uint8Array): boolean {
  if (name.length !== length) return false;
  for (let i = 0; i < length; i += 1) if (bytes[at + i] !== name[i]) return false;
  return true;
}

export const TIME_BYTES = 8;

/** Writes a timestamp as a 64-bit integer, which unlike a float cannot decode to NaN, a fraction or -0. */
export function writeTime(bytes: Uint8Array, at: number, time: Micros): void {
  if (!Number.isSafeInteger(time) || time < 0)
    throw new CodecError(`a timestamp must be a non-negative whole number of microseconds, not ${time}`);
  writeUint64(bytes, at, time);
}

export function readTime(bytes: Uint8Array, at: number): Micros {
  const time = readUint64(bytes, at);
  if (time > Number.MAX_SAFE_INTEGER) throw new CodecError('the encoded timestamp is out of range');
  return time;
}
