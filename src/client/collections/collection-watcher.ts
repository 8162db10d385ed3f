import type { DeliveredChange, WatchedChange } from '../watch/watch-options.js';
import type { Watcher } from '../watch/watcher.js';

/** Returns undefined for a change that is left out. */
type ChangeConverter<T> = (change: WatchedChange) => Promise<WatchedChange<T> | undefined>;

/** Like {@link Watcher}, with validated values and keys without the prefix. Created by `collection.watch`. */
export class CollectionWatcher<T = unknown> implements AsyncIterableIterator<WatchedChange<T>>, AsyncDisposable {
  /** See {@link Watcher.begun}. */
  readonly begun: Promise<void>;
  /** See {@link Watcher.caughtUp}. */
  readonly caughtUp: Promise<void>;
  readonly #source: Watcher;
  readonly #changes: AsyncGenerator<WatchedChange<T>, undefined, undefined>;
  /** The cursor before a change that is being validated or was invalid. The source's cursor has already passed it. */
  #lastValidatedCursor: string | undefined;

  /** Internal: use `collection.watch`. */
  constructor(source: Watcher, convert: ChangeConverter<T>) {
    this.#source = source;
    this.begun = source.begun;
    this.caughtUp = source.caughtUp;
    this.#changes = this.#run(convert);
  }

  /** See {@link Watcher.cursor}. It does not pass an invalid value. */
  get cursor(): string {
    return this.#lastValidatedCursor ?? this.#source.cursor;
  }

  next(): Promise<IteratorResult<DeliveredChange<T>, undefined>> {
    return this.#changes.next();
  }

  /** Ends the watch. */
  async return(): Promise<IteratorResult<DeliveredChange<T>, undefined>> {
    // The source ends first, because a generator queues `return` behind a pending `next`.
    await this.#source.return();
    return this.#changes.return(undefined);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  async *#run(convert: ChangeConverter<T>): AsyncGenerator<WatchedChange<T>, undefined, undefined> {
    let { cursor } = this.#source;
    for await (const change of this.#source) {
      this.#lastValidatedCursor = cursor;
      const converted = await convert(change);
      this.#lastValidatedCursor = undefined;
      ({ cursor } = change);
      if (converted !== undefined) yield converted;
    }
    return undefined;
  }
}
