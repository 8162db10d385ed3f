/** Which keys change, as a node tells it to whoever follows its log. */
import type { KeyChange } from '../core/watch/change-history.js';
import type { LogPlace } from '../core/watch/coverage.js';
import type { KeyRange } from '../core/scan/key-range.js';

export type ChangedRange = Pick<KeyRange, 'from' | 'to'>;

export interface ChangePage extends LogPlace {
  /** The newest change of each key; those that lie between two pages are left out where a later one is told. */
  readonly changes: readonly KeyChange[];
  /** How far the log reached when the node was asked. */
  readonly end: number;
}

export interface ChangeListener {
  /**
   * The first page comes at once, and without changes: its place is the one that was asked for, or, where the log does not
   * reach back to that, the present end.
   */
  page(page: ChangePage): void;
  /** Called once, unless the listener ended it. */
  ended(reason: Error): void;
}

export interface Follower {
  /** The parts of the key space that it may hear of, none of which touch. */
  readonly ranges: readonly ChangedRange[];
  /** The place from which on it wants to hear; undefined: from now on. */
  readonly since: LogPlace | undefined;
  /** False: it takes no more before `resume` is called. */
  take(page: ChangePage): boolean;
  /** Nothing follows: it has to ask anew. */
  end(reason: string): void;
}

export interface Following {
  resume(): void;
  stop(): void;
}

/** What a node takes in. */
export interface ChangeSource {
  follow(follower: Follower): Following;
}

/** A way to the logs of nodes. */
export interface ChangeTransport {
  /**
   * Opens a change stream and returns a function that closes it.
   *
   * @param since - where to resume; undefined: from now on
   * @param node - the node that is wanted, if the address leads to several. Another one may still answer.
   */
  follow(
    address: string,
    range: ChangedRange,
    since: LogPlace | undefined,
    listener: ChangeListener,
    node?: string,
  ): () => void;
}
