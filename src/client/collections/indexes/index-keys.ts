/**
 * The keys of a collection's indexes, which are a stored format. They lie under the collection's prefix, so they share
 * its permissions, exports and deletion:
 *
 *   catalog: prefix | INDEX_MARK
 *   entry:   prefix | INDEX_MARK | index ID | one part per field | the value's key, unless the entry is exclusive
 *
 * An entry's value is the key of the indexed value, without the prefix. Parts sort like the values that they encode.
 */
import { tagOf } from '../value-diff.js';

/** A value that an index can hold. */
export type IndexValue = string | number | bigint | boolean | Date;
export const INDEX_VALUE_TYPES = 'a string, a number, a bigint of up to 128 bits, a boolean or a Date';

export interface IndexDefinition {
  readonly name: string;
  readonly fields: readonly string[];
  readonly unique: boolean;
}

/** The name is not part of the ID, so renaming an index needs no migration, and redefining one makes a new index. */
export function indexId({ fields, unique }: IndexDefinition): string {
  return (unique ? 'unique' : '') + JSON.stringify(fields);
}

export const MISSING_PART = '-';

/** Returns a part that starts with a letter for its type, or undefined if an index cannot hold the value. */
export function encodePart(value: unknown): string | undefined {
  if (value === undefined || value === null) return MISSING_PART;
  if (typeof value === 'boolean') return `b${Number(value)}`;
  if (typeof value === 'number') return encodeFloat('n', value);
  if (typeof value === 'bigint')
    return BigInt.asIntN(128, value) === value ? `i${(value + 2n ** 127n).toString(16).padStart(32, '0')}` : undefined;
  if (typeof value !== 'string') return tagOf(value) === '[object Date]' ? encodeFloat('d', Number(value)) : undefined;
  return `s${value.replaceAll('\x01', '\x01\x02').replaceAll('\0', '\x01\x01')}\0`;
}

const float = new DataView(new ArrayBuffer(8));

/** IEEE 754 bits sort like their numbers once the sign is flipped, and the other bits of a negative number too. */
function encodeFloat(type: string, value: number): string | undefined {
  if (Number.isNaN(value)) return undefined;
  // Adding zero turns -0 into 0.
  float.setFloat64(0, value + 0);
  const flipped = float.getBigUint64(0) ^ (value < 0 ? 2n ** 64n - 1n : 2n ** 63n);
  return type + flipped.toString(16).padStart(16, '0');
}
