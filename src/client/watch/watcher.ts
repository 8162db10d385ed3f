/** One watch: receives changed keys from the nodes, reads their values, and delivers them in order. */
import { exponentialBackoffMs } from '../../core/backoff.js';
import { LISTED_AT_ONCE_MAX } from '../../core/defaults.js';
import { FulcrumError, refusedForGood } from '../../core/errors.js';
import { compareBallots, NO_BALLOT, type Ballot } from '../../core/register/ballot.js';
import { restAfter, type KeyRange } from '../../core/scan/key-range.js';
import type { KeyChange } from '../../core/watch/change-history.js';
import type { Places } from '../../core/watch/coverage.js';
import type { ChangeTransport } from '../../ports/changes.js';
import type { Clock, Timer } from '../../ports/clock.js';
import { pause } from '../calls/aborts.js';
import type { Engine } from '../calls/engine.js';
import { KeyListing } from '../scan/key-listing.js';
import type { GetResult } from '../results.js';
import { FollowedNodes } from './followed-nodes.js';
import type { SharedReads } from './shared-reads.js';
import { ToldValues, type Look } from './told-values.js';
import { CURSOR_LIFETIME_MS, type DatedCursor, type WatchCursors } from './watch-cursors.js';
import type { WatchedChange } from './watch-options.js';

/** Backpressure: the streams are paused while more than this many changed keys await delivery. */
const WAITING_MAX = 10_000;
/** The number of values read concurrently. */
const READ_AT_ONCE = 100;
/** The initial delay before re-reading a change that a majority does not have yet. It doubles with each retry. */
const LOOK_AGAIN_MS = 10;
const LOOK_AGAIN_MAX_MS = 1_000;
/**
 * After this many successful QUORUM reads without the change, only a minority has accepted it, and the majority's
 * state is delivered. If the change spreads later, the nodes that receive it report it again.
 * Failed reads do not count: they are retried without limit.
 */
const LOOKS_MAX = 12;
const LISTING_TIMEOUT_MS = 10_000;
const DISCONNECTED_TOO_LONG =
  'the watch was disconnected or not read for more than three hours, and deletions since then may have been purged. ' +
  'Discard the state built from it, and start a new watch with `snapshot: true`';

export interface WatcherParts {
  readonly transport: ChangeTransport;
  readonly clock: Clock;
  readonly engine: Engine;
  readonly reads: SharedReads;
  readonly cursors: WatchCursors;
}

interface PromiseEnds {
  readonly resolve: () => void;
  readonly reject: (reason: Error) => void;
}

interface Waiting {
  readonly accepted: Ballot;
  /** Successful reads that did not reflect the change. */
  readonly looks: number;
  readonly failures: number;
}

/** The progress of a scan over the watched range. */
interface Snapshot {
  readonly tellsDeleted: boolean;
  listing: KeyListing | undefined;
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
  readonly #parts: WatcherParts;
  readonly #range: KeyRange;
  readonly #nodes: FollowedNodes;
  readonly #told: ToldValues;
  readonly #changes: AsyncGenerator<WatchedChange<T>, undefined, undefined>;
  readonly #end = new AbortController();
  readonly #onEnd: () => void;
  readonly #startedAtMs: number;
  #waiting = new Map<string, Waiting>();
  /** Keys that must be read again, with their retry timers. They hold the cursor back. */
  readonly #early = new Map<string, { readonly change: Waiting; readonly timer: Timer }>();
  #snapshot: Snapshot | undefined;
  /** The change log positions up to which all changes have been delivered. */
  #places: Places | undefined;
  #failure: Error | undefined;
  #isPaused = false;
  #wake: () => void = () => undefined;
  #settle!: PromiseEnds;
  #settleCaughtUp!: PromiseEnds;

