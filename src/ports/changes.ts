/** Change streams, through which a node notifies watchers of changed keys. */
import type { KeyChange } from '../core/watch/change-history.js';
import type { ChangeLogPosition } from '../core/watch/gap-detection.js';
import type { KeyRange } from '../core/scan/key-range.js';

export type ChangedRange = Pick<KeyRange, 'from' | 'to'>;

export interface ChangePage extends ChangeLogPosition {
  /** The latest change of each key, and its latest one with each kind of event. Others are omitted. */
  readonly changes: readonly KeyChange[];
  /** The end position of the change log when the stream was opened. */
  readonly end: number;
}

export interface ChangeListener {
  /**
   * Receives a page. The first page arrives immediately and is empty. It carries the requested position, or the log's
   * current end if that position is no longer available.
   */
  page(page: ChangePage): void;
  /**
   * Called once when the stream ends, unless the listener closed it. `isDrained` means that the server or a proxy
   * asked for a new connection, so the stream can be reopened at once.
   */
  ended(reason: Error, isDrained?: boolean): void;
}

export interface ChangeSubscriber {
  /** The disjoint key ranges that the subscriber may see. */
  readonly ranges: readonly ChangedRange[];
  /** The position to resume from; undefined for future changes only. */
  readonly since: ChangeLogPosition | undefined;
  /** Delivers a page. Returning false applies backpressure: no more pages are sent until `resume` is called. */
  take(page: ChangePage): boolean;
  /** Ends the stream. The subscriber must open a new one to continue. */
  end(reason: string): void;
}

export interface ChangeSubscription {
  resume(): void;
  stop(): void;
}

/** The node side of a change stream. */
export interface ChangeSource {
  follow(follower: ChangeSubscriber): ChangeSubscription;
}

/** The client side of a change stream. */
export interface ChangeTransport {
  /**
   * Opens a change stream and returns a function that closes it.
   *
   * @param since - the position to resume from; undefined for future changes only
   * @param node - the preferred node if the address leads to several; another one may still answer
   */
  follow(
    address: string,
    range: ChangedRange,
    since: ChangeLogPosition | undefined,
    listener: ChangeListener,
    node?: string,
  ): () => void;
}
