/** Writes large batches to LevelDB, each atomically and with one sync, without blocking the event loop for long. */
import { setImmediate as nextIteration } from 'node:timers/promises';
import type { LevelDatabase } from './level-database.js';

/** A null value deletes the key. */
export interface LevelChange {
  readonly key: string | Buffer;
  readonly value: Uint8Array | null;
  /** The bytes that were encoded for this change, if `value` only points to them. */
  readonly encodedBytes?: number;
}

/** Builds a batch when its turn in the store's write queue has come. */
export type MakeChanges = () => Iterable<LevelChange> | Promise<Iterable<LevelChange>>;

/**
 * The methods that abstract-level requires of a chained batch's implementation. Unlike the public ones, they allow a
 * batch to be reused. classic-level frees a batch only when it is garbage collected and does not tell V8 its size, so
 * a new batch per write would accumulate native memory.
 */
interface NativeBatch {
  _put(key: string | Buffer, value: Uint8Array): void;
  _del(key: string | Buffer): void;
  _clear(): void;
  _write(options: { readonly sync: boolean }): Promise<void>;
}

/** Limits of the work in one event loop iteration, which takes one or two milliseconds. */
const STEP_CHANGES = 512;
const STEP_BYTES = 1024 * 1024;

/** Calls must not overlap. */
export class LevelWriter {
  readonly #batch: NativeBatch;

  constructor(database: LevelDatabase) {
    this.#batch = database.batch() as unknown as NativeBatch;
  }

  /** Replaces the staged changes. Nothing reaches the database until {@link commit}. */
  async stage(changes: Iterable<LevelChange>): Promise<void> {
    this.#batch._clear();
    let count = 0;
    let bytes = 0;
    for (const { key, value, encodedBytes } of changes) {
      if (value === null) this.#batch._del(key);
      else this.#batch._put(key, value);
      count += 1;
      bytes += encodedBytes ?? value?.length ?? 0;
      if (count < STEP_CHANGES && bytes < STEP_BYTES) continue;
      count = bytes = 0;
      await nextIteration();
    }
  }

  commit(): Promise<void> {
    return this.#batch._write({ sync: true });
  }
}