  /** Internal: use `client.watch`. */
  constructor(parts: WatcherParts, range: KeyRange, from: DatedCursor | 'now' | 'snapshot', onEnd: () => void) {
    this.#parts = parts;
    this.#range = range;
    this.#onEnd = onEnd;
    this.#told = new ToldValues(parts.reads);
    this.begun = new Promise((resolve, reject) => (this.#settle = { resolve, reject }));
    this.caughtUp = new Promise((resolve, reject) => (this.#settleCaughtUp = { resolve, reject }));
    for (const promise of [this.begun, this.caughtUp]) promise.catch(() => undefined);
    const known = typeof from === 'string' ? undefined : from;
    this.#places = known?.places;
    this.#startedAtMs = known?.atMs ?? parts.clock.physicalMicros() / 1_000;
    if (from === 'snapshot') this.#snapshot = { tellsDeleted: false, listing: undefined, through: '' };
    if (known?.through !== undefined)
      this.#snapshot = { tellsDeleted: true, listing: undefined, through: known.through };
    this.#nodes = new FollowedNodes({ ...parts, nodes: parts.engine.nodes }, range, known?.places, {
      changed: (changes) => this.#changed(changes),
      begun: () => this.#begun(),
      broken: () => this.#broken(),
      refused: (reason) => this.#fail(reason),
    });
    this.#changes = this.#run();
    this.#nodes.start();
  }

  /**
   * A cursor that resumes after every change returned so far, even if there was none. Await `begun` first: an earlier
   * cursor resumes with a snapshot.
   */
  get cursor(): string {
    const known = { places: this.#places ?? new Map(), through: this.#snapshot?.through };
    return this.#parts.cursors.make(known, this.#connectedAtMs);
  }

  get #connectedAtMs(): number {
    return this.#nodes.heardAtMs ?? this.#startedAtMs;
  }

  next(): Promise<IteratorResult<WatchedChange<T>, undefined>> {
    return this.#changes.next();
  }

  /** Ends the watch. */
  return(): Promise<IteratorResult<WatchedChange<T>, undefined>> {
    this.#stop();
    return this.#changes.return(undefined);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  #changed(changes: readonly KeyChange[]): void {
    for (const change of changes) {
      if (this.#told.shows(change)) continue;
      const { key, accepted } = change;
      this.#enqueue(key, { accepted, looks: 0, failures: 0 });
    }
    if (this.#waiting.size > WAITING_MAX) {
      this.#isPaused = true;
      this.#nodes.stop();
    }
    this.#wake();
  }

  /** Keeps the newest change of each key. */
  #enqueue(key: string, change: Waiting): void {
    const queued = this.#waiting.get(key);
    if (queued === undefined || compareBallots(change.accepted, queued.accepted) > 0) this.#waiting.set(key, change);
  }

  #begun(): void {
    this.#places ??= this.#nodes.places;
    this.#settle.resolve();
    this.#wake();
  }

  /** Recovers from a gap in the change logs by scanning the whole range, including deleted keys. */
  #broken(): void {
    if (this.#parts.clock.physicalMicros() / 1_000 - this.#connectedAtMs > CURSOR_LIFETIME_MS)
      return this.#fail(refusedForGood('UNAVAILABLE', DISCONNECTED_TOO_LONG));
    this.#places = undefined;
    this.#snapshot = { tellsDeleted: true, listing: undefined, through: '' };
    this.#nodes.beginAnew();
  }

  #fail(reason: Error): void {
    this.#failure ??= reason;
    this.#stop();
  }

