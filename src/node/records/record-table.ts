/** Records by their keys: small ones packed, large ones as the objects that they came as, which all readers share. */
import type { Ballot } from '../../core/register/ballot.js';
import type { Record } from '../../core/register/register.js';
import { SHARED_STATE_BYTES_MAX } from '../../core/register/small-bytes.js';
import type { Reading, RecordCodec } from '../../ports/codecs.js';
import { PackedRecords } from './packed-records.js';

/** What the table held of a key when it was asked; it is the caller's own. */
export interface CachedRecord {
  record: Record;
  /** The commit that makes `record` durable; 0: it is. */
  commit: number;
}

/** Of the memory there is; objects have whatever is left. */
const PACKED_SHARE = 3 / 4;
/** What a record takes as objects beside its key and state, with its place in the map. As measured. */
const OBJECTS_BYTES = 1_000;
/** Objects that make room for one record: more than one, since they differ in size, and some have to stay. */
const LEAVING_MAX = 16;

export class RecordTable {
  /** Every commit up to this one is durable. Records of later ones exist nowhere else, so they stay whatever comes. */
  durable = 0;
  readonly #packed: PackedRecords;
  /** In the order of their last use. */
  readonly #objects = new Map<string, CachedRecord>();
  #objectBytes = 0;

  /** `bytesMax`: an estimate over all of it; Infinity: nothing ever leaves. */
  constructor(
    private readonly bytesMax: number,
    codec: RecordCodec,
    seed: number,
  ) {
    this.#packed = new PackedRecords(bytesMax * PACKED_SHARE, codec, seed | 0, (place) => {
      if (!this.#mayLeave(this.#packed.commitAt(place)))
        this.#keep(this.#packed.keyAt(place), this.#entryAt(place, 'whole'));
    });
  }

  get bytes(): number {
    return this.#objectBytes + this.#packed.bytes;
  }

  get(key: string, reading: Reading = 'whole'): CachedRecord | undefined {
    const place = this.#packed.placeOf(key);
    if (place >= 0) return this.#entryAt(place, reading);
    const entry = this.#take(key);
    if (entry === undefined) return undefined;
    this.#keep(key, entry);
    return this.#entryOf(entry.record, entry.commit);
  }

  /** The accepted ballot, where the record is packed and durable: it is not unpacked for that. */
  durablyAccepted(key: string): Ballot | undefined {
    const place = this.#packed.placeOf(key);
    return place < 0 || this.#packed.commitAt(place) > this.durable ? undefined : this.#packed.acceptedAt(place);
  }

  set(key: string, record: Record, commit = 0): void {
    this.#take(key);
    if (!this.#pack(key, record, commit)) {
      this.#packed.delete(key);
      this.#keep(key, { record, commit });
    }
    if (this.#objects.size > 1 && this.bytes > this.bytesMax) this.#makeRoom(key);
  }

  delete(key: string): void {
    this.#take(key);
    this.#packed.delete(key);
  }

  /** Nothing may be set or deleted meanwhile. */
  *keys(): Generator<string> {
    yield* this.#packed.keys();
    // A copy, since whoever gets one changes their order.
    yield* Array.from(this.#objects.keys());
  }

  #entryAt(place: number, reading: Reading): CachedRecord {
    return this.#entryOf(this.#packed.recordAt(place, reading), this.#packed.commitAt(place));
  }

  #entryOf(record: Record, commit: number): CachedRecord {
    return { record, commit: commit > this.durable ? commit : 0 };
  }

  #mayLeave(commit: number): boolean {
    return commit <= this.durable;
  }

  #pack(key: string, record: Record, commit: number): boolean {
    if ((record.state?.size ?? 0) > SHARED_STATE_BYTES_MAX) return false;
    try {
      return this.#packed.put(key, record, commit);
    } catch {
      // A record that cannot be is refused where it is written to disk, not in the middle of its frame.
      return false;
    }
  }

  #keep(key: string, entry: CachedRecord): void {
    this.#objects.set(key, entry);
    this.#objectBytes += sizeOf(key, entry);
  }

  #take(key: string): CachedRecord | undefined {
    const entry = this.#objects.size === 0 ? undefined : this.#objects.get(key);
    if (entry === undefined) return undefined;
    this.#objects.delete(key);
    this.#objectBytes -= sizeOf(key, entry);
    return entry;
  }

  #makeRoom(newest: string): void {
    let left = LEAVING_MAX;
    for (const [key, entry] of this.#objects) {
      if (left === 0 || key === newest || this.bytes <= this.bytesMax) return;
      left -= 1;
      this.#take(key);
      if (!this.#mayLeave(entry.commit)) this.#keep(key, entry);
    }
  }
}

function sizeOf(key: string, { record }: CachedRecord): number {
  return key.length * 2 + (record.state?.size ?? 0) + OBJECTS_BYTES;
}
