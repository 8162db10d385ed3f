/**
 * Garbage collection of value files. An entry is live while its key's pointer names it. The collector moves a file's
 * live entries through the store's write queue, unlists the file, and only then deletes it, so a crash at any step
 * leaves every pointer valid. A file stays for as long as it has a live entry that is damaged, which may be the last
 * copy.
 */
import { isUnreadable } from './disk-errors.js';
import { formatEntry, RECORD_PREFIX } from './level-database.js';
import { readValues } from './level-verified-reads.js';
import type { LevelChange } from './level-writer.js';
import {
  intactRecord,
  rewritePointers,
  WRITE_BATCH_BYTES,
  WRITE_BATCH_ENTRIES,
  type PointerScanDeps,
} from './pointer-scan.js';
import { readAhead } from './read-ahead.js';
import { unconvertibleRecord } from './store-failures.js';
import { ENTRY_HEAD_BYTES, entryAt, keyEndOf, keyOfEntry, recordOfEntry } from './value-entry.js';
import { valueFileListKey, verifiedContent, type ValueFile, type ValueFiles } from './value-files.js';
import { movedPointer, decodePointer, type ValuePointer } from './value-pointer.js';

/** The active value file is garbage collected only once it has reached this fraction of the full file size. */
const ACTIVE_SHARE_MIN = 1 / 8;
/** A search for garbage is due when appends since the last one reach this share of all files, or one full file. */
const GROWTH_SHARE = 1 / 8;
/** One sample in this many is read first. If those are all live, the file is kept. */
const FIRST_SAMPLES_STRIDE = 4;

interface ValueFileGcDeps extends PointerScanDeps {
  readonly values: ValueFiles;
  /** Resolves once the reads that are now in flight have ended. */
  readonly readsEnded: () => Promise<unknown>;
}

interface KeyAndOffset {
  readonly key: string;
  readonly offset: number;
}

/** Returns what LevelDB should hold in place of a pointer to this entry. */
type RelocateEntry = (key: string, entry: Buffer, pointer: ValuePointer) => Uint8Array;

/** Rejects if a write of this size would not fit on the disk. */
type RequireSpace = (bytes: number) => Promise<void>;

export class ValueFileGc {
  #bytesAtLastSearch = 0;
  /** For each file that could not be emptied, a live entry that is damaged. */
  readonly #damagedEntryByFile = new Map<number, KeyAndOffset>();

  constructor(private readonly deps: ValueFileGcDeps) {}

  /** Whether enough was appended that overwrites may have left much garbage. */
  get isDue(): boolean {
    const { appendedBytes, files, fileBytes } = this.deps.values;
    const total = [...files.values()].reduce((sum, { bytes }) => sum + bytes, 0);
    return appendedBytes - this.#bytesAtLastSearch >= Math.max(fileBytes, GROWTH_SHARE * total);
  }

