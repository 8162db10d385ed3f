/** Combines what the nodes report about transactions, for `fulcrum status` and `fulcrum transactions`. */
import type { TransactionStatus } from '../../core/members/membership-config.js';

export const TRANSACTION_LINES: Readonly<Record<TransactionStatus, string>> = {
  enabled: 'transactions are enabled',
  automatic: 'transactions are available',
  disabled:
    'transactions are disabled on nodes of 0.6.0; finish the upgrade, or run: npx fulcrum transactions --enable',
};

/** Returns the cluster's transaction status, given the status of each responding node. */
export function transactionStatusOf(reported: readonly (string | undefined)[]): TransactionStatus {
  if (reported.includes('enabled')) return 'enabled';
  return reported.every((status) => status === 'automatic') ? 'automatic' : 'disabled';
}
