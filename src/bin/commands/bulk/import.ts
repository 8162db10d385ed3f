import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { MsgpackValueCodec } from '../../../adapters/wire/value-codec.js';
import { FulcrumError, invalidArgument, messageOf } from '../../../core/errors.js';
import { valueProblem } from '../../../core/limits/key-value-limits.js';
import { addClientOptions, integerParser, type ClientFlags } from '../../arguments.js';
import { BULK_TIMEOUTS, withClient } from '../../cluster/with-connection.js';
import { openSource, type Source } from '../../importing/formats.js';
import { Importer, type ImportCounts, type ImporterOptions, type PairWriter } from '../../importing/importer.js';
import { CELL_TYPES, FORMATS, QUOTING_STYLES, Warnings, type CellType } from '../../importing/records.js';
import { formatLine } from '../../ndjson.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress, type Progress } from '../../terminal/progress.js';

const MEGABYTE = 1_000_000;
/** The number of records that --dry-run shows. */
const SAMPLE_RECORDS = 10;

interface ImportOptions extends ClientFlags, ImporterOptions {
  readonly dryRun?: boolean;
}

const HELP_DETAILS = `
Reads NDJSON, a JSON array, CSV, TSV, or the output of "etcdctl get -w json" or
"consul kv export", plain or compressed with gzip. A record has the fields "key"
and "value", and optionally "ttlMs" or "expiresAtMs". For other records, use --key.
For a JSON object whose fields are the keys, use --format map.`;

export function setup(command: Command): void {
  addClientOptions(command.argument('<file>', 'file to read, or "-" for standard input'))
    .option(
      '--key <field>',
      'take the key from this field, column or path such as id.code, and store the whole record as the value',
    )
    .option('--prefix <text>', 'put this text before every key')
    .option('--types <list>', `convert CSV columns from text: COLUMN=TYPE,… with ${CELL_TYPES.join(', ')}`, parseTypes)
    .addOption(new Option('--format <format>', 'format of the file (default: detected)').choices(FORMATS))
    .option('--records <field>', 'read the JSON array in this top-level field')
    .option('--header-row <number>', 'row of the CSV header (default: detected)', integerParser(1, 100))
    .addOption(
      new Option('--quoting <style>', 'how CSV or TSV cells are quoted (default: detected)').choices(QUOTING_STYLES),
    )
    .option(
      '--encoding <name>',
      'encoding of a file without a byte order mark, such as windows-1252 (default: utf-8)',
      parseEncoding,
    )
    .option('--dry-run', 'check the whole file and show its first records, without a cluster')
    .option('--concurrency <number>', 'maximum number of writes in flight', integerParser(1, 10_000), 1_024)
    .option('--ignore-fields <list>', "accept the loss of these fields, such as etcd's lease", parseNames)
    .option('--keep-last', 'store the last record of a repeated key instead of stopping')
    .option('--skip-invalid', 'skip invalid records instead of stopping at the first one')
    .addHelpText('after', HELP_DETAILS)
    .addHelpText(
      'after',
      example('import words.ndjson', 'import users.csv --key id --prefix user/ --types age=number --dry-run'),
    )
    .action(commandAction(importFile));
}

function parseTypes(text: string, earlier?: ReadonlyMap<string, CellType>): ReadonlyMap<string, CellType> {
  const types = new Map(earlier);
  for (const item of text.split(',')) {
    const [, column, name] = /^(.+)=\s*(\w+)\s*$/.exec(item) ?? [];
    const type = CELL_TYPES.find((each) => each === name);
    if (column === undefined || type === undefined)
      throw new InvalidArgumentError(`Each item must be COLUMN=TYPE, with one of ${CELL_TYPES.join(', ')}.`);
    types.set(column.trim(), type);
  }
  return types;
}

function parseNames(text: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, text, ...text.split(',').map((name) => name.trim())];
}

function parseEncoding(label: string): string {
  try {
    return new TextDecoder(label).encoding;
  } catch {
    throw new InvalidArgumentError('The encoding must be a name such as windows-1252, shift_jis or utf-16le.');
  }
}

