/** Records each value that the near cache or a watch delivers as a read of its key. */
import type { CachedGetOptions, CachedResult, NearCache } from '../../src/client/cache/near-cache.js';
import type { Watcher } from '../../src/client/watch/watcher.js';
import type { HistoryWriter } from '../history-writer.js';
import { override } from './override.js';

/** The guarantee recorded for cached and watched values, which may already be stale when they are delivered. */
const EVENTUAL_RECEIPT = { guarantee: 'eventual' } as const;

export function recordedCache(cache: NearCache, writer: HistoryWriter): NearCache {
  return override(cache, {
    async get(key: string, options?: CachedGetOptions): Promise<CachedResult> {
      const begun = writer.begin(key, 'get');
      try {
        const result = await cache.get(key, options);
        const askedCluster = result.source === 'cluster' || result.source === 'revalidated';
        begun.succeeded(askedCluster ? result : { ...result, receipt: EVENTUAL_RECEIPT });
        return result;
      } catch (error) {
        begun.failed(error);
        throw error;
      }
    },
    fresh(key: string): CachedResult | undefined {
      const result = cache.fresh(key);
      if (result !== undefined) writer.begin(key, 'get').succeeded({ ...result, receipt: EVENTUAL_RECEIPT });
      return result;
    },
  });
}

/**
 * Wraps a watcher to record each change as a read. `writer` must have its own session, so that the monotonic-reads
 * checker verifies the order of each key's changes.
 */
export function recordedWatch(watcher: Watcher, writer: HistoryWriter): Watcher {
  const recorded: Watcher = override(watcher, {
    async next(): ReturnType<Watcher['next']> {
      const next = await watcher.next();
      if (next.done === true) return next;
      const { key, value, version, deleted } = next.value;
      writer.begin(key, 'get').succeeded({ found: !deleted, value, version, receipt: EVENTUAL_RECEIPT });
      return next;
    },
    [Symbol.asyncIterator]: () => recorded,
  });
  return recorded;
}
