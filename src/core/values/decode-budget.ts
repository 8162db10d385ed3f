/** Limits the V8 operations whose cost is not proportional to the size of a user's value (docs/sdk/values.md). */
import { invalidArgument } from '../errors.js';

/** The clocks of Node's `process`: uptime in seconds, and CPU time in microseconds. */
interface ProcessClocks {
  uptime(): number;
  cpuUsage(): { readonly user: number };
}

/** V8 hashes numbers and bigints without a seed, so chosen keys make filling a Map or Set take quadratic time. */
const INSERT_MS_MAX = 500;
const INSERTS_PER_CHECK = 512;

/**
 * V8 expands each `\p{…}` when it parses a pattern, and cannot be interrupted. The unit is one `\p{L}` with flag `u`.
 */
const PATTERN_COST_MAX = 10_000;
const SET_MODE_PROPERTY_COST = 5;
const SET_MODE_CHARACTER_COST = 0.25;
const EMOJI_SEQUENCE_COST = 500;

/**
 * The estimated heap bytes that a conversion holds for each kind of object, including its converted copy. Such an
 * object can take a single byte of input.
 */
const HEAP_BYTES = {
  /** An array or an object as JSON.parse builds it. */
  parsed: 56,
  container: 112,
  /** The additional storage of an object that has a field such as "9". */
  indexed: 300,
  /** The hidden classes that V8 and the encoder create for a new list of field names, and for each name in it. */
  shape: 600,
  shapeField: 500,
  /** A Date, a RegExp, bytes or a typed array. */
  builtIn: 300,
  collection: 500,
  error: 1_500,
} as const;
/** The heap budget of one request: half the heap of a node that has 512 MiB of memory. */
const HEAP_BYTES_MAX = 128 * 1024 * 1024;

/** The budget for building the values of one request. Its methods throw INVALID_ARGUMENT once it is spent. */
export class DecodeBudget {
  #insertMs = 0;
  #patternCost = 0;
  #heapBytes = 0;
  #shapes: Set<string> | undefined;

  constructor(private readonly clocks: ProcessClocks) {}

  /** Charges the estimated heap size of `count` objects to the budget. Call this before creating them. */
  allocate(kind: keyof typeof HEAP_BYTES, count = 1): void {
    this.#heapBytes += HEAP_BYTES[kind] * count;
    if (this.#heapBytes > HEAP_BYTES_MAX)
      throw invalidArgument('there are too many objects for one request (use fewer or smaller values, or bytes)');
  }

  object<T>(names: readonly string[], valueOf: (name: string) => T): Record<string, T> {
    this.allocate('container');
    if (names.some(mayBeIndex)) this.allocate('indexed');
    return compactObject(names, valueOf);
  }

  /**
   * Charges the budget for the hidden classes that a new list of field names creates. Call this for each object that
   * will be encoded.
   */
  chargeShape(names: readonly string[]): void {
    const shapes = (this.#shapes ??= new Set());
    const { size } = shapes;
    if (shapes.add(JSON.stringify(names)).size === size) return;
    this.allocate('shape');
    this.allocate('shapeField', names.length);
  }

  map(entries: readonly (readonly [unknown, unknown])[]): Map<unknown, unknown> {
    const map = new Map<unknown, unknown>();
    this.#insert(entries, ([key, item]) => map.set(key, item));
    return map;
  }

  set(items: readonly unknown[]): Set<unknown> {
    const set = new Set<unknown>();
    this.#insert(items, (item) => set.add(item));
    return set;
  }

  /** Call this before compiling a regular expression. */
  chargePattern(source: string, flags: string): void {
    const count = (pattern: RegExp): number => source.match(pattern)?.length ?? 0;
    if (flags.includes('v')) {
      this.#patternCost +=
        source.length * SET_MODE_CHARACTER_COST +
        count(/\\p/gi) * SET_MODE_PROPERTY_COST +
        count(/\\p\{(?:RGI|Basic)_/g) * EMOJI_SEQUENCE_COST;
    } else if (flags.includes('u')) this.#patternCost += count(/\\p/gi);
    if (this.#patternCost > PATTERN_COST_MAX)
      throw invalidArgument('its regular expressions have too many Unicode classes (store them as strings)');
  }

  #insert<T>(items: readonly T[], insert: (item: T) => unknown): void {
    this.allocate('collection');
    if (items.length <= INSERTS_PER_CHECK) return items.forEach(insert);
    const { clocks } = this;
    const [spentMs, seconds, micros] = [this.#insertMs, clocks.uptime(), clocks.cpuUsage().user];
    for (let from = 0; from < items.length; from += INSERTS_PER_CHECK) {
      items.slice(from, from + INSERTS_PER_CHECK).forEach(insert);
      // A busy machine inflates elapsed time, and other threads inflate CPU time, so the smaller one counts.
      this.#insertMs =
        spentMs + Math.min((clocks.uptime() - seconds) * 1_000, (clocks.cpuUsage().user - micros) / 1_000);
      if (this.#insertMs > INSERT_MS_MAX)
        throw invalidArgument('the keys of a Map or Set have too many hash collisions (store an array)');
    }
  }
}

function mayBeIndex(name: string): boolean {
  const first = name.charCodeAt(0);
  return first >= 0x30 && first <= 0x39;
}

/** An index so large that V8 permanently keeps the object's integer keys in a dictionary. */
const DICTIONARY_INDEX = 2 ** 30;
const SPARSE_INDEX = /^\d{2,10}$/;

/** Prepares a new object for these fields. For a name such as "1000", V8 would allocate an array of that length. */
export function avoidSparseArray(object: object, names: readonly string[]): void {
  if (!names.some((name) => SPARSE_INDEX.test(name))) return;
  Reflect.set(object, DICTIONARY_INDEX, undefined);
  Reflect.deleteProperty(object, DICTIONARY_INDEX);
}

/** Builds an object whose size is proportional to its number of fields. */
export function compactObject<T>(names: readonly string[], valueOf: (name: string) => T): Record<string, T> {
  const object: Record<string, T> = {};
  avoidSparseArray(object, names);
  for (const name of names) {
    const value = valueOf(name);
    if (name !== '__proto__') object[name] = value;
    else Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
  }
  return object;
}
