/** The entry point of `client.transaction`: validates a call and tracks it until it ends. */
import { checkOptions } from '../../core/options/option-names.js';
import { Aborts } from '../calls/aborts.js';
import { runWithoutDirectWrites } from '../calls/direct-writes.js';
import { checkTimeout, refuse, signalOf, type Settings } from '../calls/settings.js';
import { checkIdempotencyKey } from '../calls/writes.js';
import * as failures from '../failures.js';
import { checkAttempts } from '../update/retry-limits.js';
import { ContendedKeys } from './contended-keys.js';
import { PendingTransaction, type TransactionContext, type TransactionPlan } from './pending-transaction.js';
import { RecordedResult, type ResultDeps } from './recorded-result.js';
import type { Transaction } from './transaction.js';
import { TRANSACTION_OPTION_NAMES, type TransactionOptions } from './types.js';

const UNSENT_CALL_SUMMARY = { title: 'transaction', mutates: true, isSafeToRepeat: false, unresolved: 0 };

export class FunctionRunner {
  readonly #context: TransactionContext & ResultDeps;
  readonly #aborts = new Aborts<PendingTransaction>((call, reason) =>
    call.interrupt(failures.aborted(UNSENT_CALL_SUMMARY, reason)),
  );
  #pendingCount = 0;

  constructor(
    private readonly settings: Pick<Settings, 'timeoutMs' | 'maxInFlight' | 'maxWaiting'>,
    context: Omit<TransactionContext, 'contended'> & ResultDeps,
  ) {
    this.#context = { ...context, contended: new ContendedKeys(context.clock) };
  }

  async run<T>(run: (tx: Transaction) => T | Promise<T>, options: TransactionOptions): Promise<T> {
    const plan = this.#buildPlan(run, options);
    const [{ signal }, { onReceipt }] = [plan, options];
    if (signal?.aborted === true) throw failures.aborted(UNSENT_CALL_SUMMARY, signal.reason);
    if (this.#pendingCount >= this.settings.maxInFlight + this.settings.maxWaiting)
      throw failures.queueIsFull(UNSENT_CALL_SUMMARY, this.#pendingCount);
    const { stacks } = this.#context.dispatch.gate;
    const pending = new PendingTransaction(this.#context, {
      ...plan,
      run: (tx) => runWithoutDirectWrites(stacks, () => run(tx)),
    });
    if (signal !== undefined) this.#aborts.watch(pending, signal);
    const result = pending.run();
    this.#pendingCount += 1;
    const { value, receipt } = await result.finally(() => {
      this.#pendingCount -= 1;
      this.#aborts.unwatch(pending);
    });
    try {
      if (receipt !== undefined) onReceipt?.(receipt);
    } catch (error) {
      // A rejection would tell the caller that a committed transaction has failed.
      this.#context.clock.defer(() => {
        throw error;
      });
    }
    return value as T;
  }

  #buildPlan(run: TransactionPlan['run'], options: TransactionOptions): TransactionPlan {
    if (typeof run !== 'function') refuse('transaction takes a function, such as async (tx) => { … }');
    checkOptions('transaction', options, TRANSACTION_OPTION_NAMES);
    const { opId, request, attempts, onReceipt, timeoutMs = this.settings.timeoutMs } = options;
    if (onReceipt !== undefined && typeof onReceipt !== 'function') refuse('onReceipt must be a function');
    return {
      run,
      timeoutMs: checkTimeout('timeoutMs', timeoutMs),
      attemptsMax: checkAttempts(attempts),
      opId: opId === undefined ? undefined : checkIdempotencyKey(opId),
      recorded: opId === undefined ? undefined : new RecordedResult(this.#context, opId, request),
      signal: signalOf(options),
    };
  }
}
