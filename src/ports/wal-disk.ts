import type { Checksum } from '../core/log/entry.js';

/** One file of the write-ahead log. */
export interface Segment {
  /** Reads the whole segment, once, at startup. Syncs it first, so that a power cut cannot undo data already read. */
  read(): Uint8Array;
  /**
   * Writes the bytes and calls back asynchronously once they are synced. Only one write may be in flight. The file is
   * always extended beyond the write, so that recovery can detect truncation. A `TransientFailure` means that
   * none of the bytes was written.
   */
  write(at: number, bytes: Uint8Array, done: (error: Error | null) => void): void;
  /** Erases a segment that is no longer needed if it takes more than `bytesMax`, to return its disk space. */
  eraseIfAbove?(bytesMax: number): void;
}

/** The storage of a node's write-ahead log. */
export interface WalDisk {
  /** The existing segments, in any order. */
  readonly segments: readonly Segment[];
  /** Creates an empty segment. It may be called again after it throws a `TransientFailure`. */
  add(): Segment;
  readonly checksum: Checksum;
  close(): void;
}
