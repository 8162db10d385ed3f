/**
 * Flushes committed changes from the write-ahead log (WAL) to the backing store (LevelDB), which serves scans and is
 * the starting point for recovery.
 */
import type { Clock, Timer } from '../../ports/clock.js';
import type { MetadataChange, Store } from '../../ports/store.js';
import type { PendingChanges, Slices } from './pending-changes.js';
import type { Checkpoint, WriteAheadLog } from './write-ahead-log.js';

/** Delay from the first unflushed change to a checkpoint, unless the size of the WAL triggers one earlier. */
const PERIOD_MS = 10_000;

type Done = (error: Error | null) => void;

interface Job {
  readonly slices: Slices;
  readonly done: Done;
}

interface CheckpointsOptions {
  readonly store: Store;
  readonly log: WriteAheadLog;
  readonly pending: PendingChanges;
  readonly clock: Clock;
  /**
   * Called when a checkpoint ends. A successful checkpoint may free WAL segments; after a failed one, no segment is
   * freed again.
   */
  readonly onEnd: Done;
}

export class Checkpoints {
  readonly #options: CheckpointsOptions;
  /** Queued flushes. They take turns, each writing one small batch of changes to the backing store. */
  readonly #jobs: Job[] = [];
  #isFlushing = false;
  #isRunning = false;
  /** The first write error. All later flushes fail with it, because the backing store is missing changes. */
  #failure: Error | null = null;
  #timer: Timer | undefined;

  constructor(options: CheckpointsOptions) {
    this.#options = options;
  }

  /** Starts or schedules a checkpoint if the WAL has unflushed entries. */
  changed(): void {
    if (this.#isRunning || !this.#options.log.isAhead) return;
    if (this.#options.log.isLong) this.begin();
    else this.#timer ??= this.#options.clock.setTimer(PERIOD_MS, () => this.begin());
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  begin(): void {
    const { store, log, pending, onEnd } = this.#options;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isRunning = true;
    const checkpoint = { id: log.id, position: log.durable };
    const marked: Done = (error) => {
      if (error !== null) return onEnd(error);
      log.release(checkpoint.position);
      this.#isRunning = false;
      this.changed();
      onEnd(null);
    };
    this.flush(pending.all(), (error) => {
      if (error === null) store.write({ records: [], notes: [checkpointNote(checkpoint)] }, marked);
      else onEnd(error);
    });
  }

  /** Writes these changes to the backing store, then calls `done`, possibly synchronously. */
  flush(slices: Slices, done: Done): void {
    this.#jobs.push({ slices, done });
    if (!this.#isFlushing) this.#flushNext();
  }

  /**
   * Writes the next small batch of changes to the backing store. Each batch is built just before it is written, so old
   * data never overwrites newer data.
   */
  #flushNext(): void {
    const job = this.#jobs.shift();
    this.#isFlushing = job !== undefined;
    if (job === undefined) return;
    const slice = this.#failure === null ? job.slices.next().value : undefined;
    if (slice === undefined) {
      job.done(this.#failure);
      return this.#flushNext();
    }
    const { store, pending } = this.#options;
    store.write(slice, (error) => {
      if (error === null) pending.written(slice);
      else this.#failure = error;
      this.#jobs.push(job);
      this.#flushNext();
    });
  }
}

const CHECKPOINT = 'checkpoint';

export function checkpointNote(checkpoint: Checkpoint): MetadataChange {
  return { space: 'log', name: CHECKPOINT, bytes: new TextEncoder().encode(JSON.stringify(checkpoint)) };
}

export function checkpointFrom(note: Uint8Array): Checkpoint {
  return JSON.parse(new TextDecoder().decode(note)) as Checkpoint;
}
