/** Shows what concurrent writes do to offset and cursor pagination. */
import { startCluster } from '../../../cluster/start-cluster.js';
import { fact } from '../../console/tour/measurements.js';
import type { TourFact } from '../../console/tour/step-types.js';
import type { Client } from '../../index.js';
import { TIMEOUT_MS, type Pattern } from './pattern.js';

const POSTS = Array.from({ length: 12 }, (_, index) => index + 1);
const PAGE_SIZE = 4;

export const pagination: Pattern = {
  name: 'pagination',
  title: 'Offset and cursor pagination',
  lead: `An offset says how many items to skip. A cursor says after which item to continue. Here, a reader pages through ${POSTS.length} posts, newest first, while the list changes after each page.`,
  manual: 'docs/sdk/scans.md#cursors-and-offsets',
  async *run() {
    await using cluster = await startCluster({ nodes: 1 });
    const client = await cluster.connect({ timeoutMs: TIMEOUT_MS });
    for (const by of ['offset', 'cursor'] as const) {
      yield {
        title: by === 'offset' ? 'With offsets' : 'With a cursor',
        facts: [await readPages(client, by, 'added'), await readPages(client, by, 'deleted')],
      };
    }
  },
};

async function readPages(client: Client, by: 'offset' | 'cursor', change: 'added' | 'deleted'): Promise<TourFact> {
  const prefix = `${by}/${change}/`;
  const keyOf = (post: number): string => prefix + String(post).padStart(2, '0');
  await client.putMany(POSTS.map((post) => ({ key: keyOf(post), value: post })));
  const pages: number[][] = [];
  let cursor: string | undefined;
  do {
    const position = by === 'offset' ? { offset: pages.flat().length } : { cursor };
    const page = await client.page({ prefix, reverse: true, limit: PAGE_SIZE, ...position });
    const posts = page.items.map(({ value }) => Number(value));
    cursor = page.pagination.nextCursor;
    if (posts.length === 0) continue;
    pages.push(posts);
    const newest = POSTS.length + pages.length;
    await (change === 'added' ? client.put(keyOf(newest), newest) : client.delete(keyOf(posts[0]!)));
  } while (cursor !== undefined);
  const seen = pages.flat();
  const repeated = seen.length - new Set(seen).size;
  const skipped = POSTS.filter((post) => !seen.includes(post)).length;
  const what = change === 'added' ? 'New posts arrive' : 'Read posts are deleted';
  const shown = pages.map((posts) => `[${posts.join(' ')}]`).join(' ');
  return fact(
    `${what}: ${shown}, ${repeated} repeated, ${skipped} skipped.`,
    { repeated, skipped },
    repeated + skipped > 0,
  );
}
