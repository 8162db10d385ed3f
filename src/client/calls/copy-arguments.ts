/** Copies the arguments of asynchronous calls, so that the caller may modify its objects while a call is pending. */
import { NESTING_MAX } from '../../core/defaults.js';

/** Copies the named options, including inherited ones and getters, which a spread would drop. */
export function captureOptions<Options extends object>(options: Options, names: object): Options {
  const copy = { ...options };
  for (const name of Object.keys(names) as (keyof Options)[]) {
    const value = options[name];
    if (value !== undefined) copy[name] = value;
  }
  return copy;
}

/**
 * Deep-copies plain objects, arrays, maps, sets, dates and binary data. Unlike `structuredClone`, it keeps a Buffer a
 * Buffer, and shares functions and instances of other classes, whose private state cannot be copied.
 */
export function deepCopy<T>(value: T): T {
  return copyOf(value, new Map(), 0) as T;
}

function copyOf(value: unknown, copies: Map<object, object>, depth: number): unknown {
  // Stop copying at the nesting limit, because the value encoder rejects deeper values anyway.
  if (typeof value !== 'object' || value === null || depth > NESTING_MAX) return value;
  if (copies.has(value)) return copies.get(value);
  if (ArrayBuffer.isView(value)) return copyOfView(value);
  const copy = emptyCopyOf(value);
  if (copy === undefined) return value;
  copies.set(value, copy);
  const inner = (item: unknown): unknown => copyOf(item, copies, depth + 1);
  if (copy instanceof Map) for (const [key, item] of value as typeof copy) copy.set(inner(key), inner(item));
  if (copy instanceof Set) for (const item of value as typeof copy) copy.add(inner(item));
  for (const name of Reflect.ownKeys(value)) {
    const property = Object.getOwnPropertyDescriptor(value, name)!;
    if (property.enumerable !== true) {
      // The value encoder must still see a hidden field, in order to refuse it.
      if (!Object.hasOwn(copy, name)) Object.defineProperty(copy, name, property);
      continue;
    }
    // An assignment would treat a field named __proto__ as the prototype.
    const field = inner(Reflect.get(value, name));
    Object.defineProperty(copy, name, { value: field, enumerable: true, writable: true, configurable: true });
  }
  return copy;
}

/**
 * Creates the object that a deep copy starts from, such as an empty array or Map. Returns undefined for unsupported
 * classes.
 */
function emptyCopyOf(value: object): object | undefined {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (Array.isArray(value)) return Object.setPrototypeOf(new Array<unknown>(value.length), prototype) as object;
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return Object.create(prototype) as object;
  const { name } = prototype.constructor;
  if (Object.prototype.toString.call(value) !== `[object ${name}]`) return undefined;
  if (name === 'Map') return new Map();
  if (name === 'Set') return new Set();
  if (name === 'Date') return Reflect.construct(prototype.constructor, [value]) as object;
  return name === 'ArrayBuffer' ? (value as ArrayBuffer).slice(0) : undefined;
}

function copyOfView(view: ArrayBufferView): ArrayBufferView {
  // Buffer's own `slice` shares memory.
  if ('length' in view) return Uint8Array.prototype.slice.call(view);
  return new DataView(view.buffer.slice(view.byteOffset, view.byteOffset + view.byteLength));
}
