import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Lease } from 'fulcrum-kv';

/** Stop when `lease.signal` is aborted, and send `lease.token` with writes to other systems. */
type Job = (period: number, lease: Lease) => Promise<void>;

/**
 * Runs a job once per period across all instances, until `signal` is aborted. Periods are numbered from 1970.
 *
 * The lock keeps runs apart, and a key records that a period is done. If a run throws or ends without that record, as
 * in a crash, the job runs again, so it must be safe to repeat. A run loses the lock after one period, or at most a
 * day. A period in which no run started is skipped.
 */
export async function oncePerPeriod(db: Client, name: string, periodMs: number, signal: AbortSignal, job: Job) {
  while (await sleep(Math.min(periodMs / 10, 60_000), true, { signal }).catch(() => false)) {
    try {
      await using lease = await db.lock(`job/${name}/lock`, { maxHoldMs: Math.min(periodMs, 86_400_000), signal });
      const period = Math.floor(Date.now() / periodMs);
      if ((await db.get(`job/${name}/${period}`)).found) continue;
      await job(period, lease);
      // The record outlives its period by a day, for instances whose clocks are behind.
      await db.put(`job/${name}/${period}`, 'done', { ttlMs: periodMs + 86_400_000 });
    } catch (error) {
      if (!signal.aborted) console.error(`the job ${name} failed, and will be tried again:`, error);
    }
  }
}
