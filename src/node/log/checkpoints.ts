/**
 * Flushes committed changes from the write-ahead log (WAL) to the backing store (LevelDB), which serves scans and is
 * the starting point for recovery.
 */
import type { Clock, Timer } from '../../ports/clock.js';
import type { CopiedPage, MetadataChange, Store, StoreBatch } from '../../ports/store.js';
import { storedCopyEntry } from './bulk-copy-loss-check.js';
import type { Journal, JournalExtent, JournalUpdate } from './journal.js';
import type { KeyFilter } from './key-filter.js';
import { SLICE_CHANGES, type PendingChanges, type FlushBatches } from './pending-changes.js';
import type { StoreRetries } from './store-retries.js';
import type { Checkpoint, WriteAheadLog } from './write-ahead-log.js';

/** Delay from the first unflushed change to a checkpoint, unless the size of the WAL triggers one earlier. */
const PERIOD_MS = 10_000;
const CHUNKS_PER_WRITE = 4;
/** Limits the pause after a slice that waited for a stalled disk. */
const PAUSE_MAX_MS = 500;

type Done = (error: Error | null) => void;

/** The checkpoint entry in the backing store. */
export interface StoredCheckpoint extends Checkpoint {
  readonly filter?: JournalExtent | undefined;
  readonly summary?: JournalExtent | undefined;
}

interface FlushJob {
  readonly slices: FlushBatches;
  readonly done: Done;
  /** Set if nothing waits for the job. It then pauses after each full slice, which leaves time for requests. */
  readonly isPeriodic?: boolean;
}

interface CheckpointsOptions {
  readonly store: Store;
  readonly log: WriteAheadLog;
  /** The checkpoint from which the store was recovered. */
  readonly checkpoint: Checkpoint;
  readonly pending: PendingChanges;
  readonly filter: KeyFilter;
  readonly summary: Journal;
  readonly clock: Clock;
  readonly retries: StoreRetries;
  /**
   * Called when a checkpoint ends. A successful checkpoint may free WAL segments; after a failed one, no segment is
   * freed again.
   */
  readonly onEnd: Done;
  /** Called when the backing store fails permanently, in a checkpoint or any other flush. */
  readonly onFailure: (error: Error) => void;
}

export class Checkpoints {
  readonly #options: CheckpointsOptions;
  /** Queued flushes. They take turns, each writing one small batch of changes to the backing store. */
  readonly #jobs: FlushJob[] = [];
  #isFlushing = false;
  #isRunning = false;
  #mayPause = true;
  /**
   * The first write error that was not retried. Later flushes fail with it, because the backing store lacks changes.
   */
  #failure: Error | null = null;
  #timer: Timer | undefined;
  /** The last checkpoint that was passed to the backing store. */
  #latest: Checkpoint;
  #copiedPages = 0;

  constructor(options: CheckpointsOptions) {
    this.#options = options;
    this.#latest = options.checkpoint;
  }

  /** Whether a checkpoint would save anything. */
  get isNeeded(): boolean {
    const { log, filter, summary } = this.#options;
    return log.isAhead || filter.hasUnsaved || summary.hasUnsaved;
  }

