/**
 * Lossless conversion between values and JSON. A type that JSON lacks becomes an object with one "$" tag:
 *
 *     {"$bytes": base64}   {"$date": ISO, or null}   {"$bigint": digits}   {"$number": "NaN"}   {"$undefined": true}
 *     {"$map": [[key, value], …]}   {"$set": [value, …]}   {"$buffer": ["Float64Array", base64]}
 *     {"$regexp": [source, flags]}   {"$error": [name, message, cause, fields (optional)]}
 *     {"$date": [Temporal type, text, units (optional)]}
 *
 * A plain object that looks like one of these is wrapped as {"$object": …}.
 */
/* oxlint-disable no-restricted-globals -- Dates are data here; this file never reads the clock. */
import { parseDate } from './date-parser.js';
import { type FulcrumError, invalidArgument, messageOf } from '../errors.js';
import { compactObject, type DecodeBudget } from './decode-budget.js';
import { errorFields, withErrorFields } from './error-fields.js';
import { chargeParsing, parseJson, type Json } from './json-text.js';
import { temporalFrom, temporalParts } from './temporal.js';
import { formatPath, stepTo } from './value-path.js';
import { BIGINT_BITS_MAX, NESTING_MAX } from '../defaults.js';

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
export function toJson(value: unknown, room = new JsonSizeBudget()): Json {
  return valueToJson(value, { room, isExact: false }, 1);
}

/** Like `toJson`, for JSON that will be stored again. It tells a nested Uint8Array from a Buffer, which is "$bytes". */
export function toExactJson(value: unknown, room = new JsonSizeBudget()): Json {
  return valueToJson(value, { room, isExact: !(value instanceof Uint8Array) }, 1);
}

interface JsonOutput {
  readonly room: JsonSizeBudget;
  readonly isExact: boolean;
}

