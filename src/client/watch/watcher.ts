/** One watch: receives changed keys from the nodes, reads their values, and delivers them in order. */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import { LIST_BATCH_MAX } from '../../core/defaults.js';
import { FulcrumError, permanentRefusal } from '../../core/errors.js';
import { compareBallots, NO_BALLOT, type Ballot } from '../../core/register/ballot.js';
import { rangeAfterKey, type KeyRange } from '../../core/scan/key-range.js';
import type { KeyChange } from '../../core/watch/change-history.js';
import type { ChangeLogPositions } from '../../core/watch/gap-detection.js';
import type { ChangeTransport } from '../../ports/changes.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Random } from '../../ports/random.js';
import { Stopwatch } from '../../ports/stopwatch.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import { pause } from '../calls/aborts.js';
import type { Dispatch } from '../calls/dispatch.js';
import type { Engine } from '../calls/engine.js';
import { KeyPages } from '../scan/key-pages.js';
import type { PageResult } from '../scan/page-plan.js';
import type { GetResult } from '../results.js';
import { ChangeStreams } from './change-streams.js';
import { decodeReply, type SharedReads, type UndecodableHandler } from './shared-reads.js';
import type { StreamPoller } from './stream-poller.js';
import { ChangeDeduplicator, type ReadOutcome } from './change-deduplicator.js';
import { SNAPSHOT_PAGE_TIMEOUT_MS, valuePages } from './value-pages.js';
import { CURSOR_LIFETIME_MS, type TimestampedCursor, type WatchCursors } from './watch-cursors.js';
import type { DeliveredChange, WatchedChange } from './watch-options.js';

/** Backpressure: the streams are paused while more than this many changed keys await delivery. */
const PENDING_CHANGES_MAX = 10_000;
/** The number of values read concurrently, unless the link is slow. */
const READ_CONCURRENCY = 100;
/** The initial delay before re-reading a change that a majority does not have yet. It doubles with each retry. */
const REREAD_MIN_MS = 10;
const REREAD_MAX_MS = 1_000;
/**
 * How many successful QUORUM reads may miss a reported change before the watch delivers the majority's state instead.
 * If the change reaches more replicas later, they report it again. Failed reads are retried without limit.
 */
const REREADS_MAX = 12;
const DISCONNECTED_TOO_LONG =
  'the watch was disconnected or not read for more than three hours, and deletions since then may have been purged. ' +
  'Discard the state built from it, and start a new watch with `snapshot: true`';

export interface WatcherDeps {
  readonly transport: ChangeTransport;
  readonly clock: Clock;
  readonly engine: Engine;
  readonly codec: ValueCodec;
  readonly reads: SharedReads;
  readonly poller: StreamPoller;
  readonly cursors: WatchCursors;
  readonly dispatch: Dispatch;
  readonly random: Random;
  /** Aborted when the client closes. */
  readonly closed: AbortSignal;
}

export const INTERNALS = Symbol('watcher internals');

/** What a live map needs from its watch. */
export interface WatcherInternals {
  readonly deps: WatcherDeps;
  readonly range: KeyRange;
  /** Calls back once the streams are live and their changes are processed. Replaces a callback that is still waiting. */
  whenCurrent(callback: () => void): void;
  skipUndecodable(handler: UndecodableHandler): void;
}

interface PromiseResolvers {
  readonly resolve: () => void;
  readonly reject: (reason: Error) => void;
}

interface Reread {
  readonly change: PendingChange;
  readonly timer: Timer;
  readonly hasFailed: boolean;
}

interface PendingChange {
  readonly accepted: Ballot;
  /** The number of successful reads of the key that did not yet show the reported change. */
  readonly staleReads: number;
  readonly failures: number;
}

/** The progress of a scan over the watched range. */
interface SnapshotProgress {
  readonly reportsDeletion: boolean;
  /** The pages of a scan, which omits deleted keys. Without them, the keys are listed and then read one by one. */
  readonly values?: AsyncIterator<PageResult, void>;
  listing: KeyPages | undefined;
  /** The last key that the snapshot delivered. */
  through: string;
}

