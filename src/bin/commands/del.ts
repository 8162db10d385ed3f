import type { Command } from 'commander';
import { addClient, type ClientFlags } from '../arguments.js';
import { withClient } from '../cluster/with-connection.js';
import { example, perform } from '../program.js';
import type { Output } from '../terminal/output.js';
import { showWritten } from '../terminal/receipt-line.js';

interface DelOptions extends ClientFlags {
  readonly opId?: string | undefined;
  readonly expect?: string | undefined;
}

export function setup(command: Command): void {
  addClient(command.argument('<key>'))
    .option('--expect <version>', 'delete only if the key has this version')
    .option('--op-id <name>', 'idempotency key: repeating the deletion within 24 hours applies it only once')
    .addHelpText(
      'after',
      example('del greeting', 'del greeting --json', 'del lock --expect mf0x3k1q2w.0.0.9f3a5c1d2e4b6a78'),
    )
    .action(perform(del));
}

async function del(key: string, options: DelOptions, output: Output): Promise<void> {
  const { level, opId, expect } = options;
  const deleted = await withClient(options, (client) =>
    client.delete(key, { level, opId, ...(expect !== undefined && { expect }) }),
  );
  showWritten(key, deleted, deleted.existed === false ? `${key} had no value` : `deleted ${key}`, output);
}
