/** Validates the body of POST /api/keys. */
import { invalidArgument } from '../../core/errors.js';
import { isTtl, keyProblem } from '../../core/limits/key-value-limits.js';
import type { KeyRequest } from './key-api.js';

type Fields = Readonly<Record<string, unknown>>;

/** Maximum length of a prefix, cursor or version in a request. Valid ones are far shorter. */
const FIELD_LENGTH_MAX = 16 * 1024;

/** Throws INVALID_ARGUMENT if the body is invalid. */
export function parseKeyRequest(body: unknown): KeyRequest {
  if (typeof body !== 'object' || body === null) return refuse('the body must be a JSON object with "do"');
  const fields = body as Fields;
  switch (fields['do']) {
    case 'list':
      return { do: 'list', prefix: optionalText(fields, 'prefix') ?? '', cursor: optionalText(fields, 'cursor') };
    case 'read':
    case 'inspect':
      return { do: fields['do'], key: parseKeyField(fields) };
    case 'delete':
      return { do: 'delete', key: parseKeyField(fields), expect: parseExpectField(fields) };
    case 'save':
      return parseSaveRequest(fields);
    default:
      return refuse('"do" must be list, read, inspect, save or delete');
  }
}

function parseSaveRequest(fields: Fields): KeyRequest {
  const { format, text, ttlMs } = fields;
  if (format !== 'text' && format !== 'json' && format !== 'bytes')
    return refuse('"format" must be text, json or bytes');
  if (typeof text !== 'string') return refuse('"text" must be a string');
  if (ttlMs !== undefined && (typeof ttlMs !== 'number' || !isTtl(ttlMs)))
    return refuse('the TTL must be a whole number of milliseconds, from 0 to 100 years');
  return { do: 'save', key: parseKeyField(fields), expect: parseExpectField(fields), format, text, ttlMs };
}

function parseKeyField({ key }: Fields): string {
  const problem = keyProblem(key);
  return problem === undefined ? (key as string) : refuse(problem);
}

function parseExpectField(fields: Fields): string {
  return optionalText(fields, 'expect') ?? refuse('"expect" must be the version that was read');
}

function optionalText(fields: Fields, name: string): string | undefined {
  const value = fields[name];
  if (value === undefined || (typeof value === 'string' && value.length <= FIELD_LENGTH_MAX)) return value;
  return refuse(`"${name}" must be a string of at most ${FIELD_LENGTH_MAX} characters`);
}

function refuse(message: string): never {
  throw invalidArgument(`Nothing was done: ${message}.`);
}
