/**
 * Finds the full records of consecutive keys for a backup with range reads, which are sequential and add nothing to the
 * record cache (docs/protocol.md rule 22b). The caller reads every key that is missing from the result by itself.
 */
import { isDamaged } from '../../core/register/damaged-record.js';
import { LIST_BATCH_MAX } from '../../core/defaults.js';
import { sameBallot } from '../../core/register/ballot.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { keyAfter, publicRange, rangeProblem, restAfter, type KeyRange } from '../../core/scan/key-range.js';
import type { MergedRow } from '../../core/scan/range-merge.js';
import type { Store } from '../../ports/store.js';
import { RangeReader, type RangeReaderDeps } from './range-reader.js';

/** Keys that are farther apart than this many records, on average, cost less to read one by one. */
const RECORDS_PER_KEY_MAX = 16;
const TIMEOUT_MS = 5_000;
/** How long to wait for the remaining replicas once a majority has replied. */
const GRACE_MS = 1_000;

export interface AgreedRecordsDeps extends RangeReaderDeps {
  readonly store: Pick<Store, 'range' | 'read'>;
}

/** Live records by key, each with the replicas that hold it. */
export type AgreedRecords = ReadonlyMap<string, AgreedRecord>;

interface AgreedRecord {
  readonly record: ReplicaRecord;
  readonly answered: readonly string[];
}

export class AgreedRecordsCall {
  readonly #wanted: ReadonlySet<string>;
  /** This node's records of the wanted keys, in key order. */
  readonly #local = new Map<string, ReplicaRecord>();
  readonly #agreed = new Map<string, AgreedRecord>();
  readonly #reader: RangeReader;
  #bytes = 0;
  #examined = 0;

  /** `keys` should be sorted. The call stops reading once it has found more than `bytesMax`. */
  constructor(
    private readonly deps: AgreedRecordsDeps,
    private readonly keys: readonly string[],
    private readonly bytesMax: number,
    private readonly done: (agreed: AgreedRecords) => void,
  ) {
    this.#wanted = new Set(keys);
    this.#reader = new RangeReader(deps, {
      level: 'QUORUM',
      asksAll: true,
      skipsDeleted: false,
      withValues: false,
      graceMs: GRACE_MS,
      deadlineMs: deps.context.clock.monotonicMs() + TIMEOUT_MS,
    });
  }

  start(): void {
    const range = rangeOver(this.keys);
    if (range === undefined || rangeProblem(range) !== undefined) this.done(this.#agreed);
    else this.#readLocal(range);
  }

  #readLocal(range: KeyRange): void {
    const left = this.keys.length * RECORDS_PER_KEY_MAX - this.#examined;
    if (left <= 0 || this.#bytes > this.bytesMax) return this.#readWindows();
    this.deps.store.range(range, Math.min(left, LIST_BATCH_MAX), (error, { entries, through }) => {
      if (error !== null) return this.done(this.#agreed);
      this.#examined += entries.length;
      for (const { key, record } of entries) {
        if (this.#bytes > this.bytesMax || record.state?.hasValue !== true || !this.#wanted.has(key)) continue;
        this.#local.set(key, record);
        this.#bytes += record.state.size;
      }
      if (through === null) this.#readWindows();
      else this.#readLocal(restAfter(range, through));
    });
  }

  /** Reads the records again whose operation window `Store.range` may have omitted. */
  #readWindows(): void {
    const found = [...this.#local.keys()];
    const range = rangeOver(found);
    if (range === undefined) return this.done(this.#agreed);
    const keys = found.filter((key) => lacksWindow(this.#local.get(key)!));
    if (keys.length === 0) return this.#compare(range);
    this.deps.store.read(keys, (error, records) => {
      if (error !== null) return this.done(this.#agreed);
      for (const [at, record] of records.entries()) {
        if (record === undefined) this.#local.delete(keys[at]!);
        else this.#local.set(keys[at]!, record);
      }
      this.#compare(range);
    });
  }

  #compare(range: KeyRange): void {
    this.#reader.read(range, LIST_BATCH_MAX, (read) => {
      if ('error' in read) return this.done(this.#agreed);
      for (const merged of read.rows) this.#take(merged);
      if (read.through === null) this.done(this.#agreed);
      else this.#compare(restAfter(range, read.through));
    });
  }

  /** Accepts the local record if every replica holds it, except for a minority that is known to be down. */
  #take({ row, status, replicas, holding }: MergedRow): void {
    const record = this.#local.get(row.key);
    if (record === undefined || isDamaged(record) || status !== 'live' || !sameBallot(record.accepted, row.accepted))
      return;
    const answered = replicas.filter((_, at) => (holding & (1 << at)) !== 0);
    if (replicas.every((node) => answered.includes(node) || this.#isDown(node)))
      this.#agreed.set(row.key, { record, answered });
  }

  #isDown(node: string): boolean {
    const { ring, links } = this.deps.context;
    return ring.nodes.includes(node) && !links.reachable(node);
  }
}

function lacksWindow(record: ReplicaRecord): boolean {
  return !isDamaged(record) && record.state!.window.size === 0;
}

/** Returns the range from the first key through the last one, or undefined if it has no public key. */
function rangeOver(keys: readonly string[]): KeyRange | undefined {
  return keys.length === 0 ? undefined : publicRange({ from: keys[0]!, to: keyAfter(keys.at(-1)!), reverse: false });
}
