/** Reads the keys of a running cluster for a backup or an export (docs/protocol.md rules 22e and 34). */
import { USERS_KEY } from '../../core/access/permissions.js';
import { isReservedKey } from '../../core/idempotency/idempotency-record.js';
import { ballotText } from '../../core/register/ballot-text.js';
import type { Micros } from '../../core/register/ballot.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { isLockQueue } from '../../core/requests/lock-queue.js';
import { IDEMPOTENCY_RECORDS } from '../../core/scan/key-range.js';
import type { RecordsRequest } from '../../ports/admin.js';
import { decodeRecord, viewRecord } from '../disk/record-codec.js';
import { CopiedBallots } from './copied-ballots.js';
import { readListedEntries } from './entry-prefetch.js';
import { restorableEntry, singleKeyRecordOf, withoutValue } from './idempotency-entries.js';
import { ballotPages } from './key-listing.js';
import type { BackupEntry, BackupPages } from './part-files.js';
import type { ReadyNodes } from './ready-nodes.js';
import { RecordReader } from './record-reader.js';

export class ClusterReader implements Disposable {
  /** The replicas that did not respond for some keys. */
  readonly missing = new Set<string>();
  readonly #reader: RecordReader;
  /** Undefined while the copy is not one with idempotency records. */
  #copied: CopiedBallots | undefined;

  constructor(private readonly nodes: ReadyNodes) {
    this.#reader = new RecordReader(nodes, (node) => void this.missing.add(node));
  }

  /** The highest clock value that any node has reported. */
  get clock(): Micros {
    return this.#reader.clock;
  }

  /** Whether the nodes have listed all idempotency records so far, which those of release 0.6.0 cannot do. */
  get hasIdempotencyRecords(): boolean {
    return this.#copied !== undefined;
  }

  /** Yields the first part of a backup: the idempotency records of transactions, the users and the user keys. */
  async *backupEntries(): BackupPages {
    this.#copied = new CopiedBallots();
    for await (const entries of this.#idempotencyRecords())
      yield entries.filter((entry) => singleKeyRecordOf(entry) === undefined);
    yield await this.#reader.read([USERS_KEY]);
    yield* this.userKeys();
  }

  /** Yields the user keys that have a value, in key order. */
  async *userKeys(): BackupPages {
    for await (const entries of readListedEntries(this.#userKeyPages(), this.#reader)) yield this.#copy(entries);
  }

  /** Returns the current records of those keys that have a value. They replace the earlier copies. */
  async readAgain(keys: readonly string[]): Promise<readonly BackupEntry[]> {
    const entries = await this.#reader.read(keys, { withTombstones: true });
    const withState = new Set(entries.map(({ key }) => key));
    for (const key of keys) if (!withState.has(key)) this.#copied?.setStateless(key, this.clock);
    return this.#copy(entries);
  }

  /** Yields the idempotency records of single-key writes. No key may be read again after this has begun. */
  async *singleKeyRecords(): BackupPages {
    if (this.#copied === undefined) return;
    for await (const page of this.#idempotencyRecords()) {
      const entries: BackupEntry[] = [];
      const pending = new Map<string, string>();
      for (const entry of page) {
        const record = singleKeyRecordOf(entry);
        if (record?.outcome === null) pending.set(entry.key, record.key);
        else if (record !== undefined) entries.push(entry);
      }
      const targets = await this.#readTargets([...new Set(pending.values())]);
      // A key drops an outcome once the record has it, so the record is read after the key.
      const again = await this.#reader.read([...pending.keys()]);
      entries.push(...again.filter((entry) => singleKeyRecordOf(entry)?.key === pending.get(entry.key)));
      const copied = this.#copied as CopiedBallots | undefined;
      if (copied === undefined) return;
      yield entries.map((entry) => restorableEntry(entry, copied, targets));
    }
  }

  [Symbol.dispose](): void {
    this.#copied?.[Symbol.dispose]();
    this.#copied = undefined;
  }

  async #readTargets(keys: readonly string[]): Promise<Map<string, ReplicaRecord>> {
    const targets = new Map<string, ReplicaRecord>();
    const request = { keys, ballots: keys.map(() => ''), withTombstones: true, withRetained: true };
    for await (const entries of this.#reader.batches(request))
      for (const { key, record } of entries) targets.set(key, withoutValue(decodeRecord(record)));
    return targets;
  }

  /** Notes the ballot of each record, and omits tombstones and the wait queues of locks. */
  #copy(entries: readonly BackupEntry[]): BackupEntry[] {
    return entries.filter(({ key, record }) => {
      const { accepted, state } = viewRecord(record);
      if (!isReservedKey(key)) this.#copied?.set(key, ballotText(accepted));
      return state!.hasValue && !isLockQueue(key, state!);
    });
  }

  async *#userKeyPages(): AsyncGenerator<RecordsRequest> {
    for await (const page of ballotPages(this.nodes, '')) {
      for (const node of page.missing) this.missing.add(node);
      this.#copied?.setPage(page.through, page.clock);
      for (const [at, key] of page.deletedKeys.entries()) this.#copied?.set(key, page.deletedBallots[at]!);
      yield { ...page, withTombstones: true };
    }
  }

  #idempotencyRecords(): BackupPages {
    return readListedEntries(this.#idempotencyRecordPages(), this.#reader);
  }

  async *#idempotencyRecordPages(): AsyncGenerator<RecordsRequest> {
    for await (const page of ballotPages(this.nodes, IDEMPOTENCY_RECORDS.from)) {
      if (!page.listsIdempotencyRecords) return this[Symbol.dispose]();
      yield page;
    }
  }
}
