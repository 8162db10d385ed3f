import { open, rename, rm } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import type { Command } from 'commander';
import { invalidArgument } from '../../../core/errors.js';
import type { Client, Entry, GetResult } from '../../../index.js';
import { addClient, type ClientFlags } from '../../arguments.js';
import { BULK_TIMEOUTS, withClient } from '../../cluster/with-connection.js';
import { formatLine } from '../../ndjson.js';
import { example, perform } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress } from '../../terminal/progress.js';

/** Keys per read batch: enough to keep the connections busy, but few enough that large values fit in memory. */
const BATCH_KEYS = 256;

export function setup(command: Command): void {
  addClient(command.argument('<file>', 'NDJSON file to write, sorted by key, or "-" for standard output'))
    .addHelpText('after', example('export backup.ndjson', 'export - | gzip > backup.ndjson.gz'))
    .action(perform(exportFile));
}

/** Writes every key and value to the file, in key order. */
async function exportFile(file: string, options: ClientFlags, output: Output): Promise<void> {
  const since = performance.now();
  const progress = startProgress(`export ${file}`, undefined, 'keys');
  let exported = 0;
  const written = (count: number): void => progress.update((exported += count));
  try {
    await withClient(options, (client) => write(file, linesOf(client, options, written)), BULK_TIMEOUTS);
  } finally {
    progress.stop();
  }
  const rate = rateOf(exported, since);
  const summary = `exported ${describeRate(exported, rate)}`;
  if (file === '-') output.note(summary);
  else output.result({ file, exported, ...rate }, summary);
}

/** Writes the file atomically. Throws INVALID_ARGUMENT if it cannot be created. */
async function write(file: string, lines: AsyncIterable<string>): Promise<void> {
  if (file === '-') return pipeline(lines, process.stdout, { end: false });
  const beside = `${file}.${process.pid}.part`;
  const handle = await open(beside, 'w').catch((error: unknown) => {
    throw invalidArgument(`${file} cannot be written: ${(error as Error).message}`, error);
  });
  try {
    await pipeline(lines, handle.createWriteStream({ flush: true }));
    await rename(beside, file);
  } catch (error) {
    await rm(beside, { force: true });
    throw error;
  }
}

/** Yields NDJSON lines in batches, reading the next batch while the current one is written. */
async function* linesOf(
  client: Client,
  { level = 'QUORUM' }: ClientFlags,
  written: (count: number) => void,
): AsyncGenerator<string> {
  let reading: Promise<Entry<GetResult>[]> = Promise.resolve([]);
  const lines = async (): Promise<string> => {
    const found = (await reading).map(resultOf).filter((result) => result.found);
    written(found.length);
    return found.map(formatLine).join('');
  };
  for await (const keys of groups(client.listKeys())) {
    const next = client.getMany(keys, { level });
    yield await lines();
    reading = next;
  }
  yield await lines();
}

function resultOf(entry: Entry<GetResult>): GetResult {
  if (entry.ok) return entry.result;
  throw entry.error;
}

async function* groups(pages: AsyncIterable<readonly string[]>): AsyncGenerator<readonly string[]> {
  for await (const page of pages) {
    for (let from = 0; from < page.length; from += BATCH_KEYS) yield page.slice(from, from + BATCH_KEYS);
  }
}
