/** What a collection's result was made from. The result's own `key` omits the prefix, and its value is converted. */
interface ReadOrigin {
  readonly key: string;
  readonly value: unknown;
}

/** A WeakMap avoids adding a field to the result. All copies of the SDK share it, because a bundler may load several. */
const origins = ((globalThis as Record<symbol, WeakMap<object, ReadOrigin> | undefined>)[
  Symbol.for('fulcrum.readOrigins')
] ??= new WeakMap<object, ReadOrigin>());

export function tagWithOrigin<Result extends object>({ key, value }: ReadOrigin, result: Result): Result {
  origins.set(result, { key, value });
  return result;
}

/** Returns undefined if the object did not come from a collection. */
export function originOf(result: object): ReadOrigin | undefined {
  return origins.get(result);
}
