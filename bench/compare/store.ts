/** The interface of a compared store: its server processes and its client calls. */
import type { MeasuredProcess } from '../measure.js';

export interface Store extends StoreCalls, AsyncDisposable {
  readonly servers: readonly MeasuredProcess[];
  /** Restarts the servers one at a time, which changes `servers`. */
  readonly restart?: () => Promise<void>;
}

export interface StoreCalls {
  readonly put: Write;
  /** Writes a new key that range reads must find. Needed only if `put` does not ensure that. */
  readonly putIndexed?: Write;
  /** Writes unless a write with the same `id` was applied before. */
  readonly putOnce: (key: string, value: Uint8Array, id: string) => Promise<unknown>;
  /** Overwrites two keys atomically. */
  readonly putBoth?: (first: string, second: string, value: Uint8Array) => Promise<unknown>;
  /** Creates the key `checked`. Returns a write that rejects unless that key is unchanged when it commits. */
  readonly putIfUnchanged?: (checked: string) => Promise<Write>;
  /** The cheapest read, which may be stale. */
  readonly get: Read;
  readonly getLinearizable?: Read;
  /** Returns the values of the first `limit` keys of a range, in key order. */
  readonly page?: (range: Range, limit: number) => Promise<readonly Uint8Array[]>;
  /** Counts the values of a range with the client's own iterator. A store without one is scanned with `page`. */
  readonly scan?: (range: Range) => Promise<number>;
}

export type Write = (key: string, value: Uint8Array) => Promise<unknown>;

/** The value is extracted in a separate step, so that the benchmark adds no promise to a read. */
export interface Read {
  readonly start: (key: string) => Promise<unknown>;
  readonly valueOf: (result: unknown) => Uint8Array | null | undefined;
}

export interface Range {
  readonly from: string;
  /** Exclusive. */
  readonly to: string;
}
