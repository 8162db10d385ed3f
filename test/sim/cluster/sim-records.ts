/** The simulated record store that the WAL is flushed to. It survives restarts and writes one batch at a time. */
import type { Micros } from '../../../src/core/register/ballot.js';
import { headerOf, isDamaged } from '../../../src/core/register/damaged-record.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import type { Expiry, Store, StoreBatch } from '../../../src/ports/store.js';
import type { Prng } from '../plan/prng.js';
import { headerRangesOf, headerReadsOf, listRecords, type RecordRanges } from './list-records.js';
import { InMemoryMetadata } from './in-memory-metadata.js';
import type { Host, Scheduler } from './scheduler.js';

export interface DiskSpeed {
  /** The mean latency of a synced write. */
  writeMs: number;
  readMs: number;
  /** The mean write latency of the record store. Default: `writeMs`. */
  storeMs?: number | undefined;
}

interface Change {
  readonly apply: () => void;
  readonly done: (error: Error | null) => void;
}

export class SimRecords {
  #records = new Map<string, ReplicaRecord>();
  #metadata = new InMemoryMetadata();
  /** The expiry index. Stale entries remain until `forgetExpiries` removes them. */
  #expiries = new Map<string, Expiry>();
  /** The write queue. The first entry is in flight. */
  #changes: Change[] = [];

  constructor(
    private readonly scheduler: Scheduler,
    private readonly random: Prng,
    private readonly speed: DiskSpeed,
    private readonly onWritten?: (batch: StoreBatch) => void,
  ) {}

  /** Simulates a process crash: the in-flight batch is applied completely or not at all. */
  crash(keepsUnsynced: boolean): void {
    if (keepsUnsynced) this.#changes[0]?.apply();
    this.#changes = [];
  }

  isDamaged(key: string): boolean {
    return isDamaged(this.#records.get(key));
  }

  /** Destroys the content of a stored record. Returns false if the key has no stored state. */
  damage(key: string): boolean {
    const record = this.#records.get(key);
    if (record?.state == null) return false;
    this.#records.set(key, headerOf(record));
    return true;
  }

  /** Returns a snapshot that `replace` can restore. */
  copy(): SimRecords {
    const copy = new SimRecords(this.scheduler, this.random, this.speed);
    copy.replace(this);
    return copy;
  }

  replace(other: SimRecords): void {
    this.#records = new Map(other.#records);
    this.#metadata = other.#metadata.copy();
    this.#expiries = new Map(other.#expiries);
  }

  storeFor(host: Host): Store {
    const { scheduler, random, speed } = this;
    const answer = <T>(done: (error: null, result: T) => void, look: () => T): void => {
      scheduler.after(random.around(speed.readMs), host, () => done(null, look()));
    };
    const change = (apply: () => void, done: Change['done']): void => {
      this.#changes.push({ apply, done });
      if (this.#changes.length === 1) this.#writeNext(host);
    };
    const reads: Pick<Store, 'read'> & RecordRanges = {
      read: (keys, done) => answer(done, () => keys.map((key) => this.#records.get(key))),
      range: (range, limit, done) => answer(done, () => listRecords(this.#records, range, limit)),
    };
    return {
      read: reads.read,
      readHeaders: headerReadsOf(reads),
      headers: headerRangesOf(reads),
      write: (batch, done) => change(() => this.#write(batch), done),
      scan: (after, limit, done) => {
        const keys = [...this.#records.keys()].filter((key) => key > after).sort();
        const entries = keys.slice(0, limit).map((key) => ({ key, record: this.#records.get(key)! }));
        answer(done, () => ({ entries, more: keys.length > limit }));
      },
      metadata: (space, prefix, after, limit, done) =>
        answer(done, () => this.#metadata.list(space, prefix, after, limit)),
      expiring: (after, until, limit, done) => answer(done, () => this.#expiring(after, until).slice(0, limit)),
      forgetExpiries: (expiries, done) =>
        change(() => {
          for (const { key, expiresAt } of expiries) {
            if (this.#records.get(key)?.state?.sweepAt !== expiresAt) this.#expiries.delete(expiryName(key, expiresAt));
          }
        }, done),
      close: () => Promise.resolve(),
    };
  }

  #writeNext(host: Host): void {
    const [first] = this.#changes;
    if (first === undefined) return;
    this.scheduler.after(this.random.around(this.speed.storeMs ?? this.speed.writeMs), host, () => {
      first.apply();
      first.done(null);
      this.#changes.shift();
      this.#writeNext(host);
    });
  }

  #expiring(after: Expiry | null, until: Micros): Expiry[] {
    const order = (a: Expiry, b: Expiry): number =>
      a.expiresAt - b.expiresAt || (a.key < b.key ? -1 : Number(a.key > b.key));
    return [...this.#expiries.values()]
      .filter((expiry) => expiry.expiresAt <= until && (after === null || order(after, expiry) < 0))
      .sort(order);
  }

  #write({ records, metadata }: StoreBatch): void {
    this.onWritten?.({ records, metadata });
    this.#metadata.change(metadata);
    for (const { key, record } of records) {
      if (record === null) {
        this.#records.delete(key);
        continue;
      }
      this.#records.set(key, record);
      const expiresAt = record.state?.sweepAt ?? 0;
      if (expiresAt > 0) this.#expiries.set(expiryName(key, expiresAt), { key, expiresAt });
    }
  }
}

function expiryName(key: string, expiresAt: Micros): string {
  return `${expiresAt} ${key}`;
}
