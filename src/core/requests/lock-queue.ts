/**
 * Recognizes the wait queue of a lock, which listings and watches omit. The key's suffix is not enough, because an
 * application may use such a key for its own data. Values are matched by their first bytes, so nothing is decoded.
 */
import type { ValueReply } from './request.js';

/** The queue is stored, and shared with other SDKs, so its key and the order of its fields must not change. */
export const LOCK_QUEUE_SUFFIX = '#lock-queue';

export type StoredValue = Pick<ValueReply, 'value' | 'encoding'>;
export type StoredValueReader = (key: string) => Promise<StoredValue>;

/**
 * Returns a pattern for the start of an object in the stored format (docs/sdk/values.md): a record's ID and field
 * names.
 */
function recordPrefixPattern(...names: readonly string[]): string {
  const fields = names.map((name) => String.fromCharCode(0xa0 + name.length) + name);
  return `\xd4r.${String.fromCharCode(0x90 + names.length)}${fields.join('')}`;
}

const WAITER_LIST_PATTERN = `(?:[\x91-\x9f]|\xdc..)${recordPrefixPattern('id', 'ticket', 'expiresAtMs')}`;
/** SDKs up to 0.6.0 stored such a queue, without a TTL, beside a lock record that has no expiry. */
const NO_WAITERS_PATTERN = `\x90${recordPrefixPattern('version', 'expiresAtMs')}`;
const QUEUE_VALUE_PATTERN = new RegExp(
  `^${recordPrefixPattern('waiters', 'inferred')}(?:${WAITER_LIST_PATTERN}|${NO_WAITERS_PATTERN})`,
  's',
);
const LOCK_FIELDS = ['holder', 'token', 'ttlMs'];
const LOCK_VALUE_PATTERN = new RegExp(
  `^(?:${recordPrefixPattern(...LOCK_FIELDS)}|${recordPrefixPattern(...LOCK_FIELDS, 'expiresAtMs')})`,
  's',
);
const MATCHED_BYTES = 64;

function matches(pattern: RegExp, { value, encoding }: StoredValue): boolean {
  // Every pattern starts with a record's ID.
  if (value?.[0] !== 0xd4 || encoding !== 'msgpack') return false;
  return pattern.test(String.fromCharCode(...value.subarray(0, MATCHED_BYTES)));
}

export function mayBeLockQueue(key: string): boolean {
  return key.endsWith(LOCK_QUEUE_SUFFIX) && key !== LOCK_QUEUE_SUFFIX;
}

export function isLockQueue(key: string, stored: StoredValue): boolean {
  return mayBeLockQueue(key) && matches(QUEUE_VALUE_PATTERN, stored);
}

export function isLockRecord(stored: StoredValue): boolean {
  return matches(LOCK_VALUE_PATTERN, stored);
}

/** Whether the key without its suffix holds a lock. This identifies a deleted queue, which has no value to match. */
export async function belongsToLock(queueKey: string, read: StoredValueReader): Promise<boolean> {
  return isLockRecord(await read(queueKey.slice(0, -LOCK_QUEUE_SUFFIX.length)));
}

/** Returns the lock queues among keys that were listed without values. A key that cannot be read is not among them. */
export async function lockQueuesAmong(keys: readonly string[], read: StoredValueReader): Promise<ReadonlySet<string>> {
  const isQueue = async (key: string): Promise<boolean> => {
    const stored = await read(key);
    return stored.value === null ? belongsToLock(key, read) : isLockQueue(key, stored);
  };
  const candidates = keys.filter(mayBeLockQueue);
  const verdicts = await Promise.all(candidates.map((key) => isQueue(key).catch(() => false)));
  return new Set(candidates.filter((_, index) => verdicts[index]));
}
