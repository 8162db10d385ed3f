/**
 * Builds one scan page in the client if no node can coordinate scans, as during a rolling upgrade. Lists the keys and
 * reads their values until an item, size or time limit is reached. A keys-only scan reads a key only if the nodes' key
 * lists do not show whether it belongs in the page.
 */
import { LIST_BATCH_MAX, PAGE_BYTES_MAX, PAGE_EXAMINED_MAX } from '../../core/defaults.js';
import { utf8Length } from '../../core/limits/key-value-limits.js';
import type { Candidate } from '../../core/scan/scan-merge.js';
import type { ValueEncoding } from '../../core/register/state.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import { runBatch } from '../calls/batch.js';
import { GetCall } from '../calls/get-call.js';
import { KeyListing } from './key-listing.js';
import { toScanItem, type PageDeps, type PagePlan, type PageResult } from './page-plan.js';
import type { GetResult } from '../results.js';
import type { ScanItem } from './scan-options.js';
import { isLockQueue, mayBeLockQueue, type StoredValue } from '../../core/requests/lock-queue.js';
import { withoutDecoding } from './raw-value-reader.js';

/** The number of values read concurrently: enough to keep the connections busy without starving other calls. */
const READ_CONCURRENCY = 256;

export function readFallbackPage(deps: PageDeps, plan: PagePlan): Promise<PageResult> {
  return new PageReader(deps, plan).read();
}

/** A read result and the size of its key and value. */
interface SizedResult {
  readonly result: GetResult;
  readonly bytes: number;
  /** False if the key has no value or holds a lock queue. */
  readonly isItem: boolean;
}

class PageReader {
  readonly #listing: KeyListing;
  readonly #keys: string[] = [];
  readonly #items: ScanItem[] = [];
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
        } else if (!this.#add(candidates, await this.#readValues(candidates, this.deps.codec)))
          return this.#buildPage();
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
    const reads = await this.#readValues(doubtful, withoutDecoding(this.deps.codec));
    const omitted = new Set(doubtful.filter((_, at) => !reads[at]!.isItem));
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
  #add(candidates: readonly Candidate[], values: readonly SizedResult[]): boolean {
    for (let i = 0; i < candidates.length; i += 1) {
      const { result, bytes, isItem } = values[i]!;
      if (isItem) {
        if (this.#keys.length > 0 && this.#bytes + bytes > PAGE_BYTES_MAX) return false;
        this.#bytes += bytes;
        this.#keys.push(result.key);
        this.#items.push(toScanItem(result));
      }
      this.#position = candidates[i]!.key;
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
      decode: () => this.#items,
      position: isAtEnd ? undefined : this.#position,
    };
  }

  /** Reads the keys' values in order. Throws if any read fails, so that a page never silently omits a key. */
  async #readValues(candidates: readonly Candidate[], codec: ValueCodec): Promise<SizedResult[]> {
    const { engine } = this.deps;
    const { level, deadlineMs, isExtendable, signal } = this.plan;
    const keys = candidates.map(({ key }) => key);
    const codecs = keys.map(() => new RecordingCodec(codec));
    const read = { level, allowStale: false, known: undefined, after: undefined, target: null };
    const entries = await runBatch<GetResult>(keys, (index, waiter) => {
      const call = new GetCall(keys[index]!, deadlineMs, read, codecs[index]!, waiter);
      call.traffic = 'batch';
      engine.start(call, signal, isExtendable);
    });
    return entries.map((entry, index) => {
      if (!entry.ok) throw entry.error;
      const { key, result } = entry;
      const { stored } = codecs[index]!;
      const isItem = result.found && !isLockQueue(key, stored);
      return { result, isItem, bytes: (stored.value?.length ?? 0) + utf8Length(key) };
    });
  }
}

/** A codec wrapper that records the stored form of the value it decodes. */
class RecordingCodec implements ValueCodec {
  stored: StoredValue = { value: null, encoding: 'bytes' };

  constructor(private readonly codec: ValueCodec) {}

  encode: ValueCodec['encode'] = (value) => this.codec.encode(value);

  decode(bytes: Uint8Array, encoding: ValueEncoding): unknown {
    this.stored = { value: bytes, encoding };
    return this.codec.decode(bytes, encoding);
  }
}