async function importFile(file: string, options: ImportOptions, output: Output): Promise<void> {
  const bytes = file === '-' ? undefined : await sizeOf(file);
  const since = performance.now();
  const warnings = new Warnings((message) => output.warning(message));
  const sample: string[] = [];
  const run = (store: PairWriter, nowMs?: () => number): Promise<ImportOutcome> =>
    load(file, bytes, store, { ...options, nowMs }, warnings);
  const done = await (options.dryRun === true
    ? run(createDryRunWriter(sample))
    : withClient(
        options,
        (client) =>
          run(
            ({ key, value }, ttlMs) => client.putUnlessLock(key, value, { level: options.level, ttlMs }),
            () => client.clusterTimeMs(),
          ),
        BULK_TIMEOUTS,
      ));
  const rate = rateOf(done.imported, since);
  const { unit, ...counts } = done;
  const rest = [
    done.skipped === 0 ? '' : `; ${done.skipped} ${unit.toLowerCase()}s skipped`,
    done.expired === 0 ? '' : `; ${done.expired} already expired`,
  ].join('');
  const result = { file, ...counts, warnings: warnings.list(), ...rate };
  if (options.dryRun !== true)
    return output.result(result, summaryOf(done, 'stored'), `imported ${describeRate(done.imported, rate)}${rest}`);
  output.result(
    { ...result, dryRun: true, sample: sample.map((line): unknown => JSON.parse(line)) },
    ...sample,
    summaryOf(done, 'to store'),
    `would import ${done.imported.toLocaleString('en-US')}${rest}; nothing was stored`,
  );
}

function summaryOf({ read, stored, replaced, skipped, expired, locks, exact }: ImportCounts, action: string): string {
  const count = (number: number): string => number.toLocaleString('en-US');
  const parts = [
    `${exact ? '' : 'at most '}${count(stored)} ${stored === 1 ? 'key' : 'keys'} ${action}`,
    `${exact ? '' : 'at least '}${count(replaced)} replaced by a later record`,
    `${count(skipped)} skipped`,
    ...(expired === 0 ? [] : [`${count(expired)} expired`]),
    ...(locks === 0 ? [] : [`${count(locks)} left out because the cluster already has the lock`]),
  ];
  return `read ${count(read)} ${read === 1 ? 'record' : 'records'}: ${parts.join(', ')}`;
}

type ImportOutcome = ImportCounts & Pick<Source, 'format' | 'unit'>;

async function load(
  file: string,
  bytes: number | undefined,
  store: PairWriter,
  options: ImportOptions,
  warnings: Warnings,
): Promise<ImportOutcome> {
  const input = file === '-' ? process.stdin : createReadStream(file);
  const progress = startProgress(`import ${file}`, bytes, 'MB', MEGABYTE);
  let source: Source | undefined;
  let importer: Importer | undefined;
  try {
    source = await openSource(file, chunksOf(file, input, progress), options, warnings);
    // A command that fails writes nothing to its pipe.
    if (source.isEmpty && bytes === undefined)
      throw invalidArgument('The pipe is empty. Check the command that fills it.');
    importer = new Importer(source, store, options, warnings);
    return { format: source.format, unit: source.unit, ...(await importer.run()) };
  } catch (error) {
    throw withImportProgress(error, options.dryRun === true ? 0 : (importer?.imported ?? 0), source?.unit ?? 'Line');
  } finally {
    progress.stop();
    input.destroy();
  }
}

async function* chunksOf(file: string, input: Readable, progress: Progress): AsyncGenerator<Buffer> {
  let bytes = 0;
  try {
    for await (const chunk of input as AsyncIterable<Buffer>) {
      progress.update((bytes += chunk.length));
      yield chunk;
    }
  } catch (error) {
    throw invalidArgument(`${file} cannot be read: ${messageOf(error)}.`, error);
  }
}

/** Returns a store that only checks values as the SDK would, and adds the first records to `sample`. */
function createDryRunWriter(sample: string[]): PairWriter {
  const codec = new MsgpackValueCodec();
  const problemOf = (value: unknown): string | undefined => {
    try {
      const { bytes, encoding } = codec.encode(value);
      return valueProblem(bytes, encoding);
    } catch (error) {
      return `this value cannot be stored: ${messageOf(error)}`;
    }
  };
  return (pair) => {
    const problem = problemOf(pair.value);
    if (problem !== undefined) return Promise.reject(invalidArgument(problem));
    if (sample.length < SAMPLE_RECORDS) sample.push(formatLine(pair).trimEnd());
    return Promise.resolve(true);
  };
}

/** Returns the size of a file, or undefined for a pipe. */
async function sizeOf(file: string): Promise<number | undefined> {
  const found = await stat(file).catch((error: unknown) => {
    throw invalidArgument(`${file} cannot be read: ${messageOf(error)}`, error);
  });
  if (!found.isDirectory()) return found.isFile() ? found.size : undefined;
  throw invalidArgument(`${file} is a folder; name a file or, for a backup, use fulcrum restore.`);
}

/** Extends an error's message with the number of records that were stored before the import stopped. */
function withImportProgress(error: unknown, written: number, unit: string): unknown {
  if (!(error instanceof FulcrumError)) return error;
  const effect =
    written === 0 && error.code === 'INVALID_ARGUMENT'
      ? 'Nothing was stored.'
      : `${written} ${unit.toLowerCase()}s were stored before the import stopped. Importing again is safe.`;
  return new FulcrumError({ ...error.toJSON(), message: `${error.message} ${effect}` }, { cause: error });
}
