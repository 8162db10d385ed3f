/**
 * Prepares a value for msgpackr, which recognizes only this realm's built-in classes and silently changes the rest.
 * Subclasses and objects of other realms (Jest, node:vm) become local built-ins. Plain data is not copied.
 */
import { types } from 'node:util';
import { BIGINT_BITS_MAX, NESTING_MAX, VALUE_BYTES_MAX } from '../../core/defaults.js';
import { messageOf } from '../../core/errors.js';
import { compactObject } from '../../core/values/decode-budget.js';
import { errorFieldNames, isStandardErrorField, type Fields } from '../../core/values/error-fields.js';
import { temporalClasses, temporalParts } from '../../core/values/temporal.js';
import { formatPath, stepTo } from '../../core/values/value-path.js';
import {
  checkInherited,
  checkOnlyItems,
  checkOwnFields,
  checkPublicFields,
  checkSymbolFields,
  checkView,
  isEnumerable,
  tagOf,
} from './hidden-content.js';
import { TemporalText } from './value-trailer.js';

const TYPED_ARRAY = /^(?:(?:Int|Uint)(?:8|16|32)|Uint8Clamped|Float(?:32|64)|Big(?:Int|Uint)64)Array$/;
/** `lastIndex` is the position of a search. The RegExp that a server decodes has the other two as its own fields. */
const REGEXP_FIELDS = new Set(['lastIndex', 'source', 'flags']);

/** Converts one value to types that msgpackr can encode. */
export class ValueNormalizer {
  /** The custom properties of each Error in the normalized value, or undefined if the value needs no trailer. */
  trailer: Map<Error, Fields> | undefined;
  #itemCount = 0;
  /** The path of the part that failed. It is collected while the error propagates, so that success costs nothing. */
  #failedPath: string[] | undefined;

  /** Throws a TypeError that names the part that encoding would lose or change. */
  normalize(value: unknown): unknown {
    try {
      return this.#normalize(value, 1);
    } catch (cause) {
      throw new TypeError(`${formatPath(this.#failedPath ?? [])}: ${messageOf(cause)}`, { cause });
    }
  }

