/** Pages through the keys with a prefix. The demo load's keys are skipped, unless the prefix selects only those. */
import { endOfPrefix } from '../../core/scan/key-range.js';
import { KEY_PREFIX } from '../load-generator.js';

const KEYS_PER_PAGE = 20;
/** Starts a cursor that continues after the demo keys. The SDK's cursors are URL-safe, so they have no space. */
const AFTER_DEMO = 'after ';

interface PageRequest {
  readonly prefix: string;
  readonly from?: string;
  readonly to?: string;
  readonly cursor: string | undefined;
  readonly limit: number;
}

interface KeyPage {
  readonly items: readonly {
    readonly key: string;
    readonly value: unknown;
    readonly expiresAtMs?: number | undefined;
  }[];
  readonly nextCursor: string | undefined;
}

export interface KeyPages {
  /** Lists keys at ONE. */
  page(request: PageRequest): Promise<KeyPage>;
}

/** Reads the ranges before and after the demo keys instead of filtering, because a spike writes thousands of them. */
export async function listKeys(store: KeyPages, prefix: string, cursor: string | undefined): Promise<KeyPage> {
  const request = { prefix, cursor, limit: KEYS_PER_PAGE };
  if (prefix === KEY_PREFIX || !KEY_PREFIX.startsWith(prefix)) return store.page(request);
  if (cursor?.startsWith(AFTER_DEMO) === true)
    return pageAfterDemo(store, { ...request, cursor: cursor.slice(AFTER_DEMO.length) || undefined });
  const before = await store.page({ ...request, to: KEY_PREFIX });
  if (before.nextCursor !== undefined) return before;
  const limit = KEYS_PER_PAGE - before.items.length;
  if (limit === 0) return { ...before, nextCursor: AFTER_DEMO };
  const after = await pageAfterDemo(store, { prefix, cursor: undefined, limit });
  return { ...after, items: [...before.items, ...after.items] };
}

async function pageAfterDemo(store: KeyPages, request: PageRequest): Promise<KeyPage> {
  const { items, nextCursor } = await store.page({ ...request, from: endOfPrefix(KEY_PREFIX) });
  return { items, nextCursor: nextCursor === undefined ? undefined : AFTER_DEMO + nextCursor };
}
