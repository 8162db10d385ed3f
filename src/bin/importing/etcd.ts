/** Reads the key-value objects that `etcdctl get -w json` prints. Their keys and values are base64. */
import { isUtf8 } from 'node:buffer';
import { invalidArgument } from '../../core/errors.js';
import type { KeyValuePair } from '../ndjson.js';
import type { Fields, Warnings } from './records.js';

const FIELDS = new Set(['key', 'value', 'create_revision', 'mod_revision', 'version', 'lease']);

export function isEtcdRecord(fields: Fields): boolean {
  return fields.create_revision !== undefined && fields.mod_revision !== undefined && typeof fields.key === 'string';
}

/** Decodes a record. The value becomes text if it is valid UTF-8, and bytes otherwise. */
export function etcdPair(fields: Fields, warnings: Warnings): KeyValuePair {
  const key = decodeBase64Field(fields, 'key');
  if (!isUtf8(key)) throw invalidArgument('the etcd key is not UTF-8, which a Fulcrum key must be');
  const value = decodeBase64Field(fields, 'value');
  for (const name of Object.keys(fields)) if (!FIELDS.has(name)) warnings.ignoredField(name);
  if (fields.value === undefined)
    warnings.add('etcd value', 'etcd keys without a value are stored as empty text. Do not export with --keys-only.');
  if ((fields.lease ?? 0) !== 0 && fields.lease !== '0')
    warnings.add('etcd lease', 'etcd keys with a lease will not expire: the file does not say when the lease ends.');
  return { key: key.toString(), value: isUtf8(value) ? value.toString() : new Uint8Array(value) };
}

function decodeBase64Field(fields: Fields, name: string): Buffer {
  // etcd omits an empty value.
  const text = fields[name] ?? '';
  const bytes = Buffer.from(typeof text === 'string' ? text : '', 'base64');
  if (bytes.toString('base64') === text) return bytes;
  throw invalidArgument(`the record has etcd's revision fields, but its "${name}" is not base64`);
}
