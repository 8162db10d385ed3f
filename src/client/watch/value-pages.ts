/** Reads the pages of a watch's snapshot as a scan at QUORUM does, one page ahead of the consumer. */
import { PAGE_ITEMS_MAX } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import { servesWithoutMajority } from '../../core/policy.js';
import { rangeAfterKey, type KeyRange } from '../../core/scan/key-range.js';
import { afterSending } from '../../ports/clock.js';
import type { PageDeps, PageResult } from '../scan/page-plan.js';
import { Prefetch } from '../scan/prefetch.js';
import { readPage } from '../scan/scan-page.js';

export const SNAPSHOT_PAGE_TIMEOUT_MS = 10_000;
const FIRST_PAGE_SIZE = 100;
const PAGE_TERMS = { level: 'QUORUM', allowStale: false, returns: 'values', enough: 1, skip: 0 } as const;

/**
 * Ends at the end of the range, or early if the rest must be read key by key: after a failure, which may concern a
 * single key, and under a PA policy, whose scan may omit a key on the word of a minority.
 */
export async function* valuePages(
  deps: PageDeps,
  range: KeyRange,
  signal: AbortSignal,
): AsyncGenerator<PageResult, void, undefined> {
  const { engine, clock } = deps;
  let [rest, items, prefetches] = [range, FIRST_PAGE_SIZE, true];
  const read = async (): Promise<PageResult> => {
    const startedMs = engine.exactNow();
    const deadlineMs = startedMs + SNAPSHOT_PAGE_TIMEOUT_MS;
    const plan = { ...PAGE_TERMS, range: rest, anchor: range.from, items, deadlineMs, softDeadlineMs: deadlineMs };
    const page = await readPage(deps, { ...plan, signal, isExtendable: true });
    items = engine.transfers.nextSize(page.count || items, startedMs, engine.now(), PAGE_ITEMS_MAX);
    return page;
  };
  let next: Prefetch | undefined;
  try {
    while (!servesWithoutMajority(engine.nodes.policy)) {
      const prefetched = await next?.take();
      prefetches &&= next === undefined || prefetched !== undefined;
      const page = prefetched ?? (await read());
      // The client may not have heard of a change of policy yet.
      if (page.replies.some(({ receipt }) => servesWithoutMajority(receipt.policy))) return;
      if (page.position === undefined) return yield page;
      rest = rangeAfterKey(range, page.position);
      next = prefetches ? new Prefetch(engine, read()) : undefined;
      await new Promise<void>((resolve) => afterSending(clock, resolve));
      yield page;
    }
  } catch (error) {
    if (!(error instanceof FulcrumError)) throw error;
  }
}
