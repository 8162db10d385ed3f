/** Slots: the reserved keys in which transactions commit (docs/protocol.md rules T4, T6, T9 and T12). */
import { RESERVED_PREFIX } from '../idempotency/idempotency-record.js';
import type { Micros } from '../register/ballot.js';
import type { Version } from '../register/version.js';
import { sameAttempt, type AttemptId } from '../register/intent.js';

export const SLOT_COUNT = 1_024;
/** Coordinators remove a backup's mark that has not been renewed for this long. */
export const MARK_LIFETIME_MS = 30_000;

const SLOT_KEYS = Array.from({ length: SLOT_COUNT }, (_, slot) => `${RESERVED_PREFIX}slot/${slot}`);
const SLOT_NUMBERS = new Map(SLOT_KEYS.map((key, slot) => [key, slot]));

export interface StampedKey {
  readonly key: string;
  readonly stamp: Version;
}

/** A committed attempt, whose writes may not all have been released yet. */
export interface CommitEntry {
  readonly attempt: AttemptId;
  readonly writes: readonly StampedKey[];
}

export interface BackupMark {
  /** The id of the running backup. */
  readonly backup: string;
  /** Distinguishes the mark from one that a delayed request creates after this one is lost. */
  readonly createdAt: Micros;
  /** When the backup last renewed or paused the mark. */
  readonly changedAt: Micros;
  /** For how long after `changedAt` the slot takes no commits. */
  readonly pauseMs: number;
  /** The keys that transactions have written since the backup last took them. */
  readonly keys: readonly string[];
  /** The keys of the latest reply to the backup. They are kept until it acknowledges that reply's `sequence`. */
  readonly taken: readonly string[];
  readonly sequence: number;
}

export interface Slot {
  readonly generation: number;
  readonly commits: readonly CommitEntry[];
  readonly mark: BackupMark | null;
}

export const EMPTY_SLOT: Slot = { generation: 0, commits: [], mark: null };

export function slotKey(slot: number): string {
  return SLOT_KEYS[slot]!;
}

/** Returns undefined if the key is not a slot. */
export function slotNumber(key: string): number | undefined {
  return SLOT_NUMBERS.get(key);
}

export function commitOf({ commits }: Slot, attempt: AttemptId): CommitEntry | undefined {
  return commits.find((entry) => sameAttempt(entry.attempt, attempt));
}

/** Returns the slot's mark, unless its backup has abandoned it. */
export function activeBackupMark({ mark }: Slot, now: Micros): BackupMark | null {
  return mark !== null && isChangedWithin(mark, MARK_LIFETIME_MS, now) ? mark : null;
}

export function isPaused({ mark }: Slot, now: Micros): boolean {
  return mark !== null && isChangedWithin(mark, mark.pauseMs, now);
}

function isChangedWithin({ changedAt }: BackupMark, ms: number, now: Micros): boolean {
  // A mark from a fast clock must not pause transactions until that time comes.
  return Math.abs(now - changedAt) < ms * 1_000;
}

/** Adds a commit, and drops the entries of the `released` attempts. An attempt without writes needs no entry. */
export function withCommit(slot: Slot, entry: CommitEntry, released: readonly AttemptId[], now: Micros): Slot {
  const commits = slot.commits.filter(({ attempt }) => !released.some((done) => sameAttempt(done, attempt)));
  if (entry.writes.length > 0) commits.push(entry);
  const mark = activeBackupMark(slot, now);
  return { generation: slot.generation, commits, mark: mark && withKeys(mark, entry) };
}

function withKeys(mark: BackupMark, { writes }: CommitEntry): BackupMark {
  return { ...mark, keys: [...new Set([...mark.keys, ...writes.map(({ key }) => key)])] };
}
