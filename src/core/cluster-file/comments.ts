/** The comment fields of a cluster file: ignored on read and kept on write. */
import { isComment, type Schema } from './schema-validator.js';

type Fields = Readonly<Record<string, unknown>>;

/** Returns a copy of a valid document with only the fields of the schema. */
export function withoutComments(value: unknown, { items, properties }: Schema): unknown {
  if (items !== undefined && Array.isArray(value)) return value.map((item) => withoutComments(item, items));
  if (properties === undefined || !isObject(value)) return value;
  const known = Object.entries(value).filter(([name]) => Object.hasOwn(properties, name));
  return Object.fromEntries(known.map(([name, field]) => [name, withoutComments(field, properties[name]!)]));
}

/**
 * Returns `value` plus the comments of `previous`, in the field order of `previous`. Array items (the nodes) are
 * matched by `id`.
 */
export function withComments(value: unknown, previous: unknown, { items, properties }: Schema): unknown {
  if (items !== undefined && Array.isArray(value) && Array.isArray(previous)) {
    const byId = new Map(previous.filter(isObject).map((item) => [item['id'], item]));
    return value.map((item: Fields) => withComments(item, byId.get(item['id']), items));
  }
  if (properties === undefined || !isObject(value) || !isObject(previous)) return value;
  const merged = Object.entries(value).map(([name, field]): [string, unknown] => [
    name,
    Object.hasOwn(properties, name) ? withComments(field, previous[name], properties[name]!) : field,
  ]);
  const comments = Object.entries(previous).filter(([name]) => isComment(name));
  const fields = new Map([...merged, ...comments]);
  const names = new Set([...Object.keys(previous).filter((name) => fields.has(name)), ...fields.keys()]);
  return Object.fromEntries([...names].map((name) => [name, fields.get(name)]));
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
