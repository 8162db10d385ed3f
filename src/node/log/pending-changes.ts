/**
 * What is durable in the log and not yet in the store behind it: the newest record or note of each name. It leaves in
 * slices, each small enough to be written without holding up the event loop.
 */
import type { Micros } from '../../core/register/ballot.js';
import type { Record } from '../../core/register/register.js';
import type { RecordCodec } from '../../ports/codecs.js';
import { NOTE_SPACES, type NoteChange, type NoteSpace, type StoreBatch, type StoreChange } from '../../ports/store.js';
import { RecordTable } from '../records/record-table.js';

/** About half a millisecond of encoding. */
const SLICE_CHANGES = 128;
const SLICE_BYTES = 256 * 1024;

export type Slices = Generator<StoreBatch, void>;

/** The records that changed between the beginnings of two checkpoints. They are let go together. */
interface Generation {
  readonly records: RecordTable;
  readonly removed: Set<string>;
  next: Generation | undefined;
}

export class PendingChanges {
  /** The same as the newest, unless a checkpoint is under way. */
  #oldest: Generation;
  #newest: Generation;
  readonly #notes = new Map(NOTE_SPACES.map((space) => [space, new Map<string, Uint8Array | null>()]));
  /** Keys of which a listing of the store behind would not say what it should. */
  readonly #unlisted = new Set<string>();
  readonly #expiring = new Map<string, Micros>();
  /** No value among them expires before this. */
  #earliestExpiry = Infinity;

  /** @param seed - of the hashes of keys */
  constructor(
    private readonly codec: RecordCodec,
    private readonly seed: number,
  ) {
    this.#oldest = this.#newest = this.#generation();
  }

  add({ frames = [], records, notes }: StoreBatch): void {
    for (const { changes } of frames) for (const change of changes) this.#addRecord(change);
    for (const change of records) this.#addRecord(change);
    for (const { space, name, bytes } of notes) this.#notes.get(space)!.set(name, bytes);
  }

  /** null: it was removed. undefined: the store behind has it as it is. */
  record(key: string): Record | null | undefined {
    return newestFrom(this.#oldest, key);
  }

  /**
   * Somebody begins to read the store behind, whose answer may be older than what goes there meanwhile. What is returned
   * tells the newest record of a key, as `record` does, also if that has gone there since.
   */
  readBehind(): (key: string) => Record | null | undefined {
    const oldest = this.#oldest;
    return (key) => newestFrom(oldest, key);
  }

  /** Everything that is here now, and of what changes meanwhile the newest. Each slice is written before the next is taken. */
  *all(): Slices {
    const { records, removed } = this.#newest;
    this.#newest = this.#newest.next = this.#generation();
    yield* this.#recordsOf(records.keys(), Infinity);
    yield* this.#recordsOf(removed, Infinity);
    this.#oldest = this.#newest;
    for (const space of NOTE_SPACES) yield* this.notesOf(space);
  }

  /** What a listing of keys would miss or show wrongly: not the values that merely changed. */
  unlisted(): Slices {
    return this.#recordsOf(this.#unlisted.keys(), this.#unlisted.size);
  }

  /** Values that expire at `until` or before. */
  expiringBy(until: Micros): Slices {
    const due: string[] = [];
    if (this.#earliestExpiry <= until) {
      this.#earliestExpiry = Infinity;
      for (const [key, expiresAt] of this.#expiring) {
        this.#earliestExpiry = Math.min(this.#earliestExpiry, expiresAt);
        if (expiresAt <= until) due.push(key);
      }
    }
    return this.#recordsOf(due, due.length);
  }

  *notesOf(space: NoteSpace): Slices {
    const pending = this.#notes.get(space)!;
    const changeOf = (name: string): NoteChange => ({ space, name, bytes: pending.get(name)! });
    for (const notes of inSlices(pending.keys(), pending.size, changeOf, ({ bytes }) => bytes?.length ?? 0))
      yield { records: [], notes };
  }

  /** A slice is in the store behind, synced. Notes that have changed since stay here. */
  written({ notes }: StoreBatch): void {
    for (const { space, name, bytes } of notes) {
      const pending = this.#notes.get(space)!;
      if (pending.get(name) === bytes) pending.delete(name);
    }
  }

  #generation(): Generation {
    return { records: new RecordTable(Infinity, this.codec, this.seed), removed: new Set(), next: undefined };
  }

  #addRecord({ key, record, overwrites }: StoreChange): void {
    const { records, removed } = this.#newest;
    if (record === null) {
      records.delete(key);
      removed.add(key);
    } else records.set(key, record);
    if (overwrites !== true) this.#unlisted.add(key);
    const expiresAt = record?.state?.expiresAt ?? 0;
    if (expiresAt === 0) return;
    this.#expiring.set(key, expiresAt);
    this.#earliestExpiry = Math.min(this.#earliestExpiry, expiresAt);
  }

  *#recordsOf(keys: Iterable<string>, count: number): Slices {
    const changeOf = (key: string): StoreChange | undefined => {
      this.#unlisted.delete(key);
      this.#expiring.delete(key);
      const record = this.record(key);
      return record === undefined ? undefined : { key, record };
    };
    for (const records of inSlices(keys, count, changeOf, ({ record }) => record?.state?.size ?? 0))
      yield { records, notes: [] };
  }
}

function newestFrom({ records, removed, next }: Generation, key: string): Record | null | undefined {
  const newer = next && newestFrom(next, key);
  if (newer !== undefined) return newer;
  return records.get(key)?.record ?? (removed.has(key) ? null : undefined);
}

/**
 * Slices of the first `count` names, each change as it is when its slice is made: a Map or a Set gives new names last.
 */
function* inSlices<T>(
  names: Iterable<string>,
  count: number,
  changeOf: (name: string) => T | undefined,
  bytesOf: (change: T) => number,
): Generator<T[]> {
  let slice: T[] = [];
  let bytes = 0;
  let left = count;
  for (const name of names) {
    if (left === 0) break;
    left -= 1;
    const change = changeOf(name);
    if (change === undefined) continue;
    slice.push(change);
    bytes += bytesOf(change);
    if (slice.length < SLICE_CHANGES && bytes < SLICE_BYTES) continue;
    yield slice;
    slice = [];
    bytes = 0;
  }
  if (slice.length > 0) yield slice;
}
