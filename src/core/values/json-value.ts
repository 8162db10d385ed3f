/**
 * Lossless conversion between values and JSON. A type that JSON lacks becomes an object with one "$" tag:
 *
 *     {"$bytes": base64}   {"$date": ISO, or null}   {"$bigint": digits}   {"$number": "NaN"}   {"$undefined": true}
 *     {"$map": [[key, value], …]}   {"$set": [value, …]}   {"$buffer": ["Float64Array", base64]}
 *     {"$regexp": [source, flags]}   {"$error": [name, message, cause, fields (optional)]}
 *
 * A plain object that looks like one of these is wrapped as {"$object": …}.
 */
/* oxlint-disable no-restricted-globals -- Dates are data here; this file never reads the clock. */
import { parseDate } from './date-parser.js';
import { type FulcrumError, invalidArgument } from '../errors.js';
import { compactObject, type DecodeBudget } from './decode-budget.js';
import { errorFields, withErrorFields } from './error-fields.js';
import { BIGINT_BITS_MAX, NESTING_MAX, VALUE_BYTES_MAX } from '../defaults.js';

export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

const TYPE_TAGS = [
  '$bytes',
  '$date',
  '$bigint',
  '$number',
  '$undefined',
  '$map',
  '$set',
  '$buffer',
  '$regexp',
  '$error',
  '$object',
] as const;
type TypeTag = (typeof TYPE_TAGS)[number];

/** Returns the object's type tag, or undefined for a plain object. */
export function typeTagOf(object: object): TypeTag | undefined {
  const names = Object.keys(object);
  return names.length === 1 ? TYPE_TAGS.find((mark) => mark === names[0]) : undefined;
}

/**
 * Approximate maximum length of a JSON document. Stored values share field names between objects and JSON repeats them,
 * so a crafted 1 MiB value could exhaust memory. Realistic values need a tenth of this limit.
 */
const JSON_LENGTH_MAX = 32 * 1024 * 1024;

/** A size budget shared by all values that go into one JSON document. */
export class JsonSizeBudget {
  #used = 0;

  constructor(private readonly lengthMax = JSON_LENGTH_MAX) {}