function valueToJson(value: unknown, output: JsonOutput, depth: number): Json {
  output.room.take(typeof value === 'string' ? escapedLength(value) + 3 : 3);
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
      return objectToJson(value, output, depth + 1);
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

function objectToJson(value: object, output: JsonOutput, depth: number): Json {
  const convert = (item: unknown): Json => valueToJson(item, output, depth);
  if (Array.isArray(value)) return value.map(convert);
  if (value instanceof Map) return { $map: [...value].map(([key, item]) => [convert(key), convert(item)]) };
  if (value instanceof Set) return { $set: [...value].map(convert) };
  const marked = builtInToJson(value, convert, output);
  if (marked !== undefined) return marked;
  const plain = compactObject(Object.keys(value), (name) => {
    output.room.take(escapedLength(name) + 4);
    return convert(Reflect.get(value, name));
  });
  return typeTagOf(plain) === undefined ? plain : { $object: plain };
}

/** Converts a built-in type such as Date or RegExp. Returns undefined for a plain object. */
function builtInToJson(value: object, convert: (item: unknown) => Json, { isExact }: JsonOutput): Json | undefined {
  if (value instanceof Uint8Array && (!isExact || Buffer.isBuffer(value))) return { $bytes: base64(value) };
  if (value instanceof Date) return { $date: Number.isNaN(value.getTime()) ? null : value.toISOString() };
  if (ArrayBuffer.isView(value)) return { $buffer: [value.constructor.name, base64(value)] };
  if (value instanceof ArrayBuffer) return { $buffer: ['ArrayBuffer', base64(new Uint8Array(value))] };
  if (value instanceof RegExp) return { $regexp: [value.source, value.flags] };
  const temporal = temporalParts(value);
  if (temporal !== undefined) return { $date: temporal.map(convert) };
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
  const path: (string | number)[] = [];
  const convert: JsonItemDecoder = (item, key) => {
    if (item === null || typeof item !== 'object') return item;
    path.push(key);
    const value = containerFromJson(item, depth + path.length - 1, convert, budget);
    path.pop();
    return value;
  };
  try {
    return convert(json, '');
  } catch (cause) {
    if (path.length === 1) throw cause;
    throw invalidArgument(`${formatPath(path.slice(1).map(stepTo))}: ${messageOf(cause)}`, cause);
  }
}

function containerFromJson(json: Json, depth: number, convert: JsonItemDecoder, budget?: DecodeBudget): unknown {
  if (depth > NESTING_MAX) throw invalidArgument(`a value may be nested at most ${NESTING_MAX} deep`);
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
type JsonItemDecoder = (item: Json, key: string | number) => unknown;

function fieldsOf(fields: Fields, convert: JsonItemDecoder, budget: DecodeBudget | undefined): Record<string, unknown> {
  const names = Object.keys(fields);
  const valueOf = (name: string): unknown => convert(fields[name]!, name);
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
      return dateOf(content);
    case '$bigint':
      return bigintOf(textOf(mark, content));
    case '$number':
      return numberOf(textOf(mark, content));
    case '$undefined':
      if (content !== true) throw malformedTagError(mark, 'true');
      return undefined;
    case '$map':
    case '$set':
      return collectionOf(mark, listOf(mark, content), convert, budget);
    case '$buffer':
      return bufferOf(listOf(mark, content, 2));
    case '$regexp':
      return regexpOf(listOf(mark, content, 2), budget);
    case '$error':
      return errorOf(listOf(mark, content, 4), convert);
    case '$object':
      if (content === null || typeof content !== 'object' || Array.isArray(content))
        throw malformedTagError(mark, 'an object');
      return fieldsOf(content as Fields, convert, budget);
  }
}

function bytesOf(mark: TypeTag, content: Json | undefined): Buffer {
  const bytes = typeof content === 'string' ? Buffer.from(content, 'base64') : undefined;
  if (bytes?.toString('base64') !== content) throw malformedTagError(mark, 'base64');
  return bytes!;
}

function dateOf(content: Json): object {
  if (Array.isArray(content)) return temporalOf(listOf('$date', content, 3));
  if (content === null) return new Date(NaN);
  const text = textOf('$date', content);
  const parsed = parseDate(text);
  if (parsed === undefined)
    throw malformedTagError('$date', 'an ISO 8601 date such as 2024-03-04 or 2024-03-04T15:30:00Z');
  if (parsed.lacksZone) throw malformedTagError('$date', 'a time zone after the time, such as Z or +01:00');
  if (/[.,]\d{3}0*[1-9]/.test(text))
    throw malformedTagError('$date', 'whole milliseconds, or ["Instant", text] to keep further digits');
  return parsed.date;
}

function temporalOf(parts: readonly Json[]): object {
  try {
    return temporalFrom(parts);
  } catch (cause) {
    throw malformedTagError('$date', `a Temporal type and its text, as toJSON writes it (${messageOf(cause)})`, cause);
  }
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
  const entries = list.map((pair, index) => pairOf(pair, (item) => convert(item, index)));
  const map = budget?.map(entries) ?? new Map(entries);
  if (map.size < entries.length) throw malformedTagError(mark, 'distinct keys');
  return map;
}

function pairOf(pair: Json, convert: (item: Json) => unknown): [unknown, unknown] {
  if (!Array.isArray(pair) || pair.length !== 2) throw malformedTagError('$map', 'a list of [key, value]');
  return [convert(pair[0] as Json), convert(pair[1] as Json)];
}

type BufferKind = new (buffer: ArrayBuffer) => ArrayBufferView;
const BUFFER_VIEW_CLASSES = new Map<string, BufferKind>(
  Object.entries({
    DataView,
    Int8Array,
    Uint8Array,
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
  const { buffer } = new Uint8Array(bytesOf('$buffer', content));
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
  const error = new Error(textOf('$error', message), { cause: convert(cause, 'cause') });
  error.name = textOf('$error', name);
  const extra = convert(fields, 'fields');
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

function listOf(mark: TypeTag, content: Json, lengthMax = Infinity): readonly Json[] {
  if (!Array.isArray(content)) throw malformedTagError(mark, 'a list');
  if (content.length > lengthMax) throw malformedTagError(mark, `a list of at most ${lengthMax} items`);
  return content as readonly Json[];
}

function malformedTagError(mark: TypeTag, what: string, cause?: unknown): FulcrumError {
  return invalidArgument(`"${mark}" must hold ${what}`, cause);
}

function unconvertibleValueError(problem: string): FulcrumError {
  const message = `This value ${problem}, and is not shown as JSON. It is unchanged: read it with the SDK.`;
  return invalidArgument(message);
}
