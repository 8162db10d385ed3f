/** The value of a lock's key. It changes only by compare-and-set, and SDKs of every release read and write it. */
import { FulcrumError } from '../../core/errors.js';
import { isTtl } from '../../core/limits/key-value-limits.js';
import { parseVersion } from '../../core/register/version.js';
import { refuse } from '../calls/settings.js';
import type { GetResult } from '../results.js';
import type { LockCalls } from './lock-calls.js';
import { isConflict, SKEW_MARGIN_MS, type LockContext } from './lock.js';

/**
 * Fencing tokens are based on the time in microseconds, so adding 1 per acquisition never puts them ahead of the clock.
 */
export const FENCING_TOKENS_PER_MS = 1_000;
/** How long a released lock is kept, after both its release and the time of its token (docs/protocol.md rule 15a). */
const RELEASED_TTL_MS = 24 * 3_600_000;
/** The most by which a token is ahead of the key's next ballot: the skew between clocks, and the lag of a ballot. */
const TOKEN_LEAD_MS = 2 * SKEW_MARGIN_MS;

/** Marks the holder of a lock that expires once it is released. */
const EXPIRING_SUFFIX = '/expiring';

/** No field can be added, because older SDKs recognize a lock by its field names (core/requests/lock-queue.ts). */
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

/**
 * Returns a token above those of the key's expired records if `version` shows that the clocks were set back, and
 * otherwise 0. A version has the time of a ballot, and a key's ballots grow even after its tombstone is purged.
 */
export function tokenFloor({ clock, clusterClock }: LockContext, version: string | undefined): number {
  const timeMs = Math.ceil((parseVersion(version ?? '')?.time ?? 0) / 1_000);
  const wereClocksSetBack = timeMs > clusterClock.latestMs(clock.monotonicMs()) + SKEW_MARGIN_MS;
  return wereClocksSetBack ? (timeMs + TOKEN_LEAD_MS) * FENCING_TOKENS_PER_MS : 0;
}

/**
 * Returns the `holder` of the record that replaces `previous`. A lock that an older SDK has used never expires, because
 * release 0.1.0 would restart the tokens of a missing record at 1.
 */
export function holderName(id: string, read: GetResult, previous: LockRecord | undefined): string {
  const expires = previous === undefined || read.expiresAtMs !== undefined || expiresWhenReleased(previous);
  return expires ? id + EXPIRING_SUFFIX : id;
}

export function isHeldBy(
  record: LockRecord | undefined,
  id: string,
): record is LockRecord & { readonly holder: string } {
  return record?.holder === id || record?.holder === id + EXPIRING_SUFFIX;
}

function expiresWhenReleased({ holder }: LockRecord): boolean {
  return holder?.endsWith(EXPIRING_SUFFIX) === true;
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
export async function replaceRecordIfHeld(context: LockContext, update: LockRecordUpdate): Promise<string | undefined> {
  const { key, own, timeoutMs } = update;
  const { leaseCalls: calls } = context;
  try {
    return await replaceRecord(context, calls, update);
  } catch (error) {
    if (!isConflict(error)) throw error;
  }
  const read = await calls.get<Partial<LockRecord> | null>(key, { level: 'QUORUM', timeoutMs });
  if (read.value?.holder !== own.holder || read.value.token !== own.token) return undefined;
  return replaceRecord(context, calls, { ...update, version: read.version! });
}

/**
 * Replaces a holder's record by compare-and-set, and returns the new version. Only a released record gets a TTL, because
 * a jump of the clocks must not remove a held one.
 */
export async function replaceRecord(
  { clock, clusterClock }: LockContext,
  calls: LockCalls,
  { key, own, version, next, timeoutMs }: LockRecordUpdate,
): Promise<string> {
  const options = { expect: version, timeoutMs };
  const aheadMs = Math.ceil(own.token / FENCING_TOKENS_PER_MS) - clusterClock.estimateMs(clock.monotonicMs());
  const ttlMs = RELEASED_TTL_MS + Math.max(0, aheadMs);
  if (next.holder === null && expiresWhenReleased(own) && isTtl(ttlMs)) {
    try {
      return (await calls.compareAndSet(key, next, { ...options, ttlMs })).version;
    } catch (error) {
      // A node that doubts the time refuses a TTL. Freeing the lock matters more than removing its key.
      if (!(error instanceof FulcrumError && error.code === 'CLOCK_SKEW')) throw error;
    }
  }
  return (await calls.compareAndSet(key, next, options)).version;
}