  #stop(): void {
    if (this.#end.signal.aborted) return;
    this.#nodes.stop();
    for (const { timer } of this.#early.values()) timer.cancel();
    const reason = this.#failure ?? new Error('the watch has ended');
    for (const promise of [this.#settle, this.#settleCaughtUp]) promise.reject(reason);
    this.#end.abort(new Error('the watch has ended'));
    this.#onEnd();
    this.#wake();
  }

  async *#run(): AsyncGenerator<WatchedChange<T>, undefined, undefined> {
    try {
      for (;;) {
        await this.#work();
        if (this.#failure !== undefined) throw this.#failure;
        if (this.#end.signal.aborted) return undefined;
        if (this.#snapshot !== undefined && this.#places !== undefined) yield* this.#listed(this.#snapshot);
        yield* this.#news();
      }
    } catch (error) {
      // Ignore errors from requests that were in flight when the watch ended.
      if (this.#failure === undefined && this.#end.signal.aborted) return undefined;
      throw this.#failure ?? error;
    } finally {
      this.#stop();
    }
  }

  #noteCaughtUp(): void {
    const isBehind = this.#snapshot !== undefined || this.#waiting.size > 0 || this.#early.size > 0;
    if (!isBehind && this.#places !== undefined && this.#nodes.hasToldAll) this.#settleCaughtUp.resolve();
  }

  /** Waits until there are changes or snapshot keys to deliver, or the watch ends. */
  async #work(): Promise<void> {
    const hasWork = (): boolean =>
      this.#waiting.size > 0 ||
      (this.#snapshot !== undefined && this.#places !== undefined) ||
      this.#end.signal.aborted;
    while (!hasWork()) {
      this.#toldUntil(this.#nodes.places);
      this.#noteCaughtUp();
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  async *#news(): AsyncGenerator<WatchedChange<T>, void, undefined> {
    const places = this.#places === undefined ? undefined : this.#nodes.places;
    const waiting = [...this.#waiting];
    this.#waiting = new Map();
    if (this.#isPaused) this.#goOn();
    for (let at = 0; at < waiting.length; at += READ_AT_ONCE) {
      this.#end.signal.throwIfAborted();
      const part = waiting.slice(at, at + READ_AT_ONCE);
      const looks = await Promise.all(
        part.map(([key, one]) => this.#told.look(key, one.accepted, one.looks >= LOOKS_MAX)),
      );
      part.forEach(([key, one], index) => this.#lookedAt(key, one, looks[index]!));
      const news = looks.flatMap((look) => (look.kind === 'news' ? [look.result] : []));
      const isLast = at + READ_AT_ONCE >= waiting.length;
      for (const [index, result] of news.entries()) {
        if (isLast && index === news.length - 1) this.#toldUntil(places);
        yield this.#changeOf(result, false);
      }
    }
    this.#toldUntil(places);
  }

  #goOn(): void {
    this.#isPaused = false;
    if (!this.#end.signal.aborted) this.#nodes.start();
  }

  /** Advances the cursor, unless a change is still waiting to be re-read. */
  #toldUntil(places: Places | undefined): void {
    if (places !== undefined && this.#places !== undefined && this.#early.size === 0) this.#places = places;
  }

  /** Schedules another read unless this one settled the change. */
  #lookedAt(key: string, change: Waiting, { kind }: Look): void {
    const pending = this.#early.get(key);
    // A lagging node reported an older change. The retry of the newer one covers both.
    if (pending !== undefined && compareBallots(pending.change.accepted, change.accepted) > 0) return;
    pending?.timer.cancel();
    this.#early.delete(key);
    const { looks, failures } = change;
    if (kind !== 'failed' && kind !== 'early') return;
    const timer = this.#parts.clock.setTimer(
      exponentialBackoffMs(looks + failures, LOOK_AGAIN_MS, LOOK_AGAIN_MAX_MS),
      () => {
        this.#enqueue(key, kind === 'failed' ? { ...change, failures: failures + 1 } : { ...change, looks: looks + 1 });
        this.#wake();
      },
    );
    this.#early.set(key, { change, timer });
  }

  /** Delivers the next page of the snapshot. */
  async *#listed(snapshot: Snapshot): AsyncGenerator<WatchedChange<T>, void, undefined> {
    const keys = await this.#keysOf(snapshot);
    for (let at = 0; at < keys.length; at += READ_AT_ONCE) {
      const part = keys.slice(at, at + READ_AT_ONCE);
      const looks = await Promise.all(part.map((key) => this.#told.look(key, NO_BALLOT)));
      const unanswered = looks.findIndex(({ kind }) => kind === 'failed');
      // Deliver every successful read even if another failed, because the deduplicator would drop it on a retry.
      for (const [index, look] of looks.entries()) {
        if (unanswered < 0 || index < unanswered) snapshot.through = part[index]!;
        if (look.kind === 'news' && (look.result.found || snapshot.tellsDeleted))
          yield this.#changeOf(look.result, true);
      }
      if (unanswered >= 0) await this.#listAgain(snapshot);
      if (unanswered >= 0 || this.#snapshot !== snapshot) return;
    }
    if (this.#snapshot === snapshot && snapshot.listing?.isDone === true) this.#snapshot = undefined;
  }

  async #keysOf(snapshot: Snapshot): Promise<readonly string[]> {
    const { engine } = this.#parts;
    const rest = snapshot.through === '' ? this.#range : restAfter(this.#range, snapshot.through);
    snapshot.listing ??= new KeyListing(this.#parts, rest, 'QUORUM', { deleted: snapshot.tellsDeleted });
    try {
      await snapshot.listing.feed(LISTED_AT_ONCE_MAX, engine.exactNow() + LISTING_TIMEOUT_MS, this.#end.signal);
      return snapshot.listing.take(Infinity).map(({ key }) => key);
    } catch (error) {
      if (!(error instanceof FulcrumError) || !error.retryable || this.#end.signal.aborted) throw error;
      await this.#listAgain(snapshot);
      return [];
    }
  }

  /** Discards the listing and pauses. The next listing resumes after the last delivered key. */
  #listAgain(snapshot: Snapshot): Promise<void> {
    snapshot.listing = undefined;
    return pause(this.#parts.clock, LOOK_AGAIN_MAX_MS, this.#end.signal);
  }

  #changeOf({ key, value, version, found, expiresAtMs, receipt }: GetResult, isSnapshot: boolean): WatchedChange<T> {
    const state = { value: value as T | undefined, version, deleted: !found, expiresAtMs };
    return { key, ...state, snapshot: isSnapshot, cursor: this.cursor, receipt };
  }
}
