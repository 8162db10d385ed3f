/**
 * Returns whether two values would be stored identically. The check is conservative: binary data and class instances
 * are equal only if they are the same object.
 */
export function isSameValue(one: unknown, other: unknown): boolean {
  if (Object.is(one, other)) return true;
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false;
  if (dateTimestamp(one) !== undefined) return Object.is(dateTimestamp(one), dateTimestamp(other));
  if (isMapOrSet(one) && isMapOrSet(other))
    return one[Symbol.toStringTag] === other[Symbol.toStringTag] && isSameValue([...one], [...other]);
  if (Array.isArray(one) !== Array.isArray(other) || !isArrayOrPlainObject(one) || !isArrayOrPlainObject(other))
    return false;
  const names = Object.keys(one);
  if (names.length !== Object.keys(other).length) return false;
  const [fields, others] = [one, other] as Readonly<Record<string, unknown>>[];
  return names.every((name) => Object.hasOwn(other, name) && isSameValue(fields![name], others![name]));
}

/** Returns the timestamp of a Date, or undefined for any other value. */
function dateTimestamp(value: object): number | undefined {
  return 'getTime' in value && typeof value.getTime === 'function' ? Number(value.valueOf()) : undefined;
}

/** Detects a Map or Set by `Symbol.toStringTag`, because `instanceof` fails for objects from another VM context. */
function isMapOrSet(value: object): value is Map<unknown, unknown> | Set<unknown> {
  const tag: unknown = Reflect.get(value, Symbol.toStringTag);
  return tag === 'Map' || tag === 'Set';
}

/** Returns whether the value is an array or a plain object, from any realm. */
function isArrayOrPlainObject(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null;
}