  take(length: number): void {
    this.#used += length;
    if (this.#used > this.lengthMax)
      throw unconvertibleValueError(`is longer than ${this.lengthMax / 1024 / 1024} MiB`);
  }
}

/** Converts a value to tagged JSON. Throws INVALID_ARGUMENT if it is too large or too deeply nested. */
export function toJson(value: unknown, room = new JsonSizeBudget(), depth = 1): Json {
  room.take(typeof value === 'string' ? escapedLength(value) + 3 : 3);
  switch (typeof value) {
    case 'undefined':
      return { $undefined: true };
    case 'bigint':
      if (BigInt.asIntN(BIGINT_BITS_MAX, value) !== value)
        throw unconvertibleValueError(`has more than ${BIGINT_BITS_MAX} bits`);
      return { $bigint: value.toString() };
    case 'number':
      return Number.isFinite(value) && !Object.is(value, -0)
        ? value
        : { $number: Object.is(value, -0) ? '-0' : String(value) };
    case 'boolean':
    case 'string':
      return value;
    case 'object':
      if (value === null) return null;
      if (depth > NESTING_MAX) throw unconvertibleValueError(`is nested more than ${NESTING_MAX} deep`);
      return objectToJson(value, room, depth + 1);
    default:
      throw unconvertibleValueError(`is a ${typeof value}`);
  }
}

// oxlint-disable-next-line no-control-regex -- JSON escapes control characters.
const NEEDS_JSON_ESCAPE = /["\\\u0000-\u001f]/;

/** Returns the length of a string in JSON, where one character can take six. */
function escapedLength(text: string): number {
  return NEEDS_JSON_ESCAPE.test(text) ? JSON.stringify(text).length - 2 : text.length;
}

function objectToJson(value: object, room: JsonSizeBudget, depth: number): Json {
  const convert = (item: unknown): Json => toJson(item, room, depth);
  if (Array.isArray(value)) return value.map(convert);
  if (value instanceof Map) return { $map: [...value].map(([key, item]) => [convert(key), convert(item)]) };
  if (value instanceof Set) return { $set: [...value].map(convert) };
  const marked = builtInToJson(value, convert);
  if (marked !== undefined) return marked;
  const plain = compactObject(Object.keys(value), (name) => {
    room.take(escapedLength(name) + 4);
    return convert(Reflect.get(value, name));
  });
  return typeTagOf(plain) === undefined ? plain : { $object: plain };
}

/** Converts a built-in type such as Date or RegExp. Returns undefined for a plain object. */
function builtInToJson(value: object, convert: (item: unknown) => Json): Json | undefined {
  if (value instanceof Uint8Array) return { $bytes: base64(value) };
  if (value instanceof Date) return { $date: Number.isNaN(value.getTime()) ? null : value.toISOString() };
  if (ArrayBuffer.isView(value)) return { $buffer: [value.constructor.name, base64(value)] };
  if (value instanceof ArrayBuffer) return { $buffer: ['ArrayBuffer', base64(new Uint8Array(value))] };
  if (value instanceof RegExp) return { $regexp: [value.source, value.flags] };
  if (!(value instanceof Error)) return undefined;
  const fields = errorFields(value);
  const parts = [value.name, value.message, value.cause, ...(Object.keys(fields).length > 0 ? [fields] : [])];
  return { $error: parts.map(convert) };
}

function base64({ buffer, byteOffset, byteLength }: ArrayBufferView): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString('base64');
}

/** Parses and converts a user's tagged JSON in a server. Throws INVALID_ARGUMENT, also once the budget is spent. */
export function valueFromJsonText(text: string, budget: DecodeBudget): unknown {
  chargeParsing(text, budget);
  return fromJson(parseJson(text), 1, budget);
}

/** Converts tagged JSON to a value. Throws INVALID_ARGUMENT for a malformed tag or a value beyond the limits. */
export function fromJson(json: Json, depth = 1, budget?: DecodeBudget): unknown {
  if (json === null || typeof json !== 'object') return json;
  if (depth > NESTING_MAX) throw invalidArgument(`a value may be nested at most ${NESTING_MAX} deep`);
  const convert = (item: Json): unknown => fromJson(item, depth + 1, budget);
  if (Array.isArray(json)) {
    budget?.allocate('container');
    return (json as readonly Json[]).map(convert);
  }
  const object = json as Fields;
  const mark = typeTagOf(object);
  if (mark === undefined) return fieldsOf(object, convert, budget);
  const kind = ALLOCATION_KIND_BY_TAG[mark];
  if (kind !== undefined) budget?.allocate(kind);
  return decodeTaggedValue(mark, object[mark]!, convert, budget);
}

type Fields = { readonly [key: string]: Json };
type JsonItemDecoder = (item: Json) => unknown;

function fieldsOf(fields: Fields, convert: JsonItemDecoder, budget: DecodeBudget | undefined): Record<string, unknown> {
  const names = Object.keys(fields);
  const valueOf = (name: string): unknown => convert(fields[name]!);
  budget?.chargeShape(names);
  return budget?.object(names, valueOf) ?? compactObject(names, valueOf);
}

/** What each tag allocates. The budget builds collections and objects itself. */
const ALLOCATION_KIND_BY_TAG: Partial<Record<TypeTag, 'builtIn' | 'error'>> = {
  $bytes: 'builtIn',
  $date: 'builtIn',
  $buffer: 'builtIn',
  $regexp: 'builtIn',
  $error: 'error',
};

function decodeTaggedValue(
  mark: TypeTag,
  content: Json,
  convert: JsonItemDecoder,
  budget: DecodeBudget | undefined,
): unknown {
  switch (mark) {
    case '$bytes':
      return bytesOf(mark, content);
    case '$date':
      return content === null ? new Date(NaN) : dateOf(textOf(mark, content));
    case '$bigint':
      return bigintOf(textOf(mark, content));
    case '$number':
      return numberOf(textOf(mark, content));
    case '$undefined':
      return undefined;
    case '$map':
    case '$set':
      return collectionOf(mark, listOf(mark, content), convert, budget);
    case '$buffer':
      return bufferOf(listOf(mark, content));
    case '$regexp':
      return regexpOf(listOf(mark, content), budget);
    case '$error':
      return errorOf(listOf(mark, content), convert);
    case '$object':
      if (content === null || typeof content !== 'object' || Array.isArray(content))
        throw malformedTagError(mark, 'an object');
      return fieldsOf(content as Fields, convert, budget);
  }
}

function bytesOf(mark: TypeTag, content: Json | undefined): Uint8Array<ArrayBuffer> {
  const bytes = typeof content === 'string' ? Buffer.from(content, 'base64') : undefined;
  if (bytes?.toString('base64') !== content) throw malformedTagError(mark, 'base64');
  return new Uint8Array(bytes!);
}

function dateOf(text: string): Date {
  const parsed = parseDate(text);
  if (parsed === undefined)
    throw malformedTagError('$date', 'an ISO 8601 date such as 2024-03-04 or 2024-03-04T15:30:00Z');
  if (parsed.lacksZone) throw malformedTagError('$date', 'a time zone after the time, such as Z or +01:00');
  return parsed.date;
}

/** Digits of the largest storable bigint. Checked before parsing, which is slow for very long numbers. */
const DIGITS_MAX = Math.ceil(BIGINT_BITS_MAX * Math.log10(2));

function bigintOf(digits: string): bigint {
  if (!/^-?[0-9]+$/.test(digits)) throw malformedTagError('$bigint', 'digits');
  if (digits.length > DIGITS_MAX + 1) throw malformedTagError('$bigint', `at most ${DIGITS_MAX} digits`);
  return BigInt(digits);
}

function numberOf(name: string): number {
  if (!['NaN', 'Infinity', '-Infinity', '-0'].includes(name))
    throw malformedTagError('$number', 'NaN, Infinity, -Infinity or -0');
  return Number(name);
}

function collectionOf(
  mark: TypeTag,
  list: readonly Json[],
  convert: JsonItemDecoder,
  budget: DecodeBudget | undefined,
): object {
  if (mark === '$set') return budget?.set(list.map(convert)) ?? new Set(list.map(convert));
  const entries = list.map((pair) => pairOf(mark, pair, convert));
  return budget?.map(entries) ?? new Map(entries);
}

function pairOf(mark: TypeTag, pair: Json, convert: JsonItemDecoder): [unknown, unknown] {
  if (!Array.isArray(pair) || pair.length !== 2) throw malformedTagError(mark, 'a list of [key, value]');
  return [convert(pair[0] as Json), convert(pair[1] as Json)];
}

type BufferKind = new (buffer: ArrayBuffer) => ArrayBufferView;
const BUFFER_VIEW_CLASSES = new Map<string, BufferKind>(
  Object.entries({
    DataView,
    Int8Array,
    Uint8ClampedArray,
    Int16Array,
    Uint16Array,
    Int32Array,
    Uint32Array,
    Float32Array,
    Float64Array,
    BigInt64Array,
    BigUint64Array,
  }),
);

function bufferOf([name, content]: readonly Json[]): ArrayBuffer | ArrayBufferView {
  const { buffer } = bytesOf('$buffer', content);
  if (name === 'ArrayBuffer') return buffer;
  const Kind = BUFFER_VIEW_CLASSES.get(textOf('$buffer', name));
  if (Kind === undefined)
    throw malformedTagError('$buffer', `[one of ArrayBuffer, ${[...BUFFER_VIEW_CLASSES.keys()].join(', ')}; base64]`);
  return constructOrThrow('$buffer', `a whole number of ${Kind.name} elements`, () => new Kind(buffer));
}

function regexpOf([source, flags]: readonly Json[], budget: DecodeBudget | undefined): RegExp {
  if (typeof source === 'string' && typeof flags === 'string') budget?.chargePattern(source, flags);
  return constructOrThrow(
    '$regexp',
    '[source, flags]',
    () => new RegExp(textOf('$regexp', source), textOf('$regexp', flags)),
  );
}

function errorOf([name, message, cause = null, fields = {}]: readonly Json[], convert: JsonItemDecoder): Error {
  const error = new Error(textOf('$error', message), { cause: convert(cause) });
  error.name = textOf('$error', name);
  const extra = convert(fields);
  if (Object.prototype.toString.call(extra) !== '[object Object]')
    throw malformedTagError('$error', 'the error fields as an object');
  return withErrorFields(error, extra as Fields);
}

function constructOrThrow<T>(mark: TypeTag, what: string, make: () => T): T {
  try {
    return make();
  } catch (cause) {
    throw malformedTagError(mark, what, cause);
  }
}

function textOf(mark: TypeTag, content: Json | undefined): string {
  if (typeof content !== 'string') throw malformedTagError(mark, 'text');
  return content;
}

function listOf(mark: TypeTag, content: Json): readonly Json[] {
  if (!Array.isArray(content)) throw malformedTagError(mark, 'a list');
  return content as readonly Json[];
}

function malformedTagError(mark: TypeTag, what: string, cause?: unknown): FulcrumError {
  return invalidArgument(`"${mark}" must hold ${what}`, cause);
}

function unconvertibleValueError(problem: string): FulcrumError {
  const message = `This value ${problem}, and is not shown as JSON. It is unchanged: read it with the SDK.`;
  return invalidArgument(message);
}

/**
 * Like JSON.parse, but rejects numbers that parsing would corrupt: integers above 53 bits (such as many ids) and
 * overflows like 1e999. The INVALID_ARGUMENT message is a fragment for the caller to embed.
 */
export function parseJson(text: string): Json {
  checkStructure(text);
  let json: Json;
  try {
    json = JSON.parse(text) as Json;
  } catch (cause) {
    throw invalidArgument(`it is not JSON (${(cause as Error).message})`, cause);
  }
  const changed = findLossyNumber(text);
  if (changed === undefined) return json;
  const advice = /^-?\d+$/.test(changed) ? `{"$bigint": "${shorten(changed)}"}, or as text` : 'as text';
  const problem = `the number ${shorten(changed)} would come back as ${Number(changed)}: send it as ${advice}`;
  throw invalidArgument(problem);
}

/** Maximum depth of JSON text. A tag such as "$map" takes up to three levels for one level of the value. */
export const JSON_NESTING_MAX = 4 * NESTING_MAX;
/** Maximum number of arrays, objects and commas. A stored byte takes at most three of them. */
export const JSON_PARTS_MAX = 4 * VALUE_BYTES_MAX;

/** Refuses text that no storable value has, before JSON.parse spends seconds and gigabytes on it. */
export function checkStructure(text: string): void {
  if (text.length <= JSON_NESTING_MAX) return;
  let [depth, parts] = [0, 0];
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === '"') at = endOfString(text, at);
    else if (character === ']' || character === '}') depth -= 1;
    else if (character === '[' || character === '{' || character === ',') {
      if (character !== ',') depth += 1;
      parts += 1;
      if (depth > JSON_NESTING_MAX) throw invalidArgument(`a value may be nested at most ${NESTING_MAX} deep`);
      if (parts > JSON_PARTS_MAX)
        throw invalidArgument(`it has too many elements for a value of ${VALUE_BYTES_MAX} bytes`);
    }
  }
}

