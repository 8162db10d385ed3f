/**
 * Prepares a value for msgpackr, which recognizes only this realm's built-in classes and silently changes the rest.
 * Subclasses and objects of other realms (Jest, node:vm) become local built-ins. Plain data is not copied.
 */
import { types } from 'node:util';
import { BIGINT_BITS_MAX, NESTING_MAX, VALUE_BYTES_MAX } from '../../core/defaults.js';
import { errorFieldNames, type Fields } from '../../core/values/error-fields.js';

const TYPED_ARRAY = /^(?:(?:Int|Uint)(?:8|16|32)|Uint8Clamped|Float(?:32|64)|Big(?:Int|Uint)64)Array$/;
/** Bounds the work spent on parts that are then dropped, such as errors that all refer to one large cyclic object. */
const DROPPED_ITEMS_MAX = 2 * VALUE_BYTES_MAX;
const DROPPED = Symbol('dropped');

class LimitError extends TypeError {}

/**
 * Converts one value to types that msgpackr can encode. Leaves out attachments that have no encoding, such as an extra
 * field of an array, and throws a TypeError for other content that encoding would lose or change.
 */
export class ValueNormalizer {
  /** The custom properties of each Error in the normalized value, or undefined if no Error has any. */
  errors: Map<Error, Fields> | undefined;
  /** Describes the first part that was left out, if any. */
  dropped: string | undefined;
  #itemCount = 0;
  #droppedItems = 0;
  #optionalDepth = 0;

  normalize(value: unknown, depth = 1): unknown {
    switch (typeof value) {
      case 'string':
        return checkText(value);
      case 'bigint':
        if (BigInt.asIntN(BIGINT_BITS_MAX, value) === value) return value;
        throw new TypeError(`a bigint has at most ${BIGINT_BITS_MAX} bits. Store this one as bytes`);
      case 'function':
      case 'symbol':
        throw new TypeError(`a ${typeof value} cannot be stored`);
      case 'object':
        return value === null ? null : this.#normalizeObject(value, depth);
      default:
        return value;
    }
  }

