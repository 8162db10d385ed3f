/** Reads one page of a scan from a coordinating node, in as many requests as it takes to fill the page. */
import { PAGE_BYTES_MAX, PAGE_ITEMS_MAX } from '../../core/defaults.js';
import { utf8Length } from '../../core/limits.js';
import type { PageReply } from '../../core/request.js';
import { restAfter } from '../../core/scan/key-range.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import { toGetResult } from '../results.js';
import { readListedPage } from './listed-page.js';
import { itemOf, type PageDeps, type PagePlan, type ReadPage } from './page-plan.js';
import { requestPage } from './request-page.js';
import type { ScanItem } from './scan-options.js';

export async function readPage(deps: PageDeps, plan: PagePlan): Promise<ReadPage> {
  const { engine, codec } = deps;
  const { level } = plan;
  const page = new PageBuilder(codec);
  let { range, skip } = plan;
  for (;;) {
    const wanted = plan.items - page.items.length;
    const size =
      skip > 0
        ? ({ returns: 'keys', limit: Math.min(skip, PAGE_ITEMS_MAX) } as const)
        : ({ returns: 'values', limit: wanted } as const);
    const reply = await requestPage(engine, { ...range, level, ...size }, plan);
    if (reply === undefined) return page.items.length > 0 ? page : readListedPage(deps, { ...plan, range, skip });
    if (skip > 0) skip -= reply.keys.length;
    else if (!page.add(reply)) return page;
    page.position = reply.through ?? undefined;
    if (page.position === undefined) return page;
    const isLate = size.returns === 'values' && engine.now() >= plan.hurryMs;
    if (isLate || page.items.length >= plan.enough || page.isLarge) return page;
    range = restAfter(range, page.position);
  }
}

class PageBuilder implements ReadPage {
  readonly items: ScanItem[] = [];
  position: string | undefined;
  #bytes = 0;

  constructor(private readonly codec: ValueCodec) {}

  /** Whether another item of average size would exceed the byte limit, so that a further request would be wasted. */
  get isLarge(): boolean {
    return this.#bytes + this.#bytes / this.items.length > PAGE_BYTES_MAX;
  }

  /** Decodes and appends a reply's items. Returns false if the byte limit ended the page before the last one. */
  add({ keys, items }: PageReply): boolean {
    for (let at = 0; at < items.length; at += 1) {
      const key = keys[at]!;
      const item = items[at]!;
      this.#bytes += utf8Length(key) + item.value!.length;
      if (this.items.length > 0 && this.#bytes > PAGE_BYTES_MAX) return false;
      const result = toGetResult(key, item, this.codec);
      if (result instanceof Error) throw result;
      this.items.push(itemOf(result));
      this.position = key;
    }
    return true;
  }
}
