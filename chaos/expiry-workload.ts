/** A workload of everything that ends by time: values with a TTL, a watch on them, and a lock. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../src/client/client.js';
import type { Lease } from '../src/client/lock/lease.js';
import { CLOCK_BOUND_MS } from '../src/core/defaults.js';
import { verdictOf, type Verdict, type Violation } from './checkers/verdict.js';
import type { Caller, Workload } from './workload.js';

const PREFIX = 'expiring-';
const LOCK_KEY = 'lease';
const TTL_MS = 600_000;
/** A write that began up to this long before an acknowledged one may still replace it. */
const OVERLAP_MS = 60_000;
const LOCK_TTL_MS = 5_000;
const HOLD_MS = 30;
const WATCH_TIMEOUT_MS = 30_000;
const POLL_MS = 50;
const SPARE_LOCKS_MAX = 8;

/** No caller deletes a key and every put renews the TTL, so a key that has a value must keep one. */
export class ExpiryWorkload implements Workload {
  readonly name = 'expiry';
  readonly keys = Array.from({ length: 8 }, (_, index) => `${PREFIX}${index}`);
  /** When the last acknowledged put of each key began, on the monotonic clock. */
  readonly #writtenAtMs = new Map<string, number>();
  readonly #findings = { expiry: newFindings(), leases: newFindings(), watch: newFindings() };
  #lease: Lease | undefined;
  #token = 0;
  /** Further locks, each of which is released, then deleted at ONE, and then taken and kept until the run ends. */
  readonly #released: string[] = [];
  readonly #deleted: { readonly key: string; readonly atMs: number }[] = [];
  readonly #kept = new Map<string, Lease>();

  constructor(private readonly timeoutMs: number) {}

  async step({ client, random, label }: Caller): Promise<unknown> {
    const key = this.keys[random.below(this.keys.length)]!;
    const options = { level: 'QUORUM', timeoutMs: this.timeoutMs } as const;
    const [draw, startedMs, wasWritten] = [random.unit(), performance.now(), this.#writtenAtMs.has(key)];
    if (draw < 0.1) return this.#holdLock(client);
    if (draw < 0.2) return this.#advanceSpareLock(client, `${LOCK_KEY}-${label()}`);
    if (draw < 0.45) {
      const { receipt } = await client.put(key, label(), { ...options, ttlMs: TTL_MS });
      return receipt.guarantee === 'eventual' || this.#writtenAtMs.set(key, startedMs);
    }
    const { found, receipt } = await client.get(key, options);
    if (wasWritten && receipt.guarantee !== 'eventual')
      this.#judge('expiry', key, found || this.#mayHaveExpired(key), 'a read found no value before its TTL had passed');
    return found;
  }

  async writeAtOne({ client, random, label }: Caller, key: string): Promise<unknown> {
    const options = { level: 'ONE', timeoutMs: this.timeoutMs } as const;
    const lock = random.unit() < 0.5 ? this.#released.shift() : undefined;
    if (lock === undefined) return client.put(key, label(), { ...options, ttlMs: TTL_MS });
    await client.delete(lock, options);
    return this.#deleted.push({ key: lock, atMs: performance.now() });
  }

  async observe(client: Client): Promise<() => Promise<Verdict[]>> {
    const watch = client.watch({ prefix: PREFIX });
    const watched = new Map<string, unknown>();
    const follow = async (): Promise<void> => {
      for await (const { key, value, deleted } of watch) {
        const hasVanished = deleted && watched.get(key) !== undefined && this.#writtenAtMs.has(key);
        this.#judge(
          'watch',
          key,
          !hasVanished || this.#mayHaveExpired(key),
          'a watch reported an expiry before its time',
        );
        watched.set(key, value);
      }
    };
    const following = follow().catch((error: unknown) => this.#judge('watch', PREFIX, false, String(error)));
    await watch.begun;
    return async () => {
      const deadlineMs = performance.now() + WATCH_TIMEOUT_MS;
      for (const key of this.keys) {
        const { value } = await client.get(key, { level: 'ALL', timeoutMs: WATCH_TIMEOUT_MS });
        while (watched.get(key) !== value && performance.now() < deadlineMs) await sleep(POLL_MS);
        this.#judge('watch', key, watched.get(key) === value, 'a watch did not report the final value');
      }
      for (const [key, lease] of this.#kept) {
        const { found } = await client.get(key, { level: 'ALL', timeoutMs: WATCH_TIMEOUT_MS });
        this.#judge('leases', key, found || lease.signal.aborted, 'an earlier delete at ONE removed the lock');
      }
      await watch.return();
      await following;
      return Object.entries(this.#findings).map(([name, found]) => verdictOf(name, found.checked, found.violations));
    };
  }

  async #holdLock(client: Client): Promise<void> {
    // A caller that does not wait judges a held lock by its stored expiry time.
    const lease = await client.lock(LOCK_KEY, { ttlMs: LOCK_TTL_MS, waitMs: 0 });
    this.#judge('leases', LOCK_KEY, this.#lease?.signal.aborted !== false, 'the lock had two holders');
    this.#judge('leases', LOCK_KEY, lease.token > this.#token, 'a fencing token did not rise');
    [this.#lease, this.#token] = [lease, lease.token];
    await sleep(HOLD_MS);
    if (this.#lease === lease) this.#lease = undefined;
    await lease.release();
  }

  /** Takes a lock whose key was deleted more than the clock skew ago, or else prepares `newKey` for such a delete. */
  async #advanceSpareLock(client: Client, newKey: string): Promise<void> {
    const options = { ttlMs: TTL_MS, waitMs: 0 };
    if (performance.now() - (this.#deleted[0]?.atMs ?? Infinity) > CLOCK_BOUND_MS) {
      const { key } = this.#deleted.shift()!;
      this.#kept.set(key, await client.lock(key, options));
    } else if (this.#released.length < SPARE_LOCKS_MAX) {
      await (await client.lock(newKey, options)).release();
      this.#released.push(newKey);
    }
  }

  #mayHaveExpired(key: string): boolean {
    return performance.now() - (this.#writtenAtMs.get(key) ?? Infinity) > TTL_MS - OVERLAP_MS;
  }

  #judge(checker: 'expiry' | 'leases' | 'watch', key: string, holds: boolean, explanation: string): void {
    const findings = this.#findings[checker];
    findings.checked += 1;
    if (!holds) findings.violations.push({ key, explanation, operations: [] });
  }
}

function newFindings(): { checked: number; readonly violations: Violation[] } {
  return { checked: 0, violations: [] };
}
