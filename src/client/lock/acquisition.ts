/** One `lock` call: waits for its turn and for the lock to be free or expired, then claims it by compare-and-set. */
import { FulcrumError } from '../../core/errors.js';
import { pause } from '../calls/aborts.js';
import type { GetResult } from '../results.js';
import { ChangeWaiter, POLL_MS } from './change-waiter.js';
import { Lease, type OpenLeases } from './lease.js';
import { freed, recordIn, type LockRecord } from './lock-record.js';
import {
  CLEANUP_TIMEOUT_MS,
  isConflict,
  SKEW_MARGIN_MS,
  timedOut,
  type LockContext,
  type LockRequest,
} from './lock.js';
import { WaitQueue } from './wait-queue.js';

/** A waiter wakes at least this often, to refresh its queue entry. */
const SLEEP_MAX_MS = 1_000;
const CONFLICT_BACKOFF_MS = 50;
/** Tokens are microseconds, so that incrementing them cannot outrun the clock. */
const TOKENS_PER_MS = 1_000;
/** Errors that are not retryable as such, but which the next read resolves. */
const RESOLVED_BY_READ: ReadonlySet<string> = new Set(['OUTCOME_UNKNOWN', 'TOO_OLD']);

/** A version of the lock record, and when this call first read it (monotonic clock). */
interface Observation {
  readonly version: string | undefined;
  readonly atMs: number;
  readonly isFirst: boolean;
}

export class Acquisition {
  /** The error of the last attempt, unless that attempt only lost to another contender. */
  failure: FulcrumError | undefined;
  readonly #id: string;
  readonly #queue: WaitQueue;
  #seen: Observation | undefined;
  #mayHaveClaimed = false;

  constructor(
    private readonly context: LockContext,
    private readonly request: LockRequest,
    private readonly leases: OpenLeases,
  ) {
    this.#id = context.random.hex64();
    this.#queue = new WaitQueue(context, request.key, this.#id);
  }

