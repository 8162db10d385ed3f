/** One `lock` call: waits for its turn and for the lock to be free or expired, then claims it by compare-and-set. */
import { CLOCK_BOUND_MS, WATCH_BATCH_DELAY_MS } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import { pause } from '../calls/aborts.js';
import type { GetResult } from '../results.js';
import { ChangeWaiter, POLL_MS } from './change-waiter.js';
import { Lease, type OpenLeases } from './lease.js';
import {
  FENCING_TOKENS_PER_MS,
  toReleasedRecord,
  parseLockRecord,
  tokenFloor,
  replaceRecord,
  expiryOf,
  ownerOf,
  toHolder,
  type LockRecord,
  type OwnLockRecord,
} from './lock-record.js';
import {
  CLEANUP_TIMEOUT_MS,
  isConflict,
  SKEW_MARGIN_MS,
  SLOW_CLAIM_MS,
  lockTimeoutError,
  type LockContext,
  type LockRequest,
} from './lock.js';
import { WaitQueue } from './wait-queue.js';

/** A waiter wakes at least this often, to refresh its queue entry. */
const SLEEP_MAX_MS = 1_000;
/** A hand-over takes at least these requests in sequence: the release, a read, the claim, and leaving the queue. */
const HANDOVER_REQUESTS = 4;
/** A waiter with at most this many others ahead watches the lock, so that the watch is open when its turn comes. */
const WATCHING_POSITION_MAX = 2;
const CONFLICT_BACKOFF_MS = 50;
/**
 * Write errors after which acquisition continues, because the next read of the lock shows whether the write succeeded.
 */
const AMBIGUOUS_WRITE_CODES: ReadonlySet<string> = new Set(['OUTCOME_UNKNOWN', 'TOO_OLD']);

/** A version of the lock record, and when this call first read it (monotonic clock). */
interface ObservedLockVersion {
  readonly version: string | undefined;
  readonly atMs: number;
  readonly isFirst: boolean;
}

export class Acquisition {
  /** The error of the last attempt, unless that attempt only lost to another contender. */
  failure: FulcrumError | undefined;
  /** The `owner` of the lock's holder, as far as this call knows. */
  owner: string | undefined;
  /** Resolves once this call has found the lock taken, has had a failure, or has ended. */
  readonly firstOutcome = Promise.withResolvers<undefined>();
  readonly #holderId: string;
  readonly #holder: string;
  readonly #queue: WaitQueue;
  #observedVersion: ObservedLockVersion | undefined;
  #mayHaveClaimed = false;
  /** The position in the queue at the previous wait. Infinity if that wait was too short to expect progress. */
  #previousPosition = Infinity;

  constructor(
    private readonly context: LockContext,
    private readonly request: LockRequest,
    private readonly leases: OpenLeases,
  ) {
    this.#holderId = context.random.hex64();
    this.#holder = toHolder(this.#holderId, request.owner);
    this.#queue = new WaitQueue(context, request.key, this.#holderId);
  }

  async run(): Promise<Lease> {
    const { key, deadlineMs, signal } = this.request;
    const changes = new ChangeWaiter(this.context, key);
    try {
      for (;;) {
        signal?.throwIfAborted();
        const isLast = this.#nowMs >= deadlineMs;
        const outcome = await this.#tryAcquire().catch((error: unknown) => this.#retryDelay(error));
        if (outcome instanceof Lease) return outcome;
        const leftMs = deadlineMs - this.#nowMs;
        if (isLast || (leftMs <= 0 && this.failure !== undefined)) break;
        if (leftMs > 0) await this.#wait(changes, Math.min(outcome, leftMs, SLEEP_MAX_MS));
      }
    } catch (error) {
      await this.#cleanUp();
      throw error;
    } finally {
      changes.close();
    }
    // The cleanup shows who won, if the last claim lost to another contender.
    await this.#cleanUp();
    throw lockTimeoutError(key, this.failure, this.owner);
  }

  async #cleanUp(): Promise<void> {
    await Promise.all([this.#queue.leave(), this.#undoClaim()]);
  }

  get #nowMs(): number {
    return this.context.clock.monotonicMs();
  }

