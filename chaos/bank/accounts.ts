/** The accounts of the bank workload, and the check that transfers keep their total. */
import { parseCounterValue } from '../checkers/counters.js';
import { describe, type Operation } from '../checkers/operation.js';
import { verdictOf, type Verdict } from '../checkers/verdict.js';

export const ACCOUNTS: readonly string[] = Array.from({ length: 10 }, (_, index) => `account-${index}`);
/** The balance of an account that has not been written yet. */
export const OPENING_BALANCE = 100;
const TOTAL_BALANCE = ACCOUNTS.length * OPENING_BALANCE;

/** Checks the total in every snapshot of all accounts, and in their final reads. */
export function checkTotals(operations: readonly Operation[]): Verdict {
  const succeeded = operations.filter(({ outcome }) => outcome === 'ok');
  const snapshots = succeeded.filter(({ kind }) => kind === 'snapshot').map((one) => [one]);
  const audits = [...snapshots, succeeded.filter(({ final }) => final)]
    .map((reads) => ({
      reads,
      items: reads.flatMap((one) => one.items ?? [one]).filter(({ key }) => ACCOUNTS.includes(key)),
    }))
    .filter(({ items }) => items.length === ACCOUNTS.length);
  const violations = audits.flatMap(({ reads, items }) => {
    const total = items.reduce(
      (sum, { value }) => sum + (value === null ? OPENING_BALANCE : (parseCounterValue(value) ?? NaN)),
      0,
    );
    if (total === TOTAL_BALANCE) return [];
    const where = reads.length === 1 ? describe(reads[0]!) : 'the final reads';
    return [
      {
        key: ACCOUNTS[0]!,
        explanation: `the total is ${total} instead of ${TOTAL_BALANCE} in ${where}`,
        operations: reads,
      },
    ];
  });
  return verdictOf('totals', audits.length, violations);
}
