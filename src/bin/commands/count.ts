import type { Command } from 'commander';
import type { Client, CountOptions } from '../../index.js';
import { addClientOptions, type ClientFlags } from '../arguments.js';
import { withClient } from '../cluster/with-connection.js';
import { example, commandAction } from '../program.js';
import { addKeyRangeOptions, prefixOf, type RangeFlags } from '../range-arguments.js';
import type { Output } from '../terminal/output.js';
import { startProgress } from '../terminal/progress.js';

export function setup(command: Command): void {
  addKeyRangeOptions(addClientOptions(command), 'count')
    .addHelpText('after', example('count user/', 'count --from order/2024 --to order/2025 --json'))
    .addHelpText('after', '\nCounting lists the keys, so its time grows with their number.')
    .action(commandAction(printCount));
}

async function printCount(prefix: string | undefined, flags: ClientFlags & RangeFlags, output: Output): Promise<void> {
  const options = { prefix: prefixOf(prefix, flags), from: flags.from, to: flags.to, level: flags.level };
  const count = await withClient(flags, (client) => countKeys(client, options));
  output.result({ count }, String(count));
}

/** Counts keys, and shows the progress on a terminal. */
export async function countKeys(client: Client, options: CountOptions): Promise<number> {
  const progress = startProgress('Counting', undefined, 'keys');
  try {
    return await client.count({ ...options, onProgress: ({ count }) => progress.update(count) });
  } finally {
    progress.stop();
  }
}
