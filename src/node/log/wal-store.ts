/**
 * A store with a write-ahead log (WAL): a batch is durable after one synced append. Changes stay in memory until a
 * checkpoint flushes them to the backing store (LevelDB). Operations that fail transiently are repeated, so callers see
 * only a slow disk. Range reads and `forgetExpiries` fail instead, because their callers can do without them.
 * Any read that finds the backing store damaged stops the node.
 */
import { storeClosedError } from '../../core/errors.js';
import type { OnFatal } from '../../core/invariants.js';
import { PayloadWriter } from '../../core/log/payload.js';
import type { Micros } from '../../core/register/ballot.js';
import type { RecordHeader, ReplicaRecord } from '../../core/register/register.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import { TransientFailure } from '../../core/storage/transient-failure.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { RecordCodec } from '../../ports/codecs.js';
import type {
  CopiedPage,
  Done,
  Expiry,
  HeaderEntry,
  HeaderQuery,
  LoggedStore,
  MetadataEntry,
  MetadataSpace,
  RangePage,
  RecordPage,
  Store,
  StoreBatch,
  SummaryStore,
} from '../../ports/store.js';
import { writeBatch } from './batch-codec.js';
import { Checkpoints, withCopiedPages } from './checkpoints.js';
import { expectedCopyEntry } from './bulk-copy-loss-check.js';
import type { DerivedState } from './derived-state.js';
import type { PendingChanges, FlushBatches } from './pending-changes.js';
import { overlay } from './range-overlay.js';
import type { StoreRetries } from './store-retries.js';
import type { Checkpoint, WriteAheadLog } from './write-ahead-log.js';

export interface WalStoreDeps extends DerivedState {
  /** The backing store. It must apply writes one at a time, in order. */
  readonly store: Store;
  readonly log: WriteAheadLog;
  readonly checkpoint: Checkpoint;
  readonly pending: PendingChanges;
  readonly codec: RecordCodec;
  readonly clock: Clock;
  readonly retries: StoreRetries;
  readonly onFatal?: OnFatal | undefined;
  /** How often to test the backing store with a write, because LevelDB reports a failed compaction only to a write. */
  readonly probePeriodMs?: number | undefined;
  /** Called with each batch once it is durable. */
  readonly took?: ((batch: StoreBatch) => void) | undefined;
}

type WriteCallback = (error: Error | null) => void;

interface Write {
  readonly batch: StoreBatch;
  readonly done: WriteCallback;
}

const NO_RECORDS: RecordPage = { entries: [], more: false };

/** The expiry index never has this entry, so deleting it changes nothing. */
const HEALTH_PROBE_EXPIRIES: readonly Expiry[] = [{ key: '', expiresAt: 0 }];