/** A field name of digits, any of which may be escaped. */
const INDEX_NAME = /"[\d\\u]{1,60}"\s*:/y;

/** Charges the objects that JSON.parse would create, because it cannot be interrupted. */
function chargeParsing(text: string, budget: DecodeBudget): void {
  let hasIndex = false;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === '[' || character === '{') budget.allocate('parsed');
    if (character === '{' || character === '}') hasIndex = false;
    if (character !== '"') continue;
    INDEX_NAME.lastIndex = at;
    if (!hasIndex && INDEX_NAME.test(text)) {
      hasIndex = true;
      budget.allocate('indexed');
    }
    at = endOfString(text, at);
  }
}

/** Returns the index of the quote that closes the string at `start`, or the length of the text. */
export function endOfString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text[at - 1 - backslashes] === '\\') backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}

/** A quick test for numbers that might lose precision. Most documents have none. */
const MAY_LOSE_PRECISION = /\d{16}|[eE]\+?\d{3}/;
const TEXT_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Returns the first number in valid JSON text that parsing would change. Rounding a fraction is allowed. */
function findLossyNumber(json: string): string | undefined {
  if (!MAY_LOSE_PRECISION.test(json)) return undefined;
  for (const [token] of json.matchAll(TEXT_OR_NUMBER)) {
    if (token.startsWith('"') || !MAY_LOSE_PRECISION.test(token)) continue;
    const number = Number(token);
    if (!Number.isFinite(number) || (/^-?\d+$/.test(token) && String(number) !== token)) return token;
  }
  return undefined;
}

function shorten(digits: string): string {
  return digits.length <= 40 ? digits : `${digits.slice(0, 40)}…`;
}
