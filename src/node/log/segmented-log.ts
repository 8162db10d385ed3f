/** The files of a log, written one entry at a time and used again once the store behind has what is in them. */
import { entriesIn, isTorn, sealEntry, unbroken } from '../../core/log/entry.js';
import type { LogDisk, Segment } from '../../ports/log-disk.js';

/** Length of a segment: after an entry that reaches beyond it, the next one begins another segment. */
export const SEGMENT_BYTES = 32 * 1024 * 1024;
/** So many full segments ask for a checkpoint, and as many may be filled while that lasts. */
const FULL_SEGMENTS = 2;
const SEGMENTS_MAX = FULL_SEGMENTS * 2;

interface FullSegment {
  readonly segment: Segment;
  /** The position of its last entry; 0 where it has none. */
  readonly last: number;
}

/** The place in the log up to which the store behind has what it says. */
export interface Checkpoint {
  /** The random identity of the log. */
  readonly id: string;
  readonly position: number;
}

export class SegmentedLog {
  readonly id: string;
  /** The log ends in an entry that is not whole, or where its file was cut: it may have lost more than that. */
  readonly wasTorn: boolean;
  readonly #disk: LogDisk;
  readonly #segmentBytes: number;
  readonly #full: FullSegment[];
  #free: Segment[] = [];
  #current: Segment;
  #at: number;
  #durable: number;
  #released = 0;

  private constructor(
    disk: LogDisk,
    id: string,
    segmentBytes: number,
    held: FullSegment[],
    at: number,
    wasTorn: boolean,
  ) {
    this.id = id;
    this.wasTorn = wasTorn;
    this.#disk = disk;
    this.#segmentBytes = segmentBytes;
    this.#full = held;
    const newest = held.pop();
    this.#current = newest?.segment ?? disk.add();
    this.#durable = newest?.last ?? 0;
    this.#at = at;
  }

  /**
   * The log, and what its entries after the checkpoint say. Throws where the disk has lost one that was acknowledged.
   */
  static open(disk: LogDisk, { id, position }: Checkpoint, segmentBytes = SEGMENT_BYTES): [SegmentedLog, Uint8Array[]] {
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
    const newer = unbroken(
      found.flatMap((one) => one.newer),
      position,
    );
    const newest = found.at(-1);
    const { last = 0, end = 0 } = newest ?? {};
    // After a full segment, the next entry begins any other one.
    const wasTorn = found.some((one) =>
      one === newest
        ? isTorn(one.bytes, end, id, last + 1, disk.checksum)
        : end >= segmentBytes && isTorn(one.bytes, 0, id, last + 1, disk.checksum),
    );
    const held = found.map(({ segment, last }) => ({ segment, last }));
    const log = new SegmentedLog(disk, id, segmentBytes, held, end, wasTorn);
    log.release(position);
    return [log, newer.map(({ payload }) => payload)];
  }

  /** The position up to which every entry is synced. */
  get durable(): number {
    return this.#durable;
  }

  /** Whether a start would have something to replay. */
  get isAhead(): boolean {
    return this.#durable > this.#released;
  }

  get isLong(): boolean {
    return this.#full.length >= FULL_SEGMENTS;
  }

  /** False: the next entry has to wait for {@link release}. */
  get hasRoom(): boolean {
    return this.#at < this.#segmentBytes || this.#free.length > 0 || this.#full.length + 1 < SEGMENTS_MAX;
  }

  /** `entry`: with room for its head. One at a time; calls back once it is synced. */
  append(entry: Uint8Array, done: (error: Error | null) => void): void {
    if (this.#at >= this.#segmentBytes) {
      this.#full.push({ segment: this.#current, last: this.#durable });
      this.#current = this.#free.pop() ?? this.#disk.add();
      this.#at = 0;
    }
    const position = this.#durable + 1;
    sealEntry(entry, this.id, position, this.#disk.checksum);
    this.#current.write(this.#at, entry, (error) => {
      if (error !== null) return done(error);
      this.#at += entry.length;
      this.#durable = position;
      done(null);
    });
  }

  /** The store behind has everything up to this position, synced. */
  release(position: number): void {
    this.#released = position;
    while (this.#full.length > 0 && this.#full[0]!.last <= position) this.#free.push(this.#full.shift()!.segment);
  }

  close(): void {
    this.#disk.close();
  }
}

const NO_ENTRY = { position: 0, end: 0 };
