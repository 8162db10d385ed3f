/** Reads the records of `etcdctl get -w json` and `consul kv export`, which hold base64. */
import { isUtf8 } from 'node:buffer';
import { invalidArgument } from '../../core/errors.js';
import { refuseOtherFields, type Fields, type ImportedPair, type ReadOptions } from './records.js';
import { unwrapTaggedString } from './third-party-json.js';

export function isEtcdRecord(fields: Fields): boolean {
  return fields.create_revision !== undefined && fields.mod_revision !== undefined && typeof fields.key === 'string';
}

export function etcdPair(fields: Fields, options: ReadOptions): ImportedPair {
  const key = decodeField(fields, 'key', "etcd's revision fields");
  if (!isUtf8(key)) throw invalidArgument('the etcd key is not UTF-8, which a Fulcrum key must be');
  const value = textOrBytes(decodeField(fields, 'value', "etcd's revision fields"));
  if ((fields.lease ?? 0) !== 0 && fields.lease !== '0' && options.ignoreFields?.includes('lease') !== true)
    throw invalidArgument(
      'the etcd key has a lease, and the file does not say when it ends. To store such keys without an expiry, add --ignore-fields lease',
    );
  refuseOtherFields(fields, ['key', 'value', 'create_revision', 'mod_revision', 'version', 'lease'], options);
  return { key: key.toString(), value, lacksValue: fields.value === undefined };
}

/** Consul always writes `flags`, an unsigned 64-bit integer. */
export function isConsulRecord({ key, flags, value }: Fields): boolean {
  const hasFlags = typeof flags === 'number' || unwrapTaggedString(flags, '$bigint') !== undefined;
  return hasFlags && typeof key === 'string' && typeof value === 'string';
}

export function consulPair(fields: Fields, options: ReadOptions): ImportedPair {
  const value = textOrBytes(decodeField(fields, 'value', 'the "flags" of a Consul export'));
  const defaults = Object.entries({ flags: 0, namespace: 'default', partition: 'default' });
  const unused = defaults.filter(([name, usual]) => fields[name] === usual).map(([name]) => name);
  refuseOtherFields(fields, ['key', 'value', ...unused], options);
  return { key: fields.key as string, value };
}

function decodeField(fields: Fields, name: string, evidence: string): Buffer {
  // etcd omits an empty value.
  const text = fields[name] ?? '';
  const bytes = Buffer.from(typeof text === 'string' ? text : '', 'base64');
  if (bytes.toString('base64') === text) return bytes;
  throw invalidArgument(`it has ${evidence}, but its "${name}" is not base64. To store whole records, use --key key`);
}

function textOrBytes(bytes: Buffer): string | Uint8Array {
  return isUtf8(bytes) ? bytes.toString() : new Uint8Array(bytes);
}