  /**
   * Waits until another attempt may be useful. A waiter sleeps through the hand-overs ahead of it, so that a release
   * wakes only the first ones. Further back, it watches the lock only if the queue has stopped moving.
   */
  async #wait(changes: ChangeWaiter, maxMs: number): Promise<void> {
    const { signal } = this.request;
    const { position } = this.#queue;
    const endMs = this.#nowMs + maxMs;
    const isMoving = position < this.#previousPosition;
    this.#previousPosition = maxMs > CONFLICT_BACKOFF_MS ? position : Infinity;
    if (changes.hasStarted || !isMoving || position <= WATCHING_POSITION_MAX) await changes.wait(maxMs, signal);
    // This is a lower bound, because sleeping too long would leave the lock idle.
    const handoverMs = WATCH_BATCH_DELAY_MS + HANDOVER_REQUESTS * this.#queue.roundTripMs;
    const sleepMs = Math.min((position - 1) * handoverMs, endMs - this.#nowMs);
    if (sleepMs > 0) await pause(this.context.clock, sleepMs, signal);
  }

  /** Tries once to acquire the lock. Returns the lease, or the milliseconds to wait before the next attempt. */
  async #tryAcquire(): Promise<Lease | number> {
    const { deadlineMs } = this.request;
    let read = await this.#read();
    // Only the reply to a request that is known to follow a sleep confirms the cluster's time.
    if (this.context.clusterClock.presumedSleepMs() > CLOCK_BOUND_MS) read = await this.#read();
    this.failure = undefined;
    const record = parseLockRecord(read);
    if (this.#observedVersion === undefined || this.#observedVersion.version !== read.version)
      this.#observedVersion = {
        version: read.version,
        atMs: this.#nowMs,
        isFirst: this.#observedVersion === undefined,
      };
    const heldMs = record?.holder == null ? 0 : this.#remainingMs(record, this.#observedVersion);
    this.owner = heldMs > 0 && record?.holder !== this.#holder ? ownerOf(record) : undefined;
    if (record?.holder === this.#holder || (heldMs <= 0 && this.#queue.position === 0))
      return this.#claim(read, record);
    this.firstOutcome.resolve(undefined);
    if (this.#nowMs < deadlineMs) await this.#queue.join();
    return heldMs > 0 ? heldMs : POLL_MS;
  }

  async #read(): Promise<GetResult> {
    const { key, signal } = this.request;
    const { calls } = this.context;
    const [read] = await Promise.all([calls.get(key, { level: 'QUORUM', signal }), this.#queue.read({ signal })]);
    return read;
  }

  /**
   * Returns how long the current holder's lease may still last. Normally the TTL is counted from when this client first
   * saw the lock record, which is immune to clock skew. The stored expiry time is used only if the caller cannot wait
   * that long and the record has not changed.
   */
  #remainingMs(record: LockRecord, seen: ObservedLockVersion): number {
    const nowMs = this.#nowMs;
    const endMs = seen.atMs + record.ttlMs;
    if (endMs <= this.request.deadlineMs || !seen.isFirst) return endMs - nowMs;
    const earliestMs = this.context.clusterClock.estimateMs(nowMs) - this.#clockMarginMs();
    return Math.min(endMs - nowMs, expiryOf(record, seen.version) - earliestMs);
  }

  /** Returns the allowed skew between nodes plus the error of this client's estimate of their time. */
  #clockMarginMs(): number {
    const { clusterClock } = this.context;
    const nowMs = this.#nowMs;
    return SKEW_MARGIN_MS + clusterClock.latestMs(nowMs) - clusterClock.estimateMs(nowMs);
  }

