/** The value of a lock's key. It changes only by compare-and-set. */
import { FulcrumError } from '../../core/errors.js';
import { parseVersion } from '../../core/register/version.js';
import { refuse } from '../calls/settings.js';
import type { GetResult } from '../results.js';
import type { LockCalls } from './lock-calls.js';
import { isConflict, OWNER_LENGTH_MAX, SKEW_MARGIN_MS, type LockContext } from './lock.js';

/**
 * Fencing tokens are based on the time in microseconds, so adding 1 per acquisition never puts them ahead of the clock.
 */
export const FENCING_TOKENS_PER_MS = 1_000;
const RELEASED_TTL_MS = 24 * 3_600_000;
/** The most by which the token of an expiring record is ahead of the record's version. */
const TOKEN_LEAD_MS = 2 * SKEW_MARGIN_MS;

const TOKEN_BALLOT = { node: 'lock', incarnation: '0000000000000000', sub: 0 };
const OWNER_SEPARATOR = '/owner/';

/** No field can be added, because nodes and SDKs recognize a lock by its field names (core/requests/lock-queue.ts). */
export interface LockRecord {
  /** The holder's random ID, followed by its `owner` if it gave one. Null if the lock is free. */
  readonly holder: string | null;
  readonly token: number;
  readonly ttlMs: number;
  /** When the lease expires unless it is renewed, on the cluster's clock. See {@link expiryOf}. */
  readonly expiresAtMs?: number;
}

/** The record of a lock that this client has claimed. */
export type OwnLockRecord = Required<LockRecord>;

export function isLock(value: unknown): value is LockRecord {
  const { holder, token, ttlMs } = (value ?? {}) as Partial<LockRecord>;
  return (holder === null || typeof holder === 'string') && Number.isSafeInteger(token) && ttlMs! > 0;
}

/** Returns undefined if the key has no value. Throws INVALID_ARGUMENT if the value is not a lock. */
export function parseLockRecord({ key, found, value }: GetResult): LockRecord | undefined {
  if (!found) return undefined;
  return isLock(value) ? value : refuse(`${JSON.stringify(key)} holds a value that is not a lock: use another key`);
}

/** Returns when a held lock expires. Release 0.1.0 stored no expiry, so its TTL counts from the record's version. */
export function expiryOf({ expiresAtMs, ttlMs }: LockRecord, version: string | undefined): number {
  return expiresAtMs ?? timeMsOf(version) + ttlMs;
}

export function toHolder(id: string, owner: string | undefined): string {
  return owner === undefined ? id : id + OWNER_SEPARATOR + owner;
}

export function ownerOf(record: LockRecord | undefined): string | undefined {
  const at = record?.holder?.indexOf(OWNER_SEPARATOR) ?? -1;
  return at < 0 ? undefined : record!.holder!.slice(at + OWNER_SEPARATOR.length).slice(0, OWNER_LENGTH_MAX);
}

export function toReleasedRecord({ token, ttlMs }: LockRecord): LockRecord {
  return { holder: null, token, ttlMs };
}

/**
 * Returns a token above those of the key's expired records if `version` shows that the clocks were set back, and
 * otherwise 0. A version has the time of a ballot, and a key's ballots grow even after its tombstone is purged.
 */
export function tokenFloor({ clock, clusterClock }: LockContext, version: string | undefined): number {
  const wereClocksSetBack = timeMsOf(version) > clusterClock.latestMs(clock.monotonicMs()) + SKEW_MARGIN_MS;
  return wereClocksSetBack ? tokenAbove(version) : 0;
}

/** Returns a token above that of any record that has a TTL and at most this version. */
function tokenAbove(version: string | undefined): number {
  return (timeMsOf(version) + TOKEN_LEAD_MS) * FENCING_TOKENS_PER_MS;
}

function timeMsOf(version: string | undefined): number {
  return Math.ceil((parseVersion(version ?? '')?.time ?? 0) / 1_000);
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
  update: LockRecordUpdate,
): Promise<string | undefined> {
  const { key, own, timeoutMs } = update;
  try {
    return await replaceRecord(calls, update);
  } catch (error) {
    if (!isConflict(error)) throw error;
  }
  const read = await calls.get<Partial<LockRecord> | null>(key, { level: 'QUORUM', timeoutMs });
  if (read.value?.holder !== own.holder || read.value.token !== own.token) return undefined;
  return replaceRecord(calls, { ...update, version: read.version! });
}

/**
 * Replaces a holder's record by compare-and-set, and returns the new version. Only a released record gets a TTL, because
 * a jump of the clocks must not remove a held one (docs/protocol.md rule 15a).
 */
export async function replaceRecord(
  calls: LockCalls,
  { key, own, version, next, timeoutMs }: LockRecordUpdate,
): Promise<string> {
  let expect = version;
  if (next.holder === null) {
    // The owner path keeps the time of an old ballot, so ask for one that is about as late as the token.
    const above = { ...TOKEN_BALLOT, time: own.token - SKEW_MARGIN_MS * FENCING_TOKENS_PER_MS };
    try {
      expect = (await calls.compareAndSet(key, next, { expect, timeoutMs, ttlMs: RELEASED_TTL_MS }, above)).version;
      if (tokenAbove(expect) > own.token) return expect;
    } catch (error) {
      // A node that doubts the time refuses a TTL. Freeing the lock matters more than removing its key.
      if (!(error instanceof FulcrumError && error.code === 'CLOCK_SKEW')) throw error;
    }
  }
  return (await calls.compareAndSet(key, next, { expect, timeoutMs })).version;
}
