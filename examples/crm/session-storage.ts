import type { SecondaryStorage } from 'better-auth';
import type { Client } from 'fulcrum-kv';

/**
 * better-auth's `secondaryStorage`: its sessions, one-time tokens and rate limits. TTLs are in seconds.
 *
 * Calls use the client's level, which must be QUORUM (the default) for a sign-out to hold on every instance at once.
 * With `allowStale`, users stay signed in without a majority, but a node that is cut off accepts revoked sessions.
 */
export const sessionStorage = (db: Client, { allowStale = false } = {}): SecondaryStorage => ({
  get: async (key) => (await db.get(`auth/${key}`, { allowStale })).value ?? null,
  set: (key, value, ttl) => db.put(`auth/${key}`, value, { ttlMs: ttl ? Math.ceil(ttl * 1000) : undefined }),
  delete: (key) => db.delete(`auth/${key}`).then(() => undefined),
  getAndDelete: async (key) => (await db.getAndDelete(`auth/${key}`)).value ?? null,
  increment: async (key, ttl) => (await db.increment(`auth/${key}`, 1, { ttlMs: Math.ceil(ttl * 1000) })).value,
});