  /** Starts or schedules a checkpoint if one is needed. */
  changed(): void {
    if (this.#isRunning || !this.isNeeded) return;
    if (this.#options.log.isLong) this.begin();
    else this.#timer ??= this.#options.clock.setTimer(PERIOD_MS, () => this.begin({ isPeriodic: true }));
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  stopPausing(): void {
    this.#mayPause = false;
  }

  begin({ isPeriodic = false } = {}): void {
    const { log, pending, onEnd } = this.#options;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isRunning = true;
    const checkpoint = { id: log.id, position: log.durable };
    // The flushed records may be newer than the position. The summary must not be, because replay adds the later
    // deltas.
    const summary = this.#options.summary.takeUpdate();
    const marked: Done = (error) => {
      if (error !== null) return onEnd(error);
      log.release(checkpoint.position);
      this.#isRunning = false;
      this.changed();
      onEnd(null);
    };
    const done: Done = (error) => (error === null ? this.#commit(checkpoint, summary, marked) : onEnd(error));
    this.#enqueue({ slices: pending.all(), done, isPeriodic });
  }

  /** Writes the journals, then the checkpoint entry that makes them valid. */
  #commit(checkpoint: Checkpoint, summary: JournalUpdate, done: Done): void {
    this.#options.log.assertCheckpoint(checkpoint.position);
    this.flush(this.#commitSlices(checkpoint, summary), done);
  }

  *#commitSlices(checkpoint: Checkpoint, summary: JournalUpdate): FlushBatches {
    const [filter, copiedPages] = [this.#options.filter.takeUpdate(), this.#copiedPages];
    const chunks = [...filter.chunks, ...summary.chunks];
    while (chunks.length > CHUNKS_PER_WRITE) yield { records: [], metadata: chunks.splice(0, CHUNKS_PER_WRITE) };
    const hasAllKeys = copiedPages === this.#copiedPages;
    const entry = checkpointEntry({
      ...checkpoint,
      filter: hasAllKeys ? filter.extent : undefined,
      summary: summary.extent,
    });
    this.#latest = checkpoint;
    yield { records: [], metadata: [...chunks, entry, ...filter.deletions, ...summary.deletions] };
  }

  /** Writes the copied pages of the WAL entry at `position`. Every checkpoint that begins later includes them. */
  flushCopied(pages: readonly CopiedPage[], position: number, done: Done): void {
    this.flush(this.#copiedSlices(pages, position), done);
  }

  /**
   * Yields the batch that stores bulk-copied pages. Their keys are not in the WAL, so replay could not add them to the
   * saved key filter. The batch therefore invalidates that filter until the next checkpoint.
   */
  *#copiedSlices(pages: readonly CopiedPage[], position: number): FlushBatches {
    this.#copiedPages += pages.length;
    const entries = [
      checkpointEntry({ id: this.#latest.id, position: this.#latest.position }),
      storedCopyEntry(position),
    ];
    yield withCopiedPages({ records: [], metadata: entries }, pages);
  }

  /** Writes these changes to the backing store, then calls `done`, possibly synchronously. */
  flush(slices: FlushBatches, done: Done): void {
    this.#enqueue({ slices, done });
  }

  #enqueue(job: FlushJob): void {
    this.#jobs.push(job);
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
    const { store, pending, filter, log, clock, retries, onFailure } = this.#options;
    const startedMs = clock.monotonicMs();
    const slice = this.#failure === null ? job.slices.next().value : undefined;
    if (slice === undefined) {
      job.done(this.#failure);
      return this.#flushNext();
    }
    const batch = { ...slice, metadata: [...slice.metadata, flushedPositionEntry(log.durable)] };
    // No other slice is written between the attempts, and the WAL keeps the changes until the checkpoint is complete.
    const write = (done: Done): void => store.write(batch, done);
    retries.run(write, (error) => {
      filter.flushed(slice);
      if (error === null) pending.written(slice);
      else onFailure((this.#failure = error));
      const isFull = slice.records.length + slice.metadata.length >= SLICE_CHANGES;
      if (isFull && job.isPeriodic === true && this.#mayPause && !log.isLong)
        clock.setTimer(Math.min(PAUSE_MAX_MS, clock.monotonicMs() - startedMs), () => this.#enqueue(job));
      else this.#jobs.push(job);
      this.#flushNext();
    });
  }
}

/** Returns the batch with the contents of the pages as ordinary changes. */
export function withCopiedPages(batch: StoreBatch, pages: readonly CopiedPage[]): StoreBatch {
  return {
    ...batch,
    records: batch.records.concat(...pages.map(({ records }) => records)),
    metadata: batch.metadata.concat(...pages.map(({ metadata }) => metadata)),
    copied: undefined,
  };
}

export const CHECKPOINT_ENTRY_NAME = 'checkpoint';
/** Names the entry with the highest WAL position whose changes may be in the backing store. */
export const FLUSHED_ENTRY_NAME = 'flushed';

export function flushedPositionEntry(position: number): MetadataChange {
  return { space: 'log', name: FLUSHED_ENTRY_NAME, bytes: new TextEncoder().encode(String(position)) };
}

export function decodeFlushedPosition(entry: Uint8Array): number {
  return Number(new TextDecoder().decode(entry));
}

export function checkpointEntry(checkpoint: StoredCheckpoint): MetadataChange {
  return { space: 'log', name: CHECKPOINT_ENTRY_NAME, bytes: new TextEncoder().encode(JSON.stringify(checkpoint)) };
}

export function decodeCheckpoint(entry: Uint8Array): StoredCheckpoint {
  return JSON.parse(new TextDecoder().decode(entry)) as StoredCheckpoint;
}
