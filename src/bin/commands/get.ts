import type { Command } from 'commander';
import { toJson } from '../../core/values/json-value.js';
import type { Client, GetResult } from '../../index.js';
import { addClientOptions, type ClientFlags } from '../arguments.js';
import { addClientZone, warnOfUnknownZone, type ZoneFlag } from '../client-zone.js';
import { withClient } from '../cluster/with-connection.js';
import { example, commandAction } from '../program.js';
import { EXIT, type ExitCode } from '../terminal/exit-codes.js';
import type { Output } from '../terminal/output.js';
import { print } from '../terminal/printable.js';
import { receiptLine } from '../terminal/receipt-line.js';
import { displayKey, displayValue } from '../terminal/terminal-text.js';

export function setup(command: Command): void {
  addClientZone(addClientOptions(command.argument('<key>')))
    .addHelpText('after', example('get greeting', 'get greeting --level ONE --json'))
    .action(commandAction(get));
}

async function get(key: string, options: ClientFlags & ZoneFlag, output: Output): Promise<ExitCode> {
  const read = (client: Client): Promise<GetResult> => {
    warnOfUnknownZone(client, options, output);
    return client.get(key, { level: options.level });
  };
  const result = await withClient(options, read, { zone: options.zone });
  printValue(result, output);
  return result.found ? EXIT.done : EXIT.notFound;
}

/** Prints text and bytes unchanged to a pipe or file, and a safe, truncated form to a terminal. */
function printValue({ key, found, value, version, receipt }: GetResult, output: Output): void {
  if (output.json) {
    const shown = found ? toJson(value) : null;
    return output.result({ key, found, value: shown, version: version ?? null, receipt });
  }
  if (!found) return output.note(`${displayKey(key)} has no value`);
  const content =
    value instanceof Uint8Array || typeof value === 'string' ? value : `${JSON.stringify(toJson(value))}\n`;
  if (!process.stdout.isTTY) return void process.stdout.write(content);
  const { text, note } = displayValue(content);
  print(process.stdout, text);
  if (note !== undefined) output.note(note);
  output.note(output.noteStyle.dim(receiptLine(receipt)));
}
