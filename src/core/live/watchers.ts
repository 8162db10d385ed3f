/** Broadcasts live statistics to a limited number of subscribers, and disconnects slow ones. */
import { WATCH_MISSES_MAX, WATCHERS_MAX } from '../defaults.js';
import type { LiveSample } from './live-sample.js';

export interface LiveWatcher {
  /**
   * Whether the subscriber has consumed the last sample. Samples are skipped until then, so at most one is buffered.
   */
  isDrained(): boolean;
  /** Receives a sample. The object is shared by all subscribers. */
  onSample(sample: LiveSample): void;
  /** Called when the node stops, or with a `notice` when the subscriber is dropped for being slow. */
  onEnd(notice?: string): void;
}

const DROPPED_NOTICE = `This watcher missed ${WATCH_MISSES_MAX} samples in a row and was dropped. Read faster, or watch again.`;
export const WATCHER_LIMIT_MESSAGE =
  'This node has reached its limit of live watchers; close one of them, or watch another node.';

export class Watchers {
  /** Consecutive missed samples per subscriber. */
  readonly #missedSampleCounts = new Map<LiveWatcher, number>();
  /** The number of subscribers dropped for being slow. */
  dropped = 0;

  get count(): number {
    return this.#missedSampleCounts.size;
  }

  /** Returns an unsubscribe function, or undefined if the subscriber limit is reached. */
  watch(watcher: LiveWatcher): (() => void) | undefined {
    if (this.count >= WATCHERS_MAX) return undefined;
    this.#missedSampleCounts.set(watcher, 0);
    return () => {
      this.#missedSampleCounts.delete(watcher);
    };
  }

  broadcast(sample: LiveSample): void {
    for (const [watcher, missed] of this.#missedSampleCounts) {
      const isDrained = watcher.isDrained();
      this.#missedSampleCounts.set(watcher, isDrained ? 0 : missed + 1);
      if (isDrained) watcher.onSample(sample);
      else if (missed + 1 === WATCH_MISSES_MAX) this.#drop(watcher);
    }
  }

  end(): void {
    for (const watcher of this.#missedSampleCounts.keys()) watcher.onEnd();
    this.#missedSampleCounts.clear();
  }

  #drop(watcher: LiveWatcher): void {
    this.#missedSampleCounts.delete(watcher);
    this.dropped += 1;
    watcher.onEnd(DROPPED_NOTICE);
  }
}
