/**
 * Copies a snapshot and then subsequent changes from one store to another, preserving the order per key.
 *
 * A checkpoint never stands for what the destination holds, because that may have been replaced, restored or emptied
 * since. Every run checks every key. The checkpoint only finds the keys that the source has deleted since the last run.
 */
import { isLock } from '../../client/lock/lock-record.js';
import { FulcrumError, invalidArgument, permanentRefusal } from '../../core/errors.js';
import type { Client, GetResult, WatchedChange, Watcher } from '../../index.js';
import { isSameContent } from './comparison.js';
import type { CopyCheckpoint } from './copy-checkpoint.js';
import type { CopiedValue, CopyDestination } from './copy-destination.js';
import { StoredKeyCounter } from './stored-key-counter.js';

/** Maximum number of keys buffered while a batch is being written. A full buffer applies backpressure to the watch. */
const BATCH_KEYS = 256;
/** A TTL counts from when its write is sent. A write that took longer than this is repeated to correct the expiry. */
const EXPIRY_DRIFT_MAX_MS = 3_000;

interface StoreCopyDeps {
  readonly from: Client;
  readonly to: CopyDestination;
  readonly checkpoint: Pick<CopyCheckpoint, 'file' | 'read' | 'write'>;
  /** Receives the number of changes that have been read. */
  readonly onProgress: (read: number) => void;
}

export class StoreCopy {
  /** Changes read from the source. A key that changes during the copy may be counted more than once. */
  read = 0;
  readonly stored = new StoredKeyCounter();
  deleted = 0;
  /** Changes that the destination already had. */
  unchanged = 0;
  /** Changes that were not written, because a newer change of the key arrived first. */
  superseded = 0;
  /** Keys whose latest value was not written, because they are held locks in the destination. */
  readonly lockedKeys = new Set<string>();
  isResumed = false;
  /** Changes waiting to be written to the destination. Only the latest change of each key is kept. */
  #pendingChanges = new Map<string, WatchedChange>();
  #writing: Promise<void> | undefined;
  #failure: Error | undefined;
  /** The watch whose cursors are saved. It also reports every deletion since the previous checkpoint. */
  #tracked: Watcher | undefined;

  constructor(private readonly deps: StoreCopyDeps) {}

  /** Copies every key, and the changes made meanwhile. Throws ABORTED if `interrupt` ends it before that. */
  async run(interrupt?: AbortSignal): Promise<void> {
    const snapshot = (): Watcher => this.deps.from.watch({ snapshot: true });
    const resumed = await this.#resume();
    this.isResumed = resumed !== undefined;
    await using watch = (this.#tracked = resumed ?? snapshot());
    if (this.isResumed) await this.#catchUp(snapshot(), interrupt);
    await this.#catchUp(watch, interrupt);
  }

  /**
   * After {@link run}, copies new changes until `stop`, and then every change that the source had acknowledged by then.
   * Throws ABORTED if `interrupt` ends it before that.
   */
  async follow(stop: AbortSignal, interrupt: AbortSignal): Promise<void> {
    const next = (): Watcher => (this.#tracked = this.deps.from.watch({ cursor: this.#tracked!.cursor }));
    await this.#apply(next(), stop);
    // Only a new watch can tell that it has every change up to now.
    await this.#catchUp(next(), interrupt);
  }

  /** Returns a watch of the changes since the checkpoint, or undefined if there is no usable checkpoint. */
  async #resume(): Promise<Watcher | undefined> {
    const { from, to, checkpoint } = this.deps;
    const cursor = await checkpoint.read();
    if (cursor === undefined) return undefined;
    try {
      return from.watch({ cursor });
    } catch (error) {
      if (!(error instanceof FulcrumError) || error.code !== 'INVALID_ARGUMENT') throw error;
      if (await to.isEmpty()) return undefined;
      throw invalidArgument(
        `The checkpoint ${checkpoint.file} is over three hours old or damaged, so the destination may have keys that ` +
          'the source has deleted since. Nothing was done. Empty the destination, or remove that file to keep such ' +
          'keys; --verify lists them',
        error,
      );
    }
  }

  async #catchUp(watch: Watcher, interrupt: AbortSignal | undefined): Promise<void> {
    const caughtUp = new AbortController();
    watch.caughtUp.then(
      () => caughtUp.abort(),
      () => undefined,
    );
    await this.#apply(watch, AbortSignal.any(interrupt ? [caughtUp.signal, interrupt] : [caughtUp.signal]));
    if (!caughtUp.signal.aborted) throw permanentRefusal('ABORTED', 'the copy was interrupted before it had caught up');
  }

