/** Accounts whose total no transaction changes. */
import { FulcrumError, type Client } from '../../../src/index.js';
import { untilAnswered } from '../calls/client-helpers.js';

export const ACCOUNTS = Array.from({ length: 16 }, (_, index) => `account/${index}`);
export const BALANCE = 100;
export const TOTAL = ACCOUNTS.length * BALANCE;

/** Everything that another process needs to repeat a transfer. */
export interface Transfer {
  readonly opId: string;
  readonly writes: readonly { readonly key: string; readonly expect: string; readonly value: number }[];
}

export function sumOf(accounts: readonly { readonly value?: number | undefined }[]): number {
  return accounts.reduce((sum, { value = 0 }) => sum + value, 0);
}

/** Commits until the outcome is known. An account that becomes empty is deleted. */
export async function commitTransfer(
  db: Client,
  { opId, writes }: Transfer,
): Promise<'applied' | 'replayed' | 'failed'> {
  const atomic = db.atomic();
  for (const { key, expect, value } of writes) {
    atomic.check(key, expect);
    if (value === 0) atomic.delete(key);
    else atomic.put(key, value);
  }
  try {
    return (await untilAnswered(() => atomic.commit({ opId }))).receipt.replayed ? 'replayed' : 'applied';
  } catch (error) {
    if (error instanceof FulcrumError && error.code === 'CONDITION_FAILED') return 'failed';
    throw error;
  }
}
