/** One call of `client.transaction`: runs the function and commits, until the checks hold. */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import { FulcrumError, retryableRefusal } from '../../core/errors.js';
import type { Receipt } from '../../core/receipt.js';
import type { TransactionItem } from '../../core/register/transaction.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import { pause } from '../calls/aborts.js';
import { BACKOFF_MAX_MS, BACKOFF_MIN_MS, DEADLINE_GRACE_MS, IMMEDIATE_RETRIES } from '../update/retry-limits.js';
import { queueError } from '../failures.js';
import type { Steps } from '../call.js';
import { CONTENDED_LATENCY_MS, timeReserveMs } from '../../core/limits/time-reserve.js';
import { runTransactionCallback, type CallbackResult } from './run-callback.js';
import { ReservedReads, type ReadContext } from './reserved-reads.js';
import { ReadWriteSet } from './read-write-set.js';
import type { RecordedResult } from './recorded-result.js';
import type { Transaction } from './transaction.js';
import type { RequestSender } from './request-sender.js';

/**
 * The number of initial attempts in which a transaction may leave the queue of a contended key that seems to have only
 * readers.
 */
const OPTIMISTIC_RUNS = 2;

export interface TransactionContext extends ReadContext {
  readonly codec: ValueCodec;
  readonly transactions: RequestSender;
}

/** The arguments of a call, validated and copied when the call is made. */
export interface TransactionPlan {
  readonly run: (tx: Transaction) => unknown;
  readonly timeoutMs: number;
  readonly attemptsMax: number;
  readonly opId: string | undefined;
  /** Set if there is an `opId`. */
  readonly recorded: RecordedResult | undefined;
  readonly signal: AbortSignal | undefined;
}

interface TransactionResult {
  readonly value: unknown;
  /** Undefined if there was nothing to send. */
  readonly receipt: Receipt | undefined;
}

export class PendingTransaction {
  /** The caller's abort signal, set and cleared by `Aborts`. */
  signal: AbortSignal | null = null;
  readonly #deadlineMs: number;
  readonly #steps: Steps;
  readonly #interrupted: Promise<void>;
  #notifyInterrupted!: () => void;
  #interruption: FulcrumError | undefined;
  #reads: ReservedReads;
  #hasConflicted = false;
  #buffer: ReadWriteSet | undefined;

  constructor(
    private readonly context: TransactionContext,
    private readonly plan: TransactionPlan,
  ) {
    this.#deadlineMs = context.clock.monotonicMs() + plan.timeoutMs;
    this.#steps = { kind: 'commit', timeoutMs: plan.timeoutMs, hasStarted: false };
    this.#reads = this.#newReads(1);
    this.#interrupted = new Promise((resolve) => (this.#notifyInterrupted = resolve));
  }

  /** Ends the call with a definite error. A commit in flight reports its own timeout or abort instead. */
  interrupt(error: FulcrumError): void {
    this.#interruption ??= error;
    this.#notifyInterrupted();
  }

  async run(): Promise<TransactionResult> {
    const { timeoutMs, attemptsMax } = this.plan;
    const timer = this.context.clock.setTimer(timeoutMs + DEADLINE_GRACE_MS, () =>
      this.context.dispatch.failureQueue.add(() => this.interrupt(transactionTimeoutError(this.#isContended))),
    );
    try {
      for (let attempts = 1; ; attempts += 1) {
        const evaluated = await this.#unlessInterrupted(() => this.#runCallback());
        const result = await this.#commit(evaluated.items, attempts);
        if (!(result instanceof FulcrumError)) return await this.#complete(evaluated, result);
        this.#hasConflicted = true;
        if (result.key !== undefined) this.context.contended.mark(result.key);
        if (attempts === attemptsMax) throw tooManyAttempts(attempts, result);
        await this.#prepareRetry(evaluated.items, attempts);
      }
    } finally {
      timer.cancel();
      this.#buffer?.end();
      this.#reads.release();
    }
  }

  get #isContended(): boolean {
    return this.#hasConflicted || this.#reads.hasQueued;
  }

  #isOptimistic(run: number): boolean {
    return run <= OPTIMISTIC_RUNS && run < this.plan.attemptsMax;
  }

  #newReads(run: number): ReservedReads {
    const { timeoutMs, signal } = this.plan;
    const mayRunEarly = this.#isOptimistic(run);
    const [deadlineMs, steps] = [this.#deadlineMs, this.#steps];
    return new ReservedReads(this.context, { timeoutMs, deadlineMs, steps, signal, mayRunEarly });
  }

  /**
   * Rewrites a timeout error to name contention as the cause, rather than a slow node, if this transaction has competed
   * with others.
   */
  #explainTimeout(error: unknown): unknown {
    const isTimeout = error instanceof FulcrumError && error.code === 'TIMEOUT' && error.definite;
    return isTimeout && this.#isContended ? transactionTimeoutError(true, error) : error;
  }

