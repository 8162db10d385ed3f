/** Promise wrappers for the callback-based Store methods. */
import { promisify } from 'node:util';
import { keyPageOf } from '../../src/node/reads/local-listing.js';
import type { RecordHeader, ReplicaRecord } from '../../src/core/register/register.js';
import type { KeyPage, KeyRange } from '../../src/core/scan/key-range.js';
import type {
  Expiry,
  HeaderEntry,
  HeaderQuery,
  MetadataEntry,
  MetadataChange,
  RangePage,
  RecordPage,
  Store,
  StoreChange,
} from '../../src/ports/store.js';

export function read(store: Store, keys: readonly string[]): Promise<readonly (ReplicaRecord | undefined)[]> {
  return new Promise((resolve, reject) => {
    store.read(keys, (error, records) => {
      if (error === null) resolve(records);
      else reject(error);
    });
  });
}

export function write(
  store: Store,
  records: readonly StoreChange[],
  metadata: readonly MetadataChange[] = [],
): Promise<void> {
  return new Promise((resolve, reject) => {
    store.write({ records, metadata }, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

export function scan(store: Store, after = '', limit = 1000): Promise<RecordPage> {
  return new Promise((resolve, reject) => {
    store.scan(after, limit, (error, page) => {
      if (error === null) resolve(page);
      else reject(error);
    });
  });
}

/** Lists the metadata entries in the `conflict` namespace. */
export function metadata(store: Store, prefix = '', after = '', limit = 1000): Promise<readonly MetadataEntry[]> {
  return new Promise((resolve, reject) => {
    store.metadata('conflict', prefix, after, limit, (error, found) => {
      if (error === null) resolve(found);
      else reject(error);
    });
  });
}

export const EVERYTHING: KeyRange = { from: '', to: '', reverse: false };

export function list(store: Store, range: Partial<KeyRange> = {}, limit = 1000): Promise<KeyPage> {
  return new Promise((resolve, reject) => {
    store.headers({ ...EVERYTHING, ...range }, { limit }, (error, page) => {
      if (error === null) resolve(keyPageOf(page, 0));
      else reject(error);
    });
  });
}

export function expiring(
  store: Store,
  until: number,
  limit = 1000,
  after: Expiry | null = null,
): Promise<readonly Expiry[]> {
  return new Promise((resolve, reject) => {
    store.expiring(after, until, limit, (error, expiries) => {
      if (error === null) resolve(expiries);
      else reject(error);
    });
  });
}

export function forgetExpiries(store: Store, expiries: readonly Expiry[]): Promise<void> {
  return new Promise((resolve, reject) => {
    store.forgetExpiries(expiries, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

export function readHeaders(store: Store, keys: readonly string[]): Promise<readonly (RecordHeader | undefined)[]> {
  return promisify(store.readHeaders.bind(store))(keys);
}

export function headers(store: Store, range: KeyRange, query: HeaderQuery): Promise<RangePage<HeaderEntry>> {
  return promisify(store.headers.bind(store))(range, query);
}