  #normalize(value: unknown, depth: number): unknown {
    switch (typeof value) {
      case 'string':
        return checkText(value);
      case 'bigint':
        if (BigInt.asIntN(BIGINT_BITS_MAX, value) === value) return value;
        throw new TypeError(`a bigint has at most ${BIGINT_BITS_MAX} bits. Store this one as bytes`);
      case 'function':
      case 'symbol':
        throw new TypeError(`a ${typeof value} cannot be stored. Store a copy without it`);
      case 'object':
        return value === null ? null : this.#normalizeObject(value, depth);
      default:
        return value;
    }
  }

  /** Normalizes a part of a value that is at `depth`. */
  #normalizePart(step: string, part: unknown, depth: number): unknown {
    try {
      return this.#normalize(part, depth + 1);
    } catch (error) {
      return this.#failAt(step, error);
    }
  }

  #failAt(step: string, error: unknown): never {
    (this.#failedPath ??= []).unshift(step);
    throw error;
  }

  #normalizeObject(value: object, depth: number): unknown {
    if (Array.isArray(value)) return this.#normalizeArray(value, depth);
    if (Object.getPrototypeOf(value) === Object.prototype) return this.#normalizeFields(value as Fields, depth);
    // As the whole value, bytes are stored unchanged even if their class has a toJSON method.
    if (Buffer.isBuffer(value) || (depth === 1 && types.isUint8Array(value))) return viewInThisRealm(value);
    const parts = temporalParts(value);
    if (parts !== undefined) {
      // Fails in a runtime that could not read the value back.
      temporalClasses();
      checkOwnFields(value, (name) => !isEnumerable(value, name));
      this.trailer ??= new Map();
      return new TemporalText(parts);
    }
    const json = hasCustomToJson(value) ? value.toJSON() : value;
    if (json === value) return this.#normalizeInstance(value, depth);
    this.#enforceLimits(0, depth);
    return this.#normalizePart('.toJSON()', json, depth);
  }

  #normalizeInstance(value: object, depth: number): object {
    if (isError(value)) return this.#normalizeError(value, depth);
    if (ArrayBuffer.isView(value)) return viewInThisRealm(value);
    const builtIn = copyLeafToThisRealm(value) ?? this.#normalizeCollection(value, depth);
    if (builtIn === undefined) checkPublicFields(value);
    checkInherited(value);
    if (builtIn !== undefined) checkOwnFields(value, (name) => builtIn instanceof RegExp && REGEXP_FIELDS.has(name));
    return builtIn ?? this.#normalizeFields(value as Fields, depth, { ...value });
  }

  /**
   * Enforces the limits on nesting depth and item count. Each item takes at least one byte, so counting items rejects
   * oversized values, such as huge sparse arrays, before encoding.
   */
  #enforceLimits(items: number, depth: number): void {
    if (depth > NESTING_MAX)
      throw new TypeError(`it contains itself, or is nested more than ${NESTING_MAX} deep. Refer to objects by ID`);
    this.#itemCount += items;
    if (this.#itemCount <= VALUE_BYTES_MAX) return;
    const problem = `a value is at most ${VALUE_BYTES_MAX} bytes; this one has more items than that, or contains itself`;
    throw new TypeError(`${problem}. Split it over several keys`);
  }

  #normalizeArray(array: readonly unknown[], depth: number): readonly unknown[] {
    this.#enforceLimits(array.length, depth);
    let copy: unknown[] | undefined;
    let holes = 0;
    for (let index = 0; index < array.length; index += 1) {
      const item = array[index];
      if (typeof item === 'number') continue;
      if (item === undefined && !(index in array)) holes += 1;
      try {
        const normal = this.#normalize(item, depth + 1);
        if (normal !== item) (copy ??= Array.from(array))[index] = normal;
      } catch (error) {
        this.#failAt(stepTo(index), error);
      }
    }
    if (Object.getPrototypeOf(array) !== Array.prototype) checkInherited(array);
    // Object.values is much cheaper than Object.keys, which creates a string for each index.
    if (Object.values(array).length + holes > array.length) checkOnlyItems(array);
    else checkSymbolFields(array);
    return copy ?? array;
  }

  /** Returns `fields` itself if nothing changes, unless the caller provides a `plainCopy` to fill. */
  #normalizeFields(fields: Fields, depth: number, plainCopy?: Record<string, unknown>): Fields {
    const { length } = Object.getOwnPropertyNames(fields);
    this.#enforceLimits(length, depth);
    const source = plainCopy ?? fields;
    let copy = plainCopy;
    let enumerable = 0;
    // V8 reads the fields of a for-in loop by their position, which is faster than a lookup by name.
    for (const name in source) {
      if (!Object.prototype.hasOwnProperty.call(source, name)) continue;
      enumerable += 1;
      try {
        checkFieldName(name);
        const item = source[name];
        if (typeof item === 'number') continue;
        const normal = this.#normalize(item, depth + 1);
        if (normal !== item) (copy ??= { ...fields })[name] = normal;
      } catch (error) {
        this.#failAt(stepTo(name), error);
      }
    }
    if (enumerable < length) checkOwnFields(fields, (name) => isEnumerable(fields, name));
    else checkSymbolFields(fields);
    return copy ?? fields;
  }

  /** Normalizes a Map or Set, including a Proxy of one. Returns undefined for other objects. */
  #normalizeCollection(value: object, depth: number): object | undefined {
    const isMap = value instanceof Map || types.isMap(value);
    if (!isMap && !(value instanceof Set) && !types.isSet(value)) return undefined;
    const items = Array.from(value as Iterable<unknown>);
    this.#enforceLimits(items.length, depth);
    const convert = (list: string, item: unknown, index: number): unknown => {
      try {
        return this.#normalize(item, depth + 1);
      } catch (error) {
        return this.#failAt(`.${list}()[${index}]`, error);
      }
    };
    const entries = items as [unknown, unknown][];
    const copy = isMap
      ? new Map(entries.map(([key, item], at) => [convert('keys', key, at), convert('values', item, at)]))
      : new Set(items.map((item, at) => convert('values', item, at)));
    const keys = this.trailer === undefined ? copy : new Set(Array.from(copy.keys(), storedKey));
    if (keys.size === items.length) return copy;
    throw new TypeError('two keys would be stored in the same form, so one would be lost. Store an array');
  }

  #normalizeError(error: Error, depth: number): Error {
    this.#enforceLimits(1, depth);
    const { name, message, cause } = error as unknown as Fields;
    const extra = errorFieldNames(error);
    checkInherited(error, (field) => isStandardErrorField(field) || extra.includes(field));
    checkSymbolFields(error);
    const copy = new Error('', { cause: this.#normalizePart('.cause', cause, depth) });
    // Store unusual error names as an extra field. msgpackr picks a constructor by name when decoding, which fails for
    // AggregateError, SuppressedError and names such as "toString".
    if (typeof name === 'string' && !/^(?:Aggregate|Suppressed)Error$/.test(name) && !(name in Object.prototype))
      copy.name = checkText(name);
    else extra.push('name');
    if (typeof message === 'string') copy.message = checkText(message);
    else extra.push('message');
    if (extra.length === 0) return copy;
    const fields = this.#normalizeFields(
      compactObject(extra, (field): unknown => Reflect.get(error, field)),
      depth,
    );
    (this.trailer ??= new Map()).set(copy, fields);
    return copy;
  }
}

