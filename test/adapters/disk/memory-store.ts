/**
 * An in-memory store for tests and benchmarks. Like a disk store, it holds encoded bytes and responds asynchronously.
 */
import type { Micros } from '../../../src/core/register/ballot.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { isInRange } from '../../core/scan/in-range.js';
import type { KeyRange } from '../../../src/core/scan/key-range.js';
import { withCopiedPages } from '../../../src/node/log/checkpoints.js';
import type {
  Done,
  Expiry,
  MetadataEntry,
  MetadataSpace,
  LoggedStore,
  RangePage,
  RecordPage,
  StoreBatch,
} from '../../../src/ports/store.js';
import { headerRangesOf, headerReadsOf } from '../../sim/cluster/list-records.js';
import { NO_ENTRIES } from '../../../src/ports/store.js';
import { decodeRecord, encodeRecord } from '../../../src/adapters/disk/record-codec.js';
import { LISTED_BYTES_MAX } from '../../../src/core/defaults.js';
import { storeClosedError } from '../../../src/core/errors.js';

/** The data of a MemoryStore. Like a folder, it outlives the store. */
export class MemoryDisk {
  readonly records = new Map<string, Uint8Array>();
  readonly metadata = new Map<MetadataSpace, Map<string, Uint8Array>>();
}

export class MemoryStore implements LoggedStore {
  /** The number of writes made to the store so far. */
  position = 0;
  readonly #records: Map<string, Uint8Array>;
  readonly #metadata: Map<MetadataSpace, Map<string, Uint8Array>>;
  /** Cached keys in byte order. Reset when a key is added or removed. */
  #ordered: readonly string[] | undefined;
  #closed = false;

  /** Pass an earlier store's `disk` to simulate reopening it. */
  constructor(disk = new MemoryDisk()) {
    this.#records = disk.records;
    this.#metadata = disk.metadata;
  }

  readonly readHeaders = headerReadsOf(this);
  readonly headers = headerRangesOf(this);

  read(keys: readonly string[], done: Done<readonly (ReplicaRecord | undefined)[]>): void {
    const wanted = [...keys];
    this.#later(done, [], () =>
      wanted.map((key) => {
        const bytes = this.#records.get(key);
        return bytes === undefined ? undefined : decodeRecord(bytes);
      }),
    );
  }

  write(batch: StoreBatch, written: (error: Error | null) => void): void {
    const { records, metadata } = withCopiedPages(batch, batch.copied ?? []);
    const done = (error: Error | null): void => {
      written(error);
      if (error === null) for (const page of batch.copied ?? []) page.done(null);
    };
    const packed = attempt(() =>
      records.map(({ key, record }) => [key, record === null ? null : new Uint8Array(encodeRecord(record))] as const),
    );
    const copies = metadata.map((entry) => ({
      ...entry,
      bytes: entry.bytes === null ? null : new Uint8Array(entry.bytes),
    }));
    this.#later(done, undefined, () => {
      if (packed instanceof Error) throw packed;
      this.position += 1;
      for (const [key, bytes] of packed) {
        if (this.#records.has(key) !== (bytes !== null)) this.#ordered = undefined;
        if (bytes === null) this.#records.delete(key);
        else this.#records.set(key, bytes);
      }
      for (const { space, name, bytes } of copies) this.#keep(space, name, bytes);
    });
  }

  scan(after: string, limit: number, done: Done<RecordPage>): void {
    this.#later(done, { entries: [], more: false }, () => {
      const keys = this.#keysAfter(after).slice(0, limit + 1);
      const entries = keys
        .slice(0, limit)
        .map((key) => ({ key, record: decodeRecord(new Uint8Array(this.#records.get(key)!)) }));
      return { entries, more: keys.length > limit };
    });
  }

  metadata(
    space: MetadataSpace,
    prefix: string,
    after: string,
    limit: number,
    done: Done<readonly MetadataEntry[]>,
  ): void {
    this.#later(done, [], () =>
      Array.from(this.#metadata.get(space) ?? [], ([name, bytes]): MetadataEntry => ({
        name,
        bytes: new Uint8Array(bytes),
      }))
        .filter(({ name }) => name.startsWith(prefix) && (after === '' || compareUtf8(name, after) > 0))
        .sort((a, b) => compareUtf8(a.name, b.name))
        .slice(0, limit),
    );
  }

  range(range: KeyRange, limit: number, done: Done<RangePage>): void {
    this.#later(done, NO_ENTRIES, () => {
      const found = this.#keysAfter('').filter((key) => isInRange(key, range));
      if (range.reverse) found.reverse();
      const entries = [];
      let bytes = 0;
      for (const key of found) {
        if (entries.length === limit || bytes > LISTED_BYTES_MAX) return { entries, through: entries.at(-1)!.key };
        bytes += this.#records.get(key)!.length;
        entries.push({ key, record: decodeRecord(this.#records.get(key)!) });
      }
      return { entries, through: null };
    });
  }

  /** Lists expiring keys by scanning all records. There is no expiry index, so no stale entries are returned. */
  expiring(after: Expiry | null, until: Micros, limit: number, done: Done<readonly Expiry[]>): void {
    this.#later(done, [], () =>
      [...this.#records]
        .map(([key, bytes]) => ({ key, expiresAt: decodeRecord(bytes).state?.sweepAt ?? 0 }))
        .filter(({ expiresAt }) => expiresAt > 0 && expiresAt <= until)
        .filter((expiry) => after === null || compareExpiries(expiry, after) > 0)
        .sort(compareExpiries)
        .slice(0, limit),
    );
  }

  forgetExpiries(_: readonly Expiry[], done: (error: Error | null) => void): void {
    this.#later(done, undefined, () => undefined);
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      setImmediate(() => {
        this.#closed = true;
        resolve();
      });
    });
  }

  #keep(space: MetadataSpace, name: string, bytes: Uint8Array | null): void {
    const metadata = this.#metadata.get(space) ?? new Map<string, Uint8Array>();
    this.#metadata.set(space, metadata);
    if (bytes === null) metadata.delete(name);
    else metadata.set(name, bytes);
  }

  #later<T>(done: Done<T>, nothing: T, work: () => T): void {
    const refused = this.#closed;
    setImmediate(() => {
      const result = refused ? storeClosedError() : attempt(work);
      if (result instanceof Error) done(result, nothing);
      else done(null, result);
    });
  }

  #keysAfter(after: string): readonly string[] {
    this.#ordered ??= [...this.#records.keys()].sort(compareUtf8);
    let low = 0;
    let high = this.#ordered.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareUtf8(this.#ordered[middle]!, after) <= 0) low = middle + 1;
      else high = middle;
    }
    return this.#ordered.slice(low);
  }
}

function attempt<T>(work: () => T): T | Error {
  try {
    return work();
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

function compareExpiries(a: Expiry, b: Expiry): number {
  return a.expiresAt - b.expiresAt || compareUtf8(a.key, b.key);
}

/** Compares strings by UTF-8 bytes, which differs from JavaScript's UTF-16 order. */
function compareUtf8(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
