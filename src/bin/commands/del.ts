import { Option, type Command } from 'commander';
import { addClientOptions } from '../arguments.js';
import { withClient } from '../cluster/with-connection.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';
import { printWriteResult } from '../terminal/receipt-line.js';
import { displayKey } from '../terminal/terminal-text.js';
import { invalidArgument } from '../../core/errors.js';
import { DASH_HINT } from '../dash-arguments.js';
import type { DelPrefixFlags } from './del-prefix.js';

interface DelOptions extends DelPrefixFlags {
  readonly prefix?: string | undefined;
  readonly all?: boolean | undefined;
  readonly opId?: string | undefined;
  readonly expect?: string | undefined;
}

export function setup(command: Command): void {
  addClientOptions(command.argument('[key]'))
    .option('--expect <version>', 'delete only if the key has this version')
    .option('--op-id <name>', 'idempotency key: repeating the deletion within 24 hours applies it only once')
    .addOption(
      new Option('--prefix <text>', 'delete all keys with this prefix, except held locks; not atomic').conflicts([
        'expect',
        'opId',
      ]),
    )
    .addOption(
      new Option('--all', 'delete every key, except held locks; not atomic').conflicts(['prefix', 'expect', 'opId']),
    )
    .option('-y, --yes', 'do not ask before deleting with --prefix or --all')
    .addHelpText(
      'after',
      example(
        'del greeting',
        'del greeting --json',
        'del lock --expect mf0x3k1q2w.0.0.9f3a5c1d2e4b6a78',
        'del --prefix session/',
        'del --prefix session/ --yes --json',
      ),
    )
    .action(commandAction(del));
}

async function del(key: string | undefined, options: DelOptions, output: Output): Promise<void> {
  const prefix = options.all === true ? '' : options.prefix;
  if (prefix === undefined) {
    if (key === undefined) throw invalidArgument(`The key is missing. Give a key, --prefix or --all. ${DASH_HINT}.`);
    return delKey(key, options, output);
  }
  if (key !== undefined)
    throw invalidArgument(
      'A key cannot be combined with --prefix or --all. Nothing was deleted. Give only one of them.',
    );
  if (options.prefix === '')
    throw invalidArgument('An empty --prefix matches every key. Nothing was deleted. To delete them all, use --all.');
  // Loaded on demand, so that deleting one key does not pay for the prompt and the progress bar.
  const { delPrefix } = await import('./del-prefix.js');
  return delPrefix(prefix, options, output);
}

async function delKey(key: string, options: DelOptions, output: Output): Promise<void> {
  const { level, opId, expect } = options;
  const deleted = await withClient(options, (client) =>
    client.delete(key, { level, opId, ...(expect !== undefined && { expect }) }),
  );
  const shown = displayKey(key);
  printWriteResult(key, deleted, deleted.existed === false ? `${shown} had no value` : `deleted ${shown}`, output);
}