  async #unlessInterrupted<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#interruption ?? (await Promise.race([this.#interrupted, work()]));
    if (this.#interruption !== undefined) throw this.#interruption;
    return result as T;
  }

  #runCallback(): Promise<CallbackResult> {
    this.#buffer = new ReadWriteSet(this.context, (key) => this.#reads.read(key));
    return runTransactionCallback(this.plan.run, this.#buffer, this.plan.recorded).catch((error: unknown) => {
      throw this.#explainTimeout(error);
    });
  }

  /**
   * Sends the commit. A failed version check is returned, so that the transaction can be retried. All other errors are
   * thrown, including a failed increment.
   */
  async #commit(items: readonly TransactionItem[], run: number): Promise<Receipt | FulcrumError | undefined> {
    const { clock, transactions } = this.context;
    const { opId, signal } = this.plan;
    if (items.length === 0 && opId === undefined) return undefined;
    const action = items.some(({ write }) => write !== null) ? 'try' : 'validate';
    const { areLinearizable } = this.#reads;
    if (action === 'validate' && this.#isOptimistic(run)) this.#reads.release();
    const timeoutMs = Math.floor(this.#deadlineMs - clock.monotonicMs());
    if (timeoutMs < this.#timeNeededToCommitMs(action)) throw transactionTimeoutError(this.#isContended);
    try {
      return (await transactions.commit(items, { opId, signal, timeoutMs }, action, areLinearizable, this.#steps))
        .receipt;
    } catch (error) {
      if (error instanceof FulcrumError && error.code === 'CONDITION_FAILED' && error.incrementFailure === undefined)
        return error;
      throw this.#explainTimeout(error);
    }
  }

  #timeNeededToCommitMs(action: 'try' | 'validate'): number {
    const readMs = action === 'try' ? (this.#reads.fastestMs ?? 0) : 0;
    return timeReserveMs(this.plan.timeoutMs, action === 'try' && this.#isContended ? CONTENDED_LATENCY_MS : readMs);
  }

  async #complete({ outcome, items }: CallbackResult, receipt: Receipt | undefined): Promise<TransactionResult> {
    // Another call with this opId has committed, so this run's outcome was neither validated nor applied.
    if (receipt?.replayed === true)
      return { value: await this.plan.recorded?.replay(this.plan, this.#deadlineMs), receipt };
    for (const { key, write } of items) this.context.contended.committed(key, write !== null);
    if ('error' in outcome) throw outcome.error;
    return { value: outcome.value, receipt };
  }

  async #prepareRetry(items: readonly TransactionItem[], attempts: number): Promise<void> {
    const { clock, random, contended } = this.context;
    const keys = items.filter(({ key, expect }) => expect !== null && contended.has(key)).map(({ key }) => key);
    // Even with its keys reserved, a transaction can conflict with a write that started earlier. Keep the reservations
    // for the retry, unless conflicts keep recurring.
    const isRepeated = attempts % (IMMEDIATE_RETRIES + 1) === 0;
    if (!isRepeated && keys.every((key) => this.#reads.has(key))) return this.#reads.forgetValues();
    this.#reads.release();
    this.#reads = this.#newReads(attempts + 1);
    // Repeated conflicts come from writers that do not reserve keys.
    const boundMs = exponentialBackoffMs(attempts - 1, BACKOFF_MIN_MS, BACKOFF_MAX_MS);
    if (isRepeated) await pause(clock, random.unit() * boundMs, undefined, this.#interrupted);
    await this.#unlessInterrupted(() => this.#reads.reserveAll(keys));
  }
}

function transactionTimeoutError(isContended: boolean, cause?: FulcrumError): FulcrumError {
  const why = isContended ? ' while it competed with other transactions or writes for its keys' : '';
  const message = `the transaction ran out of time${why}. Nothing was written by this call; try again, or raise timeoutMs`;
  return cause === undefined ? queueError('TIMEOUT', { message }) : retryableRefusal('TIMEOUT', message, cause);
}

function tooManyAttempts(attempts: number, cause: FulcrumError): FulcrumError {
  const changed = cause.key === undefined ? 'a key that it read' : `the key ${JSON.stringify(cause.key)}`;
  const message =
    `the transaction gave up after attempt ${attempts}: ${changed} changed before the commit. ` +
    'Nothing was written by this call; try again, or allow more attempts';
  return new FulcrumError({ ...cause.toJSON(), message, retryable: true }, { cause });
}