/**
 * An async iterator over the changes in a key range, created by `client.watch`.
 *
 * The latest state of every changed key is delivered, including deletions and expiry, and the versions of a key arrive
 * in order. Intermediate versions may be skipped, and a version may be repeated. Values are read at QUORUM. The watch
 * survives node restarts and membership changes. End it with `break`, `return()`, its signal or `client.close()`.
 */
export class Watcher<T = unknown> implements AsyncIterableIterator<WatchedChange<T>>, AsyncDisposable {
  /** Resolves when the watch is established, after which no change is missed. Rejects if the watch ends first. */
  readonly begun: Promise<void>;
  /**
   * Resolves when the consumer has processed the snapshot or the backlog since the cursor, including changes made
   * meanwhile. A change counts as processed when the next one is requested. With a cursor, this may wait for a node
   * whose change log is needed. Rejects if the watch ends first.
   */
  readonly caughtUp: Promise<void>;
  /** Internal. */
  readonly [INTERNALS]: WatcherInternals;
  readonly #deps: WatcherDeps;
  readonly #range: KeyRange;
  readonly #changeStreams: ChangeStreams;
  readonly #deduplicator: ChangeDeduplicator;
  readonly #changes: AsyncGenerator<WatchedChange<T>, undefined, undefined>;
  readonly #abortController = new AbortController();
  readonly #onEnd: () => void;
  readonly #sinceStart: Stopwatch;
  /** The age of the cursor from which the watch started. */
  readonly #initialAgeMs: number;
  #pendingChanges = new Map<string, PendingChange>();
  /**
   * Changed keys that must be read again, with their retry timers. The watch's cursor does not advance while any
   * remain.
   */
  readonly #scheduledRereads = new Map<string, Reread>();
  #snapshot: SnapshotProgress | undefined;
  /** The change log positions up to which all changes have been delivered. */
  #positions: ChangeLogPositions | undefined;
  #failure: Error | undefined;
  #isPaused = false;
  #batchSize = READ_CONCURRENCY;
  #wake: () => void = () => undefined;
  #onCurrent: (() => void) | undefined;
  #begunResolvers!: PromiseResolvers;
  #caughtUpResolvers!: PromiseResolvers;

