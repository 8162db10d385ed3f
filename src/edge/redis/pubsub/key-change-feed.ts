/** Feed of key changes, shared by all connections of one user. It is open only while it has listeners. */
import type { Client } from '../../../client/client.js';
import type { KeyListener } from '../../../client/watch/key-listener.js';
import type { EventFilter } from './event-filter.js';
import { Publisher } from './publisher.js';
import { TrackingTable } from './tracking.js';

/** A connection that uses the feed. It receives changes through `publisher` or `tracking`. */
type FeedListener = Omit<KeyListener, 'changed'>;

interface FeedSubscription {
  /** Resolves once the feed is active. */
  readonly begun: Promise<void>;
  readonly stop: () => void;
}

export class KeyChangeFeed {
  readonly publisher: Publisher;
  readonly tracking = new TrackingTable();
  readonly #listeners = new Set<FeedListener>();
  #subscription: FeedSubscription | undefined;

  constructor(
    private readonly store: Pick<Client, 'subscribeToKeys'>,
    filter: EventFilter,
  ) {
    this.publisher = new Publisher(filter);
  }

  /**
   * Resolves once the subscription to key changes is active on the nodes. From then on, a listener's `missed` callback
   * means that changes may have been lost.
   */
  get begun(): Promise<void> {
    return this.#subscription?.begun ?? Promise.resolve();
  }

  /** Adds a listener and returns a function that removes it. */
  listen(listener: FeedListener): () => void {
    this.#subscription ??= this.#subscribe();
    this.#listeners.add(listener);
    return () => {
      if (!this.#listeners.delete(listener) || this.#listeners.size > 0) return;
      this.#subscription?.stop();
      this.#subscription = undefined;
    };
  }

  #subscribe(): FeedSubscription {
    let begin: (() => void) | undefined;
    let fail: (reason: Error) => void;
    const begun = new Promise<void>((resolve, reject) => {
      begin = resolve;
      fail = reject;
    });
    begun.catch(() => undefined);
    const stop = this.store.subscribeToKeys({
      changed: (changes) => {
        this.tracking.changed(changes);
        this.publisher.changed(changes);
      },
      missed: () => {
        if (begin === undefined) for (const one of this.#listeners) one.missed();
        begin?.();
        begin = undefined;
      },
      failed: (reason) => {
        fail(reason);
        for (const one of this.#listeners) one.failed?.(reason);
      },
    });
    return { begun, stop };
  }
}
