/**
 * Stores the fields of errors, which msgpackr's Error extension omits, in a place that other readers skip.
 *
 *     d6 62 | offset 4 | value | fields of each error | "error-fields" | ""
 *
 * The frame is msgpackr's string bundle extension: a plain reader decodes the value, and continues after the two strings
 * that the offset points to. A new extension type would be unreadable for them, and msgpackr registers extensions
 * for the whole process, including the application's own use of it.
 */
import type { Packr } from 'msgpackr';
import { withErrorFields, type Fields } from '../../core/values/error-fields.js';

const FIXEXT_4 = 0xd6;
const STRING_BUNDLE = 0x62;
const OFFSET_AT = 2;
const HEADER_BYTES = 6;
const MARKER = Buffer.from('\xacerror-fields\xa0', 'latin1');

export function packWithErrorTrailer(packr: Packr, value: unknown, fieldsOf: ReadonlyMap<Error, Fields>): Uint8Array {
  const table: Fields[] = [];
  forEachError(value, (error) => {
    const fields = fieldsOf.get(error) ?? {};
    table.push(fields);
    return fields;
  });
  const header = Uint8Array.of(FIXEXT_4, STRING_BUNDLE, 0, 0, 0, 0);
  const bytes = Buffer.concat([header, packr.pack(value), packr.pack(table), MARKER]);
  bytes.writeUInt32BE(bytes.length - MARKER.length - OFFSET_AT, OFFSET_AT);
  return bytes;
}

export function hasErrorTrailer(bytes: Uint8Array): boolean {
  return bytes[0] === FIXEXT_4 && bytes[1] === STRING_BUNDLE && MARKER.equals(bytes.subarray(-MARKER.length));
}

/** `unpackPair` decodes two consecutive values. */
export function unpackWithErrorTrailer(bytes: Uint8Array, unpackPair: (body: Uint8Array) => unknown[]): unknown {
  const [value, table] = unpackPair(bytes.subarray(HEADER_BYTES, -MARKER.length));
  let index = 0;
  forEachError(value, (error) => {
    const fields: unknown = Array.isArray(table) ? table[index++] : undefined;
    if (typeof fields !== 'object' || fields === null || Symbol.iterator in fields || fields instanceof Error)
      throw new TypeError('the fields of an error are missing');
    withErrorFields(error, fields as Fields);
    return fields as Fields;
  });
  return value;
}

/** Visits errors depth first, including those in the fields that `visit` returns. The order is part of the format. */
function forEachError(value: unknown, visit: (error: Error) => Fields): void {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return;
  let children: Iterable<unknown>;
  if (value instanceof Error) children = [value.cause, visit(value)];
  else if (value instanceof Map || value instanceof Set) children = value;
  else children = Object.values(value);
  for (const child of children) forEachError(child, visit);
}
