/** The value of a lock's key. It changes only by compare-and-set, and SDKs of every release read and write it. */
import { refuse } from '../calls/settings.js';
import type { GetResult } from '../results.js';
import { isConflict, type LockContext } from './lock.js';

export interface LockRecord {
  /** The holder's random ID, or null if the lock is free. */
  readonly holder: string | null;
  readonly token: number;
  readonly ttlMs: number;
  /** When the lease expires unless it is renewed, on the cluster's clock. Older SDKs omit and ignore this field. */
  readonly expiresAtMs?: number;
}

/** Returns undefined if the key has no value. Throws INVALID_ARGUMENT if the value is not a lock. */
export function parseLockRecord({ key, found, value }: GetResult): LockRecord | undefined {
  if (!found) return undefined;
  const { holder, token, ttlMs } = (value ?? {}) as Partial<LockRecord>;
  const isRecord = (holder === null || typeof holder === 'string') && Number.isSafeInteger(token) && ttlMs! > 0;
  return isRecord
    ? (value as LockRecord)
    : refuse(`${JSON.stringify(key)} holds a value that is not a lock: use another key`);
}

export function toReleasedRecord({ token, ttlMs }: LockRecord): LockRecord {
  return { holder: null, token, ttlMs };
}

interface LockRecordUpdate {
  readonly key: string;
  readonly own: LockRecord;
  /** The last known version. A write whose reply was lost may have changed it. */
  readonly version: string;
  readonly next: LockRecord;
  readonly timeoutMs: number;
}

/** Replaces a holder's own record. Returns the new version, or undefined if the record is no longer the holder's. */
export async function replaceRecordIfHeld(
  { leaseCalls: calls }: LockContext,
  { key, own, version, next, timeoutMs }: LockRecordUpdate,
): Promise<string | undefined> {
  try {
    return (await calls.compareAndSet(key, next, { expect: version, timeoutMs })).version;
  } catch (error) {
    if (!isConflict(error)) throw error;
  }
  const read = await calls.get<Partial<LockRecord> | null>(key, { level: 'QUORUM', timeoutMs });
  if (read.value?.holder !== own.holder || read.value.token !== own.token) return undefined;
  return (await calls.compareAndSet(key, next, { expect: read.version!, timeoutMs })).version;
}
