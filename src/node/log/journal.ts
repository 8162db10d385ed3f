/**
 * Persists state that is derived from the records, as a snapshot followed by deltas. A checkpoint appends the new
 * deltas. A new snapshot is due only once the deltas outweigh the last one, so the cost follows the amount of change.
 *
 * The bytes are stored in numbered chunks, which count only once a checkpoint entry refers to them. A checkpoint
 * entry without that reference marks the chunks as stale.
 */
import { hashText } from '../../core/util/hash.js';
import type { Checksum } from '../../core/log/entry.js';
import { PayloadReader } from '../../core/log/payload.js';
import { writeUint32 } from '../../core/register/packed-numbers.js';
import type { Done, MetadataChange, Store } from '../../ports/store.js';

const CHUNK_BYTES = 256 * 1024;
const CHUNKS_PER_READ = 256;
/** The weight of a delta beyond its bytes, which limits the number of tiny deltas and chunks. */
const DELTA_OVERHEAD_BYTES = 128;
const DELTA_BYTES_MIN = 4_096;
const LENGTH_BYTES = 4;

/** Identifies the chunks numbered from `first` to just before `end`. */
export interface JournalExtent {
  readonly first: number;
  readonly end: number;
  readonly checksum: number;
}

/** A journal's part of one checkpoint. */
export interface JournalUpdate {
  /** Must be written before the checkpoint entry. */
  readonly chunks: readonly MetadataChange[];
  readonly extent: JournalExtent | undefined;
  /** Must not be written before the checkpoint entry, because the previous checkpoint needs these chunks. */
  readonly deletions: readonly MetadataChange[];
}

export class Journal {
  /** The stored chunks that `#unsaved` continues. Undefined while there is no valid snapshot. */
  #extent: JournalExtent | undefined;
  #unsaved: Uint8Array[] = [];
  #nextChunk = 0;
  /** The names of the stored chunks inside and outside `#extent`. */
  #liveChunkNames: string[] = [];
  readonly #obsoleteChunkNames = new Set<string>();
  /** The bytes of deltas that may still be added before a snapshot is due. */
  #deltaBudgetBytes = 0;

  /** `prefix` must sort after "checkpoint", because recovery takes the first `log` entry as the checkpoint. */
  constructor(
    private readonly prefix: string,
    private readonly checksum: Checksum,
  ) {}

  get needsSnapshot(): boolean {
    return this.#extent === undefined || this.#deltaBudgetBytes < 0;
  }

  get hasUnsaved(): boolean {
    return this.#unsaved.length > 0;
  }

  /** Reads the snapshot and its deltas. Passes undefined if a chunk is missing or damaged. */
  load(store: Store, extent: JournalExtent | undefined, done: Done<Uint8Array[] | undefined>): void {
    const found = new Map<string, Uint8Array>();
    const read = (after: string): void =>
      store.metadata('log', this.prefix, after, CHUNKS_PER_READ, (error, metadata) => {
        if (error !== null) return done(error, undefined);
        for (const { name, bytes } of metadata) found.set(name, bytes);
        if (metadata.length === CHUNKS_PER_READ) return read(metadata.at(-1)!.name);
        for (const name of found.keys()) this.#obsoleteChunkNames.add(name);
        done(null, extent && this.#restore(found, extent));
      });
    read('');
  }

  /** Starts again from a snapshot. */
  replace(snapshot: Uint8Array): void {
    this.invalidate();
    this.#extent = { first: this.#nextChunk, end: this.#nextChunk, checksum: 0 };
    this.#unsaved = [snapshot];
    this.#deltaBudgetBytes = DELTA_BYTES_MIN + snapshot.length;
  }

  append(delta: Uint8Array): void {
    if (this.#extent === undefined) return;
    this.#unsaved.push(delta);
    this.#deltaBudgetBytes -= delta.length + DELTA_OVERHEAD_BYTES;
  }

  /** Discards the contents, and ignores deltas until the next snapshot. */
  invalidate(): void {
    for (const name of this.#liveChunkNames.splice(0)) this.#obsoleteChunkNames.add(name);
    this.#extent = undefined;
    this.#unsaved = [];
  }

  /** Returns the changes that save the current contents. They must be written before the next call. */
  takeUpdate(): JournalUpdate {
    const chunks: MetadataChange[] = [];
    const unsaved = concat(this.#unsaved.splice(0), LENGTH_BYTES);
    for (let at = 0; at < unsaved.length; at += CHUNK_BYTES) {
      const { first, end, checksum } = this.#extent!;
      const [name, bytes] = [this.#nameOf(end), unsaved.subarray(at, at + CHUNK_BYTES)];
      chunks.push({ space: 'log', name, bytes });
      this.#liveChunkNames.push(name);
      this.#obsoleteChunkNames.delete(name);
      this.#nextChunk = end + 1;
      this.#extent = { first, end: end + 1, checksum: this.#extendChecksum(checksum, bytes) };
    }
    const deletions = Array.from(this.#obsoleteChunkNames, (name): MetadataChange => ({
      space: 'log',
      name,
      bytes: null,
    }));
    this.#obsoleteChunkNames.clear();
    return { chunks, extent: this.#extent, deletions };
  }

  #restore(found: ReadonlyMap<string, Uint8Array>, extent: JournalExtent): Uint8Array[] | undefined {
    const [first, end] = [this.#nameOf(extent.first), this.#nameOf(extent.end)];
    const names = [...found.keys()].filter((name) => name >= first && name < end);
    const chunks = names.map((name) => found.get(name)!);
    const checksum = chunks.reduce((sum, chunk) => this.#extendChecksum(sum, chunk), 0);
    if (chunks.length === 0 || checksum !== extent.checksum) return undefined;
    const parts: Uint8Array[] = [];
    for (const reader = new PayloadReader(concat(chunks, 0)); reader.hasMore;) parts.push(reader.blob()!);
    for (const name of names) this.#obsoleteChunkNames.delete(name);
    this.#liveChunkNames = names;
    this.#extent = extent;
    this.#nextChunk = extent.end;
    this.#deltaBudgetBytes = DELTA_BYTES_MIN + parts[0]!.length;
    for (const delta of parts.slice(1)) this.#deltaBudgetBytes -= delta.length + DELTA_OVERHEAD_BYTES;
    return parts;
  }

  #extendChecksum(previous: number, chunk: Uint8Array): number {
    return hashText(String(this.checksum(chunk)), previous);
  }

  #nameOf(chunk: number): string {
    return this.prefix + String(chunk).padStart(12, '0');
  }
}

/** Joins the parts, each preceded by its length unless `lengthBytes` is 0. */
function concat(parts: readonly Uint8Array[], lengthBytes: 0 | typeof LENGTH_BYTES): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + lengthBytes + length, 0));
  let at = 0;
  for (const part of parts) {
    if (lengthBytes > 0) writeUint32(bytes, at, part.length);
    bytes.set(part, at + lengthBytes);
    at += lengthBytes + part.length;
  }
  return bytes;
}
