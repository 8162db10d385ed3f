/** The segment files of the write-ahead log (WAL). A segment is reused once a checkpoint covers all its entries. */
import { SEGMENT_BYTES_MIN } from '../../core/storage/disk-space.js';
import { failInvariant, type OnFatal } from '../../core/invariants.js';
import { entriesIn, isTorn, isTruncated, sealEntry, contiguousEntriesAfter } from '../../core/log/entry.js';
import { TransientFailure } from '../../core/storage/transient-failure.js';
import type { WalDisk, Segment } from '../../ports/wal-disk.js';

/** Segment size. An entry may extend past it; the next entry then starts another segment. */
const SEGMENT_BYTES = 32 * 1024 * 1024;
/** How far a segment's file extends beyond its last entry. */
const PREALLOCATED_BYTES_MAX = 2 * 1024 * 1024;
/** Number of full segments that triggers a checkpoint. The same number may be filled while the checkpoint runs. */
const SEGMENTS_PER_CHECKPOINT = 2;
const SEGMENTS_MAX = SEGMENTS_PER_CHECKPOINT * 2;

interface FullSegment {
  readonly segment: Segment;
  /** Position of the segment's last entry, or 0 if the segment is empty. */
  readonly last: number;
  /** The end offset of that entry. */
  readonly bytes: number;
}

/** The WAL position up to which all changes are in the backing store. */
export interface Checkpoint {
  /** The WAL's random ID. */
  readonly id: string;
  readonly position: number;
}

/**
 * How the WAL ended at startup. A `torn` end is what a crash during an append leaves, but damage to acknowledged
 * entries can look the same. No crash leaves a `truncated` one.
 */
export type WalEnd = 'intact' | 'torn' | 'truncated';

interface WalOptions {
  readonly disk: WalDisk;
  /** Default: {@link SEGMENT_BYTES}. */
  readonly segmentBytes?: number | undefined;
  /** Stops the node for a violated invariant. Without it, the violation is only thrown. */
  readonly onFatal?: OnFatal | undefined;
}

export class WriteAheadLog {
  readonly id: string;
  readonly end: WalEnd;
  readonly #disk: WalDisk;
  readonly #segmentBytes: number;
  readonly #onFatal: OnFatal;
  readonly #fullSegments: FullSegment[];
  #freeSegments: FullSegment[] = [];
  #current: Segment;
  #writeOffset: number;
  #durablePosition: number;
  /** The last position given to an entry. It is durable before the next one is given (`wal-appends-in-sequence`). */
  #appendedPosition: number;
  /** The last checkpoint. The next one lies between it and the durable position (`checkpoint-is-within-wal`). */
  #checkpointPosition = 0;

  private constructor(options: WalOptions, id: string, held: FullSegment[], at: number, end: WalEnd) {
    const { disk, segmentBytes = SEGMENT_BYTES, onFatal = () => undefined } = options;
    this.id = id;
    this.end = end;
    this.#disk = disk;
    this.#segmentBytes = segmentBytes;
    this.#onFatal = onFatal;
    this.#fullSegments = held;
    const newest = held.pop();
    this.#current = newest?.segment ?? disk.add();
    this.#durablePosition = newest?.last ?? 0;
    this.#appendedPosition = this.#durablePosition;
    this.#writeOffset = at;
  }

  /**
   * Opens the WAL and returns it with the payloads of the entries after the checkpoint. Throws if an acknowledged entry
   * is missing.
   */
  static open(options: WalOptions, { id, position }: Checkpoint): [WriteAheadLog, Uint8Array[]] {
    const { disk, segmentBytes = SEGMENT_BYTES } = options;
    const found = disk.segments.map((segment) => {
      const bytes = segment.read();
      const entries = entriesIn(bytes, id, disk.checksum);
      const last = entries.reduce((newest, entry) => (entry.position > newest.position ? entry : newest), NO_ENTRY);
      return {
        segment,
        bytes,
        last: last.position,
        end: last.end,
        newer: entries.filter((entry) => entry.position >= position),
      };
    });
    found.sort((a, b) => a.last - b.last);
    const newer = contiguousEntriesAfter(
      found.flatMap((one) => one.newer),
      position,
    );
    const newest = found.at(-1);
    const { last = 0, end = 0 } = newest ?? {};
    // Look for a partially written entry. If the newest segment is full, the next entry could have gone to the start of
    // any other segment, so check those too. The last process may have used smaller segments, on a smaller disk.
    const mayBeFull = (other: Uint8Array): boolean =>
      end >= segmentBytes ||
      (end >= SEGMENT_BYTES_MIN && other.length > 0 && other.length <= end + PREALLOCATED_BYTES_MAX);
    const wasTorn = found.some((one) =>
      one === newest
        ? isTorn(one.bytes, end, id, last + 1, disk.checksum)
        : mayBeFull(one.bytes) && isTorn(one.bytes, 0, id, last + 1, disk.checksum),
    );
    const held = found.map(({ segment, last, end: bytes }) => ({ segment, last, bytes }));
    const wasTruncated = newest !== undefined && isTruncated(newest.bytes, end, id, last + 1);
    const ending = wasTruncated ? 'truncated' : wasTorn ? 'torn' : 'intact';
    const log = new WriteAheadLog(options, id, held, end, ending);
    log.#release(position);
    return [log, newer.map(({ payload }) => payload)];
  }

