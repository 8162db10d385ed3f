/**
 * Coordinates one page of a cluster-wide scan. Keys on which the replicas agree are answered from the range read, and
 * each other key is read by itself (docs/protocol.md rule 22).
 */
import { LIST_BATCH_MAX, PAGE_BYTES_MAX, PAGE_ITEMS_MAX } from '../../core/defaults.js';
import type { Level } from '../../core/level.js';
import { utf8Length } from '../../core/limits/key-value-limits.js';
import { isConsensus, type Policy } from '../../core/policy.js';
import type { ErrorReply, Reply, ScanRequest, ValueReply } from '../../core/requests/request.js';
import { SPAN_TOMBSTONES_MIN } from '../../core/scan/deleted-spans.js';
import { rangeAfterKey, type KeyRange } from '../../core/scan/key-range.js';
import type { MergedRow } from '../../core/scan/range-merge.js';
import type { Kv } from '../../ports/kv.js';
import { ScanItemBuilder } from './scan-item-builder.js';
import { RangeReader, type RangeRead, type RangeReaderDeps } from './range-reader.js';

/** Once a page has made progress, it ends after this long or half of its timeout, and the caller asks for the rest. */
const PAGE_TIME_MS = 200;
/** The number of keys that are read individually at a time, which bounds the memory held by their values. */
const READ_CONCURRENCY = 32;
/** Reads of expired keys rarely return a value, so each further batch of them doubles in size, up to this limit. */
const EXPIRED_READ_CONCURRENCY_MAX = 256;
/**
 * If a range read does not fill the page, the range has many deleted keys, so the next read examines this many times
 * more keys.
 */
const READ_SIZE_GROWTH_FACTOR = 4;

export interface PageCallDeps extends RangeReaderDeps {
  readonly policy: () => Policy;
  /** Runs a read of one key, on this node or on one of the key's replicas. */
  readonly execute: Kv['execute'];
}

export interface PagePlan {
  readonly request: ScanRequest;
  /** The requested range without the reserved keys. */
  readonly range: KeyRange;
  readonly level: Level;
  /** When the request arrived, on the monotonic clock. */
  readonly startedMs: number;
}

export class PageCall {
  readonly #reader: RangeReader;
  readonly #limit: number;
  /** False if the caller wants every key that may have a value, even if the replicas differ. */
  readonly #needsReplicaAgreement: boolean;
  /** Whether an expired value needs a committed tombstone before the page omits it (rule 22c). */
  readonly #commitsExpiry: boolean;
  readonly #deadlineMs: number;
  readonly #softDeadlineMs: number;
  readonly #keys: string[] = [];
  readonly #items: ValueReply[] = [];
  readonly #missing = new Set<string>();
  #bytes = 0;
  #concurrency = READ_CONCURRENCY;
  /** The number of keys that the next range read covers. */
  #nextReadKeyCount: number;
  /** The last key that was returned or skipped. */
  #position: string | undefined;

