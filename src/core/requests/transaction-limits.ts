/** Validates a transaction, in the client and again in the node before anything is locked. */
import { isReservedKey } from '../idempotency/idempotency-record.js';
import { countedBytes, isTtl, keyProblem } from '../limits/key-value-limits.js';
import { incrementProblem, isAddition } from '../register/counter.js';
import { KEEP_EXPIRY } from '../register/operation.js';
import {
  TRANSACTION_BYTES_MAX,
  TRANSACTION_KEYS_MAX,
  type Transaction,
  type TransactionItem,
} from '../register/transaction.js';

export function transactionProblem({ action, items }: Transaction): string | undefined {
  if (items.length > TRANSACTION_KEYS_MAX)
    return `a transaction or snapshot has at most ${TRANSACTION_KEYS_MAX} keys; this one has ${items.length}. Split it`;
  if (action === 'resolve' && items.length > 0) return 'a request to resolve a transaction must not have keys';
  let bytes = 0;
  for (const [index, item] of items.entries()) {
    const problem = itemProblem(item, items[index - 1]);
    if (problem !== undefined) return problem;
    const { write, expect } = item;
    if (write !== null && action !== 'commit' && action !== 'try') return `a ${action} request must not write`;
    if (expect !== null && action === 'snapshot') return 'a snapshot must not have checks';
    if (!isAddition(write) && write?.value != null) bytes += countedBytes(write.value, write.encoding);
  }
  return valuesProblem('transaction', bytes);
}

export function valuesProblem(what: 'transaction' | 'snapshot', bytes: number): string | undefined {
  if (bytes <= TRANSACTION_BYTES_MAX) return undefined;
  return `the values of a ${what} are at most ${TRANSACTION_BYTES_MAX} bytes together; these are ${bytes} or more. Split it`;
}

function itemProblem({ key, write }: TransactionItem, before: TransactionItem | undefined): string | undefined {
  const problem = keyProblem(key);
  if (problem !== undefined) return problem;
  if (isReservedKey(key)) return 'keys that begin with the character U+0000 are reserved for cluster metadata';
  if (before !== undefined && before.key >= key) return `the key ${JSON.stringify(key)} is repeated or out of order`;
  if (isAddition(write)) {
    const invalid = incrementProblem(write);
    if (invalid !== undefined) return `the increment of ${JSON.stringify(key)} is invalid: ${invalid}`;
  } else if (write?.value != null && write.ttlMs === KEEP_EXPIRY) return undefined;
  return isTtl(write?.ttlMs ?? 0) ? undefined : 'ttlMs must be a whole number of milliseconds, at most 100 years';
}
