import type { ReplicaRecord } from '../../src/core/register/register.js';
import type { KeyRange } from '../../src/core/scan/key-range.js';
import { withCopiedPages } from '../../src/node/log/checkpoints.js';
import type {
  Done,
  Expiry,
  LoggedStore,
  MetadataEntry,
  MetadataSpace,
  RangePage,
  RecordPage,
  StoreBatch,
  StoreChange,
} from '../../src/ports/store.js';
import { headerRangesOf, headerReadsOf, listRecords } from '../sim/cluster/list-records.js';
import { InMemoryMetadata } from '../sim/cluster/in-memory-metadata.js';
import type { Timeline } from './timeline.js';

/** An in-memory store. Reads and writes complete in the next event loop iteration, unless the test holds them. */
export class FakeStore implements LoggedStore {
  readonly records = new Map<string, ReplicaRecord>();
  /** The batches that were written and read, in order. Reads of headers do not count. */
  readonly writes: StoreBatch[] = [];
  readonly storedMetadata = new InMemoryMetadata();
  readonly reads: (readonly string[])[] = [];
  readonly expiries: Expiry[] = [];
  /** Number of records and index entries that scans and listings have returned. */
  listed = 0;
  /** Number of completed writes. */
  position = 0;
  holdReads = false;
  holdWrites = false;
  /** If set, the next operation fails with this error. */
  failure: Error | null = null;
  /** If set, listing expiries fails. */
  expiryFailure: Error | null = null;
  /** If set, reading metadata entries fails. */
  metadataFailure: Error | null = null;
  readonly #held: (() => void)[] = [];

  constructor(private readonly timeline: Timeline) {}

  readonly readHeaders = headerReadsOf({ read: (keys, done) => this.#lookUp(keys, done) });
  readonly headers = headerRangesOf(this);

  read(keys: readonly string[], done: Done<readonly (ReplicaRecord | undefined)[]>): void {
    this.reads.push(keys);
    this.#lookUp(keys, done);
  }

  #lookUp(keys: readonly string[], done: Done<readonly (ReplicaRecord | undefined)[]>): void {
    this.#later(this.holdReads, () => {
      done(
        this.failure,
        keys.map((key) => this.records.get(key)),
      );
    });
  }

  write(given: StoreBatch, done: (error: Error | null) => void): void {
    const batch = given.copied === undefined ? given : withCopiedPages(given, given.copied);
    this.writes.push(batch);
    this.#later(this.holdWrites, () => {
      const framed = batch.frames?.flatMap(({ changes }) => changes) ?? [];
      if (this.failure === null) for (const change of [...framed, ...batch.records]) this.#put(change);
      if (this.failure === null) this.storedMetadata.change(batch.metadata);
      if (this.failure === null) this.position += 1;
      done(this.failure);
      if (this.failure === null) for (const page of given.copied ?? []) page.done(null);
    });
  }

  range(range: KeyRange, limit: number, done: Done<RangePage>): void {
    this.#later(false, () => done(this.failure, listRecords(this.records, range, limit)));
  }

  scan(after: string, limit: number, done: Done<RecordPage>): void {
    this.#later(false, () => {
      const keys = [...this.records.keys()].filter((key) => key > after).sort();
      const entries = this.#counted(keys.slice(0, limit)).map((key) => ({ key, record: this.records.get(key)! }));
      done(this.failure, { entries, more: keys.length > limit });
    });
  }

  metadata(
    space: MetadataSpace,
    prefix: string,
    after: string,
    limit: number,
    done: Done<readonly MetadataEntry[]>,
  ): void {
    this.#later(false, () => {
      const failure = this.failure ?? this.metadataFailure;
      done(failure, failure === null ? this.#counted(this.storedMetadata.list(space, prefix, after, limit)) : []);
    });
  }

  expiring(after: Expiry | null, until: number, limit: number, done: Done<readonly Expiry[]>): void {
    this.#later(false, () => {
      const isAfter = ({ expiresAt, key }: Expiry): boolean =>
        after === null || expiresAt > after.expiresAt || (expiresAt === after.expiresAt && key > after.key);
      const due = this.expiries.filter((one) => isAfter(one) && one.expiresAt <= until);
      done(this.expiryFailure, this.expiryFailure === null ? this.#counted(due.slice(0, limit)) : []);
    });
  }

  forgetExpiries(forgotten: readonly Expiry[], done: (error: Error | null) => void): void {
    this.#later(false, () => {
      const kept = this.expiries.filter((one) => !forgotten.some((other) => sameExpiry(one, other)));
      this.expiries.splice(0, Infinity, ...kept);
      done(this.failure);
    });
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Lets the reads and writes that the test has paused complete in the next event loop iteration. */
  release(count = Infinity): void {
    for (const run of this.#held.splice(0, count)) this.timeline.defer(run);
  }

  #counted<T>(page: readonly T[]): readonly T[] {
    this.listed += page.length;
    return page;
  }

  #put({ key, record }: StoreChange): void {
    if (record === null) {
      this.records.delete(key);
      return;
    }
    this.records.set(key, record);
    const expiry = { key, expiresAt: record.state?.sweepAt ?? 0 };
    if (expiry.expiresAt === 0 || this.expiries.some((one) => sameExpiry(one, expiry))) return;
    this.expiries.push(expiry);
    this.expiries.sort((a, b) => a.expiresAt - b.expiresAt || (a.key < b.key ? -1 : 1));
  }

  #later(hold: boolean, run: () => void): void {
    if (hold) this.#held.push(run);
    else this.timeline.defer(run);
  }
}

function sameExpiry(a: Expiry, b: Expiry): boolean {
  return a.key === b.key && a.expiresAt === b.expiresAt;
}
