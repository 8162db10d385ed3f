/** The types that all synchronizations with a peer share. */
import type { Arc } from '../../../core/placement/ring.js';

/** Receives true if every key was synchronized. */
export type SyncDone = (isComplete: boolean) => void;

/** Synchronizes one key with the task's peer. */
export type SyncKey = (key: string, done: SyncDone) => void;

/** The peer and the key ranges of one synchronization. */
export interface SyncTask {
  readonly peer: string;
  readonly isSelected: (arc: Arc) => boolean;
  readonly progress: SyncProgress;
}

/** The fraction of a task's progress that its range stream accounts for. */
const STREAM_WEIGHT = 0.9;

export class SyncProgress {
  /** The task's latest range stream. */
  stream: { readonly progress: number; readonly remainingMs: number | undefined } | undefined;
  /** The task's latest Merkle tree comparison. */
  comparison: { readonly progress: number } | undefined;
  /** Whether the comparison repeats an earlier pass over the same key ranges, and so counts as complete. */
  isRepeatPass = false;

  /** 0 to 1. */
  get fraction(): number {
    const compared = this.isRepeatPass ? 1 : (this.comparison?.progress ?? 0);
    return this.stream === undefined ? compared : STREAM_WEIGHT * this.stream.progress + (1 - STREAM_WEIGHT) * compared;
  }
}