  /** Whether the WAL ended in a partial entry or a truncated file at startup. Further entries may have been lost. */
  get wasTorn(): boolean {
    return this.end !== 'intact';
  }

  /** The position up to which every entry is synced. */
  get durable(): number {
    return this.#durablePosition;
  }

  /** Whether the WAL has entries after the last checkpoint. */
  get isAhead(): boolean {
    return this.#durablePosition > this.#checkpointPosition;
  }

  /** The size of the segments that hold entries after the last checkpoint. */
  get unflushedBytes(): number {
    return this.isAhead ? this.#fullSegments.reduce((sum, { bytes }) => sum + bytes, this.#writeOffset) : 0;
  }

  get isLong(): boolean {
    return this.#fullSegments.length >= SEGMENTS_PER_CHECKPOINT;
  }

  /** False if all segments are full, so the next append must wait for {@link release}. */
  get hasCapacity(): boolean {
    return (
      this.#writeOffset < this.#segmentBytes ||
      this.#freeSegments.length > 0 ||
      this.#fullSegments.length + 1 < SEGMENTS_MAX
    );
  }

  /**
   * Appends an entry and calls `done` once it is synced. `entry` must start with space for the header. Only one append
   * may be in flight. After a {@link TransientFailure}, the WAL has no part of the entry and accepts the next append.
   */
  append(entry: Uint8Array, done: (error: Error | null) => void): void {
    const position = this.#durablePosition + 1;
    if (position !== this.#appendedPosition + 1)
      failInvariant(this.#onFatal, 'wal-appends-in-sequence', { position, appended: this.#appendedPosition });
    try {
      if (this.#writeOffset >= this.#segmentBytes) this.#switchSegment();
    } catch (error) {
      return done(error as Error);
    }
    this.#appendedPosition = position;
    sealEntry(entry, this.id, position, this.#disk.checksum);
    this.#current.write(this.#writeOffset, entry, (error) => {
      if (error instanceof TransientFailure) this.#appendedPosition = position - 1;
      if (error !== null) return done(error);
      this.#writeOffset += entry.length;
      this.#durablePosition = position;
      done(null);
    });
  }

  #switchSegment(): void {
    const next = this.#freeSegments.pop()?.segment ?? this.#disk.add();
    this.#fullSegments.push({ segment: this.#current, last: this.#durablePosition, bytes: this.#writeOffset });
    this.#current = next;
    this.#writeOffset = 0;
  }

  /** Stops the node unless a checkpoint may be taken at this position. */
  assertCheckpoint(position: number): void {
    if (position < this.#checkpointPosition || position > this.#durablePosition)
      failInvariant(this.#onFatal, 'checkpoint-is-within-wal', {
        position,
        last: this.#checkpointPosition,
        durable: this.#durablePosition,
      });
  }

  /** Frees the segments that end at or before `position`. Their changes must be synced in the backing store. */
  release(position: number): void {
    this.assertCheckpoint(position);
    this.#release(position);
    // A burst, or an earlier process with larger segments, may have left a long file. Recovery needs the entry at the
    // checkpoint.
    for (const { segment, last } of this.#freeSegments)
      if (last < position) segment.eraseIfAbove?.(1.25 * this.#segmentBytes + PREALLOCATED_BYTES_MAX);
  }

  #release(position: number): void {
    this.#checkpointPosition = position;
    while (this.#fullSegments.length > 0 && this.#fullSegments[0]!.last <= position)
      this.#freeSegments.push(this.#fullSegments.shift()!);
  }

  close(): void {
    this.#disk.close();
  }
}

const NO_ENTRY = { position: 0, end: 0 };
