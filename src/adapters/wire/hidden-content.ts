/**
 * Finds content of an object that its stored form would lack. Each check throws a TypeError that names the content and
 * a remedy. Methods, fields that hold `undefined` and non-enumerable symbols, which libraries use as markers, are not
 * content.
 */
import { isDeepStrictEqual, types } from 'node:util';

const USE_TO_JSON = 'Give its class a toJSON method, or store a plain object with the content you need';

/** Checks that `isStored` accepts each own field, and that no enumerable field has a symbol as its name. */
export function checkOwnFields(value: object, isStored: (name: string) => boolean): void {
  checkSymbolFields(value);
  for (const name of Object.getOwnPropertyNames(value)) {
    if (isStored(name) || Reflect.get(value, name) === undefined) continue;
    if (isEnumerable(value, name))
      refuse(value, `extra field "${name}"`, 'Store both in a plain object, or store a copy without the field');
    if (typeof Reflect.get(value, name) !== 'function')
      refuse(value, `non-enumerable field "${name}"`, 'Copy the fields you need to a plain object');
  }
}

export function checkSymbolFields(value: object): void {
  for (const symbol of Object.getOwnPropertySymbols(value))
    if (isEnumerable(value, symbol) && Reflect.get(value, symbol) !== undefined)
      refuse(value, `field ${symbol.toString()}`, 'Name the field with a string, or drop it with structuredClone');
}

/** Checks that an array, a typed array or a DataView has no fields besides its items. */
export function checkOnlyItems(list: object & { readonly length?: unknown }): void {
  const length = Array.isArray(list) || Symbol.iterator in list ? Number(list.length) : 0;
  checkOwnFields(list, (name) => !isEnumerable(list, name) || (/^(?:0|[1-9]\d*)$/.test(name) && Number(name) < length));
}

/** Checks that the bytes of a typed array or DataView are its whole content. */
export function checkView(view: ArrayBufferView): void {
  checkInherited(view);
  // The comparison lists the other fields without creating a string for each index, which JavaScript cannot do.
  if (!isDeepStrictEqual(view, bareViewOf(view), { skipPrototype: true })) checkOnlyItems(view);
}

function bareViewOf(view: ArrayBufferView): object {
  if (types.isUint8Array(view)) return new Uint8Array(view.buffer, view.byteOffset, view.length);
  const View = Reflect.get(globalThis, tagOf(view)) as new (buffer: unknown, offset: number, length: unknown) => object;
  return new View(view.buffer, view.byteOffset, Reflect.get(view, 'length') ?? view.byteLength);
}

/** Checks what an object has through its prototypes. `isStored` accepts inherited names that are stored anyway. */
export function checkInherited(value: object, isStored: (name: string) => boolean = () => false): void {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null) return;
  const { privateField, fields, getters } = traitsOf(prototype);
  if (privateField !== undefined) refuse(value, `private field ${privateField}`, USE_TO_JSON);
  const isOmitted = (name: string): boolean => !Object.hasOwn(value, name) && !isStored(name);
  for (const name of fields)
    if (isOmitted(name) && isContent(outcomeOf(value, name)))
      refuse(value, `inherited field "${name}"`, 'Copy the fields you need to a plain object');
  for (const name of getters)
    if (isOmitted(name) && hidesState(value, prototype, name))
      refuse(value, `state behind the getter "${name}"`, USE_TO_JSON);
}

/** Checks that an object that is stored as its public fields has some, and is not of a built-in type with more. */
export function checkPublicFields(value: object): void {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return;
  const isPromise = typeof Reflect.get(value, 'then') === 'function';
  const advice = isPromise ? 'await it' : 'convert it to plain data';
  if (Object.keys(value).length === 0)
    throw new TypeError(`a ${classOf(value)} has no fields that could be stored: ${advice}`);
  if (isPromise || (traitsOf(prototype).isBuiltIn && tagOf(value) !== 'Object'))
    throw new TypeError(`the internal content of a ${classOf(value)} cannot be stored: ${advice}`);
}

/** What the application's prototypes in a chain give to each instance. */
interface Traits {
  readonly privateField: string | undefined;
  /** Enumerable properties, other than methods and getters that depend on fields. */
  readonly fields: readonly string[];
  /** The other getters that do not depend on fields. */
  readonly getters: readonly string[];
  /** Whether the chain ends in a built-in class other than Object. */
  readonly isBuiltIn: boolean;
}

