/** Evicts near cache entries when a node reports that their keys have changed. */
import { parseVersion } from '../../core/register/version.js';
import type { KeyChange } from '../../core/watch/change-history.js';
import type { NearCache } from '../cache/near-cache.js';
import type { KeyListener } from './key-listener.js';

export function cacheInvalidator(cache: Pick<NearCache, 'held' | 'invalidate'>): KeyListener {
  return {
    changed: (changes) => {
      for (const change of changes) if (!isVersionCached(cache, change)) cache.invalidate(change.key);
    },
    missed: () => cache.invalidate(),
    failed: () => cache.invalidate(),
  };
}

/** Returns whether the cache already has the reported version, which is the case for this client's own writes. */
function isVersionCached(cache: Pick<NearCache, 'held'>, { key, accepted }: KeyChange): boolean {
  const version = parseVersion(cache.held(key)?.version ?? '');
  if (version === undefined) return false;
  const { time, incarnation, sub } = accepted;
  return version.time === time && version.incarnation === incarnation && version.sub === sub;
}
