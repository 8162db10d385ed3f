/**
 * Recovers a LevelDB store from a transient failure of a write. After an error in a background compaction, LevelDB
 * rejects every write until it is opened again, and so does our store after any failed write. Reopening has the same
 * checks and the same effect on the files as a restart of the node.
 */
import { open, type FileHandle } from 'node:fs/promises';
import { promisify } from 'node:util';
import { storeClosedError } from '../../core/errors.js';
import { NO_ENTRIES, type Done, type Store } from '../../ports/store.js';
import { isDeviceError, isFailedRead, isUnreadable, systemCallOf, withRereads } from './disk-errors.js';
import { DamagedStore, damagedStore, isMissingTable } from './store-failures.js';
import { isTransientReadError, isTransientWriteError, transientFailure } from './transient-errors.js';

/**
 * How many file descriptors must be free before the store is reopened. Together with those freed by closing the store,
 * this is more than opening needs.
 */
const SPARE_DESCRIPTORS = 16;

type WriteCallback = (error: Error | null) => void;

interface ReopeningOptions {
  readonly folder: string;
  /** Opens the closed store again. It must throw {@link DamagedStore} if another attempt cannot succeed. */
  readonly reopen: () => Promise<Store>;
  /** Rejects if the disk has too little space to open the store again. */
  readonly requireSpace?: (() => Promise<void>) | undefined;
}

/** Reports transient failures as a `TransientFailure`. The caller decides whether to repeat the operation. */
export class ReopeningStore implements Store {
  readonly #options: ReopeningOptions;
  /** Undefined from when the store is closed until it has opened again. */
  #store: Store | undefined;
  /** Whether the store rejects writes. It still serves reads. */
  #hasFailed = false;
  #reopening: Promise<Error | null> | undefined;
  /** Resolves when all queued writes have ended. */
  #writeQueueTail = Promise.resolve();
  #closing: Promise<void> | undefined;

  constructor(store: Store, options: ReopeningOptions) {
    this.#store = store;
    this.#options = options;
  }

  get files(): Store['files'] {
    return this.#store?.files;
  }

  get mayBeDamaged(): Store['mayBeDamaged'] {
    return this.#store?.mayBeDamaged;
  }

  readonly read: Store['read'] = (keys, done) => this.#read((store, got) => store.read(keys, got), done, []);

  readonly readHeaders: Store['readHeaders'] = (keys, done) =>
    this.#read((store, got) => store.readHeaders(keys, got), done, []);

  readonly headers: Store['headers'] = (range, query, done) =>
    this.#read((store, got) => store.headers(range, query, got), done, NO_ENTRIES);

  readonly scan: Store['scan'] = (after, limit, done) =>
    this.#read((store, got) => store.scan(after, limit, got), done, { entries: [], more: false });

  readonly metadata: Store['metadata'] = (space, prefix, after, limit, done) =>
    this.#read((store, got) => store.metadata(space, prefix, after, limit, got), done, []);

  readonly expiring: Store['expiring'] = (after, until, limit, done) =>
    this.#read((store, got) => store.expiring(after, until, limit, got), done, []);

  readonly write: Store['write'] = (batch, done) => this.#write((store, ended) => store.write(batch, ended), done);

  readonly forgetExpiries: Store['forgetExpiries'] = (expiries, done) =>
    this.#write((store, ended) => store.forgetExpiries(expiries, ended), done);

  close(): Promise<void> {
    this.#closing ??= Promise.all([this.#writeQueueTail, this.#reopening]).then(() => this.#store?.close());
    return this.#closing;
  }

  #read<T>(ask: (store: Store, done: Done<NoInfer<T>>) => void, done: Done<T>, nothing: NoInfer<T>): void {
    if (this.#closing !== undefined) return void setImmediate(done, storeClosedError(), nothing);
    const store = this.#store;
    if (store === undefined) {
      void this.#reopen().then((error) => (error === null ? this.#read(ask, done, nothing) : done(error, nothing)));
      return;
    }
    ask(store, (error, result) => {
      if (error === null) done(null, result);
      // Closing the store hides the cause of a failure.
      else if (store !== this.#store) this.#read(ask, done, nothing);
      else if (!isUnreadable(error)) done(this.#toReadError(error), nothing);
      else
        withRereads(promisify<T>((got) => ask(store, got))).then(
          (found) => done(null, found),
          (last: unknown) =>
            store === this.#store ? done(this.#toReadError(last as Error), nothing) : this.#read(ask, done, nothing),
        );
    });
  }

  #toReadError(error: Error): Error {
    const { folder } = this.#options;
    if (isDeviceError(error) || isMissingTable(error)) return damagedStore(folder, error);
    return isTransientReadError(error) ? transientFailure(folder, 'read', error) : error;
  }

  #write(change: (store: Store, done: WriteCallback) => void, done: WriteCallback): void {
    if (this.#closing !== undefined) return void setImmediate(done, storeClosedError());
    this.#writeQueueTail = this.#writeQueueTail.then(async () => {
      const refusal = this.#hasFailed ? await this.#reopen() : null;
      if (refusal !== null) return done(refusal);
      const error = await new Promise<Error | null>((resolve) => change(this.#store!, resolve));
      // A write first reads the pointers of its damaged records.
      if (error !== null && systemCallOf(error) === 'read') return done(this.#toReadError(error));
      if (error === null || !isTransientWriteError(error)) return done(error);
      this.#hasFailed = true;
      done(transientFailure(this.#options.folder, 'write', error));
    });
  }

  #reopen(): Promise<Error | null> {
    this.#reopening ??= this.#replaceStore()
      .then(
        () => null,
        (error: unknown) =>
          error instanceof DamagedStore || isFailedRead(error)
            ? damagedStore(this.#options.folder, error)
            : transientFailure(this.#options.folder, 'be reopened', error),
      )
      .finally(() => (this.#reopening = undefined));
    return this.#reopening;
  }

  async #replaceStore(): Promise<void> {
    // Check for file descriptors and disk space before closing the old store, so that it keeps serving reads if
    // reopening would fail.
    await requireDescriptors();
    await this.#options.requireSpace?.();
    const failed = this.#store;
    this.#store = undefined;
    await failed?.close();
    this.#store = await this.#options.reopen();
    this.#hasFailed = false;
  }
}

async function requireDescriptors(): Promise<void> {
  const handles: FileHandle[] = [];
  try {
    while (handles.length < SPARE_DESCRIPTORS) handles.push(await open('/dev/null'));
  } finally {
    await Promise.all(handles.map((handle) => handle.close()));
  }
}
