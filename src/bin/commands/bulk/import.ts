import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import type { Command } from 'commander';
import { FulcrumError, invalidArgument, withoutFinalPeriod } from '../../../core/errors.js';
import type { Client } from '../../../index.js';
import { addClient, wholeNumber, type ClientFlags } from '../../arguments.js';
import { BULK_TIMEOUTS, withClient } from '../../cluster/with-connection.js';
import { linesOf, parseLine, type Line, type Pair } from '../../ndjson.js';
import { example, perform } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress } from '../../terminal/progress.js';

const MEGABYTE = 1_000_000;
const WARNINGS_MAX = 10;
/** Number of lines between progress bar updates. */
const PROGRESS_LINES = 500;

interface ImportOptions extends ClientFlags {
  /** Maximum number of writes in flight. */
  readonly concurrency: number;
  readonly skipInvalid?: boolean;
}

/** Returns true to skip a failed line, or false to abort the import. */
type Skip = (line: number, problem: FulcrumError) => boolean;

export function setup(command: Command): void {
  addClient(
    command.argument(
      '<file>',
      'NDJSON file, or "-" for standard input; each line is {"key": …, "value": …}, with bytes as {"$bytes": "BASE64"}',
    ),
  )
    .option('--concurrency <number>', 'maximum number of writes in flight', wholeNumber(1, 10_000), 1_024)
    .option('--skip-invalid', 'skip invalid lines instead of stopping at the first one')
    .addHelpText('after', example('import words.ndjson', 'import words.ndjson --level ONE --json'))
    .action(perform(importFile));
}

/**
 * Imports an NDJSON file with concurrent writes. Stops at the first failed line, unless --skip-invalid applies to it.
 */
async function importFile(file: string, options: ImportOptions, output: Output): Promise<void> {
  const bytes = file === '-' ? undefined : await sizeOf(file);
  const since = performance.now();
  const read = (client: Client): Promise<Imported> => importLines(file, bytes, client, options, output);
  const done = await withClient(options, read, BULK_TIMEOUTS);
  const rate = rateOf(done.imported, since);
  const skipped = done.skipped.length === 0 ? '' : `; ${done.skipped.length} lines skipped`;
  output.result(
    { file, imported: done.imported, skipped: done.skipped.length, skippedLines: done.skipped, ...rate },
    `imported ${describeRate(done.imported, rate)}${skipped}`,
  );
}

interface Imported {
  readonly imported: number;
  /** Line numbers of the skipped lines. */
  readonly skipped: readonly number[];
}

async function importLines(
  file: string,
  bytes: number | undefined,
  client: Client,
  options: ImportOptions,
  output: Output,
): Promise<Imported> {
  const input = file === '-' ? process.stdin : createReadStream(file, { highWaterMark: 1024 * 1024 });
  const progress = startProgress(`import ${file}`, bytes, 'MB', MEGABYTE);
  const skipped: number[] = [];
  const skip = (line: number, problem: FulcrumError): boolean => {
    if (options.skipInvalid !== true || problem.code !== 'INVALID_ARGUMENT') return false;
    skipped.push(line);
    if (skipped.length <= WARNINGS_MAX) output.note(`${problem.message} Skipped.`);
    return true;
  };
  const window = new WriteWindow(client, options, skip);
  try {
    for await (const line of linesOf(input)) {
      const pair = usable(line, skip);
      if (pair !== undefined) await window.write(line.number, pair);
      if (line.number % PROGRESS_LINES === 0) progress.update(line.end);
    }
    await window.finish();
    return { imported: window.written, skipped: skipped.sort((a, b) => a - b) };
  } catch (error) {
    await window.ended();
    throw stoppedAt(error, window.written);
  } finally {
    progress.stop();
    input.destroy();
  }
}

/** Parses a line. Returns undefined if the line is empty or skipped. */
function usable({ number, text }: Line, skip: Skip): Pair | undefined {
  try {
    if (text === undefined) throw invalidArgument('the line is not UTF-8');
    return text.trim() === '' ? undefined : parseLine(text);
  } catch (cause) {
    const problem = `Line ${number} cannot be used: ${withoutFinalPeriod((cause as Error).message)}.`;
    const error = invalidArgument(problem, cause);
    if (skip(number, error)) return undefined;
    throw error;
  }
}

async function sizeOf(file: string): Promise<number> {
  const found = await stat(file).catch((error: unknown) => {
    throw invalidArgument(`${file} cannot be read: ${(error as Error).message}`, error);
  });
  if (!found.isDirectory()) return found.size;
  throw invalidArgument(`${file} is a folder; name an NDJSON file.`);
}

/** Adds the number of imported lines to an error, with advice to run the import again. */
function stoppedAt(error: unknown, written: number): unknown {
  if (!(error instanceof FulcrumError)) return error;
  const message = `${error.message} ${written} lines were stored before the import stopped. Importing again is safe.`;
  return new FulcrumError({ ...error.toJSON(), message }, { cause: error });
}

/** Limits the writes in flight and serializes writes to the same key, so that the last line for a key wins. */
class WriteWindow {
  readonly #inFlight = new Map<string, Promise<void>>();
  #failure: Error | undefined;
  #wake: (() => void) | undefined;
  written = 0;

  constructor(
    private readonly client: Client,
    private readonly options: ImportOptions,
    private readonly skip: Skip,
  ) {}

  /** Waits for capacity and starts the write. Throws if an earlier write has failed. */
  async write(line: number, pair: Pair): Promise<void> {
    await this.#inFlight.get(pair.key);
    while (this.#inFlight.size >= this.options.concurrency)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    if (this.#failure !== undefined) throw this.#failure;
    this.#inFlight.set(pair.key, this.#put(line, pair));
  }

  /** Waits for every write and throws the first failure, if any. */
  async finish(): Promise<void> {
    await this.ended();
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Waits for every write, ignoring failures. */
  async ended(): Promise<void> {
    await Promise.all(this.#inFlight.values());
  }

  async #put(line: number, { key, value }: Pair): Promise<void> {
    try {
      await this.client.put(key, value, { level: this.options.level });
      this.written += 1;
    } catch (error) {
      const failure = at(line, error);
      const isSkipped = failure instanceof FulcrumError && this.skip(line, failure);
      if (!isSkipped) this.#failure ??= failure;
    } finally {
      this.#inFlight.delete(key);
      this.#wake?.();
      this.#wake = undefined;
    }
  }
}

function at(line: number, error: unknown): Error {
  if (!(error instanceof FulcrumError)) return error as Error;
  return new FulcrumError(
    { ...error.toJSON(), message: `Line ${line}: ${withoutFinalPeriod(error.message)}.` },
    { cause: error },
  );
}