  /** Internal: use `client.watch`. */
  constructor(deps: WatcherDeps, range: KeyRange, from: TimestampedCursor | 'now' | 'snapshot', onEnd: () => void) {
    this.#deps = deps;
    this.#range = range;
    this.#onEnd = onEnd;
    this.#deduplicator = new ChangeDeduplicator(deps.reads);
    this[INTERNALS] = {
      deps,
      range,
      whenCurrent: (callback) => {
        this.#onCurrent = callback;
        this.#wake();
      },
      skipUndecodable: (handler) => (this.#deduplicator.onUndecodable = handler),
    };
    this.begun = new Promise((resolve, reject) => (this.#begunResolvers = { resolve, reject }));
    this.caughtUp = new Promise((resolve, reject) => (this.#caughtUpResolvers = { resolve, reject }));
    for (const promise of [this.begun, this.caughtUp]) promise.catch(() => undefined);
    const known = typeof from === 'string' ? undefined : from;
    this.#positions = known?.positions;
    this.#sinceStart = new Stopwatch(deps.clock);
    this.#initialAgeMs = known === undefined ? 0 : this.#clusterTimeMs + this.#presumedSleepMs - known.atMs;
    if (from === 'snapshot') {
      const values = valuePages(deps, range, this.#abortController.signal);
      this.#snapshot = { reportsDeletion: false, values, listing: undefined, through: '' };
    }
    if (known?.through !== undefined)
      this.#snapshot = { reportsDeletion: true, listing: undefined, through: known.through };
    this.#changeStreams = new ChangeStreams({ ...deps, nodes: deps.engine.nodes }, range, known?.positions, {
      changed: (changes) => this.#handleChanges(changes),
      begun: () => this.#handleEstablished(),
      broken: () => this.#recoverFromGap(),
      refused: (reason) => this.#fail(reason),
    });
    this.#changes = this.#run();
    this.#changeStreams.start();
  }

  /**
   * A cursor for resuming the watch after the changes delivered so far. Await `begun` first: a cursor taken before then
   * makes the resumed watch scan the whole range.
   */
  get cursor(): string {
    return this.#deps.cursors.make(this.#progress);
  }

  get #progress(): TimestampedCursor {
    // The time since the last message includes a presumed sleep, which the cluster's time lacks.
    const atMs = this.#clusterTimeMs - Math.max(0, this.#disconnectedMs - this.#presumedSleepMs);
    return { positions: this.#positions ?? new Map(), through: this.#snapshot?.through, atMs };
  }

  get #presumedSleepMs(): number {
    return this.#deps.engine.nodes.clusterClock.presumedSleepMs();
  }

  get #clusterTimeMs(): number {
    const { engine } = this.#deps;
    return engine.nodes.clusterClock.estimateMs(engine.now());
  }

  get #disconnectedMs(): number {
    return this.#changeStreams.silentMs ?? this.#initialAgeMs + this.#sinceStart.elapsedMs;
  }

  next(): Promise<IteratorResult<DeliveredChange<T>, undefined>> {
    return this.#changes.next();
  }

  /** Ends the watch. */
  return(): Promise<IteratorResult<DeliveredChange<T>, undefined>> {
    this.#stop();
    return this.#changes.return(undefined);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  #handleChanges(changes: readonly KeyChange[]): void {
    for (const change of changes) {
      if (this.#deduplicator.shows(change)) continue;
      const { key, accepted } = change;
      this.#enqueue(key, { accepted, staleReads: 0, failures: 0 });
    }
    if (this.#pendingChanges.size > PENDING_CHANGES_MAX) {
      this.#isPaused = true;
      this.#changeStreams.stop();
    }
    this.#wake();
  }

  /** Queues a changed key for reading and delivery. If the key is already queued, the newer change is kept. */
  #enqueue(key: string, change: PendingChange): void {
    const queued = this.#pendingChanges.get(key);
    if (queued === undefined || compareBallots(change.accepted, queued.accepted) > 0)
      this.#pendingChanges.set(key, change);
  }

  #handleEstablished(): void {
    this.#positions ??= this.#changeStreams.positions;
    this.#begunResolvers.resolve();
    this.#wake();
  }

  /** Recovers from a gap in the change logs by scanning the whole range, including deleted keys. */
  #recoverFromGap(): void {
    if (this.#disconnectedMs > CURSOR_LIFETIME_MS)
      return this.#fail(permanentRefusal('UNAVAILABLE', DISCONNECTED_TOO_LONG));
    this.#positions = undefined;
    this.#snapshot = { reportsDeletion: true, listing: undefined, through: '' };
    this.#changeStreams.restart();
  }

