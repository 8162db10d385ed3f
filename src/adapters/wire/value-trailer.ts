/**
 * Stores what msgpackr's extensions omit, in a place that other readers skip: the fields of errors, and which strings
 * are the text of a Temporal object.
 *
 *     d6 62 | offset 4 | value | [fields of each error, …, Temporal list (optional)] | "error-fields" | ""
 *
 * The frame is msgpackr's string bundle extension: a plain reader decodes the value, and continues after the two strings
 * that the offset points to. A new extension type would be unreadable for them, and msgpackr registers extensions
 * for the whole process, including the application's own use of it.
 *
 * An entry of the Temporal list is [strings since the previous entry, index of the type, units (optional)].
 */
import type { Packr } from 'msgpackr';
import type { DecodeBudget } from '../../core/values/decode-budget.js';
import { withErrorFields, type Fields } from '../../core/values/error-fields.js';
import { TEMPORAL_TYPES, temporalFrom, type TemporalParts } from '../../core/values/temporal.js';

const FIXEXT_4 = 0xd6;
const STRING_BUNDLE = 0x62;
const OFFSET_AT = 2;
const HEADER_BYTES = 6;
const MARKER = Buffer.from('\xacerror-fields\xa0', 'latin1');

/** Takes the place of a Temporal object in a normalized value. Every container around it is a copy. */
export class TemporalText {
  constructor(readonly parts: TemporalParts) {}
}

export function packWithTrailer(packr: Packr, value: unknown, fieldsOf: ReadonlyMap<Error, Fields>): Uint8Array {
  const table: unknown[] = [];
  forEachError(value, (error) => {
    const fields = fieldsOf.get(error) ?? {};
    table.push(fields);
    return fields;
  });
  const body = [value, table];
  const temporals: unknown[] = [];
  let skipped = 0;
  replaceTexts(body, (text) => {
    if (typeof text === 'string') {
      skipped += 1;
      return text;
    }
    const [type, content, ...units] = text.parts;
    temporals.push([skipped, TEMPORAL_TYPES.indexOf(type), ...units]);
    skipped = 0;
    return content;
  });
  if (temporals.length > 0) table.push(temporals);
  const header = Uint8Array.of(FIXEXT_4, STRING_BUNDLE, 0, 0, 0, 0);
  const bytes = Buffer.concat([header, ...body.map((part) => packr.pack(part)), MARKER]);
  bytes.writeUInt32BE(bytes.length - MARKER.length - OFFSET_AT, OFFSET_AT);
  return bytes;
}

export function hasTrailer(bytes: Uint8Array): boolean {
  return bytes[0] === FIXEXT_4 && bytes[1] === STRING_BUNDLE && MARKER.equals(bytes.subarray(-MARKER.length));
}

/** `unpackPair` decodes two consecutive values. */
export function unpackWithTrailer(
  bytes: Uint8Array,
  unpackPair: (body: Uint8Array) => unknown[],
  budget?: DecodeBudget,
): unknown {
  const body = unpackPair(bytes.subarray(HEADER_BYTES, -MARKER.length));
  const table: unknown[] = Array.isArray(body[1]) ? body[1] : [];
  if (Array.isArray(table.at(-1))) restoreTemporals(body, table.pop() as unknown[], budget);
  let index = 0;
  forEachError(body[0], (error) => {
    const fields = table[index++];
    if (typeof fields !== 'object' || fields === null || Symbol.iterator in fields || fields instanceof Error)
      throw new TypeError('the fields of an error are missing');
    withErrorFields(error, fields as Fields);
    return fields as Fields;
  });
  return body[0];
}

function restoreTemporals(body: unknown[], entries: readonly unknown[], budget: DecodeBudget | undefined): void {
  budget?.allocate('builtIn', entries.length);
  let [next, skipped] = [0, 0];
  replaceTexts(body, (text) => {
    const entry = entries[next];
    if (!Array.isArray(entry) || entry[0] !== skipped++) return text;
    [next, skipped] = [next + 1, 0];
    return temporalFrom([typeof entry[1] === 'number' && TEMPORAL_TYPES[entry[1]], text, entry[2]]);
  });
  if (next < entries.length) throw new TypeError('the text of a Temporal object is missing');
}

/**
 * Replaces strings in place, depth first, except field names and the name and message of an error. The order is part of
 * the format. A container in which nothing is replaced is not written to.
 */
function replaceTexts(value: unknown, replace: (text: string | TemporalText) => unknown): unknown {
  if (typeof value === 'string' || value instanceof TemporalText) return replace(value);
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  if (value instanceof Map || value instanceof Set) return replaceInCollection(value, replace);
  const fields = value as Record<string | number, unknown>;
  for (const key of value instanceof Error ? ['cause'] : Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const item = fields[key];
    const replaced = replaceTexts(item, replace);
    if (!Object.is(replaced, item)) fields[key] = replaced;
  }
  return value;
}

function replaceInCollection(
  collection: Map<unknown, unknown> | Set<unknown>,
  replace: (text: string | TemporalText) => unknown,
): object {
  const items = collection instanceof Map ? [...collection].flat() : [...collection];
  const replaced = items.map((item) => replaceTexts(item, replace));
  if (replaced.every((item, index) => Object.is(item, items[index]))) return collection;
  collection.clear();
  if (collection instanceof Set) for (const item of replaced) collection.add(item);
  else for (let at = 0; at < replaced.length; at += 2) collection.set(replaced[at], replaced[at + 1]);
  return collection;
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
