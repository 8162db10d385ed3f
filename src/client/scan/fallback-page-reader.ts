/**
 * Builds one scan page in the client if no node can coordinate scans: always on another kind of database, and during
 * some rolling upgrades. Lists the keys and reads their values until an item, size or time limit is reached. A
 * keys-only scan reads a key only if the nodes' key lists do not show whether it belongs in the page.
 */
import { LIST_BATCH_MAX, PAGE_BYTES_MAX, PAGE_EXAMINED_MAX } from '../../core/defaults.js';
import { utf8Length } from '../../core/limits/key-value-limits.js';
import type { Candidate } from '../../core/scan/scan-merge.js';
import type { ValueReply } from '../../core/requests/request.js';
import { runBatch } from '../calls/batch.js';
import { startPageCall } from './request-page.js';
import { GetCall } from '../calls/get-call.js';
import { KeyListing } from './key-listing.js';
import type { PageDeps, PagePlan, PageResult } from './page-plan.js';
import { isLockQueue, mayBeLockQueue } from '../../core/requests/lock-queue.js';
import { withoutDecoding } from './raw-value-reader.js';

/** The number of values read concurrently: enough to keep the connections busy without starving other calls. */
const READ_CONCURRENCY = 256;

export function readFallbackPage(deps: PageDeps, plan: PagePlan): Promise<PageResult> {
  return new PageReader(deps, plan).read();
}

class PageReader {
  readonly #listing: KeyListing;
  readonly #keys: string[] = [];
  readonly #replies: ValueReply[] = [];
  #bytes = 0;
  #examinedCount = 0;
  /** The number of records to request from each node next. */
  #nextFetchSize: number;
  #position: string | undefined;

  constructor(
    private readonly deps: PageDeps,
    private readonly plan: PagePlan,
  ) {
    this.#listing = new KeyListing(deps, plan.range, plan.level);
    // Request one extra record to find out whether there is a next page.
    this.#nextFetchSize = Math.min(plan.items + plan.skip + 1, LIST_BATCH_MAX);
  }

  async read(): Promise<PageResult> {
    await this.#skip();
    for (;;) {
      const candidates = this.#listing.take(Math.min(this.plan.items - this.#keys.length, READ_CONCURRENCY));
      if (candidates.length > 0) {
        if (this.plan.returns === 'keys') {
          this.#keys.push(...(await this.#filterExistingKeys(candidates)));
          this.#position = candidates.at(-1)!.key;
        } else if (!this.#add(candidates, await this.#readValues(candidates))) return this.#buildPage();
        if (this.#isFull) return this.#buildPage();
      } else {
        this.#position = this.#listing.through ?? this.#position;
        if (this.#listing.isDone || this.#hasReachedWorkLimit()) return this.#buildPage();
        await this.#fetchMoreKeys();
      }
    }
  }

  /** Returns the keys that have a value. Reads a key only if the nodes' key lists leave that unclear. */
  async #filterExistingKeys(candidates: readonly Candidate[]): Promise<string[]> {
    const doubtful = candidates.filter(({ key, isConfirmed }) => !isConfirmed || mayBeLockQueue(key));
    const reads = await this.#readValues(doubtful);
    const omitted = new Set(doubtful.filter(({ key }, at) => !isItem(key, reads[at]!)));
    return candidates.filter((candidate) => !omitted.has(candidate)).map(({ key }) => key);
  }

  /** Skips `plan.skip` items. */
  async #skip(): Promise<void> {
    for (let left = this.plan.skip; left > 0;) {
      const candidates = this.#listing.take(Math.min(left, LIST_BATCH_MAX));
      left -= (await this.#filterExistingKeys(candidates)).length;
      if (candidates.length > 0) continue;
      if (this.#listing.isDone) return;
      await this.#fetchMoreKeys();
    }
    this.#examinedCount = 0;
  }

  async #fetchMoreKeys(): Promise<void> {
    const { deadlineMs, signal } = this.plan;
    await this.#listing.feed(this.#nextFetchSize, deadlineMs, signal);
    this.#examinedCount += this.#nextFetchSize;
    // If another fetch is needed, the range is probably full of deleted keys, so request more records.
    this.#nextFetchSize = Math.min(this.#nextFetchSize * 2, LIST_BATCH_MAX);
  }

  /** Appends the found values to the page. Returns false if one would exceed the page's byte limit. */
  #add(candidates: readonly Candidate[], replies: readonly ValueReply[]): boolean {
    for (const [at, { key }] of candidates.entries()) {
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

  #buildPage(): PageResult {
    const isAtEnd = this.#listing.isDone && this.#listing.through === this.#position;
    return {
      count: this.#keys.length,
      keys: this.#keys,
      replies: this.#replies,
      position: isAtEnd ? undefined : this.#position,
    };
  }

  /** Reads the keys' values in order. Throws if any read fails, so that a page never silently omits a key. */
  async #readValues(candidates: readonly Candidate[]): Promise<ValueReply[]> {
    const { engine, codec } = this.deps;
    const { level, deadlineMs, isExtendable, signal } = this.plan;
    const keys = candidates.map(({ key }) => key);
    const read = { level, allowStale: false, known: undefined, after: undefined, target: null };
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
