/** Remembers the stored key of a collection's result, whose `key` has no prefix, without changing the result's fields. */
const storedKeys = new WeakMap<object, string>();

export function readFrom<Result extends object>(storedKey: string, result: Result): Result {
  storedKeys.set(result, storedKey);
  return result;
}

/** Undefined unless a collection returned this very object. */
export function storedKeyOf(result: object): string | undefined {
  return storedKeys.get(result);
}
