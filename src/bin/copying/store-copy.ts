/** Copies a snapshot and then subsequent changes from one store to another, preserving the order per key. */
import { permanentRefusal } from '../../core/errors.js';
import type { Client, WatchedChange } from '../../index.js';
import type { CopyCheckpoint } from './copy-checkpoint.js';
import { StoredKeyCounter } from './stored-key-counter.js';

/** Maximum number of keys buffered while a batch is being written. A full buffer applies backpressure to the watch. */
const BATCH_KEYS = 256;
/** A TTL counts from when its write is sent. A write that took longer than this is repeated to correct the expiry. */
const EXPIRY_DRIFT_MAX_MS = 3_000;

/** Counts of completed writes. A key that changes during the copy may be counted more than once. */
interface WriteCounts {
  put: number;
  deleted: number;
}

interface StoreCopyDeps {
  readonly from: Client;
  readonly to: Client;
  readonly checkpoint: Pick<CopyCheckpoint, 'read' | 'write'>;
  readonly onProgress: (written: WriteCounts) => void;
}

export class StoreCopy {
  /** Changes read from the source. Each one ends as stored, deleted or superseded. */
  read = 0;
  readonly stored = new StoredKeyCounter();
  /** Changes that were not written, because a newer change of the key arrived first. */
  superseded = 0;
  #deleted = 0;
  readonly #abortController = new AbortController();
  /** Changes waiting to be written to the destination. Only the latest change of each key is kept. */
  #pendingChanges = new Map<string, WatchedChange>();
  #writing: Promise<void> | undefined;
  #failure: Error | undefined;

  constructor(private readonly deps: StoreCopyDeps) {}

  get written(): WriteCounts {
    return { put: this.stored.count, deleted: this.#deleted };
  }

  /** Copies until the destination has caught up or, if `until` is given, until that signal is aborted. */
  async run(until?: AbortSignal): Promise<void> {
    const cursor = await this.deps.checkpoint.read();
    const begin = cursor === undefined ? { snapshot: true } : { cursor };
    const watch = this.deps.from.watch({ ...begin, signal: this.#abortController.signal });
    const stop = (): void => this.#abortController.abort();
    if (until === undefined) watch.caughtUp.then(stop, () => undefined);
    else if (until.aborted) stop();
    else until.addEventListener('abort', stop, { once: true });
    try {
      await this.#consume(watch);
    } finally {
      await this.#writing;
    }
    if (this.#failure !== undefined) throw this.#failure;
    if (!this.#abortController.signal.aborted)
      throw permanentRefusal('UNAVAILABLE', 'the connection to the source was closed before the copy finished');
  }

  async #consume(changes: AsyncIterable<WatchedChange>): Promise<void> {
    for await (const change of changes) {
      if (this.#pendingChanges.size >= BATCH_KEYS) await this.#writing;
      // Stop after a failed batch. A later batch would advance the checkpoint, and a resumed copy would skip the failed
      // keys.
      if (this.#failure !== undefined) return;
      this.read += 1;
      // Move the key to the end of the map, so that the last entry has the batch's newest cursor.
      if (this.#pendingChanges.delete(change.key)) this.superseded += 1;
      this.#pendingChanges.set(change.key, change);
      this.#writing ??= this.#write();
    }
  }

  /** Writes batches until the buffer is empty. Stores an error in `#failure` instead of rejecting. */
  async #write(): Promise<void> {
    try {
      while (this.#pendingChanges.size > 0) {
        const changes = [...this.#pendingChanges.values()];
        this.#pendingChanges = new Map();
        await this.#writeBatch(changes);
        await this.deps.checkpoint.write(changes.at(-1)!.cursor);
        this.deps.onProgress(this.written);
      }
    } catch (error) {
      this.#failure = error as Error;
      this.#abortController.abort();
    }
    this.#writing = undefined;
  }

  async #writeBatch(changes: readonly WatchedChange[]): Promise<void> {
    const startedMs = performance.now();
    const late: WatchedChange[] = [];
    await Promise.all(
      changes.map(async (change) => {
        await this.#writeOne(change);
        if (!change.deleted && change.expiresAtMs !== undefined && performance.now() - startedMs > EXPIRY_DRIFT_MAX_MS)
          late.push(change);
      }),
    );
    // One at a time, so that these writes do not queue for a rate limit again.
    for (const { key, value, expiresAtMs } of late)
      await this.deps.to.put(key, value, {
        level: 'QUORUM',
        ttlMs: Math.max(1, Math.ceil(expiresAtMs! - this.deps.from.clusterTimeMs())),
      });
  }

  async #writeOne({ key, value, deleted, expiresAtMs }: WatchedChange): Promise<void> {
    const { to } = this.deps;
    const ttlMs = expiresAtMs === undefined ? undefined : Math.ceil(expiresAtMs - this.deps.from.clusterTimeMs());
    if (deleted || (ttlMs !== undefined && ttlMs <= 0)) {
      await to.delete(key, { level: 'QUORUM' });
      this.#deleted += 1;
    } else {
      this.stored.add(await to.put(key, value, { level: 'QUORUM', ttlMs }));
    }
  }
}
