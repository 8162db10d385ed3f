/**
 * Queues the `update` calls of one key. Repeatedly reads the key, runs the queued callbacks in order, and writes the
 * result.
 */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import { RESERVATION_MS } from '../../core/requests/reservation.js';
import { timeReserveMs } from '../../core/limits/time-reserve.js';
import { pause } from '../calls/aborts.js';
import { KeyRequests, type EncodedReadResult, type UpdateContext } from './key-requests.js';
import { expectedVersion, type Invocation, type PendingUpdate } from './pending-update.js';
import { UpdateBatch } from './update-batch.js';
import { timedOut, tooManyAttempts } from './update-errors.js';
import { BACKOFF_MAX_MS, BACKOFF_MIN_MS, IMMEDIATE_RETRIES } from './retry-limits.js';

/**
 * The maximum number of updates per batch. Each gets its own version index, so this must not exceed VERSION_INDEX_MAX.
 */
const BATCH_UPDATES_MAX = 10_000;
/**
 * Bounds on the time spent running update callbacks before their batch is written. The time is halved after a write
 * conflict, so that faster clients do not always win.
 */
const BATCH_WINDOW_MIN_MS = 2;
const BATCH_WINDOW_MAX_MS = 100;
/** How many queued updates register their opIds while they wait. */
const PREREGISTERED_OP_IDS_MAX = 4;
/**
 * The write latency at which updates start to be pipelined: an extra request reports each commit early, so that the
 * next update can start sooner.
 */
const PIPELINE_MIN_LATENCY_MS = 200;

export class UpdateQueue {
  /** The pending updates, in call order. */
  readonly #updates = new Set<PendingUpdate>();
  /** Updates that later rounds skip, until their very slow callback returns or their pipelined write is answered. */
  readonly #stalled = new Set<PendingUpdate>();
  #endBackoff: (() => void) | undefined;
  #isRunning = false;
  #batchWindowMs = BATCH_WINDOW_MAX_MS;
  #lastWriteLatencyMs = 0;
  #sentWriteCount = 0;
  /** The state that the previous round stored, if the next round may start from it. */
  #lastWrittenState: EncodedReadResult | undefined;
  /** Whether this client may hold or be waiting for the key's reservation. */
  #isReserved = false;

  constructor(
    private readonly context: UpdateContext,
    private readonly key: string,
  ) {}

  /** A queue that has become empty must not be used again. */
  get isEmpty(): boolean {
    return this.#updates.size === 0;
  }

  add(update: PendingUpdate): void {
    update.writesBefore = this.#sentWriteCount;
    this.#updates.add(update);
    if (this.#updates.size <= PREREGISTERED_OP_IDS_MAX) void update.mark();
    this.#schedule();
  }

  remove(update: PendingUpdate): void {
    this.#updates.delete(update);
    if (!this.isEmpty) return;
    this.#endBackoff?.();
    this.#releaseReservation();
  }

  get #nowMs(): number {
    return this.context.clock.monotonicMs();
  }

  *#runnable(): Generator<PendingUpdate, void> {
    for (const update of this.#updates) if (!this.#stalled.has(update)) yield update;
  }

