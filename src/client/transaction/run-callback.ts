/** Runs a transaction's function once, and collects the checks and writes to commit. */
import { invalidArgument } from '../../core/errors.js';
import { transactionOf, type TransactionItem } from '../../core/register/transaction.js';
import { transactionProblem } from '../../core/requests/transaction-limits.js';
import type { ReadWriteSet } from './read-write-set.js';
import type { RecordedResult } from './recorded-result.js';
import { Transaction } from './transaction.js';

export interface CallbackResult {
  /**
   * The callback's return value or exception. It must not be passed to the caller until the version checks in `items`
   * have succeeded.
   */
  readonly outcome: { readonly value: unknown } | { readonly error: unknown };
  /** The version checks and writes to commit. Contains no writes if the outcome is an error. */
  readonly items: readonly TransactionItem[];
}

/** Runs the transaction's callback once and captures its result or exception. Rejects only if a read failed. */
export async function runTransactionCallback(
  run: (tx: Transaction) => unknown,
  buffer: ReadWriteSet,
  recorded: RecordedResult | undefined,
): Promise<CallbackResult> {
  let outcome: CallbackResult['outcome'];
  try {
    const value = await run(new Transaction(buffer));
    await buffer.finish();
    recorded?.addTo(buffer, value);
    outcome = { value };
  } catch (error) {
    outcome = { error };
  }
  buffer.end();
  const items = await buffer.items('value' in outcome);
  // Writes that exceed a limit may have been computed from inconsistent reads, so they count as an exception.
  const problem = transactionProblem(transactionOf('try', items));
  if (problem === undefined) return { outcome, items };
  return { outcome: { error: invalidArgument(problem) }, items: await buffer.items(false) };
}
