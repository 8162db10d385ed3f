/** What a node reports about damaged records and its scrub (docs/operations/recovery.md). */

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
  /** The time since the last complete scrub ended or, if none has completed, since the first scrub was scheduled. */
  readonly ageMs: number;
  /**
   * Whether a scrub found damage that makes the ballots of records unreadable. Only a full recovery of the node repairs
   * such damage.
   */
  readonly needsRecovery: boolean;
}

export const FULL_RECOVERY_ADVICE =
  'The node stops serving, and copies its data from the others once they are ready. ' +
  'With fewer than three replicas, or several such nodes, see docs/operations/recovery.md.';

export interface ScrubCounts {
  /** The number of files checked so far. A scrub checks the files before it reads the records. */
  readonly files: number;
  readonly filesTotal: number;
  /** Value files that another process had deleted or replaced, and whose records the node has written again. */
  readonly rewrittenFiles: number;
  /** The records read so far, and the size of their content. */
  readonly records: number;
  readonly bytes: number;
  readonly damaged: number;
  readonly repaired: number;
}

export const NO_SCRUB_COUNTS: ScrubCounts = {
  files: 0,
  filesTotal: 0,
  rewrittenFiles: 0,
  records: 0,
  bytes: 0,
  damaged: 0,
  repaired: 0,
};

/** The progress of one scrub of one node. `done` and `failed` are final. */
export interface ScrubStep extends ScrubCounts {
  readonly phase: 'reading' | 'done' | 'failed';
  /** An estimate of the node's number of records. */
  readonly recordsTotal: number;
  /** The node's damaged records that have not been repaired, including those that requests found. */
  readonly left: number;
  /** The first 100 keys that this scrub could not repair. Fulcrum's own reserved keys are not listed. */
  readonly unrepairedKeys: readonly string[];
  /** Whether the scrub failed on damage that only a full recovery of the node repairs. */
  readonly needsRecovery: boolean;
  /** Why the scrub failed; otherwise empty. */
  readonly reason: string;
}
