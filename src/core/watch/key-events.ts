/** Derives what happened to a key from two of its states. The events have the names of Redis keyspace notifications. */
import { fingerprintOf } from '../register/operation.js';
import type { WindowEntry } from '../register/outcome-entry.js';
import { sameBytes, type State } from '../register/state.js';
import { sameVersion, type Version } from '../register/version.js';

export const KEY_EVENT_NAMES = ['set', 'expire', 'persist', 'del', 'expired'] as const;
export type KeyEventName = (typeof KEY_EVENT_NAMES)[number];

export interface KeyEvent {
  readonly name: KeyEventName;
  /** The version that was written or removed. Replicas that learn of the event under different ballots agree on it. */
  readonly version: Version;
}

const NO_EVENTS: readonly KeyEvent[] = [];

export function eventsBetween(before: State | null, after: State | null): readonly KeyEvent[] {
  if (after === null || after.isDamaged) return NO_EVENTS;
  if (before === null || !before.hasValue) return after.hasValue ? writeEvents(0, after) : NO_EVENTS;
  if (after.hasValue && sameVersion(before.version, after.version)) return NO_EVENTS;
  const { version } = before;
  if (hasExpired(before, after)) return [{ name: 'expired', version }, ...eventsBetween(null, after)];
  if (!after.hasValue) return [{ name: 'del', version }];
  if (!changesOnlyExpiry(before, after)) return writeEvents(before.expiresAt, after);
  return [{ name: after.expiresAt === 0 ? 'persist' : 'expire', version: after.version }];
}

/** Whether `later` has an event of each name in `earlier`. */
export function supersedes(later: readonly KeyEvent[], earlier: readonly KeyEvent[]): boolean {
  return later === earlier || earlier.every(({ name }) => later.some((event) => event.name === name));
}

function writeEvents(previousExpiry: number, { version, expiresAt }: State): readonly KeyEvent[] {
  const set = { name: 'set', version } as const;
  return expiresAt === 0 || expiresAt === previousExpiry ? [set] : [set, { name: 'expire', version }];
}

/** Uses the outcome that the state records, and not this replica's clock, so that all replicas agree (rule 15). */
function hasExpired({ expiresAt }: State, after: State): boolean {
  if (expiresAt === 0 || (after.hasValue && after.window.latest < expiresAt)) return false;
  const entry = creatorOf(after);
  // Only an expiry gives a new version to a lock, which records no outcome, or to a write whose condition fails.
  if (entry?.applied !== true) return !after.hasValue;
  return !entry.existed && entry.opTime >= expiresAt;
}

/** Whether the write was a compare-and-set of the same value with another expiry, which is how EXPIRE is sent. */
function changesOnlyExpiry(before: State, after: State): boolean {
  const { expiresAt, encoding } = after;
  if (expiresAt === before.expiresAt || before.isDamaged || !sameBytes(before.value, after.value)) return false;
  const entry = creatorOf(after);
  if (entry === undefined) return false;
  const ttlMs = expiresAt === 0 ? 0 : (expiresAt - entry.opTime) / 1_000;
  const write = { kind: 'put', value: after.value!, encoding, ttlMs, expect: before.version } as const;
  return entry.fingerprint === fingerprintOf(write);
}

function creatorOf({ window, version }: State): WindowEntry | undefined {
  return window.entries().find((entry) => sameVersion(entry.version, version));
}
