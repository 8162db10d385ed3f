/** `fulcrum transactions`: shows whether transactions are enabled, or enables them. */
import type { Command } from 'commander';
import { addConnectionOptions, type NodesOptions } from '../../arguments.js';
import { TRANSACTION_LINES, transactionStatusOf } from '../../cluster/transaction-status.js';
import { withAdmin } from '../../cluster/with-connection.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';

interface TransactionsOptions extends NodesOptions {
  readonly enable?: boolean;
}

export function setup(command: Command): void {
  addConnectionOptions(command)
    .option('--enable', 'enable transactions (default: show whether they are)')
    .option('--yes', 'has no effect: nothing needs confirmation')
    .addHelpText('after', '\nThe first commit enables transactions, so no cluster needs --enable.')
    .addHelpText('after', example('transactions', 'transactions --enable'))
    .action(commandAction(transactions));
}

function transactions({ enable, ...options }: TransactionsOptions, output: Output): Promise<void> {
  return withAdmin(options, async (admin) => {
    const reports = (await admin.status()).flatMap(({ report }) => report ?? []);
    const status = transactionStatusOf(reports.map(({ members }) => members.transactions));
    if (enable !== true || status === 'enabled')
      return output.result({ transactions: status, changed: false }, TRANSACTION_LINES[status]);
    await admin.enableTransactions();
    output.result({ transactions: 'enabled', changed: true }, TRANSACTION_LINES.enabled);
  });
}