  #fail(reason: Error): void {
    this.#failure ??= reason;
    this.#stop();
  }

  #stop(): void {
    if (this.#abortController.signal.aborted) return;
    this.#changeStreams.stop();
    for (const { timer } of this.#scheduledRereads.values()) timer.cancel();
    const reason = this.#failure ?? new Error('the watch has ended');
    for (const promise of [this.#begunResolvers, this.#caughtUpResolvers]) promise.reject(reason);
    this.#abortController.abort(new Error('the watch has ended'));
    this.#onEnd();
    this.#wake();
  }

  async *#run(): AsyncGenerator<WatchedChange<T>, undefined, undefined> {
    try {
      for (;;) {
        await this.#waitForWork();
        if (this.#failure !== undefined) throw this.#failure;
        if (this.#abortController.signal.aborted) return undefined;
        const snapshot = this.#positions === undefined ? undefined : this.#snapshot;
        const scanned = await snapshot?.values?.next();
        if (scanned?.done === false) for (const change of this.#scannedChanges(snapshot!, scanned.value)) yield change;
        else if (snapshot !== undefined) yield* this.#deliverSnapshotPage(snapshot);
        // Under constant writes the watch is never idle, so a delivered batch also makes it current.
        const wasLive = this.#isLiveAndAwaited;
        yield* this.#deliverChanges();
        if (wasLive) this.#reportCurrent();
      }
    } catch (error) {
      // Ignore errors from requests that were in flight when the watch ended.
      if (this.#failure === undefined && this.#abortController.signal.aborted) return undefined;
      throw this.#failure ?? error;
    } finally {
      this.#stop();
    }
  }

  #checkCaughtUp(): void {
    const isBehind = this.#snapshot !== undefined || this.#pendingChanges.size > 0 || this.#scheduledRereads.size > 0;
    if (!isBehind && this.#positions !== undefined && this.#changeStreams.isCaughtUp) this.#caughtUpResolvers.resolve();
  }

  get #isLiveAndAwaited(): boolean {
    return this.#onCurrent !== undefined && this.#snapshot === undefined && this.#changeStreams.isLive;
  }

  #reportCurrent(): void {
    if (!this.#isLiveAndAwaited || this.#scheduledRereads.values().some(({ hasFailed }) => hasFailed)) return;
    this.#onCurrent!();
    this.#onCurrent = undefined;
  }

  /** Waits until there are changes or snapshot keys to deliver, or the watch ends. */
  async #waitForWork(): Promise<void> {
    const hasWork = (): boolean =>
      this.#pendingChanges.size > 0 ||
      (this.#snapshot !== undefined && this.#positions !== undefined) ||
      this.#abortController.signal.aborted;
    while (!hasWork()) {
      this.#advanceCursor(this.#changeStreams.positions);
      this.#checkCaughtUp();
      this.#reportCurrent();
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  async *#deliverChanges(): AsyncGenerator<WatchedChange<T>, void, undefined> {
    const positions = this.#positions === undefined ? undefined : this.#changeStreams.positions;
    const waiting = [...this.#pendingChanges];
    this.#pendingChanges = new Map();
    if (this.#isPaused) this.#resume();
    for (let at = 0; at < waiting.length;) {
      this.#abortController.signal.throwIfAborted();
      const part = waiting.slice(at, at + this.#batchSize);
      at += part.length;
      const looks = await this.#awaitBatch(
        part.map(([key, one]) => this.#deduplicator.readChange(key, one.accepted, one.staleReads >= REREADS_MAX)),
      );
      part.forEach(([key, one], index) => this.#scheduleReread(key, one, looks[index]!));
      const changed = looks.flatMap((look) => (look.kind === 'changed' ? [look.result] : []));
      const isLast = at >= waiting.length;
      for (const [index, result] of changed.entries()) {
        if (isLast && index === changed.length - 1) this.#advanceCursor(positions);
        yield this.#changeOf(result, false);
      }
    }
    this.#advanceCursor(positions);
  }

  /** Waits for reads that have just started, and sizes the next batch by how long they take. */
  async #awaitBatch(reads: readonly Promise<ReadOutcome>[]): Promise<ReadOutcome[]> {
    const { engine } = this.#deps;
    const startedMs = engine.now();
    const outcomes = await Promise.all(reads);
    this.#batchSize = engine.transfers.nextSize(reads.length, startedMs, engine.now(), READ_CONCURRENCY);
    return outcomes;
  }

  #resume(): void {
    this.#isPaused = false;
    if (!this.#abortController.signal.aborted) this.#changeStreams.start();
  }

  /** Advances the cursor, unless a change is still waiting to be re-read. */
  #advanceCursor(positions: ChangeLogPositions | undefined): void {
    if (positions !== undefined && this.#positions !== undefined && this.#scheduledRereads.size === 0)
      this.#positions = positions;
  }

  /** Schedules another read of the key if the last read failed or did not yet show the reported change. */
  #scheduleReread(key: string, change: PendingChange, { kind }: ReadOutcome): void {
    const pending = this.#scheduledRereads.get(key);
    // A re-read is already scheduled for a newer change of this key, and it also covers this older change.
    if (pending !== undefined && compareBallots(pending.change.accepted, change.accepted) > 0) return;
    pending?.timer.cancel();
    this.#scheduledRereads.delete(key);
    const { staleReads, failures } = change;
    if (kind !== 'failed' && kind !== 'early') return;
    const timer = this.#deps.clock.setTimer(
      exponentialBackoffMs(staleReads + failures, REREAD_MIN_MS, REREAD_MAX_MS),
      () => {
        this.#enqueue(
          key,
          kind === 'failed' ? { ...change, failures: failures + 1 } : { ...change, staleReads: staleReads + 1 },
        );
        this.#wake();
      },
    );
    this.#scheduledRereads.set(key, { change, timer, hasFailed: kind === 'failed' });
  }

  *#scannedChanges(snapshot: SnapshotProgress, { keys, replies, position }: PageResult): Generator<WatchedChange<T>> {
    for (const [at, reply] of replies.entries()) {
      if (this.#snapshot !== snapshot || this.#abortController.signal.aborted) return;
      const result = decodeReply(keys[at]!, reply, this.#deps.codec, this.#deduplicator.onUndecodable);
      snapshot.through = result.key;
      if (this.#deduplicator.isNewValue(result, reply.accepted)) yield this.#changeOf(result, true);
    }
    if (position === undefined && this.#snapshot === snapshot) this.#snapshot = undefined;
  }

  /** Lists the next keys of the snapshot, and delivers those that can be read. */
  async *#deliverSnapshotPage(snapshot: SnapshotProgress): AsyncGenerator<WatchedChange<T>, void, undefined> {
    const keys = await this.#fetchSnapshotKeys(snapshot);
    for (let at = 0; at < keys.length;) {
      const part = keys.slice(at, at + this.#batchSize);
      at += part.length;
      const looks = await this.#awaitBatch(part.map((key) => this.#deduplicator.readChange(key, NO_BALLOT)));
      const unanswered = looks.findIndex(({ kind }) => kind === 'failed');
      // Deliver every successful read even if another failed, because the deduplicator would drop it on a retry.
      for (const [index, look] of looks.entries()) {
        if (unanswered < 0 || index < unanswered) snapshot.through = part[index]!;
        if (look.kind === 'changed' && (look.result.found || snapshot.reportsDeletion))
          yield this.#changeOf(look.result, true);
      }
      if (unanswered >= 0) await this.#resetListingAndWait(snapshot);
      if (unanswered >= 0 || this.#snapshot !== snapshot) return;
    }
    if (this.#snapshot === snapshot && snapshot.listing?.isDone === true) this.#snapshot = undefined;
  }

  async #fetchSnapshotKeys(snapshot: SnapshotProgress): Promise<readonly string[]> {
    const { engine } = this.#deps;
    const rest = snapshot.through === '' ? this.#range : rangeAfterKey(this.#range, snapshot.through);
    snapshot.listing ??= new KeyPages(this.#deps, rest, { deleted: snapshot.reportsDeletion });
    try {
      return await snapshot.listing.next(
        LIST_BATCH_MAX,
        engine.exactNow() + SNAPSHOT_PAGE_TIMEOUT_MS,
        this.#abortController.signal,
      );
    } catch (error) {
      if (!(error instanceof FulcrumError) || !error.retryable || this.#abortController.signal.aborted) throw error;
      await this.#resetListingAndWait(snapshot);
      return [];
    }
  }

  /** Waits before retrying a failed scan of the watched range. The retry resumes after the last delivered key. */
  #resetListingAndWait(snapshot: SnapshotProgress): Promise<void> {
    snapshot.listing = undefined;
    return pause(this.#deps.clock, REREAD_MAX_MS, this.#abortController.signal);
  }

  #changeOf({ key, value, version, found, expiresAtMs, receipt }: GetResult, isSnapshot: boolean): WatchedChange<T> {
    const [{ cursors }, progress] = [this.#deps, this.#progress];
    return {
      key,
      value: value as T | undefined,
      version,
      deleted: !found,
      expiresAtMs,
      snapshot: isSnapshot,
      // Signing a cursor costs more than the rest of a delivery, and most cursors are never read.
      get cursor(): string {
        return cursors.make(progress);
      },
      receipt,
    };
  }
}
