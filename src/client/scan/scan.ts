/** Implements the client's scans, pages and counts. */
import { PAGE_ITEMS_MAX } from '../../core/defaults.js';
import type { FulcrumError } from '../../core/errors.js';
import { rangeAfterKey, type KeyRange } from '../../core/scan/key-range.js';
import type { Level } from '../../core/level.js';
import { defaultLevel } from '../../core/policy.js';
import type { ValueReply } from '../../core/requests/request.js';
import { afterSending } from '../../ports/clock.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import { signalOf, checkLevel, checkTimeout, type Settings } from '../calls/settings.js';
import { SCOPE, scopeOf } from '../calls/collection-scope.js';
import type { StaleReadOptions } from '../calls/options.js';
import { Cursors } from './cursors.js';
import { flattenPages } from './flatten-pages.js';
import {
  checkOnProgress,
  offsetOf,
  parsePageLimit,
  rangeOf,
  parseScanLimit,
  type CountOptions,
  type KeysPage,
  type Page,
  type Pagination,
  type PageOptions,
  type ScanItem,
  type ScanOptions,
} from './scan-options.js';
import { decodeItems, type PageDeps, type PagePlan, type PageResult } from './page-plan.js';
import { Prefetch } from './prefetch.js';
import { readPage } from './scan-page.js';

interface ScannerDeps extends PageDeps {
  readonly seal: CursorSigner;
}

/** `scan` starts with a small page and multiplies the size for each further one, up to the limit of a page. */
const FIRST_PAGE_SIZE = 64;
const PAGE_GROWTH_FACTOR = 4;
/** After this fraction of its timeout, a page is returned partially filled rather than risk timing out. */
const SOFT_DEADLINE_SHARE = 0.5;

/** The options that apply to each page. */
interface PageTerms {
  readonly allowStale: boolean | undefined;
  readonly omitsInternalKeys: boolean;
  readonly timeoutMs: number;
  readonly isExtendable: boolean;
  readonly signal: AbortSignal | undefined;
}

type PageReader = (
  plan: Omit<PagePlan, 'deadlineMs' | 'softDeadlineMs' | keyof PageTerms>,
  terms: PageTerms,
) => Promise<PageResult>;

/** A key with its undecoded value and its version. */
export interface StoredItem {
  readonly key: string;
  readonly stored: ValueReply;
}

/** What a scan requests from the nodes, and what it takes from each page. */
interface Projection<Item> {
  readonly returns: PagePlan['returns'];
  /** Returns the page's items in one list or more. */
  readonly itemsOf: (page: PageResult, codec: ValueCodec) => Iterable<readonly Item[]>;
}

const ITEM_PROJECTION: Projection<ScanItem> = { returns: 'values', itemsOf: decodeItems };
const KEY_PROJECTION: Projection<string> = { returns: 'keys', itemsOf: (page) => [page.keys] };
const STORED_PROJECTION: Projection<StoredItem> = {
  returns: 'values',
  itemsOf: ({ keys, replies }) => [keys.map((key, at) => ({ key, stored: replies[at]! }))],
};

export class Scanner {
  constructor(
    private readonly settings: Settings,
    private readonly deps: ScannerDeps,
  ) {}

  page(options: PageOptions): Promise<Page> {
    return this.deps.engine.gate.run('page', () => this.#page(options, ITEM_PROJECTION));
  }

  async pageKeys(options: PageOptions): Promise<KeysPage> {
    const { items, pagination } = await this.deps.engine.gate.run('page', () => this.#page(options, KEY_PROJECTION));
    return { keys: items, pagination };
  }

  /** Like `page`, but does not decode the values. */
  pageStored(
    options: PageOptions,
  ): Promise<{ readonly items: readonly StoredItem[]; readonly pagination: Pagination }> {
    return this.#page(options, STORED_PROJECTION);
  }

  scan(options: ScanOptions): AsyncGenerator<ScanItem, void, undefined> {
    return this.#iterate(options, ITEM_PROJECTION);
  }

  scanKeys(options: ScanOptions): AsyncGenerator<string, void, undefined> {
    return this.#iterate(options, KEY_PROJECTION);
  }

  count(options: CountOptions): Promise<number> {
    const { prefix, from, to, level, allowStale, timeoutMs, signal, onProgress } = options;
    const terms = { prefix, from, to, level, allowStale, timeoutMs, signal, [SCOPE]: scopeOf(options) };
    checkOnProgress(onProgress);
    const { gate } = this.deps.engine;
    const start = async (): Promise<number> => {
      let count = 0;
      for await (const keys of this.#scan(terms, KEY_PROJECTION)) {
        count += keys.length;
        await gate.callBack(() => onProgress?.({ count }));
      }
      return count;
    };
    return onProgress === undefined ? gate.run('count', start) : gate.runOuter('count', start);
  }

  /**
   * Each `next` is a call of its own, because `close()` cannot know whether the caller will ask for more. A later `next`
   * fails only if it needs another page.
   */
  #iterate<Item>(options: ScanOptions, projection: Projection<Item>): AsyncGenerator<Item, void, undefined> {
    let refusal: FulcrumError | undefined;
    const read: PageReader = (plan, terms) =>
      refusal === undefined ? this.#read(plan, terms) : Promise.reject(refusal);
    return flattenPages(this.#scan(options, projection, read), (next) =>
      this.deps.engine.gate.run('scan', next, (error) => {
        refusal = error;
        return next();
      }),
    );
  }

  async #page<Item>(
    options: PageOptions,
    { returns, itemsOf }: Projection<Item>,
  ): Promise<{ readonly items: readonly Item[]; readonly pagination: Pagination }> {
    const range = rangeOf(options);
    const items = parsePageLimit(options);
    const offset = offsetOf(options);
    const { rest, level } = this.#applyCursor(range, options);
    const plan = { range: rest, anchor: range.from, level, returns, items, enough: items, skip: offset ?? 0 };
    const page = await this.#read(plan, this.#termsOf(options));
    const [decoded = []] = itemsOf(page, this.deps.codec);
    const position = decoded.length < page.count ? page.keys[decoded.length - 1] : page.position;
    const hasMore = position !== undefined;
    return {
      items: decoded,
      pagination: {
        nextCursor: hasMore ? this.#cursors().make(range, level, position) : undefined,
        hasMore,
        level,
        nextOffset: offset === undefined || !hasMore ? undefined : offset + decoded.length,
      },
    };
  }

