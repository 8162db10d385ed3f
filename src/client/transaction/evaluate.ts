/** Runs a transaction's function once, and collects the checks and writes to commit. */
import type { TransactionItem } from '../../core/register/transaction.js';
import type { ReadWriteSet } from './read-write-set.js';
import { Transaction } from './transaction.js';

export interface Evaluated {
  /** May reach the caller only after the checks in `items` have held. */
  readonly outcome: { readonly value: unknown } | { readonly error: unknown };
  /** Has no writes if the outcome is an error. */
  readonly items: readonly TransactionItem[];
}

/** Rejects only if a read failed. */
export async function evaluate(run: (tx: Transaction) => unknown, buffer: ReadWriteSet): Promise<Evaluated> {
  let outcome: Evaluated['outcome'];
  try {
    outcome = { value: await run(new Transaction(buffer)) };
    await buffer.finish();
  } catch (error) {
    outcome = { error };
  }
  buffer.end();
  return { outcome, items: await buffer.items('value' in outcome) };
}
