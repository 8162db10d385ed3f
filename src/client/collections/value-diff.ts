/** Compares values by what would be stored, and edits them by path. */
import { NESTING_MAX, VALUE_BYTES_MAX } from '../../core/defaults.js';
import type { ValueCodec } from '../../ports/value-codec.js';

/** The field names, array indexes and Map keys that lead to a part of a value. */
export type Path = readonly unknown[];

/** Stands for a field that a value does not have. */
export const ABSENT = Symbol('absent');

/** Sets the part at `path` to `value`, or deletes it if `value` is ABSENT. */
export interface Edit {
  readonly path: Path;
  readonly value: unknown;
}

/** A part in which two values differ. As an edit of the second value, it restores the part of the first. */
export interface Difference extends Edit {
  readonly changedTo: unknown;
}

/** The content of a plain object, an array, or a Map with primitive keys. */
export interface Container {
  readonly kind: 'object' | 'array' | 'map';
  readonly children: Map<unknown, unknown>;
}

export class ValueDiff {
  constructor(private readonly codec: ValueCodec) {}

  /** Returns the value as a reader would decode it, or ABSENT if it cannot be stored. */
  roundTrip(value: unknown): unknown {
    try {
      const { bytes, encoding } = this.codec.encode(value);
      return this.codec.decode(bytes, encoding);
    } catch {
      return ABSENT;
    }
  }

  /** Returns a text that is equal for two values if they are stored alike. Undefined if the value cannot be stored. */
  fingerprint(value: unknown): string | undefined {
    try {
      return Buffer.from(this.codec.encode([value]).bytes).toString('latin1');
    } catch {
      return undefined;
    }
  }

  /** True for ABSENT. */
  isStorable(value: unknown): boolean {
    return value === ABSENT || isPlainData(value) || this.fingerprint(value) !== undefined;
  }

  /** False if either value has content that cannot be stored, because that content cannot be compared. */
  isSame(one: unknown, other: unknown): boolean {
    if (Object.is(one, other) || isSamePlainData(one, other)) return true;
    if (one === ABSENT || other === ABSENT || (isPlainData(one) && isPlainData(other))) return false;
    const fingerprint = this.fingerprint(one);
    return fingerprint !== undefined && fingerprint === this.fingerprint(other);
  }

  /** An instance of an application's class counts as the plain object that it is stored as. */
  containerOf(value: unknown): Container | undefined {
    if (!isObject(value)) return undefined;
    if (Array.isArray(value)) return { kind: 'array', children: new Map(value.entries()) };
    const tag = tagOf(value);
    if (tag === '[object Map]') {
      const children = new Map(value as Map<unknown, unknown>);
      return children.keys().some(isObject) ? undefined : { kind: 'map', children };
    }
    if (tag !== '[object Object]') return undefined;
    if (!isPlainObject(value) && ('toJSON' in value || this.roundTrip(value) === ABSENT)) return undefined;
    return { kind: 'object', children: new Map(Object.entries(value)) };
  }

  /** Lists the smallest parts that differ. Two parts that cannot be stored, such as functions, count as equal. */
  differences(from: unknown, to: unknown): Difference[] {
    const found: Difference[] = [];
    const compared = new Map<unknown, unknown>();
    const compare = (value: unknown, changedTo: unknown, path: Path): void => {
      if (Object.is(value, changedTo) || isSamePlainData(value, changedTo)) return;
      const one = this.containerOf(value);
      const other = one && this.containerOf(changedTo);
      if (one === undefined || other === undefined || !haveSameShape(one, other)) {
        if (!this.isSame(value, changedTo) && (this.isStorable(value) || this.isStorable(changedTo)))
          found.push({ path, value, changedTo });
      } else if (compared.get(value) !== changedTo) {
        // A schema's output may contain itself.
        compared.set(value, changedTo);
        for (const key of new Set([...one.children.keys(), ...other.children.keys()]))
          compare(childOf(one, key), childOf(other, key), [...path, key]);
        compared.delete(value);
      }
    };
    compare(from, to, []);
    return found;
  }

  /** Returns a copy with the edits applied. Unedited parts are shared, and an edit without a parent is skipped. */
  edited(value: unknown, edits: readonly Edit[], depth = 0): unknown {
    const whole = edits.find(({ path }) => path.length === depth);
    if (whole !== undefined) return whole.value;
    const container = edits.length === 0 ? undefined : this.containerOf(value);
    if (container === undefined) return value;
    const { kind, children } = container;
    for (const [key, inner] of Map.groupBy(edits, ({ path }) => path[depth])) {
      const child = this.edited(childOf(container, key), inner, depth + 1);
      if (child === ABSENT) children.delete(key);
      else children.set(key, child);
    }
    if (kind === 'map') return children;
    return kind === 'array' ? [...children.values()] : Object.fromEntries(children as Map<string, unknown>);
  }
}

export function childOf({ children }: Container, key: unknown): unknown {
  return children.has(key) ? children.get(key) : ABSENT;
}

export function haveSameShape(one: Container, other: Container): boolean {
  return one.kind === other.kind && (one.kind !== 'array' || one.children.size === other.children.size);
}

/**
 * Returns whether two values are equal and hold only primitives, Dates, arrays and plain objects, all of which read back
 * as they were written. False past the limits of a value.
 */
export function isSamePlainData(one: unknown, other: unknown): boolean {
  let itemsLeft = VALUE_BYTES_MAX;
  const isSame = (a: unknown, b: unknown, depth: number): boolean => {
    if (--itemsLeft < 0 || depth > NESTING_MAX) return false;
    if (!isObject(a) || !isObject(b)) return Object.is(a, b) && typeof a !== 'function' && typeof a !== 'symbol';
    const type = plainTypeOf(a);
    if (type === undefined || type !== plainTypeOf(b)) return false;
    if (type === 'Date') return Object.is(a.valueOf(), b.valueOf());
    const names = Object.keys(a);
    return (
      names.length === Object.keys(b).length &&
      names.every((name) => Object.hasOwn(b, name) && isSame(Reflect.get(a, name), Reflect.get(b, name), depth + 1))
    );
  };
  return isSame(one, other, 1);
}

function isPlainData(value: unknown): boolean {
  return isSamePlainData(value, value);
}

/** Returns a test of whether a path equals or continues one of `paths`. */
export function isWithinAny(paths: readonly Path[]): (path: Path) => boolean {
  const keys = new Set(paths.map(pathKey));
  return (path) => prefixKeys(path).some((key) => keys.has(key));
}

/** Returns the edits that replace one of `paths`, or a part that contains it. */
export function editsCovering<E extends Edit>(edits: readonly E[], paths: readonly Path[]): E[] {
  if (edits.length === 0) return [];
  const keys = new Set(paths.flatMap(prefixKeys));
  return edits.filter(({ path }) => keys.has(pathKey(path)));
}

/** Works across realms, unlike `instanceof`. Also tells primitives apart. */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value);
}

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function isPlainObject(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function plainTypeOf(value: object): string | undefined {
  if (isPlainObject(value)) return 'Object';
  const { name } = value.constructor;
  return name === 'Array' || name === 'Date' ? name : undefined;
}

function pathKey(path: Path): string {
  return prefixKeys(path).at(-1)!;
}

function prefixKeys(path: Path): string[] {
  let key = '';
  return ['', ...path.map((part) => (key += JSON.stringify(String(part))))];
}