  async run(): Promise<Lease> {
    const { key, deadlineMs, signal } = this.request;
    const changes = new ChangeWaiter(this.context, key);
    try {
      for (;;) {
        signal?.throwIfAborted();
        const isLast = this.#nowMs >= deadlineMs;
        const outcome = await this.#attempt().catch((error: unknown) => this.#retryDelay(error));
        if (outcome instanceof Lease) return outcome;
        const leftMs = deadlineMs - this.#nowMs;
        if (isLast || (leftMs <= 0 && this.failure !== undefined)) throw timedOut(key, this.failure);
        if (leftMs > 0) await changes.wait(Math.min(outcome, leftMs, SLEEP_MAX_MS), signal);
      }
    } catch (error) {
      await Promise.all([this.#queue.leave(false), this.#undoClaim()]);
      throw error;
    } finally {
      changes.close();
    }
  }

  get #nowMs(): number {
    return this.context.clock.monotonicMs();
  }

  /** Returns the lease, or the milliseconds until the next attempt. */
  async #attempt(): Promise<Lease | number> {
    const { calls, clusterClock } = this.context;
    const { key, signal, deadlineMs } = this.request;
    const [read] = await Promise.all([calls.get(key, { level: 'QUORUM', signal }), this.#queue.read({ signal })]);
    this.failure = undefined;
    const record = recordIn(read);
    if (this.#seen === undefined || this.#seen.version !== read.version)
      this.#seen = { version: read.version, atMs: this.#nowMs, isFirst: this.#seen === undefined };
    const heldMs = record?.holder == null ? 0 : this.#remainingMs(record, this.#seen);
    if (record?.holder === this.#id || (heldMs <= 0 && this.#queue.isNext)) return this.#claim(read, record);
    if (this.#nowMs < deadlineMs) {
      await this.#queue.join();
    } else if (record?.holder != null && record.expiresAtMs === undefined) {
      const expiresAtMs = clusterClock.latestMs(this.#seen.atMs) + record.ttlMs;
      await this.#queue.infer({ version: read.version!, expiresAtMs });
    }
    return heldMs > 0 ? heldMs : POLL_MS;
  }

  /**
   * Returns how long the holder's lease may still last. A record that stays unchanged for its TTL has expired whatever
   * the wall clocks say, so timestamps are used only if the caller cannot wait that long and saw no write.
   */
  #remainingMs(record: LockRecord, seen: Observation): number {
    const nowMs = this.#nowMs;
    const endMs = seen.atMs + record.ttlMs;
    if (endMs <= this.request.deadlineMs || !seen.isFirst) return endMs - nowMs;
    const { inferred } = this.#queue;
    const expiresAtMs = record.expiresAtMs ?? (inferred?.version === seen.version ? inferred?.expiresAtMs : undefined);
    const earliestMs = this.context.clusterClock.estimateMs(nowMs) - this.#clockMarginMs();
    return Math.min(endMs - nowMs, (expiresAtMs ?? Infinity) - earliestMs);
  }

  /** Returns the allowed skew between nodes plus the error of this client's estimate of their time. */
  #clockMarginMs(): number {
    const { clusterClock } = this.context;
    const nowMs = this.#nowMs;
    return SKEW_MARGIN_MS + clusterClock.latestMs(nowMs) - clusterClock.estimateMs(nowMs);
  }

  async #claim(read: GetResult, previous: LockRecord | undefined): Promise<Lease | number> {
    const { calls, clock, clusterClock } = this.context;
    const { key, ttlMs, signal } = this.request;
    // The last token of a deleted lock is unknown, and may have come from a clock that is ahead of this client's.
    if (!read.found && read.version !== undefined)
      await pause(clock, Math.max(0, this.#seen!.atMs + this.#clockMarginMs() - this.#nowMs), signal);
    signal?.throwIfAborted();
    const sinceMs = this.#nowMs;
    // A restore or a deletion resets the record, but not the time.
    const token = Math.max((previous?.token ?? 0) + 1, clusterClock.estimateMs(sinceMs) * TOKENS_PER_MS);
    const record: LockRecord = { holder: this.#id, token, ttlMs, expiresAtMs: clusterClock.latestMs(sinceMs) + ttlMs };
    const expect = read.found ? read.version! : 'absent';
    this.#mayHaveClaimed = true;
    // The write takes no signal: cancelling it would leave its outcome unknown.
    const { version } = await calls.compareAndSet(key, record, { expect });
    const lease = new Lease(this.context, key, { record, version, sinceMs }, this.leases);
    await this.#queue.leave(true);
    if (!lease.signal.aborted) return lease;
    const message = `the lease of ${ttlMs} ms ended before the cluster's reply arrived`;
    throw new FulcrumError({ code: 'TIMEOUT', message, definite: true, retryable: true });
  }

  /** Rethrows an error that waiting cannot fix. */
  #retryDelay(error: unknown): number {
    if (isConflict(error)) return this.context.random.unit() * CONFLICT_BACKOFF_MS;
    if (!(error instanceof FulcrumError) || !(error.retryable || RESOLVED_BY_READ.has(error.code))) throw error;
    this.failure = error;
    return POLL_MS;
  }

  /** Frees a claim that the caller never received. If that fails too, the claim expires like a dead holder's. */
  async #undoClaim(): Promise<void> {
    if (!this.#mayHaveClaimed) return;
    const { calls } = this.context;
    const timeoutMs = CLEANUP_TIMEOUT_MS;
    try {
      const read = await calls.get(this.request.key, { level: 'QUORUM', timeoutMs });
      const record = recordIn(read);
      if (record?.holder === this.#id)
        await calls.compareAndSet(read.key, freed(record), { expect: read.version!, timeoutMs });
    } catch {
      // The caller receives the error that ended the acquisition.
    }
  }
}
