/** One call of each kind that depends on the time, with a check of its effect. */
import assert from 'node:assert/strict';
import type { Client } from '../../../src/client/client.js';
import type { Policy } from '../../../src/core/policy.js';
import { EPOCH } from '../cluster/sim-clock.js';
import { WatchedCluster } from '../watch/watched-cluster.js';

export const SEEDS = Number(process.env['CLOCK_SEEDS'] ?? 2);
export const POLICIES: readonly Policy[] = ['PC/EL', 'PC/EC', 'PA/EL', 'PA/EC'];
export const TTL_MS = 20_000;

/** Makes the key's `number`th write. It stores that number, unless the kind is in {@link WITHOUT_NUMBER}. */
type Write = (db: Client, key: string, number: number) => Promise<unknown>;

export const WRITES: Readonly<Record<string, Write>> = {
  put: (db, key, number) => db.put(key, number),
  one: (db, key, number) => db.put(key, number, { level: 'ONE' }),
  ttl: (db, key, number) => db.put(key, number, { ttlMs: TTL_MS, level: 'QUORUM' }),
  ttlOne: (db, key, number) => db.put(key, number, { ttlMs: TTL_MS, level: 'ONE' }),
  opId: (db, key, number) => db.increment(key, 1, { opId: `${key}/${number}` }),
  ttlOpId: (db, key, number) => db.put(key, number, { ttlMs: TTL_MS, opId: `${key}/${number}` }),
  increment: (db, key) => db.increment(key),
  update: (db, key) => db.update<number>(key, (count = 0) => count + 1),
  commit: (db, key) => db.atomic().increment(key).increment(`${key}/other`).commit(),
  commitOpId: (db, key, number) =>
    db
      .atomic()
      .increment(key)
      .commit({ opId: `${key}/${number}` }),
  ttlCommit: (db, key, number) => db.atomic().put(key, number, { ttlMs: TTL_MS }).commit(),
  delete: (db, key) => db.delete(key),
  lock: async (db, key) => (await db.lock(key, { waitMs: 3_000 })).release(),
};
const WITHOUT_NUMBER = ['delete', 'lock'];

export function clusterOf(seed: number): WatchedCluster {
  const cluster = new WatchedCluster(seed, POLICIES[seed % POLICIES.length]);
  return cluster;
}

/** Makes the `number`th write of every kind at once, each to its own key. Rejects if one fails. */
export async function writeAll(cluster: WatchedCluster, db: Client, number: number): Promise<void> {
  const writes = Object.entries(WRITES).map(([kind, write]) =>
    write(db, kind, number).catch((cause: unknown) => {
      throw new Error(`write ${number} of the kind "${kind}" failed: ${String(cause)}`, { cause });
    }),
  );
  await cluster.settle(Promise.all(writes));
}

/** Checks that every key shows its `number`th write, applied once, and expires one TTL after `[fromMs, now]`. */
export async function checkAll(cluster: WatchedCluster, db: Client, number: number, fromMs: number): Promise<void> {
  const toMs = trueTimeMs(cluster);
  await cluster.pass(100);
  for (const kind of Object.keys(WRITES).filter((name) => !WITHOUT_NUMBER.includes(name))) {
    const { value, expiresAtMs } = await cluster.settle(db.get(kind, { level: 'QUORUM' }));
    assert.equal(value, number, `the value of "${kind}"`);
    const startMs = (expiresAtMs ?? NaN) - TTL_MS;
    if (kind.startsWith('ttl'))
      assert.ok(startMs > fromMs - 1_000 && startMs < toMs + 1_000, `"${kind}" expires ${startMs - fromMs} ms late`);
  }
}

export function trueTimeMs({ sim }: WatchedCluster): number {
  return EPOCH / 1_000 + sim.scheduler.nowMs;
}
