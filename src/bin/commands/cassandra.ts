/** `fulcrum cassandra`: creates and maintains the keyspace for the Apache Cassandra engine. */
import { InvalidArgumentError, type Command } from 'commander';
import { BUCKETS_DEFAULT, BUCKETS_MAX } from '../../adapters/cassandra/schema.js';
import { initKeyspace, sweepKeyspace } from '../../adapters/cassandra/maintenance.js';
import { addJson, wholeNumber } from '../arguments.js';
import { example, perform } from '../program.js';
import type { Output } from '../terminal/output.js';
import { startProgress } from '../terminal/progress.js';

interface InitOptions {
  readonly copies: ReadonlyMap<string, number> | number;
  readonly buckets: number;
  readonly tablesOnly?: boolean;
}

const COPIES_DEFAULT = 3;
const ADDRESS = 'cassandra://NAME:PASSWORD@HOST,HOST/KEYSPACE';

export function setup(command: Command): void {
  addJson(command.command('init <address>').description('create the keyspace and its tables if they do not exist'))
    .option(
      '--copies <number>',
      'replication factor, such as 3, or per datacenter: eu=3,us=3',
      parseCopies,
      COPIES_DEFAULT,
    )
    .option(
      '--buckets <number>',
      'number of partitions in the key index that scans use; choose one per million keys',
      wholeNumber(1, BUCKETS_MAX),
      BUCKETS_DEFAULT,
    )
    .option('--tables-only', 'create the tables in an existing keyspace')
    .addHelpText('after', example(`cassandra init ${ADDRESS} --copies eu=3,us=3`))
    .action(perform(init));
  addJson(
    command.command('sweep <address>').description('remove deleted keys from the key index; every replica must be up'),
  )
    .addHelpText('after', example(`cassandra sweep ${ADDRESS}`))
    .action(perform(sweep));
  command.addHelpText(
    'after',
    example(`cassandra init ${ADDRESS}`, `cassandra init ${ADDRESS} --copies eu=3,us=3`, `cassandra sweep ${ADDRESS}`),
  );
}

async function init(address: string, { tablesOnly = false, ...options }: InitOptions, output: Output): Promise<void> {
  const statements = await initKeyspace(address, { ...options, tablesOnly });
  output.result(
    { statements },
    ...statements.map((text) => `${text};`),
    'The keyspace is ready: pass the same address to connect() in your application.',
  );
}

async function sweep(address: string, _options: unknown, output: Output): Promise<void> {
  const progress = startProgress('sweep', undefined, 'keys');
  try {
    const swept = await sweepKeyspace(address, (examined) => progress.update(examined));
    progress.stop();
    output.result(
      swept,
      `Removed ${swept.removed} of ${swept.examined} keys from the key index because they have no value`,
    );
  } finally {
    progress.stop();
  }
}

/** Parses a replication factor: `3`, or per datacenter, `eu=3,us=2`. */
function parseCopies(text: string): ReadonlyMap<string, number> | number {
  if (/^[1-9]$/.test(text)) return Number(text);
  const pairs = text.split(',').map((pair) => /^([\w.-]+)=([1-9])$/.exec(pair));
  if (pairs.every((pair) => pair !== null)) return new Map(pairs.map(([, name, count]) => [name!, Number(count)]));
  throw new InvalidArgumentError(
    'The replication factor must be a number, or one for each datacenter such as eu=3,us=3.',
  );
}
