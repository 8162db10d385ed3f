import { avoidSparseArray, compactObject } from './decode-budget.js';

/** The fields of a stored Error other than its name, message and cause. */
export type Fields = Readonly<Record<string, unknown>>;

const STANDARD_FIELD_NAMES = new Set(['name', 'message', 'cause', 'stack']);

export function isStandardErrorField(name: string): boolean {
  return STANDARD_FIELD_NAMES.has(name);
}

/** Includes non-enumerable fields, as in AggregateError, and an inherited `code` or `errors`, as in DOMException. */
export function errorFieldNames(error: Error): string[] {
  const inherited = ['code', 'errors'].filter((name) => name in error);
  const hidden = Object.getOwnPropertyNames(error).filter(
    (name) => !STANDARD_FIELD_NAMES.has(name) && typeof Reflect.get(error, name) !== 'function',
  );
  return [...new Set([...Object.keys(error), ...inherited, ...hidden])].filter(
    (name) => !STANDARD_FIELD_NAMES.has(name),
  );
}

export function errorFields(error: Error): Fields {
  return compactObject(errorFieldNames(error), (name): unknown => Reflect.get(error, name));
}

/** Adds the fields to a decoded error and returns it. Also restores the prototype of an AggregateError. */
export function withErrorFields(error: Error, fields: Fields): Error {
  const isAggregate = (fields['name'] ?? error.name) === 'AggregateError';
  if (isAggregate) Object.setPrototypeOf(error, AggregateError.prototype);
  avoidSparseArray(error, Object.keys(fields));
  for (const [name, value] of Object.entries(fields)) {
    const enumerable = !STANDARD_FIELD_NAMES.has(name) && !(isAggregate && name === 'errors');
    Object.defineProperty(error, name, { value, enumerable, writable: true, configurable: true });
  }
  return error;
}
