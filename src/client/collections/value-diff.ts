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

/** A view of a plain object, an array, or a Map with primitive keys. */
export type Container =
  | { readonly kind: 'object'; readonly content: Readonly<Record<string, unknown>> }
  | { readonly kind: 'array'; readonly content: readonly unknown[] }
  | { readonly kind: 'map'; readonly content: ReadonlyMap<unknown, unknown> };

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
    if (Array.isArray(value)) return { kind: 'array', content: value };
    const tag = tagOf(value);
    if (tag === '[object Map]') {
      const content = new Map(value as Map<unknown, unknown>);
      return content.keys().some(isObject) ? undefined : { kind: 'map', content };
    }
    if (tag !== '[object Object]') return undefined;
    if (!isPlainObject(value) && ('toJSON' in value || this.roundTrip(value) === ABSENT)) return undefined;
    return { kind: 'object', content: value as Record<string, unknown> };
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
        for (const key of keysOf(one, other)) {
          const [child, changedChild] = [childOf(one, key), childOf(other, key)];
          if (!Object.is(child, changedChild)) compare(child, changedChild, [...path, key]);
        }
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
    const groups =
      edits.length === 1 ? [[edits[0]!.path[depth], edits] as const] : Map.groupBy(edits, ({ path }) => path[depth]);
    const copy = shallowCopy(container);
    for (const [key, inner] of groups) setChild(copy, key, this.edited(childOf(container, key), inner, depth + 1));
    return Array.isArray(copy) ? copy.filter((item) => item !== ABSENT) : copy;
  }
}

function shallowCopy({ kind, content }: Container): object {
  if (kind === 'map') return new Map(content);
  if (kind === 'array') return [...content];
  const copy = { ...content };
  // A schema may add such fields, and they cannot be stored.
  for (const symbol of Object.getOwnPropertySymbols(copy)) Reflect.deleteProperty(copy, symbol);
  return copy;
}

/** Leaves ABSENT in an array, so that the other items keep their indexes. */
function setChild(copy: object, key: unknown, child: unknown): void {
  if (Array.isArray(copy)) copy[typeof key === 'number' && key < copy.length ? key : copy.length] = child;
  else if (copy instanceof Map) copy[child === ABSENT ? 'delete' : 'set'](key, child);
  else if (child === ABSENT) Reflect.deleteProperty(copy, String(key));
  else if (Object.hasOwn(copy, String(key))) (copy as Record<string, unknown>)[String(key)] = child;
  // An assignment to a new `__proto__` would set the prototype.
  else Object.defineProperty(copy, String(key), { value: child, enumerable: true, writable: true, configurable: true });
}

export function childOf({ kind, content }: Container, key: unknown): unknown {
  if (kind === 'map') return content.has(key) ? content.get(key) : ABSENT;
  if (kind === 'array') return typeof key === 'number' && key < content.length ? content[key] : ABSENT;
  return typeof key === 'string' && Object.prototype.propertyIsEnumerable.call(content, key) ? content[key] : ABSENT;
}

/** Returns the keys that any of the containers has, in the order of their first occurrence. */
export function keysOf(...containers: readonly Container[]): unknown[] {
  let keys: unknown[] = [];
  for (const { kind, content } of containers) {
    const own = kind === 'object' ? Object.keys(content) : [...content.keys()];
    if (keys.length === 0) keys = own;
    else if (own.some((key, at) => at >= keys.length || key !== keys[at])) keys = [...new Set([...keys, ...own])];
  }
  return keys;
}

export function haveSameShape(one: Container, other: Container): boolean {
  return one.kind === 'array' && other.kind === 'array'
    ? one.content.length === other.content.length
    : one.kind === other.kind;
}

/**
 * Returns whether two values are equal and hold only primitives, Dates, arrays and plain objects, all of which read back
 * as they were written. False past the limits of a value.
 */
export function isSamePlainData(one: unknown, other: unknown): boolean {
  return itemsLeftAfter(one, other, VALUE_BYTES_MAX, 1) >= 0;
}

/** Returns how many more items may be compared, or a negative number if the values are not the same plain data. */
function itemsLeftAfter(a: unknown, b: unknown, itemsMax: number, depth: number): number {
  let left = itemsMax - 1;
  if (left < 0 || depth > NESTING_MAX) return -1;
  if (!isObject(a) || !isObject(b))
    return Object.is(a, b) && typeof a !== 'function' && typeof a !== 'symbol' ? left : -1;
  const type = plainTypeOf(a);
  if (type === undefined || type !== plainTypeOf(b)) return -1;
  if (type === 'Date') return Object.is(a.valueOf(), b.valueOf()) ? left : -1;
  const names = Object.keys(a);
  if (names.length !== Object.keys(b).length) return -1;
  for (const name of names) {
    if (left < 0 || !Object.hasOwn(b, name)) return -1;
    left = itemsLeftAfter((a as Record<string, unknown>)[name], (b as Record<string, unknown>)[name], left, depth + 1);
  }
  return left;
}

function isPlainData(value: unknown): boolean {
  return isSamePlainData(value, value);
}

/** Returns a test of whether a path equals or continues one of `paths`. */
export function isWithinAny(paths: readonly Path[]): (path: Path) => boolean {
  const tree = treeOf(paths);
  return (path) => {
    let node: PathTree | undefined = tree;
    for (let depth = 0; node?.isEnd === false && depth < path.length; depth += 1) node = branchOf(node, path[depth]);
    return node?.isEnd === true;
  };
}

/** Returns the edits that replace one of `paths`, or a part that contains it. */
export function editsCovering<E extends Edit>(edits: readonly E[], paths: readonly Path[]): E[] {
  if (edits.length === 0 || paths.length === 0) return [];
  const tree = treeOf(paths);
  return edits.filter(({ path }) => path.reduce(branchOf, tree) !== undefined);
}

/** A set of paths. Parts are compared as text, because a schema may report an index as a string. */
interface PathTree {
  isEnd: boolean;
  branches: Map<string, PathTree> | undefined;
}

function treeOf(paths: readonly Path[]): PathTree {
  const root: PathTree = { isEnd: false, branches: undefined };
  for (const path of paths) {
    let node = root;
    for (const part of path) {
      const next = branchOf(node, part) ?? { isEnd: false, branches: undefined };
      (node.branches ??= new Map()).set(String(part), next);
      node = next;
    }
    node.isEnd = true;
  }
  return root;
}

function branchOf(node: PathTree | undefined, part: unknown): PathTree | undefined {
  return node?.branches?.get(String(part));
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
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}

function plainTypeOf(value: object): string | undefined {
  if (isPlainObject(value)) return 'Object';
  const { name } = value.constructor;
  return name === 'Array' || name === 'Date' ? name : undefined;
}