  /** Writes the changes that the watch delivers until `stop`, and ends the watch. */
  async #apply(watch: Watcher, stop: AbortSignal): Promise<void> {
    const end = (): void => void watch.return();
    if (stop.aborted) end();
    else stop.addEventListener('abort', end, { once: true });
    try {
      await this.#consume(watch);
    } finally {
      await this.#writing;
    }
    if (this.#failure !== undefined) throw this.#failure;
    if (!stop.aborted)
      throw permanentRefusal('UNAVAILABLE', 'the connection to the source was closed before the copy finished');
    await this.#saveCheckpoint(watch, watch.cursor);
  }

  async #saveCheckpoint(watch: Watcher, cursor: string): Promise<void> {
    if (watch === this.#tracked) await this.deps.checkpoint.write(cursor);
  }

  async #consume(watch: Watcher): Promise<void> {
    for await (const change of watch) {
      // Without a checkpoint, a run after a crash would not delete what the first batch wrote.
      if (this.read === 0 && !this.isResumed) await this.#saveCheckpoint(watch, change.cursor);
      if (this.#pendingChanges.size >= BATCH_KEYS) await this.#writing;
      // Stop after a failed batch. A later batch would advance the checkpoint, and a resumed copy would skip the failed
      // keys.
      if (this.#failure !== undefined) return;
      this.read += 1;
      // Move the key to the end of the map, so that the last entry has the batch's newest cursor.
      if (this.#pendingChanges.delete(change.key)) this.superseded += 1;
      this.#pendingChanges.set(change.key, change);
      this.#writing ??= this.#write(watch);
    }
  }

  /** Writes batches until the buffer is empty. Stores an error in `#failure` instead of rejecting. */
  async #write(watch: Watcher): Promise<void> {
    try {
      while (this.#pendingChanges.size > 0) {
        const changes = [...this.#pendingChanges.values()];
        this.#pendingChanges = new Map();
        await this.#writeBatch(changes);
        await this.#saveCheckpoint(watch, changes.at(-1)!.cursor);
        this.deps.onProgress(this.read);
      }
    } catch (error) {
      this.#failure = error as Error;
      void watch.return();
    }
    this.#writing = undefined;
  }

  async #writeBatch(changes: readonly WatchedChange[]): Promise<void> {
    const { to } = this.deps;
    const late: WatchedChange[] = [];
    await Promise.all(
      changes.map(async (change) => {
        const current = await to.read(change.key);
        const startedMs = performance.now();
        await this.#writeOne(change, current);
        if (change.expiresAtMs !== undefined && performance.now() - startedMs > EXPIRY_DRIFT_MAX_MS) late.push(change);
      }),
    );
    // One at a time, so that these writes do not queue for a rate limit again.
    for (const change of late) await to.replace(await to.read(change.key), this.#valueOf(change));
  }

  async #writeOne(change: WatchedChange, current: GetResult): Promise<void> {
    const next = this.#valueOf(change);
    this.lockedKeys.delete(change.key);
    if (next === undefined ? !current.found : this.#wasCopied(change, current)) {
      this.unchanged += 1;
      return;
    }
    const result = await this.deps.to.replace(current, next);
    if (next === undefined) this.deleted += Number(result !== undefined);
    else if (result === undefined) this.lockedKeys.add(change.key);
    else this.stored.add(result);
  }

  /** A lock is always written, because that is how the destination learns that its holder is the source's. */
  #wasCopied(change: WatchedChange, current: GetResult): boolean {
    const mayBeCopied = this.isResumed && change.snapshot && current.found && !isLock(change.value);
    return mayBeCopied && isSameContent(change, current);
  }

  /** Returns undefined if the key is deleted or has expired. */
  #valueOf({ value, deleted, expiresAtMs }: WatchedChange): CopiedValue | undefined {
    const ttlMs = expiresAtMs === undefined ? undefined : Math.ceil(expiresAtMs - this.deps.from.clusterTimeMs());
    return deleted || (ttlMs !== undefined && ttlMs <= 0) ? undefined : { value, ttlMs };
  }
}
