import type { Collection } from 'fulcrum-kv';

/**
 * A Keyv store: `new Keyv({ store: keyvStore(db.collection('cache/')) })`. Give each cache its own collection instead
 * of a Keyv namespace. The collection's `reads` option sets how stale a hit may be.
 *
 * Keyv recognizes an asynchronous store by its `async` functions, and passes it a TTL in milliseconds.
 */
export const keyvStore = (entries: Collection) => ({
  get: async (key: string) => (await entries.get(key)).value,
  set: async (key: string, value: unknown, ttl?: number) => entries.put(key, value, { ttlMs: ttl && Math.ceil(ttl) }),
  delete: async (key: string) => (await entries.getAndDelete(key)).found,
  clear: async () => entries.deletePrefix('', { all: true }),
});