  constructor(
    private readonly deps: PageCallDeps,
    private readonly plan: PagePlan,
    private readonly done: (reply: Reply) => void,
  ) {
    const { request, level, startedMs } = plan;
    const { returns, timeoutMs, graceMs = 0 } = request;
    this.#nextReadKeyCount = this.#limit = Math.min(Math.max(1, request.limit), PAGE_ITEMS_MAX);
    this.#needsReplicaAgreement = returns === 'values' || returns === 'keys';
    this.#commitsExpiry = returns !== 'records' && isConsensus(deps.policy(), level);
    this.#deadlineMs = startedMs + timeoutMs;
    this.#softDeadlineMs = startedMs + Math.min(PAGE_TIME_MS, timeoutMs / 2);
    const asksAll = !this.#needsReplicaAgreement || (graceMs > 0 && level !== 'ONE');
    this.#reader = new RangeReader(deps, {
      level,
      asksAll,
      skipsDeleted: returns !== 'records',
      withValues: returns === 'values',
      graceMs: asksAll ? graceMs : 0,
      deadlineMs: this.#deadlineMs,
    });
  }

  start(): void {
    const { range } = this.plan;
    const rest = this.#position === undefined ? range : rangeAfterKey(range, this.#position);
    this.#reader.read(rest, this.#nextReadKeyCount, (read) => {
      if ('error' in read) return this.#fail(read);
      for (const node of read.missing) this.#missing.add(node);
      this.#addRowsToPage(read, new ScanItemBuilder(this.deps, this.plan), 0, new Map());
    });
  }

  /** Adds the rows from index `from` on to the page. `single` holds the replies to reads of single keys. */
  #addRowsToPage(read: RangeRead, agreed: ScanItemBuilder, from: number, single: ReadonlyMap<MergedRow, Reply>): void {
    const { rows, through } = read;
    for (let at = from; at < rows.length; at += 1) {
      const merged = rows[at]!;
      const { key } = merged.row;
      if (!this.#isOmitted(merged)) {
        if (this.#isFull) return this.#finish();
        if (!this.#needsRead(merged)) {
          if (!this.#add(key, this.plan.request.returns === 'values' ? agreed.of(merged) : undefined))
            return this.#finish();
        } else {
          const reply = single.get(merged);
          if (reply === undefined) return this.#readSingly(read, agreed, at);
          if (reply.kind !== 'value') return this.#fail(reply as ErrorReply);
          if (reply.value !== null && !this.#add(key, reply)) return this.#finish();
        }
      }
      this.#position = key;
    }
    if (through === null) return this.#finish(null);
    this.#position = through;
    if (this.#isFull || this.#isLate) return this.#finish();
    this.#nextReadKeyCount = Math.min(
      Math.max(this.#nextReadKeyCount * READ_SIZE_GROWTH_FACTOR, SPAN_TOMBSTONES_MIN * 2),
      LIST_BATCH_MAX,
    );
    this.start();
  }

  #isOmitted({ status }: MergedRow): boolean {
    if (this.plan.request.returns === 'records') return false;
    return status === 'deleted' || (status === 'expired' && !this.#commitsExpiry);
  }

  #needsRead({ status, content }: MergedRow): boolean {
    if (status === 'expired') return this.#commitsExpiry;
    if (!this.#needsReplicaAgreement) return false;
    return status === 'differs' || (content === null && this.plan.request.returns === 'values');
  }

  /** Reads the next few keys that the range read could not answer, then continues with the row at index `from`. */
  #readSingly(read: RangeRead, agreed: ScanItemBuilder, from: number): void {
    if (this.#position !== undefined && this.#isLate) return this.#finish();
    const { level } = this.plan;
    const wanted: MergedRow[] = [];
    for (let at = from; at < read.rows.length && wanted.length < this.#concurrency; at += 1) {
      const merged = read.rows[at]!;
      if (this.#isOmitted(merged) || !this.#needsRead(merged)) continue;
      if (wanted.length >= READ_CONCURRENCY && merged.status !== 'expired') break;
      wanted.push(merged);
    }
    this.#concurrency = Math.min(2 * this.#concurrency, EXPIRED_READ_CONCURRENCY_MAX);
    const replies = new Map<MergedRow, Reply>();
    const timeoutMs = this.#deadlineMs - this.deps.context.clock.monotonicMs();
    for (const merged of wanted) {
      this.deps.execute({ kind: 'get', key: merged.row.key, level, allowStale: false, timeoutMs }, (reply) => {
        if (replies.set(merged, reply).size === wanted.length) this.#addRowsToPage(read, agreed, from, replies);
      });
    }
  }

  /** Appends a key and its value. Returns false if they do not fit. */
  #add(key: string, item: ValueReply | undefined): boolean {
    const isKept = item !== undefined && this.plan.request.returns === 'values';
    const bytes = utf8Length(key) + (isKept ? item.value!.length : 0);
    if (this.#keys.length > 0 && this.#bytes + bytes > PAGE_BYTES_MAX) return false;
    this.#bytes += bytes;
    this.#keys.push(key);
    if (isKept) this.#items.push(item);
    return true;
  }

  get #isFull(): boolean {
    return this.#keys.length === this.#limit || this.#bytes >= PAGE_BYTES_MAX;
  }

  get #isLate(): boolean {
    return this.deps.context.clock.monotonicMs() >= this.#softDeadlineMs;
  }

  /** Returns what was read before the failure, if anything. The caller meets the failure again on the next page. */
  #fail(reply: ErrorReply): void {
    if (this.#position === undefined) this.done(reply);
    else this.#finish();
  }

  #finish(through: string | null = this.#position!): void {
    this.done({ kind: 'page', keys: this.#keys, items: this.#items, through, missing: [...this.#missing] });
  }
}