function storedKey(key: unknown): unknown {
  return key instanceof TemporalText ? key.parts[1] : key;
}

function copyLeafToThisRealm(value: object): object | undefined {
  if (types.isDate(value)) return new Date(value.getTime());
  if (types.isRegExp(value)) return new RegExp(checkText(value.source), value.flags);
  if (!types.isArrayBuffer(value)) return undefined;
  const copy = new ArrayBuffer(value.byteLength);
  new Uint8Array(copy).set(new Uint8Array(value));
  return copy;
}

/**
 * msgpackr takes a typed array's bytes and the name of its constructor, and requires the realm of the global
 * Uint8Array. In a sandbox, Buffer and the other array classes can belong to another realm, so each is passed as a
 * labelled Uint8Array.
 */
function viewInThisRealm(view: ArrayBufferView): ArrayBufferView {
  checkView(view);
  if (view instanceof Uint8Array && (view.constructor === Buffer || view.constructor === Uint8Array)) return view;
  const { buffer, byteOffset, byteLength } = view;
  if (types.isDataView(view)) return new DataView(buffer, byteOffset, byteLength);
  const name = tagOf(view);
  if (!TYPED_ARRAY.test(name)) throw new TypeError(`a ${name} is not supported. Store its bytes`);
  const constructor = Buffer.isBuffer(view) ? Buffer : { name };
  return Object.defineProperty(new Uint8Array(buffer, byteOffset, byteLength), 'constructor', { value: constructor });
}

function isError(value: object): value is Error {
  return value instanceof Error || Error.isError(value) || tagOf(value) === 'DOMException';
}

/** Returns whether an object has a toJSON method other than the built-in one of Date. */
function hasCustomToJson(value: object): value is { toJSON(): unknown } {
  if (typeof (value as Fields)['toJSON'] !== 'function') return false;
  if (!types.isDate(value)) return true;
  let owner: object = value;
  while (!Object.hasOwn(owner, 'toJSON')) owner = Object.getPrototypeOf(owner) as object;
  return !Object.hasOwn(owner, 'getTime');
}

function checkText(text: string): string {
  if (text.isWellFormed()) return text;
  throw new TypeError('a text must be valid Unicode: this one holds half of a surrogate pair. Store it as bytes');
}

/** msgpackr renames __proto__, and uses __keys__ internally, so such a field would corrupt later values. */
function checkFieldName(name: string): void {
  if (checkText(name) === '__proto__' || name === '__keys__')
    throw new TypeError(`a field cannot be called "${name}". Use a Map, which takes any key`);
}
