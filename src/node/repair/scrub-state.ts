/** The scrub's schedule and progress, stored as JSON in a metadata entry. */
import type { MetadataChange, Store } from '../../ports/store.js';

const SCRUB_ENTRY_NAME = 'scrub';

export interface ScrubState {
  /** Wall-clock times. */
  readonly dueAtMs: number;
  readonly completedAtMs: number;
  /** When the first scrub was scheduled; 0 if unknown. */
  readonly createdAtMs: number;
  /** The key after which an unfinished scrub continues; empty for the start. */
  readonly after: string;
  /** Whether the node had damaged records that it had not repaired. */
  readonly hasDamage: boolean;
}

/** The state to use if the stored entry is unreadable. To be safe, it makes a scrub due immediately. */
const FALLBACK_SCRUB_STATE: ScrubState = { dueAtMs: 0, completedAtMs: 0, createdAtMs: 0, after: '', hasDamage: false };

export function scrubStateEntry(state: ScrubState): MetadataChange {
  return { space: 'meta', name: SCRUB_ENTRY_NAME, bytes: new TextEncoder().encode(JSON.stringify(state)) };
}

/** Passes undefined if the store has no such entry. */
export function loadScrubState(store: Store, done: (state: ScrubState | undefined) => void): void {
  store.metadata('meta', SCRUB_ENTRY_NAME, '', 1, (error, [entry]) =>
    done(error === null ? entry && decodeScrubState(entry.bytes) : FALLBACK_SCRUB_STATE),
  );
}

function decodeScrubState(bytes: Uint8Array): ScrubState {
  try {
    const state = JSON.parse(new TextDecoder().decode(bytes)) as ScrubState;
    const times = [state.dueAtMs, state.completedAtMs, state.createdAtMs];
    return times.every(Number.isFinite) && typeof state.after === 'string' ? state : FALLBACK_SCRUB_STATE;
  } catch {
    return FALLBACK_SCRUB_STATE;
  }
}
