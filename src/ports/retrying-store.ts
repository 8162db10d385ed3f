import type { LoggedStore } from './store.js';

/** A store that may repeat operations that fail transiently. */
export interface RetryingStore extends LoggedStore {
  /** Why the store makes no progress, while it repeats an operation. */
  readonly stall?: string | undefined;
  /** Makes operations fail if they stay stalled. A stopping node calls this before it waits for its writes. */
  limitRetries?(): void;
}
