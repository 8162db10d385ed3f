import type { Checksum } from '../core/log/entry.js';

/** A file of a node's log. */
export interface Segment {
  /**
   * The whole segment, synced before it is shown: what a process saw may not be taken back by a power cut. Once, at the
   * start.
   */
  read(): Uint8Array;
  /** Makes the room that it needs, and more: a segment that ends with an entry was cut. Calls back later, once the bytes are synced; one write at a time. */
  write(at: number, bytes: Uint8Array, done: (error: Error | null) => void): void;
}

/** Where a node's log is. */
export interface LogDisk {
  /** Segments that are there, in any order. */
  readonly segments: readonly Segment[];
  /** A further one, empty. */
  add(): Segment;
  readonly checksum: Checksum;
  close(): void;
}
