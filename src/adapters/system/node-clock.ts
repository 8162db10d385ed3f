/** The clock of a node process: cached readings, and one event loop callback for all deferred work. */
import { CachedClock } from '../../ports/cached-clock.js';
import { systemClock } from './system-clock.js';

const RESOLVED = Promise.resolve();

export class NodeClock extends CachedClock {
  #deferred: (() => void)[] = [];

  constructor() {
    // Invalidate the cached time in a microtask, because setImmediate could cost an extra event loop iteration.
    super(systemClock, (invalidate) => void RESOLVED.then(invalidate));
  }

  /** Streams stay corked until the end of a callback, so the frames of one iteration to a peer share a system call. */
  override defer(run: () => void): void {
    if (this.#deferred.push(run) === 1) super.defer(this.#runDeferred);
  }

  readonly #runDeferred = (): void => {
    const due = this.#deferred;
    this.#deferred = [];
    for (const run of due) {
      this.refresh();
      run();
    }
  };
}