  #normalizeObject(value: object, depth: number): unknown {
    if (Array.isArray(value)) return this.#normalizeArray(value, depth);
    if (Object.getPrototypeOf(value) === Object.prototype) {
      this.dropped ??= describeSymbolField(value);
      return this.#normalizeFields(value as Fields, depth);
    }
    if (!hasCustomToJson(value)) return this.#normalizeInstance(value, depth);
    if (!isBuiltIn(value)) return this.#normalizeViaToJson(value, depth);
    // The toJSON result of an HTTP client's error can hold functions. The error itself can still be stored.
    const json = this.#convertOrDrop(`the toJSON result of its ${classOf(value)}`, () =>
      this.#normalizeViaToJson(value, depth),
    );
    return json === DROPPED ? this.#normalizeInstance(value, depth) : json;
  }

  #normalizeViaToJson(value: { toJSON(): unknown }, depth: number): unknown {
    const json = value.toJSON();
    if (json === value) return this.#normalizeInstance(value, depth);
    this.#enforceLimits(0, depth);
    return this.normalize(json, depth + 1);
  }

  #normalizeInstance(value: object, depth: number): object {
    if (ArrayBuffer.isView(value)) return viewInThisRealm(value);
    if (isError(value)) return this.#normalizeError(value, depth);
    const builtIn = copyLeafToThisRealm(value) ?? this.#normalizeCollection(value, depth);
    if (builtIn === undefined) return this.#normalizeFields(this.#publicFields(value), depth);
    const [extra] = Object.keys(value);
    if (extra !== undefined) this.dropped ??= describeField(value, extra);
    return builtIn;
  }

  /** Returns the public fields of a class instance, or of a plain object that has no prototype or a foreign one. */
  #publicFields(value: object): Fields {
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (prototype === null || Object.getPrototypeOf(prototype) === null) {
      this.dropped ??= describeSymbolField(value);
      return { ...value };
    }
    const isPromise = typeof (value as Fields)['then'] === 'function';
    if (Object.keys(value).length === 0) {
      const advice = isPromise ? 'await it' : 'convert it to plain data';
      throw new TypeError(`a ${classOf(value)} has no fields that could be stored: ${advice}`);
    }
    if (isPromise || types.isBoxedPrimitive(value) || types.isWeakMap(value) || types.isWeakSet(value)) {
      this.dropped ??= `the ${isPromise ? 'awaited result' : 'internal content'} of its ${classOf(value)}`;
    }
    return { ...value };
  }

  /**
   * Converts a part that the value can be stored without, or returns DROPPED. A cycle or an exceeded limit drops the
   * outermost such part, because dropping the innermost one would store the cycle unrolled up to the nesting limit.
   */
  #convertOrDrop<T>(part: string, convert: () => T): T | typeof DROPPED {
    const [items, dropped] = [this.#itemCount, this.dropped];
    this.#optionalDepth += 1;
    try {
      if (this.#droppedItems <= DROPPED_ITEMS_MAX) return convert();
    } catch (error) {
      if (error instanceof LimitError && this.#optionalDepth > 1) throw error;
      this.#droppedItems += Math.min(this.#itemCount - items, VALUE_BYTES_MAX);
      this.#itemCount = items;
    } finally {
      this.#optionalDepth -= 1;
    }
    this.dropped = dropped ?? part;
    return DROPPED;
  }

  /**
   * Enforces the limits on nesting depth and item count. Each item takes at least one byte, so counting items rejects
   * oversized values, such as huge sparse arrays, before encoding.
   */
  #enforceLimits(items: number, depth: number): void {
    if (depth > NESTING_MAX) throw new LimitError(`it contains itself, or is nested more than ${NESTING_MAX} deep`);
    this.#itemCount += items;
    if (this.#itemCount <= VALUE_BYTES_MAX) return;
    throw new LimitError(
      `a value is at most ${VALUE_BYTES_MAX} bytes; this one has more items than that, or contains itself`,
    );
  }

  #normalizeArray(array: readonly unknown[], depth: number): readonly unknown[] {
    this.#enforceLimits(array.length, depth);
    let copy: unknown[] | undefined;
    let holes = 0;
    for (let index = 0; index < array.length; index += 1) {
      const item = array[index];
      if (item === undefined && !(index in array)) holes += 1;
      const normal = this.normalize(item, depth + 1);
      if (!Object.is(normal, item)) (copy ??= Array.from(array))[index] = normal;
    }
    // Object.values is much cheaper than Object.keys, which creates a string for each index.
    if (Object.values(array).length + holes <= array.length) return copy ?? array;
    this.dropped ??= describeField(array, Object.keys(array)[array.length - holes]!);
    return copy ?? Array.from(array);
  }

  #normalizeFields(fields: Fields, depth: number): Fields {
    const names = Object.keys(fields);
    this.#enforceLimits(names.length, depth);
    let copy: Record<string, unknown> | undefined;
    for (const name of names) {
      // Reject two field names: msgpackr renames __proto__, and uses __keys__ internally, so such a field would corrupt
      // later values.
      if (checkText(name) === '__proto__' || name === '__keys__') {
        throw new TypeError(`a field cannot be called "${name}". Use a Map, which takes any key`);
      }
      const item = fields[name];
      const normal = this.normalize(item, depth + 1);
      if (!Object.is(normal, item)) (copy ??= { ...fields })[name] = normal;
    }
    return copy ?? fields;
  }

  /** Normalizes a Map or Set, including a Proxy of one. Returns undefined for other objects. */
  #normalizeCollection(value: object, depth: number): object | undefined {
    const isMap = value instanceof Map || types.isMap(value);
    if (!isMap && !(value instanceof Set) && !types.isSet(value)) return undefined;
    const items = Array.from(value as Iterable<unknown>);
    this.#enforceLimits(items.length, depth);
    const convert = (item: unknown): unknown => this.normalize(item, depth + 1);
    const copy = isMap
      ? new Map((items as [unknown, unknown][]).map(([key, item]) => [convert(key), convert(item)]))
      : new Set(items.map(convert));
    if (copy.size < items.length) this.dropped ??= `the keys of its ${classOf(value)} that repeat a toJSON result`;
    return copy;
  }

  #normalizeError(error: Error, depth: number): Error {
    this.#enforceLimits(1, depth);
    const { name, message, cause } = error as unknown as Fields;
    const extra = errorFieldNames(error);
    const copy = new Error('', { cause: this.normalize(cause, depth + 1) });
    // Store unusual error names as an extra field. msgpackr picks a constructor by name when decoding, which fails for
    // AggregateError and for names such as "toString".
    if (typeof name === 'string' && name !== 'AggregateError' && !(name in Object.prototype))
      copy.name = checkText(name);
    else extra.push('name');
    if (typeof message === 'string') copy.message = checkText(message);
    else extra.push('message');
    const fields = {};
    for (const field of extra) {
      const convert = (): Fields => this.#normalizeFields({ [field]: Reflect.get(error, field) as unknown }, depth);
      const converted = this.#convertOrDrop(describeField(error, field), convert);
      if (converted !== DROPPED) Object.assign(fields, converted);
    }
    if (Object.keys(fields).length > 0) (this.errors ??= new Map()).set(copy, fields);
    return copy;
  }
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

function isBuiltIn(value: object): boolean {
  return isError(value) || types.isSet(value) || types.isMap(value) || types.isDate(value) || types.isRegExp(value);
}

/** Returns whether an object has a toJSON method other than the built-in ones of Date and Buffer. */
function hasCustomToJson(value: object): value is { toJSON(): unknown } {
  if (typeof (value as Fields)['toJSON'] !== 'function' || Buffer.isBuffer(value)) return false;
  if (!types.isDate(value)) return true;
  let owner: object = value;
  while (!Object.hasOwn(owner, 'toJSON')) owner = Object.getPrototypeOf(owner) as object;
  return !Object.hasOwn(owner, 'getTime');
}

function checkText(text: string): string {
  if (text.isWellFormed()) return text;
  throw new TypeError('a text must be valid Unicode: this one holds half of a surrogate pair. Store it as bytes');
}

/** Describes the first enumerable field whose name is a symbol, if any. */
function describeSymbolField(value: object): string | undefined {
  for (const symbol of Object.getOwnPropertySymbols(value)) {
    if (Object.prototype.propertyIsEnumerable.call(value, symbol)) return `the field ${symbol.toString()}`;
  }
  return undefined;
}

function describeField(value: object, name: string): string {
  return `the field ${JSON.stringify(name)} of its ${classOf(value)}`;
}

function classOf(value: object): string {
  return (value.constructor as { readonly name?: string } | undefined)?.name || tagOf(value);
}

function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}