const traitsByPrototype = new WeakMap<object, Traits>();

function traitsOf(prototype: object): Traits {
  let traits = traitsByPrototype.get(prototype);
  if (traits === undefined) traitsByPrototype.set(prototype, (traits = findTraits(prototype)));
  return traits;
}

/** Node.js implements these two built-in classes in JavaScript. */
const BUILT_IN_SOURCE = /^function Buffer\(|^class DOMException\b|\{\s*\[native code]\s*\}\s*$/;
const COMMENT_OR_STRING = /\/\/.*|\/\*[^]*?\*\/|(["'])(?:\\.|(?!\1).)*\1|`(?:\\[^]|[^`\\])*`|\\./g;
/** The declaration of an instance field. Methods, accessors and static fields have other text around the name. */
const PRIVATE_FIELD = /(?:^|[{};])\s*(#[\p{ID_Continue}$]+)\s*(?:[=;}]|$)/mu;

function findTraits(prototype: object): Traits {
  const parent = Object.getPrototypeOf(prototype) as object | null;
  const constructor: unknown = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value;
  // The source text is the only place where JavaScript shows private fields.
  const source = typeof constructor === 'function' ? Function.prototype.toString.call(constructor) : '';
  const none = { privateField: undefined, fields: [], getters: [], isBuiltIn: false };
  if (BUILT_IN_SOURCE.test(source)) return { ...none, isBuiltIn: parent !== null };
  const inherited: Traits = parent === null ? none : traitsOf(parent);
  const [fields, getters] = [[...inherited.fields], [...inherited.getters]];
  const code = source.replace(COMMENT_OR_STRING, ' ');
  for (const [name, { enumerable, ...property }] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    if (property.get === undefined && (enumerable !== true || typeof property.value === 'function')) continue;
    const outcome = outcomeOf(probeOf(prototype), name);
    // A call of a private method fails on the probe, although the method is no state.
    if (outcome === READS_FIELD || (outcome === THROWS && code.includes('#'))) continue;
    (enumerable === true ? fields : getters).push(name);
  }
  const privateField = PRIVATE_FIELD.exec(code)?.[1] ?? inherited.privateField;
  return { privateField, fields, getters, isBuiltIn: inherited.isBuiltIn };
}

const READS_FIELD = new Error('the getter reads a public field');
const THROWS = Symbol('throws');

/**
 * Returns an instance without any state, which stops a getter at the first field that it reads. Such a getter derives
 * its result from stored content. It never runs on the real object, where it might load a relation from a database.
 */
function probeOf(prototype: object, instance: object = {}): object {
  return new Proxy(Object.create(prototype) as object, {
    get(target, name, receiver): unknown {
      if (typeof name === 'string' && (!(name in target) || isEnumerable(instance, name))) throw READS_FIELD;
      return Reflect.get(target, name, receiver);
    },
  });
}

function outcomeOf(object: object, name: string): unknown {
  try {
    const result: unknown = Reflect.get(object, name);
    // Nobody else can handle the rejection of a promise that this read created.
    if (result instanceof Promise) result.catch(() => undefined);
    return result;
  } catch (error) {
    return error === READS_FIELD ? READS_FIELD : THROWS;
  }
}

/** Whether a getter tells the object from one without state. A result that differs on every read tells nothing. */
function hidesState(value: object, prototype: object, name: string): boolean {
  const probe = probeOf(prototype, value);
  const before = outcomeOf(probe, name);
  if (before === READS_FIELD) return false;
  const [actual, after] = [outcomeOf(value, name), outcomeOf(probe, name)];
  return isContent(actual) && !isDeepStrictEqual(actual, before) && isDeepStrictEqual(before, after);
}

function isContent(outcome: unknown): boolean {
  return outcome !== undefined && outcome !== THROWS && typeof outcome !== 'function';
}

export function isEnumerable(value: object, name: PropertyKey): boolean {
  return Object.prototype.propertyIsEnumerable.call(value, name);
}

function refuse(value: object, content: string, remedy: string): never {
  throw new TypeError(`the ${content} of this ${classOf(value)} would be lost. ${remedy}`);
}

function classOf(value: object): string {
  return (value.constructor as { readonly name?: string } | undefined)?.name || tagOf(value);
}

export function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}
