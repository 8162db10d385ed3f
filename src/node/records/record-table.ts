/** An in-memory table of records by key. Small records are packed as bytes; large ones stay shared objects. */
import type { Ballot } from '../../core/register/ballot.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { SHARED_STATE_BYTES_MAX } from '../../core/register/slab-allocator.js';
import type { RecordReadMode, RecordCodec } from '../../ports/codecs.js';
import { PackedRecords } from './packed-records.js';

/** The result of a lookup. The caller may reassign its fields without affecting the table. */
export interface CachedRecord {
  record: ReplicaRecord;
  /** Number of the commit that will make `record` durable, or 0 if it is already durable. */
  commit: number;
}

/** Maximum fraction of the memory budget for records packed as bytes. Records kept as objects use the rest. */
const PACKED_SHARE = 3 / 4;
/** Measured memory overhead of a record kept as a JavaScript object in a Map, excluding its key and state. */
const OBJECT_OVERHEAD_BYTES = 1_000;
/** Maximum eviction candidates per insert. One is not enough, because sizes differ and unsynced records must stay. */
const EVICTIONS_MAX = 16;

export class RecordTable {
  /**
   * Number of the latest commit that is on disk. Records of later commits exist only in this table, so they are never
   * evicted.
   */
  durable = 0;
  readonly #packed: PackedRecords;
  /** Records kept as objects instead of packed bytes, least recently used first. */
  readonly #objects = new Map<string, CachedRecord>();
  #objectBytes = 0;

  /** `bytesMax` is an approximate memory budget. Infinity disables eviction. */
  constructor(
    private readonly bytesMax: number,
    codec: RecordCodec,
    seed: number,
  ) {
    this.#packed = new PackedRecords(bytesMax * PACKED_SHARE, codec, seed | 0, (offset) => {
      if (!this.#isEvictable(this.#packed.commitAt(offset)))
        this.#storeAsObject(this.#packed.keyAt(offset), this.#entryAt(offset, 'full'));
    });
  }

  get bytes(): number {
    return this.#objectBytes + this.#packed.bytes;
  }

  get(key: string, reading: RecordReadMode = 'full'): CachedRecord | undefined {
    const offset = this.#packed.offsetOf(key);
    if (offset >= 0) return this.#entryAt(offset, reading);
    const entry = this.#removeObject(key);
    if (entry === undefined) return undefined;
    this.#storeAsObject(key, entry);
    return this.#entryOf(entry.record, entry.commit);
  }

  /** Returns the accepted ballot without decoding the record, or undefined unless the record is packed and durable. */
  durablyAccepted(key: string): Ballot | undefined {
    const offset = this.#packed.offsetOf(key);
    return offset < 0 || this.#packed.commitAt(offset) > this.durable ? undefined : this.#packed.acceptedAt(offset);
  }

  set(key: string, record: ReplicaRecord, commit = 0): void {
    this.#removeObject(key);
    if (!this.#pack(key, record, commit)) {
      this.#packed.delete(key);
      this.#storeAsObject(key, { record, commit });
    }
    if (this.#objects.size > 1 && this.bytes > this.bytesMax) this.#evict(key);
  }

  delete(key: string): void {
    this.#removeObject(key);
    this.#packed.delete(key);
  }

  /** Yields all keys. Do not call `set` or `delete` during the iteration. */
  *keys(): Generator<string> {
    yield* this.#packed.keys();
    // Iterate over a copy, because `get` reorders the map.
    yield* Array.from(this.#objects.keys());
  }

  #entryAt(offset: number, reading: RecordReadMode): CachedRecord {
    return this.#entryOf(this.#packed.recordAt(offset, reading), this.#packed.commitAt(offset));
  }

  #entryOf(record: ReplicaRecord, commit: number): CachedRecord {
    return { record, commit: commit > this.durable ? commit : 0 };
  }

  #isEvictable(commit: number): boolean {
    return commit <= this.durable;
  }

  #pack(key: string, record: ReplicaRecord, commit: number): boolean {
    if ((record.state?.size ?? 0) > SHARED_STATE_BYTES_MAX) return false;
    try {
      return this.#packed.put(key, record, commit);
    } catch {
      // If the record cannot be encoded, keep it as an object. The error then surfaces at the disk write, instead of
      // leaving a batch of writes half applied.
      return false;
    }
  }

  #storeAsObject(key: string, entry: CachedRecord): void {
    this.#objects.set(key, entry);
    this.#objectBytes += sizeOf(key, entry);
  }

  #removeObject(key: string): CachedRecord | undefined {
    const entry = this.#objects.size === 0 ? undefined : this.#objects.get(key);
    if (entry === undefined) return undefined;
    this.#objects.delete(key);
    this.#objectBytes -= sizeOf(key, entry);
    return entry;
  }

  #evict(newest: string): void {
    let left = EVICTIONS_MAX;
    for (const [key, entry] of this.#objects) {
      if (left === 0 || key === newest || this.bytes <= this.bytesMax) return;
      left -= 1;
      this.#removeObject(key);
      if (!this.#isEvictable(entry.commit)) this.#storeAsObject(key, entry);
    }
  }
}

function sizeOf(key: string, { record }: CachedRecord): number {
  return key.length * 2 + (record.state?.size ?? 0) + OBJECT_OVERHEAD_BYTES;
}