  /** Not a generator itself, so that invalid options throw synchronously. */
  #scan<Item>(
    options: ScanOptions,
    projection: Projection<Item>,
    reader = this.#read,
  ): AsyncGenerator<readonly Item[], void, undefined> {
    // Callers often pass a null or empty cursor for "from the beginning".
    const { rest, level } = this.#applyCursor(rangeOf(options), {
      level: options.level,
      cursor: options.cursor || undefined,
    });
    return this.#pages(rest, level, parseScanLimit(options), this.#termsOf(options), projection, reader);
  }

  /** Returns the part of the range that follows the cursor, and the level at which to read it. */
  #applyCursor(range: KeyRange, options: ScanOptions): { readonly rest: KeyRange; readonly level: Level } {
    const given = options.level === undefined ? undefined : checkLevel(options.level);
    if (options.cursor === undefined || options.cursor === null)
      return { rest: range, level: given ?? this.#defaultLevel() };
    const { position, level } = this.#cursors().read(options.cursor, range, given);
    return { rest: rangeAfterKey(range, position), level };
  }

  async *#pages<Item>(
    range: KeyRange,
    level: Level,
    limit: number,
    terms: PageTerms,
    { returns, itemsOf }: Projection<Item>,
    reader: PageReader,
  ): AsyncGenerator<readonly Item[], void, undefined> {
    let [rest, left, size] = [range, limit, FIRST_PAGE_SIZE];
    const { engine } = this.deps;
    let requestedMs = 0;
    const read = (): Promise<PageResult> => {
      requestedMs = engine.exactNow();
      const plan = { range: rest, anchor: range.from, level, returns, items: Math.min(left, size), enough: 1, skip: 0 };
      return reader(plan, terms);
    };
    let next: Prefetch | undefined;
    // Prefetching stops once a page was wasted, because the caller is then slow or writes as it scans.
    let prefetches = true;
    for (;;) {
      const prefetched = await next?.take();
      prefetches &&= next === undefined || prefetched !== undefined;
      // The caller may have aborted the scan after the prefetch completed.
      const page = prefetched === undefined || terms.signal?.aborted === true ? await read() : prefetched;
      const { position } = page;
      const isFirst = rest === range;
      left -= page.count;
      const sizeMax = Math.min(size * PAGE_GROWTH_FACTOR, PAGE_ITEMS_MAX);
      size = engine.transfers.nextSize(page.count || size, requestedMs, engine.now(), sizeMax);
      const hasMore = position !== undefined && left > 0;
      if (hasMore) rest = rangeAfterKey(range, position);
      // The first page starts no prefetch, because many scans only want their first items.
      next = hasMore && prefetches && !isFirst ? new Prefetch(engine, read()) : undefined;
      // Let the request leave before the caller's loop occupies the event loop.
      if (next !== undefined) await new Promise<void>((resolve) => afterSending(this.deps.clock, resolve));
      yield* itemsOf(page, this.deps.codec);
      if (!hasMore) return;
    }
  }

  readonly #read: PageReader = (plan, { allowStale, omitsInternalKeys, timeoutMs, isExtendable, signal }) => {
    const nowMs = this.deps.engine.exactNow();
    const [deadlineMs, softDeadlineMs] = [nowMs + timeoutMs, nowMs + timeoutMs * SOFT_DEADLINE_SHARE];
    const { range, anchor, level, returns, items, enough, skip } = plan;
    return readPage(this.deps, {
      range,
      anchor,
      level,
      allowStale,
      omitsInternalKeys,
      returns,
      items,
      enough,
      skip,
      deadlineMs,
      softDeadlineMs,
      isExtendable,
      signal,
    });
  };

  #cursors(): Cursors {
    return new Cursors(this.deps.seal, this.deps.engine.nodes.view.name, this.settings.cursorSecret);
  }

  #defaultLevel(): Level {
    return this.settings.level ?? defaultLevel(this.deps.engine.nodes.policy);
  }

  #termsOf(options: StaleReadOptions): PageTerms {
    const { allowStale = this.settings.allowStale, timeoutMs = this.settings.timeoutMs } = options;
    const isExtendable = options.timeoutMs === undefined && this.settings.hasDefaultTimeout;
    const omitsInternalKeys = scopeOf(options) !== undefined;
    return {
      allowStale,
      omitsInternalKeys,
      timeoutMs: checkTimeout('timeoutMs', timeoutMs),
      isExtendable,
      signal: signalOf(options),
    };
  }
}