  async #claim(read: GetResult, previous: LockRecord | undefined): Promise<Lease | number> {
    const { calls, clock, clusterClock } = this.context;
    const { key, ttlMs, maxHoldMs, owner, signal } = this.request;
    // The lock's key was deleted or has expired, so its last time-based fencing token is unknown. Wait out the
    // maximum clock skew to make sure that the new token is higher.
    if (!read.found && read.version !== undefined)
      await pause(clock, Math.max(0, this.#observedVersion!.atMs + this.#clockMarginMs() - this.#nowMs), signal);
    signal?.throwIfAborted();
    const [sinceMs, sleptBeforeMs] = [this.#nowMs, clusterClock.settledSleepMs];
    // Base the fencing token on the clock, so that it keeps increasing even if the lock expires, is deleted or is
    // restored from a backup.
    const token = Math.max(
      (previous?.token ?? 0) + 1,
      clusterClock.estimateMs(sinceMs) * FENCING_TOKENS_PER_MS,
      tokenFloor(this.context, read.version),
    );
    const record: OwnLockRecord = {
      holder: this.#holder,
      token,
      ttlMs,
      expiresAtMs: clusterClock.latestMs(sinceMs) + ttlMs,
    };
    const expect = read.found ? read.version! : 'absent';
    this.#mayHaveClaimed = true;
    // The node may report a slow time, which would make the lease look expired. With an `opId`, the node refuses the
    // write unless a majority supports that time (docs/protocol.md rule 30e).
    const isTimeDisputed = clock.physicalMicros() / 1_000 > clusterClock.latestMs(sinceMs) + SKEW_MARGIN_MS;
    const opId = isTimeDisputed ? `lock/${this.#holderId}/${this.context.random.hex64()}` : undefined;
    // The write takes no signal: cancelling it would leave its outcome unknown.
    const { version } = await calls.compareAndSet(key, record, { expect, opId });
    // An absent key has no version to expect, so a bulk call may have deleted a later token meanwhile (rule 15d).
    const isSlow = clusterClock.latestMs(this.#nowMs) - token / FENCING_TOKENS_PER_MS >= SLOW_CLAIM_MS;
    // A purged key has no version, so only this write can show that the clocks were set back.
    if (previous === undefined && (isSlow || token < tokenFloor(this.context, version)))
      return this.#claim({ ...read, found: true, version }, record);
    // If the reply has shown a later time, contenders would take the lease for expired too soon. Claim it again.
    if (clusterClock.estimateMs(sinceMs) + ttlMs > record.expiresAtMs + SKEW_MARGIN_MS) return this.#tryAcquire();
    const lease = new Lease(this.context, key, { record, version, sinceMs, sleptBeforeMs }, this.leases);
    await this.#queue.leave();
    if (!lease.signal.aborted) {
      if (maxHoldMs !== undefined) Lease.limitHold(lease, maxHoldMs);
      this.owner = owner;
      return lease;
    }
    const message = `the lease of ${ttlMs} ms ended before the cluster's reply arrived`;
    throw new FulcrumError({ code: 'TIMEOUT', message, definite: true, retryable: true });
  }

  /** Returns the delay before trying to acquire the lock again. Rethrows an error that waiting cannot fix. */
  #retryDelay(error: unknown): number {
    if (isConflict(error)) return this.context.random.unit() * CONFLICT_BACKOFF_MS;
    if (!(error instanceof FulcrumError) || !(error.retryable || AMBIGUOUS_WRITE_CODES.has(error.code))) throw error;
    this.failure = error;
    this.firstOutcome.resolve(undefined);
    return POLL_MS;
  }

  /**
   * Releases the lock if this failed call had in fact acquired it. If the release fails, the lock expires after its
   * TTL.
   */
  async #undoClaim(): Promise<void> {
    if (!this.#mayHaveClaimed) return;
    const { calls } = this.context;
    const timeoutMs = CLEANUP_TIMEOUT_MS;
    try {
      const read = await calls.get(this.request.key, { level: 'QUORUM', timeoutMs });
      const record = parseLockRecord(read);
      if (record?.holder !== this.#holder) return void (this.owner = ownerOf(record));
      const release = { key: read.key, own: record, version: read.version!, next: toReleasedRecord(record), timeoutMs };
      await replaceRecord(calls, release);
    } catch {
      // Ignore cleanup errors, so that the caller receives the original error of the `lock` call.
    }
  }
}
