/** `fulcrum cassandra`: creates and maintains the keyspace for the Apache Cassandra engine. */
import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { describeReplication, initKeyspace, type InitOptions } from '../../adapters/cassandra/keyspace-init.js';
import type { SweepResult } from '../../adapters/cassandra/index-sweep.js';
import type { MaintenanceProgress } from '../../adapters/cassandra/maintenance-session.js';
import { migrateKeyspace, sweepKeyspace } from '../../adapters/cassandra/maintenance.js';
import { BUCKETS_MAX } from '../../adapters/cassandra/schema.js';
import { environmentUrl } from '../../adapters/cluster-file/environment-url.js';
import { FulcrumError, invalidArgument } from '../../core/errors.js';
import { addJsonOption, integerParser } from '../arguments.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';
import { startProgress, type Progress } from '../terminal/progress.js';

interface SweepOptions {
  readonly buckets?: number;
  readonly every?: number;
}

interface MigrateOptions {
  readonly rebuild?: boolean;
}

const EXAMPLE_URL = 'cassandra://HOST,HOST/KEYSPACE';
const MAX_SWEEP_INTERVAL_SECONDS = 7 * 24 * 3_600;
/** The interval between progress lines if standard error is not a terminal. */
const LOG_PERIOD_MS = 10_000;

export function setup(command: Command): void {
  const examples = {
    init: `cassandra init ${EXAMPLE_URL} --copies eu=3,us=3`,
    sweep: `cassandra sweep ${EXAMPLE_URL} --every 600`,
    migrate: `cassandra migrate ${EXAMPLE_URL}`,
  };
  const buckets = integerParser(1, BUCKETS_MAX);
  subcommand(command, 'init', 'create the keyspace and its tables if they do not exist')
    .option(
      '--copies <number>',
      'replication factor, or one per datacenter: eu=3,us=3 (default: 3)',
      parseReplicationFactor,
    )
    .option('--buckets <number>', 'partitions per segment of the key index (default: 8)', buckets)
    .option('--no-index', 'create no key index: writes are cheaper, and scans fail')
    .option('--tables-only', 'create the tables in an existing keyspace')
    .addHelpText('after', example(examples.init))
    .action(commandAction(init));
  subcommand(command, 'sweep', 'split, merge and clean the key index; every replica must be up')
    .option(
      '--every <seconds>',
      'keep running, and pause this long between sweeps',
      integerParser(1, MAX_SWEEP_INTERVAL_SECONDS),
    )
    .option('--buckets <number>', 'change the number of partitions per segment', buckets)
    .addHelpText('after', example(`cassandra sweep ${EXAMPLE_URL}`, examples.sweep))
    .action(commandAction(sweep));
  subcommand(command, 'migrate', 'move a keyspace to schema 2 while it is in use; resumable')
    // Has no effect. The manual of 0.6.0 tells users to pass it.
    .addOption(new Option('--clients-upgraded').hideHelp())
    .option('--rebuild', 'build the key index of a schema 2 keyspace again, or add one')
    .addHelpText('after', example(examples.migrate))
    .action(commandAction(migrate));
  command.addHelpText('after', example(`cassandra init ${EXAMPLE_URL}`, ...Object.values(examples)));
}

function subcommand(command: Command, name: string, about: string): Command {
  const help = 'connection string (default: FULCRUM_URL, which keeps a password out of the process list)';
  return addJsonOption(command.command(name).description(about).argument('[address]', help));
}

function urlOf(address: string | undefined): string {
  const url = address ?? environmentUrl();
  if (url !== undefined) return url;
  throw invalidArgument(`Name the keyspace as ${EXAMPLE_URL}, in an argument or in FULCRUM_URL. Nothing was done`);
}

