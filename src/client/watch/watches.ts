/** Manages one client's watches: validates their options and ends them when the client closes. */
import { FulcrumError, permanentRefusal } from '../../core/errors.js';
import { checkOptions } from '../../core/options/option-names.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import type { AsyncContext } from '../../ports/async-contexts.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import { Aborts } from '../calls/aborts.js';
import { refuse, signalOf } from '../calls/settings.js';
import { SharedReads } from './shared-reads.js';
import { ChangeStreams } from './change-streams.js';
import type { KeyListener } from './key-listener.js';
import { StreamPoller } from './stream-poller.js';
import { Watcher, type WatcherDeps } from './watcher.js';
import { WatchCursors } from './watch-cursors.js';
import { WATCH_OPTION_NAMES, watchedRange, type WatchOptions } from './watch-options.js';
import { lockQueuesAmong, mayBeLockQueue } from '../../core/requests/lock-queue.js';
import type { KeyChange } from '../../core/watch/change-history.js';

interface WatchesDeps extends Omit<WatcherDeps, 'cursors' | 'reads' | 'poller' | 'closed'> {
  readonly seal: CursorSigner;
  /** The async context of the reads that watches share. */
  readonly shared: AsyncContext;
  readonly cursorSecret: string | undefined;
}

interface AbortableWatch {
  signal: AbortSignal | null;
  readonly end: () => void;
}

const EVERY_KEY = { from: '', to: '' };
/** The maximum number of open watches per client. Each watch holds one stream to every node. */
export const WATCHES_MAX = 16_000;
const TOO_MANY_WATCHES_MESSAGE =
  `this client has reached its limit of ${WATCHES_MAX} open watches. The watch was not started. ` +
  'End unused watches, or watch a common prefix';
const CLIENT_CLOSED_MESSAGE = 'the client is closed, so changes cannot be watched. Connect again';

export class Watches {
  readonly #deps: WatchesDeps;
  readonly #reads: SharedReads;
  readonly #poller: StreamPoller;
  /** Watches share one listener per signal, because adding a listener takes longer for each one that it has. */
  readonly #aborts = new Aborts<AbortableWatch>(({ end }) => end());
  readonly #openWatchers = new Set<Watcher>();
  readonly #keySubscriptions = new Map<ChangeStreams, KeyListener>();
  readonly #closing = new AbortController();

  constructor(deps: WatchesDeps) {
    this.#deps = deps;
    this.#reads = new SharedReads(deps.dispatch, deps.codec, deps.shared);
    this.#poller = new StreamPoller(deps.clock, deps.shared);
  }

  /**
   * Starts a watch. Throws INVALID_ARGUMENT for bad options, OVERLOADED for too many watches, or UNAVAILABLE after
   * `close()`.
   */
  begin(options: WatchOptions): Watcher {
    checkOptions('watch', options, WATCH_OPTION_NAMES);
    if (this.#closing.signal.aborted) throw permanentRefusal('UNAVAILABLE', CLIENT_CLOSED_MESSAGE);
    if (this.#openWatchers.size >= WATCHES_MAX)
      throw new FulcrumError({
        code: 'OVERLOADED',
        message: TOO_MANY_WATCHES_MESSAGE,
        definite: true,
        retryable: true,
      });
    const { cursor, snapshot = false } = options;
    const range = watchedRange(options);
    const signal = signalOf(options);
    if (cursor !== undefined && snapshot) refuse('a watch cannot have both a cursor and a snapshot: give one of them');
    const cursors = this.#cursors(range);
    const nowMs = this.#deps.dispatch.clusterTimeMs() + this.#deps.engine.nodes.clusterClock.presumedSleepMs();
    const from = cursor === undefined ? (snapshot ? 'snapshot' : 'now') : cursors.read(cursor, nowMs);
    const abortable: AbortableWatch = { signal: null, end: () => void watcher.return() };
    const deps = { ...this.#deps, reads: this.#reads, poller: this.#poller, cursors, closed: this.#closing.signal };
    const watcher: Watcher = new Watcher(deps, range, from, () => {
      this.#openWatchers.delete(watcher);
      this.#aborts.unwatch(abortable);
    });
    this.#openWatchers.add(watcher);
    if (signal?.aborted === true) abortable.end();
    else if (signal !== undefined) this.#aborts.watch(abortable, signal);
    return watcher;
  }

  /** Reports changed keys without their values. Returns a function that unsubscribes. */
  follow(listener: KeyListener): () => void {
    if (this.#closing.signal.aborted) throw permanentRefusal('UNAVAILABLE', CLIENT_CLOSED_MESSAGE);
    const deps = { ...this.#deps, nodes: this.#deps.engine.nodes, reads: this.#reads, poller: this.#poller };
    const nodes = new ChangeStreams(deps, EVERY_KEY, undefined, {
      changed: (changes) => {
        if (changes.length > 0) listener.changed(changes);
      },
      begun: () => listener.missed(),
      broken: () => nodes.restart(),
      refused: (reason) => listener.failed?.(reason),
    });
    this.#keySubscriptions.set(nodes, listener);
    nodes.start();
    return () => {
      this.#keySubscriptions.delete(nodes);
      nodes.stop();
    };
  }

  /** Like {@link follow}, but omits lock queues. A key that could be one is read first, and so is reported later. */
  subscribeToUserKeys(listener: KeyListener): () => void {
    let isStopped = false;
    const report = (changes: readonly KeyChange[]): void => {
      if (changes.length > 0 && !isStopped && !this.#closing.signal.aborted) listener.changed(changes);
    };
    const changed = (changes: readonly KeyChange[]): void => {
      const doubtful = changes.filter(({ key }) => mayBeLockQueue(key));
      if (doubtful.length === 0) return report(changes);
      report(changes.filter(({ key }) => !mayBeLockQueue(key)));
      const keys = doubtful.map(({ key }) => key);
      void lockQueuesAmong(keys, this.#reads.readStored).then((queues) =>
        report(doubtful.filter(({ key }) => !queues.has(key))),
      );
    };
    const stop = this.follow({
      changed,
      missed: () => listener.missed(),
      failed: (reason) => listener.failed?.(reason),
    });
    return () => {
      isStopped = true;
      stop();
    };
  }

  close(): void {
    this.#closing.abort(permanentRefusal('UNAVAILABLE', CLIENT_CLOSED_MESSAGE));
    for (const [nodes, listener] of this.#keySubscriptions) {
      nodes.stop();
      listener.failed?.(permanentRefusal('UNAVAILABLE', CLIENT_CLOSED_MESSAGE));
    }
    this.#keySubscriptions.clear();
    for (const watcher of [...this.#openWatchers]) void watcher.return();
  }

  #cursors(range: KeyRange): WatchCursors {
    const { seal, engine, cursorSecret } = this.#deps;
    return new WatchCursors(seal, range, engine.nodes.view.name, cursorSecret);
  }
}
