/** What changes in the cluster, for all connections of one user: asked for once, while somebody wants to know. */
import type { Client } from '../../../client/client.js';
import type { KeyListener } from '../../../client/watch/key-listener.js';

interface Following {
  /** Resolves once every change is heard. */
  readonly begun: Promise<void>;
  readonly stop: () => void;
}

export class KeyNews {
  readonly #listeners = new Set<KeyListener>();
  #following: Following | undefined;

  constructor(private readonly store: Pick<Client, 'followKeys'>) {}

  /** Resolves once every change is heard from the nodes; `missed` is called after gaps alone. */
  get begun(): Promise<void> {
    return this.#following?.begun ?? Promise.resolve();
  }

  /** Returns what ends it. */
  listen(listener: KeyListener): () => void {
    this.#following ??= this.#follow();
    this.#listeners.add(listener);
    return () => {
      if (!this.#listeners.delete(listener) || this.#listeners.size > 0) return;
      this.#following?.stop();
      this.#following = undefined;
    };
  }

  #follow(): Following {
    let begin: (() => void) | undefined;
    let fail: (reason: Error) => void;
    const begun = new Promise<void>((resolve, reject) => {
      begin = resolve;
      fail = reject;
    });
    begun.catch(() => undefined);
    const stop = this.store.followKeys({
      changed: (changes) => {
        for (const one of this.#listeners) one.changed(changes);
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
