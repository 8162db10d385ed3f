/**
 * Creates, renews and removes backup marks (docs/protocol.md rule T12). A mark makes a transaction slot record the keys
 * that are committed during a backup. Every change may be repeated or arrive late.
 */
import type { Micros } from '../register/ballot.js';
import { activeBackupMark, SLOT_COUNT, type BackupMark, type Slot } from './slot.js';

/** The backup that holds this slot may replace the marks of other backups in all other slots. */
export const FIRST_SLOT = 0;
export const PAUSE_MAX_MS = 16_000;
const BACKUP_ID_MAX = 64;
const ACTIONS = ['mark', 'take', 'remove'] as const;

export interface MarkChange {
  /** `take` renews the mark and returns its keys. `mark` does the same, but first creates a missing mark. */
  readonly action: (typeof ACTIONS)[number];
  readonly backup: string;
  /** How long to pause commits. 0 resumes them. */
  readonly pauseMs: number;
}

export interface MarkRequest extends MarkChange {
  /** `received` is the `sequence` of the last result that the backup has for the slot, or 0. */
  readonly slots: readonly { readonly slot: number; readonly received: number }[];
}

export interface MarkResult {
  readonly slot: number;
  /** Null if the slot has no mark of this backup. */
  readonly mark: Pick<BackupMark, 'createdAt' | 'sequence' | 'taken'> | null;
}

export interface MarkReport {
  /** Whether the cluster has transactions. If not, nothing was changed. */
  readonly isEnabled: boolean;
  /** Omits the slots whose change was not confirmed, or whose keys did not fit in the message. */
  readonly results: readonly MarkResult[];
}

export function markRequestProblem({ action, backup, pauseMs, slots }: MarkRequest): string | undefined {
  if (!ACTIONS.includes(action)) return `action must be one of ${ACTIONS.join(', ')}`;
  if (backup.length === 0 || backup.length > BACKUP_ID_MAX) return `backup must have 1 to ${BACKUP_ID_MAX} characters`;
  if (pauseMs > PAUSE_MAX_MS) return `pause_ms must be at most ${PAUSE_MAX_MS}`;
  const valid = new Set(slots.map(({ slot }) => slot).filter((slot) => slot < SLOT_COUNT));
  return valid.size === slots.length ? undefined : `slots must be distinct and below ${SLOT_COUNT}`;
}

/** Returns the slot's next mark, or undefined if the backup has no mark there and may not create one. */
export function applyMarkChange(
  stored: Slot,
  { action, backup, pauseMs }: MarkChange,
  { slot, received }: MarkRequest['slots'][number],
  now: Micros,
): BackupMark | null | undefined {
  const { mark } = stored;
  // An expired mark can be renewed if it is still stored. Every commit either adds its keys to the mark or removes the
  // mark, so no key is missing.
  if (mark?.backup === backup) {
    if (action === 'remove') return null;
    const taken = received === mark.sequence ? mark.keys : [...new Set([...mark.taken, ...mark.keys])];
    return { ...mark, changedAt: now, pauseMs, sequence: mark.sequence + 1, keys: [], taken };
  }
  if (action !== 'mark' || (slot === FIRST_SLOT && activeBackupMark(stored, now) !== null)) return undefined;
  return { backup, createdAt: now, changedAt: now, pauseMs, sequence: 1, keys: [], taken: [] };
}