async function init(address: string | undefined, options: InitOptions, output: Output): Promise<void> {
  const made = await initKeyspace(urlOf(address), options);
  const { statements, schema, buckets, copies } = made;
  const index = made.index
    ? `a key index with ${buckets} buckets${schema === 1 ? '' : ' per segment'}`
    : 'no key index';
  output.result(
    made,
    ...statements.map((text) => `${text};`),
    `The keyspace ${statements.length === 0 ? 'already has' : 'has'} schema ${schema}, replication ${describeReplication(copies)} and ${index}.`,
    'The keyspace is ready: pass the same address to connect() in your application.',
    ...(made.index && schema === 2
      ? ['Keep "fulcrum cassandra sweep URL --every 600" running, or the key index grows without bound.']
      : []),
    ...(schema === 1
      ? ['The key index of schema 1 grows without bound. "fulcrum cassandra migrate" replaces it.']
      : []),
  );
}

async function sweep(address: string | undefined, { buckets, every }: SweepOptions, output: Output): Promise<void> {
  const once = (): Promise<SweepResult> =>
    withProgress(output, (onProgress) => sweepKeyspace(urlOf(address), { buckets, onProgress }));
  if (every === undefined) {
    const swept = await once();
    return output.result(swept, ...describeSwept(swept));
  }
  for (let hasWorked = false; ; await sleep(every * 1_000)) {
    try {
      const swept = await once();
      output.event(swept, ...describeSwept(swept));
      hasWorked = true;
    } catch (error) {
      // A wrong address or option ends the command. An outage does not.
      if (!(error instanceof FulcrumError) || !(error.retryable || hasWorked)) throw error;
      output.warning(`The sweep failed and runs again in ${every} s: ${error.message}`);
    }
  }
}

function describeSwept({ removed, examined, rewritten, segments }: SweepResult): string[] {
  if (segments === 0) return ['The keyspace has no key index, so it needs no sweep.'];
  return [
    `Removed ${removed} of ${examined} keys from the key index because they have no value`,
    `Segments: ${rewritten} rewritten, ${segments} in the index`,
  ];
}

async function migrate(address: string | undefined, { rebuild }: MigrateOptions, output: Output): Promise<void> {
  const built = await withProgress(output, (onProgress) => migrateKeyspace(urlOf(address), { rebuild, onProgress }));
  output.result(
    { schema: 2, ...built },
    `The keyspace has schema 2. Keys indexed by this run: ${built.indexed}. Segments: ${built.segments}.`,
    ...(built.segments === 0 ? ['The keyspace has no key index. To add one, run this command with --rebuild.'] : []),
  );
}

/** Shows one bar per phase on a terminal, and otherwise an occasional line on standard error. */
async function withProgress<T>(
  output: Output,
  work: (onProgress: (step: MaintenanceProgress) => void) => Promise<T>,
): Promise<T> {
  let shown: { readonly phase: string; readonly bar: Progress } | undefined;
  let loggedMs = performance.now();
  try {
    return await work(({ phase, done, total, unit }) => {
      if (shown?.phase !== phase) {
        shown?.bar.stop();
        shown = { phase, bar: startProgress(phase, total, unit) };
      }
      shown.bar.update(done);
      if (process.stderr.isTTY || performance.now() - loggedMs < LOG_PERIOD_MS) return;
      loggedMs = performance.now();
      output.note(`${phase}: ${done}${total === undefined ? '' : ` of ${total}`} ${unit}`);
    });
  } finally {
    shown?.bar.stop();
  }
}

/** Parses a replication factor: `3`, or per datacenter, `eu=3,us=2`. */
function parseReplicationFactor(text: string): ReadonlyMap<string, number> | number {
  if (/^[1-9]$/.test(text)) return Number(text);
  const pairs = text.split(',').map((pair) => /^([\w.-]+)=([1-9])$/.exec(pair));
  if (pairs.every((pair) => pair !== null)) return new Map(pairs.map(([, name, count]) => [name!, Number(count)]));
  throw new InvalidArgumentError(
    'The replication factor must be a number, or one for each datacenter such as eu=3,us=3.',
  );
}
