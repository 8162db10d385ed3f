/** Turns the records of an import file into keys, values and expiry times. */
import { invalidArgument } from '../../core/errors.js';
import type { Json } from '../../core/values/json-text.js';
import { fromJson } from '../../core/values/json-value.js';
import { isTtl, keyProblem } from '../../core/limits/key-value-limits.js';
import { consulPair, etcdPair, isConsulRecord, isEtcdRecord } from './base64-records.js';
import { fromThirdPartyJson, unwrapTaggedString } from './third-party-json.js';
import {
  quoted,
  quotedList,
  refuseOtherFields,
  type Fields,
  type ImportedPair,
  type ReadOptions,
  type RecordContext,
} from './records.js';

const FIELDS = ['key', 'value', 'ttlMs', 'expiresAtMs'];

/** Throws INVALID_ARGUMENT if the record cannot be used. The message is a fragment for the caller to embed. */
export function pairOf(record: Json, options: ReadOptions, context: RecordContext): ImportedPair {
  if (typeof record !== 'object' || record === null || Array.isArray(record))
    throw invalidArgument('it is not an object such as {"key": …, "value": …}');
  const pair = pairWithoutPrefix(record as Fields, options, context);
  const key = `${options.prefix ?? ''}${pair.key}`;
  const problem = keyProblem(pair.key) ?? keyProblem(key);
  if (problem !== undefined) throw invalidArgument(problem);
  return { ...pair, key };
}

function pairWithoutPrefix(fields: Fields, options: ReadOptions, context: RecordContext): ImportedPair {
  if (options.key !== undefined)
    return { key: keyOf(fields, options.key), value: fromThirdPartyJson(fields as Json, context) };
  if (options.format === 'map') return { key: keyOf(fields, 'key'), value: fromThirdPartyJson(fields.value!, context) };
  if (options.format === 'etcd' || isEtcdRecord(fields)) return etcdPair(fields, options);
  if (isConsulRecord(fields)) return consulPair(fields, options);
  const key = keyOf(fields, 'key');
  if (fields.value === undefined) throw invalidArgument('it has no "value". To store whole records, use --key key');
  refuseOtherFields(fields, FIELDS, options);
  return { key, value: fromJson(fields.value), ...expiryOf(fields) };
}

/** Returns the field of that name or, if there is none, the nested one at that path. */
function fieldAt(json: Json | undefined, path: string): Json | undefined {
  if (typeof json !== 'object' || json === null) return undefined;
  const fields = json as Fields;
  if (Object.hasOwn(fields, path)) return fields[path];
  const parent = Object.keys(fields).find((name) => path.startsWith(`${name}.`));
  return parent === undefined ? undefined : fieldAt(fields[parent], path.slice(parent.length + 1));
}

function keyOf(fields: Fields, name: string): string {
  const key = fieldAt(fields as Json, name);
  if (key === undefined) {
    const names = Object.keys(fields);
    const others = names.length === 0 ? '' : `, only ${quotedList(names)}`;
    throw invalidArgument(`it has no ${quoted(name)}${others}. ${remedyForMissingKey(fields, name)}`);
  }
  if (typeof key === 'string') return key;
  if (typeof key === 'number' && Number.isSafeInteger(key)) return String(key);
  // "$oid" and "$numberLong" are MongoDB's.
  const identifier = unwrapTaggedString(key, '$bigint', '$oid', '$numberLong');
  if (identifier !== undefined) return identifier;
  const remedy = typeof key === 'object' && key !== null ? `. For a nested field, use --key ${name}.FIELD` : '';
  throw invalidArgument(`a key must be a string or a whole number, not ${quoted(JSON.stringify(key))}${remedy}`);
}

function remedyForMissingKey(fields: Fields, key: string): string {
  const arrays = Object.entries(fields).flatMap(([name, item]) => {
    const first: unknown = Array.isArray(item) ? item[0] : undefined;
    return typeof first === 'object' && first !== null ? [{ name: quoted(name), hasKey: key in first }] : [];
  });
  const array = arrays.find(({ hasKey }) => hasKey) ?? arrays[0];
  const useKey = 'Name the field that holds the key with --key';
  if (array === undefined) return `${useKey} or, if each field is a key, use --format map`;
  const useArray = `To import the array ${array.name}, use --records ${array.name}`;
  return array.hasKey ? useArray : `${useKey}. ${useArray}`;
}

function expiryOf({ ttlMs = null, expiresAtMs = null }: Fields): Pick<ImportedPair, 'ttlMs' | 'expiresAtMs'> {
  if (ttlMs !== null && expiresAtMs !== null) throw invalidArgument('it has both "ttlMs" and "expiresAtMs"; keep one');
  if (ttlMs !== null) {
    if (typeof ttlMs === 'number' && isTtl(ttlMs)) return ttlMs === 0 ? {} : { ttlMs };
    throw invalidArgument('"ttlMs" must be a whole number of milliseconds, from 0 (no expiry) to 100 years');
  }
  if (expiresAtMs === null) return {};
  if (typeof expiresAtMs === 'number' && expiresAtMs > 0 && isTtl(Math.max(0, Math.ceil(expiresAtMs - Date.now()))))
    return { expiresAtMs };
  throw invalidArgument('"expiresAtMs" must be a time in milliseconds since 1970, at most 100 years from now');
}
