/**
 * Finds the full records of consecutive keys for a backup (docs/protocol.md rule 22e): in the record cache, or else with
 * range reads, which are sequential and add nothing to the cache. Only this node reads the values.
 */
import { isDamaged } from '../../core/register/damaged-record.js';
import { LIST_BATCH_MAX } from '../../core/defaults.js';
import { sameBallot } from '../../core/register/ballot.js';
import { ballotText } from '../../core/register/ballot-text.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { keyAfter, listableRange, rangeProblem, rangeAfterKey, type KeyRange } from '../../core/scan/key-range.js';
import type { MergedRow } from '../../core/scan/range-merge.js';
import type { RecordsRequest } from '../../ports/admin.js';
import type { Store } from '../../ports/store.js';
import { isAgreed, readerOfAllReplicas } from './agreed-ballots.js';
import type { RangeReader, RangeReaderDeps } from './range-reader.js';

/** Keys that are farther apart than this many records, on average, cost less to read one by one. */
const RECORDS_PER_KEY_MAX = 16;
const GRACE_MS = 1_000;

export interface BackupRangeReadDeps extends RangeReaderDeps {
  readonly store: Pick<Store, 'headers'>;
}

export interface BackupRangeResult {
  /** The live record of each leading key that fits, or undefined if the caller must read that key by itself. */
  readonly records: readonly (ReplicaRecord | undefined)[];
  /** The replicas that were down when this call compared the ballots. */
  readonly missing: ReadonlySet<string>;
}

export class BackupRangeRead {
  /** The index of each key whose local record may be used. */
  readonly #indexByWantedKey = new Map<string, number>();
  /** This node's intact values of the wanted keys that still have to be compared, in key order. */
  readonly #uncomparedRecords = new Map<string, ReplicaRecord>();
  readonly #agreed: (ReplicaRecord | undefined)[];
  readonly #missing = new Set<string>();
  /** The number of leading keys that fit in the reply. */
  #count: number;
  #bytesLeft: number;
  #recordsLeft: number;

  /** The keys should be sorted. The call stops reading once it has found more than `bytesMax`. */
  constructor(
    private readonly deps: BackupRangeReadDeps,
    private readonly request: RecordsRequest,
    bytesMax: number,
    private readonly done: (agreed: BackupRangeResult) => void,
  ) {
    const { keys, ballots } = request;
    for (let at = 0; at < keys.length; at += 1) if (ballots[at] !== '') this.#indexByWantedKey.set(keys[at]!, at);
    this.#agreed = keys.map(() => undefined);
    this.#count = keys.length;
    this.#bytesLeft = bytesMax;
    // Keys with ballots come from one page of a listing, however many deleted keys lie between them.
    this.#recordsLeft = keys.length * RECORDS_PER_KEY_MAX + (ballots.length > 0 ? LIST_BATCH_MAX : 0);
  }

  start(): void {
    const keys = [...this.#indexByWantedKey.keys()];
    const range = rangeOver(keys.slice(this.request.ballots.length === 0 ? 0 : this.#addCachedRecords(keys)));
    if (range === undefined || rangeProblem(range) !== undefined || this.#bytesLeft < 0) this.#finish();
    else this.#readLocal(range);
  }

  /** Returns the number of leading keys that were cached. A record with the listed ballot has the listed state. */
  #addCachedRecords(keys: readonly string[]): number {
    for (const [at, key] of keys.entries()) {
      const record = this.#bytesLeft < 0 ? undefined : this.deps.context.replica.cachedNewest(key);
      if (record?.state?.hasValue !== true) return at;
      this.#addLocalRecord(key, record);
    }
    return keys.length;
  }

  #readLocal(range: KeyRange): void {
    const selects = (key: string): boolean => this.#indexByWantedKey.has(key);
    const query = { limit: Math.min(this.#recordsLeft, LIST_BATCH_MAX), selects, bytesMax: this.#bytesLeft };
    this.deps.store.headers(range, query, (error, { entries, through }) => {
      if (error !== null) return this.#finish();
      this.#recordsLeft -= entries.length;
      for (const { key, record } of entries)
        if (this.#bytesLeft >= 0 && record?.state?.hasValue === true && !isDamaged(record))
          this.#addLocalRecord(key, record);
      if (through !== null && this.#recordsLeft > 0 && this.#bytesLeft >= 0)
        return this.#readLocal(rangeAfterKey(range, through));
      const uncompared = rangeOver([...this.#uncomparedRecords.keys()]);
      if (uncompared === undefined) this.#finish();
      else this.#compare(readerOfAllReplicas(this.deps, GRACE_MS), uncompared);
    });
  }

  #addLocalRecord(key: string, record: ReplicaRecord): void {
    const at = this.#indexByWantedKey.get(key)!;
    const listed = this.request.ballots[at];
    if (listed === undefined) this.#uncomparedRecords.set(key, record);
    else if (listed === ballotText(record.accepted)) this.#agreed[at] = record;
    this.#bytesLeft -= record.state!.size;
    if (this.#bytesLeft < 0) this.#count = at + 1;
  }

  #compare(reader: RangeReader, range: KeyRange): void {
    reader.read(range, LIST_BATCH_MAX, (read) => {
      if ('error' in read) return this.#finish();
      for (const merged of read.rows) this.#keepIfReplicasAgree(merged);
      if (read.through === null) this.#finish();
      else this.#compare(reader, rangeAfterKey(range, read.through));
    });
  }

  #keepIfReplicasAgree(merged: MergedRow): void {
    const { row, replicas, holding } = merged;
    const record = this.#uncomparedRecords.get(row.key);
    if (record === undefined || !sameBallot(record.accepted, row.accepted) || !isAgreed(this.deps.context, merged))
      return;
    this.#agreed[this.#indexByWantedKey.get(row.key)!] = record;
    for (const [at, node] of replicas.entries()) if ((holding & (1 << at)) === 0) this.#missing.add(node);
  }

  #finish(): void {
    this.done({ records: this.#agreed.slice(0, this.#count), missing: this.#missing });
  }
}

/** Returns the range from the first key through the last one, or undefined if it has no key that nodes list. */
function rangeOver(keys: readonly string[]): KeyRange | undefined {
  return keys.length === 0 ? undefined : listableRange({ from: keys[0]!, to: keyAfter(keys.at(-1)!), reverse: false });
}
