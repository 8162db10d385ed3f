/** Manages one client's watches: validates their options and ends them when the client closes. */
import { FulcrumError, refusedForGood } from '../../core/errors.js';
import { checkOptions } from '../../core/option-names.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import type { CursorSeal } from '../../ports/cursor-seal.js';
import type { Dispatch } from '../calls/dispatch.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import { onAbort } from '../calls/aborts.js';
import { refuse, signalOf } from '../calls/settings.js';
import { rangeOf } from '../scan/scan-options.js';
import { SharedReads } from './shared-reads.js';
import { FollowedNodes } from './followed-nodes.js';
import type { KeyListener } from './key-listener.js';
import { Watcher, type WatcherParts } from './watcher.js';
import { WatchCursors } from './watch-cursors.js';
import { WATCH, type WatchOptions } from './watch-options.js';

interface WatchesParts extends Omit<WatcherParts, 'cursors' | 'reads'> {
  readonly dispatch: Dispatch;
  readonly codec: ValueCodec;
  readonly seal: CursorSeal;
  readonly cursorSecret: string | undefined;
}

const EVERY_KEY = { from: '', to: '' };
/** Open watches per client. Each holds one stream to every node. */
export const WATCHES_MAX = 16_000;
const TOO_MANY =
  `this client has reached its limit of ${WATCHES_MAX} open watches. The watch was not started. ` +
  'End unused watches, or watch a common prefix';
const CLOSED = 'the client is closed, so changes cannot be watched. Connect again';

export class Watches {
  readonly #parts: WatchesParts;
  readonly #reads: SharedReads;
  readonly #open = new Set<Watcher>();
  readonly #followed = new Map<FollowedNodes, KeyListener>();
  #isClosed = false;

  constructor(parts: WatchesParts) {
    this.#parts = parts;
    this.#reads = new SharedReads(parts.dispatch, parts.codec);
  }

  /** Throws INVALID_ARGUMENT, OVERLOADED at the limit, or UNAVAILABLE after `close()`. */
  begin(options: WatchOptions): Watcher {
    checkOptions('watch', options, WATCH);
    if (this.#isClosed) throw refusedForGood('UNAVAILABLE', CLOSED);
    if (this.#open.size >= WATCHES_MAX)
      throw new FulcrumError({ code: 'OVERLOADED', message: TOO_MANY, definite: true, retryable: true });
    const { cursor, snapshot = false } = options;
    const range = rangeOf({ prefix: options.prefix, from: options.from, to: options.to });
    const signal = signalOf(options);
    if (cursor !== undefined && snapshot) refuse('a watch cannot have both a cursor and a snapshot: give one of them');
    const cursors = this.#cursors(range);
    const nowMs = this.#parts.clock.physicalMicros() / 1_000;
    const from = cursor === undefined ? (snapshot ? 'snapshot' : 'now') : cursors.read(cursor, nowMs);
    let unhear = (): void => undefined;
    const watcher: Watcher = new Watcher({ ...this.#parts, reads: this.#reads, cursors }, range, from, () => {
      this.#open.delete(watcher);
      unhear();
    });
    this.#open.add(watcher);
    if (signal?.aborted === true) void watcher.return();
    else unhear = onAbort(signal, () => void watcher.return());
    return watcher;
  }

  /** Reports changed keys without their values. Returns a function that unsubscribes. */
  follow(listener: KeyListener): () => void {
    if (this.#isClosed) throw refusedForGood('UNAVAILABLE', CLOSED);
    const parts = { ...this.#parts, nodes: this.#parts.engine.nodes, reads: this.#reads };
    const nodes = new FollowedNodes(parts, EVERY_KEY, undefined, {
      changed: (changes) => {
        if (changes.length > 0) listener.changed(changes);
      },
      begun: () => listener.missed(),
      broken: () => nodes.beginAnew(),
      refused: (reason) => listener.failed?.(reason),
    });
    this.#followed.set(nodes, listener);
    nodes.start();
    return () => {
      this.#followed.delete(nodes);
      nodes.stop();
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const [nodes, listener] of this.#followed) {
      nodes.stop();
      listener.failed?.(refusedForGood('UNAVAILABLE', CLOSED));
    }
    this.#followed.clear();
    for (const watcher of [...this.#open]) void watcher.return();
  }

  #cursors(range: KeyRange): WatchCursors {
    const { seal, engine, cursorSecret } = this.#parts;
    return new WatchCursors(seal, range, engine.nodes.view.name, cursorSecret);
  }
}
