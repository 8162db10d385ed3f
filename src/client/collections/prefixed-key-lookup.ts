/**
 * Maps each result that a collection returned to its full key, because the result's own `key` omits the prefix. A
 * WeakMap avoids adding a field to the result. All copies of the SDK share it, because a bundler may load several.
 */
const storedKeys = ((globalThis as Record<symbol, WeakMap<object, string> | undefined>)[
  Symbol.for('fulcrum.storedKeys')
] ??= new WeakMap<object, string>());

export function tagWithStoredKey<Result extends object>(storedKey: string, result: Result): Result {
  storedKeys.set(result, storedKey);
  return result;
}

/** Returns the result's full key, including the prefix, or undefined if the object did not come from a collection. */
export function storedKeyOf(result: object): string | undefined {
  return storedKeys.get(result);
}
