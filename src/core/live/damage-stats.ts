/** What a node reports about damaged records and its scrub (docs/recovery.md). */

/** Counts of records since startup. */
export interface DamageStats {
  readonly found: number;
  readonly repaired: number;
  /** Repairs that returned a key to an older value, because the damaged one had no other copy and no majority. */
  readonly reverted: number;
  /** The records that are known to be damaged now. */
  readonly left: number;
  /** The size of the copies that other replicas sent for repairs. */
  readonly fetchedBytes: number;
}

export interface ScrubStats {
  readonly isRunning: boolean;
  /** The wall-clock time at which the last complete scrub ended; 0 if there was none. */
  readonly completedAtMs: number;
}

/** The progress of one scrub of one node. `done` and `failed` are final. */
export interface ScrubStep {
  readonly phase: 'reading' | 'done' | 'failed';
  /** The records read so far, and the size of their content. */
  readonly records: number;
  readonly bytes: number;
  /** An estimate of the node's number of records. */
  readonly recordsTotal: number;
  readonly damaged: number;
  readonly repaired: number;
  /** The first of the keys that could not be repaired. */
  readonly unrepairedKeys: readonly string[];
  /** Why the scrub failed; otherwise empty. */
  readonly reason: string;
}
