/** `fulcrum transactions`: shows whether the cluster accepts transactions, or enables them after an upgrade. */
import type { Command } from 'commander';
import { checkTransactionsSupported } from '../../../client/admin/members.js';
import { addConnectionOptions, type NodesOptions } from '../../arguments.js';
import { TRANSACTION_LINES, transactionStatusOf } from '../../cluster/transaction-status.js';
import { withAdmin } from '../../cluster/with-connection.js';
import { example, commandAction } from '../../program.js';
import { canConfirm, confirm } from '../../terminal/confirm.js';
import type { Output } from '../../terminal/output.js';
import { invalidArgument, permanentRefusal } from '../../../core/errors.js';

interface TransactionsOptions extends NodesOptions {
  readonly enable?: boolean;
  readonly yes?: boolean;
}

const HELP_DETAILS = `
A new cluster needs no set-up. An upgraded one needs --enable, once every node
runs this release. That ends rollback: releases before 0.3.0 can then no longer
run a node of the cluster. Older SDKs keep working.`;

export function setup(command: Command): void {
  addConnectionOptions(command)
    .option('--enable', 'enable transactions (default: show whether they are)')
    .option('--yes', 'do not ask for confirmation')
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('transactions', 'transactions --enable', 'transactions --enable --yes --json'))
    .action(commandAction(transactions));
}

function transactions({ enable, yes, ...options }: TransactionsOptions, output: Output): Promise<void> {
  return withAdmin(options, async (admin) => {
    const reports = (await admin.status()).flatMap(({ report }) => report ?? []);
    const status = transactionStatusOf(reports.map(({ members }) => members.transactions));
    if (enable !== true || status === 'enabled')
      return output.result({ transactions: status, changed: false }, TRANSACTION_LINES[status]);
    checkTransactionsSupported(await admin.members());
    if (yes !== true) await requireConfirmation();
    await admin.enableTransactions();
    const text = `${TRANSACTION_LINES.enabled}; the cluster can no longer be rolled back to a release before 0.3.0`;
    output.result({ transactions: 'enabled', changed: true }, text);
  });
}

async function requireConfirmation(): Promise<void> {
  const warning = 'Enabling transactions permanently ends rollback to releases before 0.3.0.';
  if (!canConfirm()) throw invalidArgument(`${warning} Nothing was changed. Add --yes to confirm.`);
  if (!(await confirm(`${warning} Continue?`))) throw permanentRefusal('ABORTED', 'Cancelled. Nothing was changed.');
}