  #schedule(): void {
    if (this.#isRunning) return;
    const [first] = this.#runnable();
    this.#isRunning = first !== undefined;
    first?.inCallerContext(() => void this.#runRound());
  }

  async #runRound(): Promise<void> {
    // Choose the batch's updates before reading the key, so that no update sees a value that was read before it was
    // called.
    const members = this.#selectNextBatch();
    let isRetrying = false;
    try {
      const stored = members.length === 0 ? undefined : await this.#currentState(members);
      if (stored === undefined) return;
      const endsReservation = this.#isReserved;
      const batch = new UpdateBatch(this.context, stored, () => {
        if (endsReservation) this.#isReserved = false;
      });
      await this.#fillBatch(batch, members);
      batch.keepWhile((update) => this.#checkDeadline(update));
      // Updates that write nothing cannot conflict, so the next ones need no reservation.
      if (batch.isEmpty) return this.context.contention.report(this.key, false);
      const outcome = await this.#commit(batch, members[0]!);
      this.#lastWrittenState = batch.written;
      isRetrying = outcome === 'conflict';
      if (isRetrying) await this.#backOff();
      else this.#batchWindowMs = Math.min(BATCH_WINDOW_MAX_MS, this.#batchWindowMs * 2);
    } catch (error) {
      for (const update of members) update.fail(error);
    } finally {
      if (!isRetrying) this.#releaseReservation();
      this.#isRunning = false;
      this.#schedule();
    }
  }

  /** Writes the batch. Returns as soon as the next round can start, which may be before `first` is acknowledged. */
  #commit(batch: UpdateBatch, first: PendingUpdate): Promise<'done' | 'conflict'> {
    const sentMs = this.#nowMs;
    const write = (): Promise<'done' | 'conflict'> =>
      batch.commit().finally(() => (this.#lastWriteLatencyMs = this.#nowMs - sentMs));
    this.#sentWriteCount += 1;
    if (!this.#shouldPipeline(first)) return write();
    return new Promise((resolve) => {
      batch.onCommitted = () => resolve('done');
      this.#stalled.add(first);
      void write()
        .catch((error: unknown): 'done' => {
          first.fail(error);
          return 'done';
        })
        .then((outcome) => {
          this.#stalled.delete(first);
          resolve(outcome);
          this.#schedule();
        });
    });
  }

  #shouldPipeline({ plan }: PendingUpdate): boolean {
    if (plan.idempotent === undefined || this.#isReserved || this.#lastWriteLatencyMs < PIPELINE_MIN_LATENCY_MS)
      return false;
    const [, next] = this.#runnable();
    return next?.plan.idempotent !== undefined && this.context.dispatch.canReserve;
  }

  #selectNextBatch(): PendingUpdate[] {
    const members: PendingUpdate[] = [];
    for (const update of this.#runnable()) {
      if (!this.#checkDeadline(update)) continue;
      if (members.length === BATCH_UPDATES_MAX || (members[0] !== undefined && !canCombine(members[0], update))) break;
      members.push(update);
    }
    return members;
  }

  /**
   * Returns the key's state as of a time after all the given updates were called, or undefined if those updates have
   * ended.
   */
  async #currentState(members: readonly PendingUpdate[]): Promise<EncodedReadResult | undefined> {
    const [first, written] = [members[0]!, this.#lastWrittenState];
    this.#lastWrittenState = undefined;
    const marked = first.mark();
    if (marked === undefined) return this.#read(members);
    this.#preregisterOpIds();
    // Register the opId first, to keep the time between the read and the write short.
    await marked;
    if (first.isSettled) return undefined;
    const isCurrent = written?.receipt.level === first.plan.level && first.writesBefore < this.#sentWriteCount;
    return isCurrent && !this.context.contention.has(this.key) ? written : this.#read(members);
  }

  #preregisterOpIds(): void {
    let count = 0;
    for (const update of this.#runnable()) {
      void update.mark();
      if (++count === PREREGISTERED_OP_IDS_MAX) return;
    }
  }

  /**
   * Returns whether to reserve a contended key before reading it. Slow callbacks do not reserve, because the
   * reservation would delay other clients and expire before the write.
   */
  #shouldReserve({ callbackMs }: PendingUpdate): boolean {
    const { contention, dispatch } = this.context;
    return contention.has(this.key) && callbackMs < RESERVATION_MS && dispatch.canReserve;
  }

  /** Releases the key's reservation, unless a write has already released it. */
  #releaseReservation(): void {
    if (!this.#isReserved) return;
    const { contention, dispatch } = this.context;
    this.#isReserved = false;
    dispatch.advise(this.key, contention.reservation('release'));
  }

  /** Reads the key for a batch of updates. The read is cancelled once all of them have timed out or been aborted. */
  async #read(members: readonly PendingUpdate[]): Promise<EncodedReadResult> {
    const requests = new KeyRequests(this.context, members);
    let waiting = members.length;
    for (const update of members) {
      update.onInterrupt = () => {
        update.fail(update.interruption);
        waiting -= 1;
        if (waiting === 0) requests.cancel();
      };
    }
    try {
      this.#isReserved = this.#shouldReserve(members[0]!);
      return await requests.read(this.#isReserved ? this.context.contention.reservation('acquire') : undefined);
    } finally {
      for (const update of members) update.onInterrupt = undefined;
    }
  }

  /**
   * Runs the updates' callbacks in order and adds their results to the batch, until all are done or the time limit is
   * reached.
   */
  async #fillBatch(batch: UpdateBatch, members: readonly PendingUpdate[]): Promise<void> {
    let dueMs = this.#nowMs + this.#batchWindowMs;
    for (const update of members) {
      const invocation = this.#invoke(update, batch.state);
      if (invocation === undefined) continue;
      if (batch.isEmpty) await this.#awaitOrStall(update, invocation);
      else await pause(this.context.clock, Math.max(0, dueMs - this.#nowMs), undefined, invocation.ended);
      if (update.isSettled) continue;
      if (invocation.outcome === undefined) {
        batch.successor = update;
        return;
      }
      batch.add(update, invocation.outcome);
      dueMs = Math.min(dueMs, (this.#nowMs + this.#sendByMs(update)) / 2);
      if (this.#nowMs >= dueMs) return;
    }
  }

  /**
   * Runs the update's callback, or reuses an earlier run that had the same input. Returns undefined if the update has
   * ended.
   */
  #invoke(update: PendingUpdate, input: EncodedReadResult): Invocation | undefined {
    if (!this.#checkDeadline(update)) return undefined;
    if (update.invocation?.inputVersion === expectedVersion(input)) return update.invocation;
    if (update.attempts < update.plan.attemptsMax) return update.invoke(input);
    update.fail(tooManyAttempts(this.key, update.attempts));
    return undefined;
  }

  /**
   * Waits for an update's callback. If the wait uses half of another update's remaining time, lets later updates go
   * first.
   */
  async #awaitOrStall(update: PendingUpdate, invocation: Invocation): Promise<void> {
    do {
      await pause(this.context.clock, BATCH_WINDOW_MAX_MS, undefined, invocation.ended);
      if (update.isSettled || invocation.outcome !== undefined) return;
    } while (!this.#isBlocking(update, invocation));
    this.#stalled.add(update);
    void invocation.ended.then(() => {
      this.#stalled.delete(update);
      this.#schedule();
    });
  }

  #isBlocking(update: PendingUpdate, { startedMs }: Invocation): boolean {
    const nowMs = this.#nowMs;
    return [...this.#runnable()].some((other) => {
      const waitedMs = nowMs - Math.max(startedMs, other.deadlineMs - other.plan.timeoutMs);
      return other !== update && waitedMs >= other.deadlineMs - nowMs;
    });
  }

  async #backOff(): Promise<void> {
    const { clock, random, contention } = this.context;
    contention.report(this.key, true);
    const [first] = this.#runnable();
    if (first === undefined) return;
    const boundMs = exponentialBackoffMs(first.attempts - 1, BACKOFF_MIN_MS, BACKOFF_MAX_MS);
    this.#batchWindowMs = Math.max(BATCH_WINDOW_MIN_MS, this.#batchWindowMs / 2);
    // The reservation queue orders the retries. Repeated conflicts come from writers that do not use the queue.
    if (first.attempts <= IMMEDIATE_RETRIES && this.#shouldReserve(first)) return;
    this.#releaseReservation();
    const emptied = new Promise<void>((resolve) => (this.#endBackoff = resolve));
    await pause(clock, random.unit() * boundMs, undefined, emptied);
  }

  /** Fails an update that has too little time left to complete a write. Returns whether the update is still pending. */
  #checkDeadline(update: PendingUpdate): boolean {
    if (!update.isSettled && this.#nowMs >= this.#sendByMs(update)) update.fail(timedOut(this.key));
    return !update.isSettled;
  }

  #sendByMs({ deadlineMs, plan }: PendingUpdate): number {
    return deadlineMs - timeReserveMs(plan.timeoutMs, this.#lastWriteLatencyMs);
  }
}

/** Updates can share a write only if they have the same level and no idempotency key. */
function canCombine({ plan: a }: PendingUpdate, { plan: b }: PendingUpdate): boolean {
  return a.level === b.level && a.idempotent === undefined && b.idempotent === undefined;
}
