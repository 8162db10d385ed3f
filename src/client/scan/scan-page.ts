/** Reads one page of a scan from a coordinating node, in as many requests as it takes to fill the page. */
import { PAGE_BYTES_MAX, PAGE_ITEMS_MAX } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import { utf8Length } from '../../core/limits/key-value-limits.js';
import { reachesOnlyMinority } from '../../core/requests/refusals.js';
import type { PageReply, ValueReply } from '../../core/requests/request.js';
import { rangeAfterKey } from '../../core/scan/key-range.js';
import { readError } from '../failures.js';
import { readIndexedPage } from './indexed-page.js';
import { isOmitted, pastOmitted } from './internal-keys.js';
import type { PageDeps, PagePlan, PageResult } from './page-plan.js';
import { requestPage } from './request-page.js';
import { isLockQueue, mayBeLockQueue } from '../../core/requests/lock-queue.js';
import { createRawValueReader } from './raw-value-reader.js';

export async function readPage(deps: PageDeps, plan: PagePlan): Promise<PageResult> {
  const { isExternal } = deps.engine.nodes;
  try {
    return await (isExternal ? readIndexedPage(deps, plan) : readCoordinatedPage(deps, plan));
  } catch (error) {
    if (!(error instanceof FulcrumError)) throw error;
    const lacksMajority = isExternal ? error.code === 'UNAVAILABLE' : reachesOnlyMinority(error);
    // A scan request cannot allow stale reads, but the read of a single key can.
    if (plan.allowStale && lacksMajority) return readIndexedPage(deps, plan, 'ONE');
    throw readError(error, plan.allowStale);
  }
}

async function readCoordinatedPage(deps: PageDeps, plan: PagePlan): Promise<PageResult> {
  const { engine } = deps;
  const { level } = plan;
  const page = new PageBuilder();
  let { range, skip } = plan;
  for (;;) {
    const isSkipping = skip > 0;
    const limit = isSkipping ? Math.min(skip, PAGE_ITEMS_MAX) : plan.items - page.count;
    const { from, to, reverse } = range;
    const reply = await requestPage(
      engine,
      { from, to, reverse, level, limit, returns: isSkipping ? 'keys' : plan.returns },
      plan,
    );
    if (isSkipping) skip -= (await visibleKeys(deps, plan, reply.keys)).length;
    else if (plan.returns === 'keys') page.keys.push(...(await visibleKeys(deps, plan, reply.keys)));
    else if (!page.add(reply, plan)) return page;
    page.position = reply.through === null ? undefined : pastOmitted(plan, reply.through);
    if (page.position === undefined) return page;
    const isLate = !isSkipping && engine.now() >= plan.softDeadlineMs;
    if (isLate || page.count >= plan.enough || page.isLarge) return page;
    range = rangeAfterKey(range, page.position);
  }
}

/** Removes lock queues and omitted keys. Throws if a read fails, because an offset or count could then be wrong. */
async function visibleKeys(deps: PageDeps, plan: PagePlan, listed: readonly string[]): Promise<readonly string[]> {
  const keys = listed.filter((key) => !isOmitted(plan, key));
  const doubtful = keys.filter(mayBeLockQueue);
  const values = await Promise.all(doubtful.map(createRawValueReader(deps, plan)));
  const hidden = new Set(doubtful.filter((key, at) => values[at]!.value === null || isLockQueue(key, values[at]!)));
  return hidden.size === 0 ? keys : keys.filter((key) => !hidden.has(key));
}

class PageBuilder implements PageResult {
  position: string | undefined;
  readonly keys: string[] = [];
  readonly replies: ValueReply[] = [];
  #bytes = 0;

  get count(): number {
    return this.keys.length;
  }

  /** Whether another item of average size would exceed the byte limit, so that a further request would be wasted. */
  get isLarge(): boolean {
    return this.#bytes + this.#bytes / this.count > PAGE_BYTES_MAX;
  }

  /** Appends a reply's items. Returns false if the byte limit ended the page before the last one. */
  add({ keys, items }: PageReply, plan: PagePlan): boolean {
    for (let at = 0; at < items.length; at += 1) {
      const key = keys[at]!;
      if (isLockQueue(key, items[at]!) || isOmitted(plan, key)) continue;
      this.#bytes += utf8Length(key) + items[at]!.value!.length;
      if (this.count > 0 && this.#bytes > PAGE_BYTES_MAX) return false;
      this.keys.push(key);
      this.replies.push(items[at]!);
      this.position = key;
    }
    return true;
  }
}
