import { avoidSparseArray, compactObject } from './decode-budget.js';

/** The fields of a stored Error other than its name, message and cause. */
export type Fields = Readonly<Record<string, unknown>>;

const STANDARD_FIELD_NAMES = new Set(['name', 'message', 'cause', 'stack']);
/** Error properties that are stored even if they are not enumerable, as in DOMException and AggregateError. */
const ALWAYS_STORED_FIELDS = ['code', 'errors'];

export function errorFieldNames(error: Error): string[] {
  const names = new Set([...Object.keys(error), ...ALWAYS_STORED_FIELDS.filter((name) => name in error)]);
  return [...names].filter((name) => !STANDARD_FIELD_NAMES.has(name));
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
