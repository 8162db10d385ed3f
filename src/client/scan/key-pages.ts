/** Lists every key that may have a value, without reading values. Backups, watch snapshots and Redis SCAN use it. */
import { LIST_BATCH_MAX, LIST_GRACE_MS } from '../../core/defaults.js';
import { rangeAfterKey, type KeyRange } from '../../core/scan/key-range.js';
import { checkTimeout, refuse } from '../calls/settings.js';
import type { Engine } from '../calls/engine.js';
import { listIndexedKeys } from './list-call.js';
import { requestPage } from './request-page.js';
import { rangeOf, type RangeOptions } from './scan-options.js';
import { lockQueuesAmong } from '../../core/requests/lock-queue.js';
import type { PageDeps } from './page-plan.js';
import { createRawValueReader } from './raw-value-reader.js';

export interface ListKeysOptions extends RangeOptions {
  /** The timeout for fetching one page, including retries, in milliseconds. */
  readonly timeoutMs?: number | undefined;
  /** The number of keys to request at a time. Default: 1000. */
  readonly pageSize?: number | undefined;
  /** Omits the keys for which a read at QUORUM finds no value. An external back end ignores this. */
  readonly confirmed?: boolean | undefined;
}

/** Yields keys in byte order, without lock queues. Throws UNAVAILABLE if unreachable nodes could hide a key. */
export async function* listKeys(
  deps: PageDeps,
  options: ListKeysOptions & { readonly timeoutMs: number },
): AsyncGenerator<readonly string[], void, undefined> {
  const { pageSize = LIST_BATCH_MAX } = options;
  if (!Number.isSafeInteger(pageSize) || pageSize < 1) refuse('pageSize must be a whole number of at least 1');
  const timeoutMs = checkTimeout('timeoutMs', options.timeoutMs);
  let range = rangeOf(options);
  let pages = new KeyPages(deps, range, options);
  while (!pages.isDone) {
    let keys: readonly string[];
    try {
      keys = await pages.next(pageSize, deps.engine.exactNow() + timeoutMs);
    } catch (error) {
      if (pages.through === undefined) throw error;
      // Resume after the last listed key with a new deadline, because one hung node may have used up the previous one.
      range = rangeAfterKey(range, pages.through);
      pages = new KeyPages(deps, range, options);
      continue;
    }
    const read = createRawValueReader(deps, { level: 'QUORUM', deadlineMs: deps.engine.exactNow() + timeoutMs });
    const queues = await lockQueuesAmong(keys, read);
    if (queues.size > 0) keys = keys.filter((key) => !queues.has(key));
    if (keys.length > 0) yield keys;
  }
}

/** Pages through the keys of a range, including those that only a minority of their replicas holds. */
export class KeyPages {
  isDone = false;
  /** The last key that was returned or skipped, or undefined at the start. */
  through: string | undefined;

  constructor(
    private readonly deps: { readonly engine: Engine },
    private readonly range: KeyRange,
    private readonly options: { readonly deleted?: boolean; readonly confirmed?: boolean | undefined } = {},
  ) {}

  /** Returns the next keys, which may be none. Throws UNAVAILABLE if a key could be missed. */
  async next(limit: number, deadlineMs: number, signal?: AbortSignal): Promise<readonly string[]> {
    const { deleted = false, confirmed = false } = this.options;
    const rest = this.through === undefined ? this.range : rangeAfterKey(this.range, this.through);
    const { engine } = this.deps;
    const query = {
      ...rest,
      level: 'QUORUM',
      limit,
      returns: deleted ? 'records' : confirmed ? 'keys' : 'candidates',
      graceMs: LIST_GRACE_MS,
    } as const;
    const options = { anchor: this.range.from, deadlineMs, signal };
    const page = await (engine.nodes.isExternal ? listIndexedKeys : requestPage)(engine, query, options);
    this.isDone = page.through === null;
    this.through = page.through ?? this.through;
    return page.keys;
  }
}
