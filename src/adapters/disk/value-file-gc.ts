/**
 * Garbage collection of value files. An entry is live while its key's pointer names it. The collector moves a file's
 * live entries through the store's write queue, unlists the file, and only then deletes it, so a crash at any step
 * leaves every pointer valid. A file stays for as long as it has a live entry that is damaged, which may be the last
 * copy.
 */
import { isDamaged } from '../../core/register/damaged-record.js';
import { isUnreadable } from './disk-errors.js';
import { RECORD_PREFIX, type LevelDatabase } from './level-database.js';
import { readValues } from './level-verified-reads.js';
import type { LevelChange, MakeChanges } from './level-writer.js';
import { pointerBatches, WRITE_BATCH_BYTES, WRITE_BATCH_ENTRIES } from './pointer-scan.js';
import { readAhead } from './read-ahead.js';
import { decodeRecord } from './record-codec.js';
import { ENTRY_HEAD_BYTES, entryAt, keyEndOf, keyOfEntry } from './value-entry.js';
import { valueFileListKey, verifiedContent, type ValueFile, type ValueFiles } from './value-files.js';
import { movedPointer, decodePointer, recordAt, type ValuePointer } from './value-pointer.js';
import type { ValueReader } from './value-reader.js';

/** The active value file is garbage collected only once it has reached this fraction of the full file size. */
const ACTIVE_SHARE_MIN = 1 / 8;
/** A search for garbage is due when appends since the last one reach this share of all files, or one full file. */
const GROWTH_SHARE = 1 / 8;
/** One sample in this many is read first. If those are all live, the file is kept. */
const FIRST_SAMPLES_STRIDE = 4;

interface ValueFileGcDeps {
  readonly database: LevelDatabase;
  readonly values: ValueFiles;
  readonly reader: ValueReader;
  /** Writes through the store's queue. No other write runs between the call of `make` and the commit. */
  readonly write: (make: MakeChanges) => Promise<void>;
  /** Resolves once the reads that are now in flight have ended. */
  readonly readsEnded: () => Promise<unknown>;
}

interface KeyAndOffset {
  readonly key: string;
  readonly offset: number;
}

/** Stages a copy of the entry, and returns the change that points to it. */
type RelocateEntry = (key: string, entry: Buffer, pointer: ValuePointer) => LevelChange;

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
  async collect(id: number, requireSpace?: RequireSpace): Promise<number> {
    const { values, write, readsEnded } = this.deps;
    await this.#runInWriteQueue(() => values.seal(id));
    const file = values.files.get(id);
    if (file === undefined) return 0;
    let freed = file.bytes;
    const move: RelocateEntry = (key, entry, pointer) => {
      freed -= pointer.length;
      const value = movedPointer(key, pointer, values.copy(entry, pointer.recordBytes));
      return { key: RECORD_PREFIX + key, value };
    };
    this.#damagedEntryByFile.delete(id);
    const content = verifiedContent(file, await contentOf(values.pathOf(id)));
    if (content === undefined) await this.#moveByPointers(file, move, requireSpace);
    else await this.#moveByEntries(id, content, move, requireSpace);
    if (this.#damagedEntryByFile.has(id)) return 0;
    await write(() => [{ key: valueFileListKey(id), value: null }]);
    await readsEnded();
    await values.delete(id);
    return freed;
  }

  async #moveByEntries(id: number, content: Buffer, move: RelocateEntry, requireSpace?: RequireSpace): Promise<void> {
    const moved = function* (live: ReadonlyMap<KeyAndOffset, ValuePointer>): Generator<LevelChange> {
      for (const [{ key, offset }, pointer] of live) yield move(key, entryAt(content, offset), pointer);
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
  async #moveByPointers({ id, bytes }: ValueFile, move: RelocateEntry, requireSpace?: RequireSpace): Promise<void> {
    const { database, reader, write } = this.deps;
    const damagedEntryByFile = this.#damagedEntryByFile;
    const moved = function* (
      live: ReadonlyMap<KeyAndOffset, ValuePointer>,
      entries: readonly (Buffer | undefined)[],
    ): Generator<LevelChange> {
      for (const [at, [found, pointer]] of [...live].entries()) {
        if (isDamaged(recordAt(found.key, pointer, entries[at], decodeRecord))) damagedEntryByFile.set(id, found);
        else yield { ...move(found.key, entries[at]!, pointer), encodedBytes: pointer.recordBytes };
      }
    };
    const selectInFile = (key: string, stored: Uint8Array): ValuePointer | undefined => {
      const pointer = decodePointer(key, stored);
      return pointer?.file === id ? pointer : undefined;
    };
    for await (const { pointers } of pointerBatches(database, selectInFile)) {
      if (pointers.length === 0) continue;
      await requireSpace?.(Math.min(bytes, WRITE_BATCH_BYTES));
      const found = pointers.map(({ key, location }) => ({ key, offset: location.offset }));
      await write(async () => {
        const live = await this.#findLiveEntries(id, found);
        return moved(live, await reader.read([...live.values()]));
      });
    }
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
