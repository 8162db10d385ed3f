import type { Command } from 'commander';
import { writeUserFile } from '../../../adapters/disk/user-files.js';
import { invalidArgument } from '../../../core/errors.js';
import { addClientOptions } from '../../arguments.js';
import { BULK_TIMEOUTS, withClient } from '../../cluster/with-connection.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { printable } from '../../terminal/printable.js';
import { describeRate, rateOf } from '../../terminal/progress.js';
import { writeToStandardOutput } from '../../terminal/standard-output.js';
import { exportedLines } from './exported-lines.js';
import type { CopyOptions } from './tracked-copy.js';

/** File extensions that suggest another format, or compression. */
const NON_NDJSON_EXTENSION = /\.(csv|tsv|json|xlsx?|xml|ya?ml|sql|sqlite3?|db|rdb|parquet|gz|tgz|tar|zip|zst|xz|bz2)$/i;
/** The summary must not be mixed into the data, whichever name standard output is given. */
const STANDARD_OUTPUT = ['-', '/dev/stdout', '/dev/fd/1'];

const HELP_DETAILS = `
Each transaction is included wholly or not at all, as in a backup. In a cluster
that has run a transaction, this needs the admin permission on all keys and
temporary space for the whole export, and commits may pause briefly at the end.
A new file is readable only by its owner.`;

export function setup(command: Command): void {
  addClientOptions(command.argument('<file>', 'NDJSON file to write, sorted by key, or "-" for standard output'))
    .option('--no-atomic', 'stream the keys that you may read; may export only part of a transaction')
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('export backup.ndjson', 'export - | gzip > backup.ndjson.gz'))
    .action(commandAction(exportFile));
}

/** Writes every key with its value and expiry time to the file, in key order. */
async function exportFile(file: string, options: CopyOptions, output: Output): Promise<void> {
  const extension = NON_NDJSON_EXTENSION.exec(file)?.[0];
  if (extension !== undefined)
    output.warning(
      `export writes uncompressed NDJSON, one JSON object per line, although the name ends in ${extension}. Use .ndjson, or pipe "export -" to a converter.`,
    );
  const since = performance.now();
  let exported = 0;
  const onLines = (count: number): void => void (exported += count);
  await withClient(
    options,
    (client) => write(file, exportedLines(client, `export ${file}`, options, output, onLines)),
    BULK_TIMEOUTS,
  );
  const rate = rateOf(exported, since);
  const summary = `exported ${describeRate(exported, rate)}`;
  if (STANDARD_OUTPUT.includes(file)) output.note(summary);
  else output.result({ file, exported, ...rate }, summary);
}

/** Throws INVALID_ARGUMENT if the file cannot be opened. */
async function write(file: string, lines: AsyncIterable<string>): Promise<void> {
  if (STANDARD_OUTPUT.includes(file))
    return writeToStandardOutput(process.stdout.isTTY ? escapeForTerminal(lines) : lines);
  await writeUserFile(file, lines).catch((error: unknown) => {
    const { syscall, message } = error as NodeJS.ErrnoException;
    if (syscall !== 'open' && syscall !== 'stat') throw error;
    throw invalidArgument(`${file} cannot be written: ${message}`, error);
  });
}

async function* escapeForTerminal(chunks: AsyncIterable<string>): AsyncGenerator<string> {
  for await (const chunk of chunks) yield printable(chunk);
}
