/**
 * Creates and deletes the records of key ranges that move between nodes, without reading a stored value. New records
 * bypass the write-ahead log and the record cache, and other work on their keys waits (docs/protocol.md rule 18k).
 */
import { compareBallots, type Ballot } from '../../core/register/ballot.js';
import { emptyRecord, type RecordHeader } from '../../core/register/register.js';
import { mergeForCopy, type StreamedRecord } from '../../core/register/replica-catch-up.js';
import type { Store, StoreEntry } from '../../ports/store.js';
import type { GroupCommit } from './group-commit.js';
import type { RecordLoader } from './record-loader.js';
import type { RecordWatcher } from './record-watcher.js';

interface BulkWriterDeps {
  readonly node: string;
  readonly store: Pick<Store, 'readHeaders'>;
  readonly loader: RecordLoader;
  readonly commit: GroupCommit;
  readonly floor: () => Ballot;
  readonly watcher: () => RecordWatcher;
  readonly onFatal: (error: Error) => void;
}

export class BulkWriter {
  /** For each page that is being written, the callbacks that wait for it. */
  readonly #inFlight = new Set<(() => void)[]>();

  constructor(private readonly deps: BulkWriterDeps) {}

  /**
   * Creates the records of absent keys for which `mayCreate` holds. Once they are durable, `done` receives the records
   * that the caller must merge one by one. A record that is known to be no newer than the local one is left out.
   */
  write(
    page: readonly StreamedRecord[],
    mayCreate: (key: string) => boolean,
    done: (others: readonly StreamedRecord[]) => void,
  ): void {
    const { store, loader, onFatal } = this.deps;
    const [locked, others]: [StreamedRecord[], StreamedRecord[]] = [[], []];
    for (const record of page) (record.state !== null && loader.lock(record.key) ? locked : others).push(record);
    const keys = locked.map(({ key }) => key);
    store.readHeaders(keys, (error, headers) => {
      if (error !== null) return onFatal(error);
      const [absent, unused]: [StreamedRecord[], string[]] = [[], []];
      locked.forEach((record, at) => {
        const header = headers[at];
        if (header === undefined && mayCreate(record.key)) return void absent.push(record);
        unused.push(record.key);
        if (header === undefined || isNewer(record, header)) others.push(record);
      });
      for (const key of unused) loader.unlock(key);
      if (absent.length === 0) done(others);
      else this.#create(absent, () => done(others));
    });
  }

  /** Deletes the records for which `mayDrop` holds. `done` receives the keys that the caller must delete one by one. */
  drop(keys: readonly string[], mayDrop: (key: string) => boolean, done: (others: readonly string[]) => void): void {
    const { node: from, store, loader, commit, onFatal } = this.deps;
    const [locked, others]: [string[], string[]] = [[], []];
    for (const key of keys) (loader.lock(key) ? locked : others).push(key);
    store.readHeaders(locked, (error, headers) => {
      if (error !== null) return onFatal(error);
      locked.forEach((key, at) => {
        const [before, after] = [headers[at], emptyRecord(this.deps.floor())];
        if (before !== undefined && mayDrop(key)) {
          commit.add({ key, record: after, overwrites: false });
          this.deps.watcher().ownerWriteApplied({ key, before, after, from });
        }
        loader.unlock(key);
      });
      commit.whenWritten(() => done(others));
    });
  }

  /** Calls `run` once the store has every record that was reported as changed so far. */
  whenStored(run: () => void): void {
    let left = this.#inFlight.size + 1;
    const ended = (): void => {
      if ((left -= 1) === 0) run();
    };
    for (const waiting of this.#inFlight) waiting.push(ended);
    this.deps.commit.whenWritten(ended);
  }

  #create(copies: readonly StreamedRecord[], done: () => void): void {
    const { node: from, loader, commit } = this.deps;
    const [floor, watcher] = [this.deps.floor(), this.deps.watcher()];
    const before = emptyRecord(floor);
    const records = copies.map((copy): StoreEntry => ({ key: copy.key, record: mergeForCopy(before, copy, floor) }));
    const waiting = [done];
    this.#inFlight.add(waiting);
    const report = (): void => {
      for (const { key, record: after } of records) watcher.changed({ key, before, after, from, base: undefined });
    };
    commit.addCopied(records, report, () => {
      this.#inFlight.delete(waiting);
      for (const { key } of records) loader.unlock(key);
      for (const run of waiting) run();
    });
  }
}

function isNewer({ accepted, maxOpTime }: StreamedRecord, local: RecordHeader): boolean {
  return compareBallots(accepted, local.accepted) > 0 || maxOpTime > local.maxOpTime;
}