export class WalStore implements LoggedStore {
  readonly summary: SummaryStore = {
    needsSnapshot: () => this.#deps.summary.needsSnapshot,
    takeRecovered: () => this.#deps.recovered.splice(0),
    replace: (snapshot) => {
      if (this.#closing !== undefined) return;
      this.#deps.summary.replace(snapshot);
      this.#checkpoints.changed();
    },
  };
  readonly #deps: WalStoreDeps;
  readonly #payload = new PayloadWriter();
  readonly #checkpoints: Checkpoints;
  readonly #waiting: Write[] = [];
  #isWriting = false;
  /** The position of the last copied pages that the backing store has, until a WAL entry records it. */
  #storedCopyPosition: number | undefined;
  #probeTimer: Timer | undefined;
  #failure: Error | undefined;
  #closing: Promise<void> | undefined;
  /** Set while `close` waits for the final checkpoint. Called after each write or checkpoint. */
  #onEnd: (() => void) | undefined;

  constructor(deps: WalStoreDeps) {
    this.#deps = deps;
    this.#checkpoints = new Checkpoints({
      ...deps,
      onEnd: (error) => this.#checkpointEnded(error),
      onFailure: (error) => this.#fail(error),
    });
    this.#scheduleHealthProbe();
    deps.filter.start(
      () => this.#checkpoints.changed(),
      (error) => this.#failIfDamaged(error),
    );
    this.#checkpoints.changed();
  }

  /** False if the WAL had a torn or truncated end at startup, so entries may have been lost. */
  get isIntact(): boolean {
    return !this.#deps.log.wasTorn;
  }

  get unflushedBytes(): number {
    return this.#deps.log.unflushedBytes;
  }

  get files(): Store['files'] {
    return this.#deps.store.files;
  }

  get mayBeDamaged(): boolean {
    return this.#deps.store.mayBeDamaged === true || this.#deps.pending.hasHadDamage;
  }

  get position(): number {
    return this.#deps.log.durable;
  }

  get stall(): string | undefined {
    return this.#deps.retries.stall;
  }

  limitRetries(): void {
    this.#deps.retries.limit();
  }

  write(batch: StoreBatch, done: WriteCallback): void {
    if (this.#closing !== undefined) return this.#deps.clock.defer(() => done(storeClosedError()));
    this.#waiting.push({ batch, done });
    this.#writeNext();
  }

  isKnownAbsent(key: string): boolean {
    return !this.#deps.filter.mayContain(key) && this.#deps.pending.record(key) == null;
  }

  read(keys: readonly string[], done: Done<readonly (ReplicaRecord | undefined)[]>): void {
    const { store, codec } = this.#deps;
    // Copy a pending record, so that a reader cannot mutate data that has yet to be flushed.
    const copyOf = (record: ReplicaRecord): ReplicaRecord => codec.decode(codec.encode(record));
    this.#lookUp(keys, (others, got) => store.read(others, got), copyOf, done);
  }

  readHeaders(keys: readonly string[], done: Done<readonly (RecordHeader | undefined)[]>): void {
    const headerOf = (record: ReplicaRecord): RecordHeader => record;
    this.#lookUp(keys, (others, got) => this.#deps.store.readHeaders(others, got), headerOf, done);
  }

  headers(range: KeyRange, query: HeaderQuery, done: Done<RangePage<HeaderEntry>>): void {
    const { store, pending, clock } = this.#deps;
    if (!pending.sortSome()) return clock.defer(() => this.headers(range, query, done));
    const unflushed = pending.within(range, query.limit + 1);
    store.headers(range, { ...query, mergedKeys: unflushed?.keys }, (error, stored) => {
      this.#failIfDamaged(error);
      done(error, error === null && unflushed ? overlay(stored, unflushed, range, query) : stored);
    });
  }

  scan(after: string, limit: number, done: Done<RecordPage>): void {
    const { store, pending } = this.#deps;
    this.#flushThenQuery(pending.unlisted(), done, NO_RECORDS, (got) => {
      const newest = pending.pinnedLookup();
      store.scan(after, limit, (error, { entries, more }) => {
        got(error, { entries: entries.map(({ key, record }) => ({ key, record: newest(key) ?? record })), more });
      });
    });
  }

  metadata(
    space: MetadataSpace,
    prefix: string,
    after: string,
    limit: number,
    done: Done<readonly MetadataEntry[]>,
  ): void {
    const { store, pending } = this.#deps;
    this.#flushThenQuery(pending.metadataOf(space), done, [], (got) =>
      store.metadata(space, prefix, after, limit, got),
    );
  }

  expiring(after: Expiry | null, until: Micros, limit: number, done: Done<readonly Expiry[]>): void {
    const { store, pending } = this.#deps;
    this.#flushThenQuery(pending.expiringBy(until), done, [], (got) => store.expiring(after, until, limit, got));
  }

  forgetExpiries(expiries: readonly Expiry[], done: WriteCallback): void {
    // A repeated deletion could remove an entry that a later write has added again.
    this.#deps.store.forgetExpiries(expiries, (error) => {
      if (error !== null && !(error instanceof TransientFailure)) this.#fail(error);
      done(error);
    });
  }

  /** Fails all further writes, and omits the final checkpoint, which could make LevelDB compact a damaged table. */
  refuseWrites(reason: Error): void {
    this.#failure ??= reason;
  }

  /** Finishes queued writes and takes a final checkpoint, so the next start has nothing to replay. */
  close(): Promise<void> {
    this.limitRetries();
    this.#probeTimer?.cancel();
    this.#checkpoints.stopPausing();
    this.#closing ??= new Promise<void>((resolve) => {
      this.#onEnd = () => {
        if (this.#isWriting || this.#waiting.length > 0) return;
        if (this.#failure !== undefined) return resolve();
        if (this.#checkpoints.isRunning) return;
        if (this.#checkpoints.isNeeded) this.#checkpoints.begin();
        else resolve();
      };
      this.#onEnd();
    }).then(() => {
      this.#deps.filter.stop();
      this.#checkpoints.stop();
      this.#deps.log.close();
      return this.#deps.store.close();
    });
    return this.#closing;
  }

  #writeNext(): void {
    if (this.#isWriting || (this.#failure === undefined && !this.#deps.log.hasCapacity)) return;
    if (this.#waiting.length === 0) return;
    const next = this.#orderCopiesAfterRemovals(this.#waiting.shift()!);
    this.#isWriting = true;
    this.#append(this.#entryOf(next.batch), (error) => {
      this.#isWriting = false;
      if (error === null) {
        this.#deps.pending.add(next.batch);
        this.#updateSummary(next.batch);
        this.#deps.took?.(next.batch);
        if (next.batch.copied !== undefined) this.#storeCopied(next.batch.copied);
        this.#checkpoints.changed();
      }
      next.done(error);
      this.#writeNext();
      this.#onEnd?.();
    });
  }

  /**
   * Bulk-copied pages normally bypass the WAL. If an earlier removal of one of their keys could still be flushed or
   * replayed, and so delete the copy, this turns the pages into ordinary logged changes.
   */
  #orderCopiesAfterRemovals(write: Write): Write {
    const { copied } = write.batch;
    if (!copied?.some(({ records }) => records.some(({ key }) => this.#deps.pending.mayRemove(key)))) return write;
    const done: WriteCallback = (error) => {
      write.done(error);
      if (error === null) for (const page of copied) page.done(null);
    };
    return { batch: withCopiedPages(write.batch, copied), done };
  }

  /**
   * Builds the WAL entry for a batch. If the batch has bulk-copied pages, which a crash may lose, the entry omits the
   * summary delta so that recovery rebuilds the summary.
   */
  #entryOf(batch: StoreBatch): StoreBatch {
    const stored = this.#storedCopyPosition;
    this.#storedCopyPosition = undefined;
    const entry = batch.copied === undefined ? batch : { ...batch, summary: undefined };
    return stored === undefined ? entry : { ...entry, metadata: [...entry.metadata, expectedCopyEntry(stored)] };
  }

  #storeCopied(pages: readonly CopiedPage[]): void {
    const { position } = this;
    this.#checkpoints.flushCopied(pages, position, (error) => {
      if (error === null) this.#storedCopyPosition = position;
      for (const page of pages) {
        if (error === null) this.#deps.took?.(page);
        page.done(error);
      }
    });
  }

  #updateSummary({ summary: change }: StoreBatch): void {
    const { summary, recovered } = this.#deps;
    // The recovered summary does not include this batch.
    recovered.length = 0;
    if (change === undefined) summary.invalidate();
    else if (change.snapshot === undefined) summary.append(change.delta);
    else summary.replace(change.snapshot);
  }

  #append(batch: StoreBatch, done: WriteCallback): void {
    const { log, codec, clock, retries } = this.#deps;
    try {
      if (this.#failure !== undefined) throw this.#failure;
      this.#payload.begin();
      writeBatch(this.#payload, batch, codec);
    } catch (error) {
      return clock.defer(() => done(error instanceof Error ? error : new Error(String(error))));
    }
    const entry = this.#payload.end();
    const append = (ended: WriteCallback): void => log.append(entry, ended);
    retries.run(append, (error) => {
      if (error === null) return done(null);
      // Fail all later writes too, because they would follow a partially written entry.
      this.#failure = error;
      // The failure to add a segment is synchronous.
      clock.defer(() => done(error));
    });
  }

  /**
   * Records a permanent store failure and stops the node at once, because the next write, which would also report the
   * failure, may not come for a long time.
   */
  #fail(error: Error): void {
    this.refuseWrites(error);
    // Damage must be recorded even by a stopping node, because the next start may not find it.
    if (this.#closing === undefined || this.files?.isDamage(error) === true) this.#deps.onFatal?.(error);
  }

  #failIfDamaged(error: Error | null): void {
    if (error !== null && this.files?.isDamage(error) === true) this.#fail(error);
  }

  #scheduleHealthProbe(): void {
    const { probePeriodMs, clock, retries } = this.#deps;
    if (probePeriodMs === undefined || this.#closing !== undefined) return;
    const probe = (done: WriteCallback): void => this.#deps.store.forgetExpiries(HEALTH_PROBE_EXPIRIES, done);
    this.#probeTimer = clock.setTimer(probePeriodMs, () =>
      retries.run(probe, (error) => (error === null ? this.#scheduleHealthProbe() : this.#fail(error))),
    );
  }

  #checkpointEnded(error: Error | null): void {
    this.#failure ??= error ?? undefined;
    this.#writeNext();
    this.#onEnd?.();
  }

  /** Flushes the changes in `slices` to the backing store, then runs the query `ask`, which needs to see them. */
  #flushThenQuery<T>(
    slices: FlushBatches,
    done: Done<T>,
    nothing: NoInfer<T>,
    ask: (done: Done<NoInfer<T>>) => void,
  ): void {
    this.#checkpoints.flush(slices, (error) => {
      if (error !== null) return done(error, nothing);
      this.#deps.retries.run<[T]>(ask, (failure, found) => {
        this.#failIfDamaged(failure);
        done(failure, found);
      });
    });
  }

  /** Answers from the memtable and the key filter, and asks the backing store for the other keys. */
  #lookUp<T>(
    keys: readonly string[],
    ask: (others: readonly string[], done: Done<readonly (T | undefined)[]>) => void,
    ofPending: (record: ReplicaRecord) => T,
    done: Done<readonly (T | undefined)[]>,
  ): void {
    const { pending, filter, retries } = this.#deps;
    const changed = keys.map((key) => {
      const record = pending.record(key);
      return record === undefined && !filter.mayContain(key) ? null : record;
    });
    const others = keys.filter((_, index) => changed[index] === undefined);
    const read = (got: typeof done): void => ask(others, got);
    retries.run(read, (error, found) => {
      this.#failIfDamaged(error);
      if (error !== null) return done(error, []);
      let next = 0;
      done(
        null,
        changed.map((record) =>
          record === undefined ? found[next++] : record === null ? undefined : ofPending(record),
        ),
      );
    });
  }
}
