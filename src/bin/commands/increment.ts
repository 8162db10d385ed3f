import { InvalidArgumentError, type Command } from 'commander';
import { addClientOptions, parseDuration, type ClientFlags } from '../arguments.js';
import { withClient } from '../cluster/with-connection.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';

interface IncrementFlags extends ClientFlags {
  readonly min?: number | undefined;
  readonly max?: number | undefined;
  readonly opId?: string | undefined;
  /** Time to live in milliseconds. */
  readonly ttl?: number | undefined;
}

export function setup(command: Command): void {
  addClientOptions(command.argument('<key>').argument('[by]', 'whole number to add; may be negative', parseInteger, 1))
    .option('--min <number>', 'fail if the result would be lower', parseInteger)
    .option('--max <number>', 'fail if the result would be higher', parseInteger)
    .option('--op-id <name>', 'idempotency key: repeating the increment within 24 hours applies it only once')
    .option('--ttl <duration>', 'time to live if this call creates the counter, such as 30s or 2h', parseDuration)
    .addHelpText(
      'after',
      example('increment visits', 'increment stock -2 --min 0 --op-id order-123', 'increment quota --max 100 --ttl 1m'),
    )
    .action(commandAction(increment));
}

async function increment(key: string, by: number, options: IncrementFlags, output: Output): Promise<void> {
  const { level, opId, min, max, ttl: ttlMs } = options;
  const result = await withClient(options, (client) => client.increment(key, by, { level, opId, min, max, ttlMs }));
  output.result(result, String(result.value));
}

function parseInteger(text: string): number {
  if (/^[+-]?\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidArgumentError(`Give a whole number within ±${Number.MAX_SAFE_INTEGER}.`);
}
