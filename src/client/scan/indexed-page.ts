/**
 * Builds one scan page that no node coordinates: on an external back end, or from a minority of the replicas. Lists
 * candidate keys and reads their values until an item, size or time limit is reached. The candidates include deleted
 * keys, so a keys-only scan reads each key too.
 */
import { LIST_BATCH_MAX, LIST_GRACE_MS, PAGE_BYTES_MAX, PAGE_EXAMINED_MAX } from '../../core/defaults.js';
import type { Level } from '../../core/level.js';
import { utf8Length } from '../../core/limits/key-value-limits.js';
import { rangeAfterKey } from '../../core/scan/key-range.js';
import type { ValueReply } from '../../core/requests/request.js';
import { runBatch } from '../calls/batch.js';
import { requestPage, startPageCall } from './request-page.js';
import { GetCall } from '../calls/get-call.js';
import { listIndexedKeys } from './list-call.js';
import { isOmitted } from './internal-keys.js';
import type { PageDeps, PagePlan, PageResult } from './page-plan.js';
import { isLockQueue } from '../../core/requests/lock-queue.js';
import { withoutDecoding } from './raw-value-reader.js';

/** The number of values read concurrently: enough to keep the connections busy without starving other calls. */
const READ_CONCURRENCY = 256;

export function readIndexedPage(deps: PageDeps, plan: PagePlan, listingLevel: Level = plan.level): Promise<PageResult> {
  return new PageReader(deps, plan, listingLevel).read();
}

class PageReader {
  /** The keys that have been listed but not read. */
  #listed: string[] = [];
  /** The end of the listing so far: undefined at the start of the range, and null at its end. */
  #listedThrough: string | null | undefined;
  readonly #keys: string[] = [];
  readonly #replies: ValueReply[] = [];
  #bytes = 0;
  #examinedCount = 0;
  /** The number of records to request next. */
  #nextFetchSize: number;
  #position: string | undefined;

  constructor(
    private readonly deps: PageDeps,
    private readonly plan: PagePlan,
    private readonly listingLevel: Level,
  ) {
    // Request one extra record to find out whether there is a next page.
    this.#nextFetchSize = Math.min(plan.items + plan.skip + 1, LIST_BATCH_MAX);
  }

  async read(): Promise<PageResult> {
    await this.#skip();
    for (;;) {
      const candidates = this.#listed.splice(0, Math.min(this.plan.items - this.#keys.length, READ_CONCURRENCY));
      if (candidates.length > 0) {
        if (this.plan.returns === 'keys') {
          this.#keys.push(...(await this.#filterExistingKeys(candidates)));
          this.#position = candidates.at(-1);
        } else if (!this.#add(candidates, await this.#readValues(candidates))) return this.#buildPage(true);
        if (this.#isFull) return this.#buildPage();
      } else {
        this.#position = this.#listedThrough ?? this.#position;
        if (this.#listedThrough === null || this.#hasReachedWorkLimit()) return this.#buildPage();
        await this.#fetchMoreKeys();
      }
    }
  }

  async #filterExistingKeys(candidates: readonly string[]): Promise<string[]> {
    const reads = await this.#readValues(candidates);
    return candidates.filter((key, at) => isItem(key, reads[at]!));
  }

  /** Skips `plan.skip` items. */
  async #skip(): Promise<void> {
    for (let left = this.plan.skip; left > 0;) {
      const candidates = this.#listed.splice(0, Math.min(left, LIST_BATCH_MAX));
      left -= (await this.#filterExistingKeys(candidates)).length;
      if (candidates.length > 0) continue;
      if (this.#listedThrough === null) return;
      await this.#fetchMoreKeys();
    }
    this.#examinedCount = 0;
  }

  async #fetchMoreKeys(): Promise<void> {
    const { engine } = this.deps;
    const { range } = this.plan;
    const rest = this.#listedThrough == null ? range : rangeAfterKey(range, this.#listedThrough);
    const [level, limit] = [this.listingLevel, this.#nextFetchSize];
    const query = { ...rest, level, limit, returns: 'candidates', graceMs: LIST_GRACE_MS } as const;
    const page = await (engine.nodes.isExternal ? listIndexedKeys : requestPage)(engine, query, this.plan);
    this.#listed = page.keys.filter((key) => !isOmitted(this.plan, key));
    this.#listedThrough = page.through;
    this.#examinedCount += this.#nextFetchSize;
    // If another fetch is needed, the range is probably full of deleted keys, so request more records.
    this.#nextFetchSize = Math.min(this.#nextFetchSize * 2, LIST_BATCH_MAX);
  }

  /** Appends the found values to the page. Returns false if one would exceed the page's byte limit. */
  #add(candidates: readonly string[], replies: readonly ValueReply[]): boolean {
    for (const [at, key] of candidates.entries()) {
      const reply = replies[at]!;
      if (isItem(key, reply)) {
        const bytes = reply.value!.length + utf8Length(key);
        if (this.#keys.length > 0 && this.#bytes + bytes > PAGE_BYTES_MAX) return false;
        this.#bytes += bytes;
        this.#keys.push(key);
        this.#replies.push(reply);
      }
      this.#position = key;
    }
    return true;
  }

  get #isFull(): boolean {
    return this.#keys.length === this.plan.items || this.#bytes >= PAGE_BYTES_MAX;
  }

  #hasReachedWorkLimit(): boolean {
    if (this.#position === undefined) return false;
    return this.#examinedCount >= PAGE_EXAMINED_MAX || this.deps.engine.now() >= this.plan.softDeadlineMs;
  }

  /** `isCut` means that a key was read, but did not fit. */
  #buildPage(isCut = false): PageResult {
    const isAtEnd = this.#listedThrough === null && this.#listed.length === 0 && !isCut;
    return {
      count: this.#keys.length,
      keys: this.#keys,
      replies: this.#replies,
      position: isAtEnd ? undefined : this.#position,
    };
  }

  /** Reads the keys' values in order. Throws if any read fails, so that a page never silently omits a key. */
  async #readValues(keys: readonly string[]): Promise<ValueReply[]> {
    const { engine, codec } = this.deps;
    const { level, allowStale = false, deadlineMs, isExtendable, signal } = this.plan;
    const read = { level, allowStale, known: undefined, after: undefined, target: null };
    const entries = await runBatch<ValueReply>(keys, (index) => (waiter) => {
      const call = new GetCall(keys[index]!, deadlineMs, read, withoutDecoding(codec), {
        resolve: (_, reply) => waiter.resolve(reply as ValueReply, reply),
        reject: (error) => waiter.reject(error),
      });
      call.traffic = 'batch';
      startPageCall(engine, call, signal, isExtendable);
    });
    return entries.map((entry) => {
      if (!entry.ok) throw entry.error;
      return entry.result;
    });
  }
}

function isItem(key: string, reply: ValueReply): boolean {
  return reply.value !== null && !isLockQueue(key, reply);
}