  /** Yields each file of which about `garbageShareMin` or more is garbage. */
  async *search(
    signal: AbortSignal,
    garbageShareMin = () => 1 / 2,
  ): AsyncGenerator<{ readonly id: number; readonly liveBytes: number }> {
    const { values } = this.deps;
    // Take the list in the write queue, where every appended entry has its pointer.
    let files: readonly ValueFile[] = [];
    if (values.files.size > 0) await this.#runInWriteQueue(() => (files = [...values.files.values()]));
    this.#bytesAtLastSearch = values.appendedBytes;
    for (const { id, bytes, samples } of files) {
      signal.throwIfAborted();
      if (values.isActive(id) && bytes < ACTIVE_SHARE_MIN * values.fileBytes) continue;
      const damaged = this.#damagedEntryByFile.get(id);
      if (damaged !== undefined && (await this.#findLiveEntries(id, [damaged])).size > 0) continue;
      const first = samples.filter((_, index) => index % FIRST_SAMPLES_STRIDE === 0);
      if (bytes >= values.fileBytes && (await this.#liveShare(id, first)) === 1) continue;
      const share = await this.#liveShare(id, samples);
      if (1 - share >= garbageShareMin()) yield { id, liveBytes: share * bytes };
    }
  }

  /** Moves a file's live entries to the newest file, and returns the number of bytes freed. */
  collect(id: number, requireSpace?: RequireSpace): Promise<number> {
    const { values } = this.deps;
    const move: RelocateEntry = (key, entry, pointer) =>
      movedPointer(key, pointer, values.copy(entry, pointer.recordBytes));
    return this.#emptyAndDeleteFile(id, move, requireSpace);
  }

  /** Moves every record back into LevelDB, so that releases before 0.3.0 can open the store. It must have format 4. */
  async removeFiles(onProgress?: (done: number, total: number) => void): Promise<void> {
    const ids = [...this.deps.values.files.keys()];
    for (const [done, id] of ids.entries()) {
      await this.#emptyAndDeleteFile(id, recordOfEntry);
      if (this.#damagedEntryByFile.has(id)) throw unconvertibleRecord(this.#damagedEntryByFile.get(id)!.key);
      onProgress?.(done + 1, ids.length);
    }
    await this.deps.write(() => [formatEntry('plain')]);
  }

  async #emptyAndDeleteFile(id: number, move: RelocateEntry, requireSpace?: RequireSpace): Promise<number> {
    const { values, write, readsEnded } = this.deps;
    await this.#runInWriteQueue(() => values.seal(id));
    const file = values.files.get(id);
    if (file === undefined) return 0;
    let freed = file.bytes;
    const counted: RelocateEntry = (key, entry, pointer) => {
      freed -= pointer.length;
      return move(key, entry, pointer);
    };
    this.#damagedEntryByFile.delete(id);
    const content = verifiedContent(file, await contentOf(values.pathOf(id)));
    if (content === undefined) await this.#moveByPointers(file, counted, requireSpace);
    else await this.#moveByEntries(id, content, counted, requireSpace);
    if (this.#damagedEntryByFile.has(id)) return 0;
    await write(() => [{ key: valueFileListKey(id), value: null }]);
    await readsEnded();
    await values.delete(id);
    return freed;
  }

  async #moveByEntries(id: number, content: Buffer, move: RelocateEntry, requireSpace?: RequireSpace): Promise<void> {
    const moved = function* (live: ReadonlyMap<KeyAndOffset, ValuePointer>): Generator<LevelChange> {
      for (const [{ key, offset }, pointer] of live)
        yield { key: RECORD_PREFIX + key, value: move(key, entryAt(content, offset), pointer) };
    };
    // A dead entry stays dead. A live one is checked again in the queue, because a write may replace it meanwhile.
    for await (const live of this.#liveEntryBatches(id, content)) {
      await requireSpace?.(live.reduce((sum, { offset }) => sum + entryAt(content, offset).length, 0));
      await this.deps.write(async () => moved(await this.#findLiveEntries(id, live)));
    }
  }

  /**
   * Moves the live entries out of a damaged value file. The file cannot be parsed reliably, so they are found by
   * scanning LevelDB's pointers.
   */
  #moveByPointers({ id, bytes }: ValueFile, move: RelocateEntry, requireSpace?: RequireSpace): Promise<void> {
    const write: ValueFileGcDeps['write'] = async (make) => {
      await requireSpace?.(Math.min(bytes, WRITE_BATCH_BYTES));
      await this.deps.write(make);
    };
    return rewritePointers(
      { ...this.deps, write },
      ({ file }) => file === id,
      (found) => {
        const { key, entry, pointer } = found;
        if (intactRecord(found) !== undefined) return move(key, entry!, pointer);
        this.#damagedEntryByFile.set(id, { key, offset: pointer.offset });
        return undefined;
      },
    );
  }

  /**
   * Yields a file's live entries in batches that each fill one write. Dead entries are filtered out before the write
   * queue, or a busy store would append faster than garbage is freed.
   */
  async *#liveEntryBatches(id: number, content: Buffer): AsyncGenerator<KeyAndOffset[]> {
    const step: KeyAndOffset[] = [];
    let bytes = 0;
    for (const entries of entryBatchesOf(content)) {
      for (const [entry, { length }] of await this.#findLiveEntries(id, entries)) {
        step.push(entry);
        bytes += length;
        if (step.length < WRITE_BATCH_ENTRIES && bytes < WRITE_BATCH_BYTES) continue;
        yield step.splice(0);
        bytes = 0;
      }
    }
    if (step.length > 0) yield step;
  }

  #runInWriteQueue(run: () => unknown): Promise<void> {
    return this.deps.write(() => {
      run();
      return [];
    });
  }

  async #liveShare(id: number, offsets: readonly number[]): Promise<number> {
    const entries: KeyAndOffset[] = [];
    for (const offset of offsets) {
      const start = async (length: number): Promise<Buffer | undefined> =>
        (await this.deps.reader.read([{ file: id, offset, length, recordBytes: 0 }]))[0];
      const head = await start(ENTRY_HEAD_BYTES);
      const entry = head && (await start(keyEndOf(head)));
      if (entry !== undefined) entries.push({ offset, key: keyOfEntry(entry) });
    }
    return (await this.#findLiveEntries(id, entries)).size / offsets.length;
  }

  async #findLiveEntries(id: number, entries: readonly KeyAndOffset[]): Promise<Map<KeyAndOffset, ValuePointer>> {
    const stored = await readValues(
      this.deps.database,
      entries.map(({ key }) => RECORD_PREFIX + key),
    );
    const live = new Map<KeyAndOffset, ValuePointer>();
    for (const [index, entry] of entries.entries()) {
      const pointer = decodePointer(entry.key, stored[index]);
      if (pointer?.file === id && pointer.offset === entry.offset) live.set(entry, pointer);
    }
    return live;
  }
}

/** Returns undefined if the file is missing or has an unreadable sector. */
async function contentOf(path: string): Promise<Buffer | undefined> {
  try {
    for await (const content of readAhead([path])) return content;
  } catch (error) {
    if (!isUnreadable(error)) throw error;
  }
  return undefined;
}

function* entryBatchesOf(content: Buffer): Generator<KeyAndOffset[]> {
  for (let offset = 0; offset < content.length;) {
    const entries: KeyAndOffset[] = [];
    const end = Math.min(content.length, offset + WRITE_BATCH_BYTES);
    while (offset < end && entries.length < WRITE_BATCH_ENTRIES) {
      const entry = entryAt(content, offset);
      entries.push({ key: keyOfEntry(entry), offset });
      offset += entry.length;
    }
    yield entries;
  }
}
