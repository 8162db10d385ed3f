/** Brings what the log has made durable into the store behind it, where listings look and where a start begins. */
import type { Clock, Timer } from '../../ports/clock.js';
import type { NoteChange, Store } from '../../ports/store.js';
import type { PendingChanges, Slices } from './pending-changes.js';
import type { Checkpoint, SegmentedLog } from './segmented-log.js';

/** A log that is not long is brought over so long after its first change. */
const PERIOD_MS = 10_000;

type Done = (error: Error | null) => void;

interface Job {
  readonly slices: Slices;
  readonly done: Done;
}

interface CheckpointsOptions {
  readonly store: Store;
  readonly log: SegmentedLog;
  readonly pending: PendingChanges;
  readonly clock: Clock;
  /** Segments may have been released; or, with an error, never will be again. */
  readonly onEnd: Done;
}

export class Checkpoints {
  readonly #options: CheckpointsOptions;
  /** Jobs that take turns, a slice each. */
  readonly #jobs: Job[] = [];
  #isBringing = false;
  #isRunning = false;
  /** A slice was not written: from then on, nobody can be told that the store behind has everything. */
  #failure: Error | null = null;
  #timer: Timer | undefined;

  constructor(options: CheckpointsOptions) {
    this.#options = options;
  }

  /** The log may have grown. */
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
    this.bring(pending.all(), (error) => {
      if (error === null) store.write({ records: [], notes: [checkpointNote(checkpoint)] }, marked);
      else onEnd(error);
    });
  }

  /** Calls back once these changes are in the store behind; at once where there are none. */
  bring(slices: Slices, done: Done): void {
    this.#jobs.push({ slices, done });
    if (!this.#isBringing) this.#bringNext();
  }

  /** One slice at a time, made when its turn has come: the newest of what is pending is also what is written last. */
  #bringNext(): void {
    const job = this.#jobs.shift();
    this.#isBringing = job !== undefined;
    if (job === undefined) return;
    const slice = this.#failure === null ? job.slices.next().value : undefined;
    if (slice === undefined) {
      job.done(this.#failure);
      return this.#bringNext();
    }
    const { store, pending } = this.#options;
    store.write(slice, (error) => {
      if (error === null) pending.written(slice);
      else this.#failure = error;
      this.#jobs.push(job);
      this.#bringNext();
    });
  }
}

const CHECKPOINT = 'checkpoint';

export function checkpointNote(checkpoint: Checkpoint): NoteChange {
  return { space: 'log', name: CHECKPOINT, bytes: new TextEncoder().encode(JSON.stringify(checkpoint)) };
}

export function checkpointFrom(note: Uint8Array): Checkpoint {
  return JSON.parse(new TextDecoder().decode(note)) as Checkpoint;
}
