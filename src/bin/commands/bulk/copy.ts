import type { Command } from 'commander';
import { FulcrumError, invalidArgument, permanentRefusal, withoutFinalPeriod } from '../../../core/errors.js';
import { DATABASE_COUNT } from '../../../edge/redis/rules/databases.js';
import { connect, type Client } from '../../../index.js';
import { addConnectionOptions, integerParser, type NodesOptions, trimmed } from '../../arguments.js';
import { BULK_TIMEOUTS, withClient } from '../../cluster/with-connection.js';
import { compareStores } from '../../copying/comparison.js';
import { CopyCheckpoint } from '../../copying/copy-checkpoint.js';
import { CopyDestination } from '../../copying/copy-destination.js';
import type { RedisCopyOptions } from '../../copying/from-redis.js';
import { StoreCopy } from '../../copying/store-copy.js';
import { example, commandAction } from '../../program.js';
import { waitForStopSignal } from '../../stop-signals.js';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress } from '../../terminal/progress.js';
import { displayKey } from '../../terminal/terminal-text.js';

interface CopyOptions extends NodesOptions, RedisCopyOptions {
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly follow?: boolean;
  readonly verify?: boolean;
}

const PRINTED_KEYS_MAX = 10;

const HELP_DETAILS = `
Copies values and their TTLs while the cluster stays online, including writes
and deletions made during the copy. If it is interrupted, run the same command
in the same folder within three hours. It then writes only what is missing.
To migrate, use --follow, wait until it has caught up, stop the writers, and
press Ctrl-C. If it exits with 0, point your applications at the destination.

With --from, copies the strings of a Redis database and their TTLs into the
cluster's database of the same number. Stop the writers first.

To keep a password out of the process list, omit --to and --from, and put the
URL in FULCRUM_COPY_TO or FULCRUM_COPY_FROM.`;

export function setup(command: Command): void {
  addConnectionOptions(command)
    .option('--to <address>', 'connection string of the destination', trimmed)
    .option(
      '--from <url>',
      'copy from redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE] instead of from the cluster',
      trimmed,
    )
    .option(
      '--to-database <number>',
      "with --from: database to write to; 0 has the SDK's keys (default: the source's number)",
      integerParser(0, DATABASE_COUNT - 1),
    )
    .option('--skip-invalid', 'with --from: accept the loss of keys that cannot be copied, such as hashes')
    .option('--follow', 'keep copying new changes; Ctrl-C copies the last ones and exits')
    .option('--verify', 'compare source and destination and list the keys that differ, without copying')
    .addHelpText('after', HELP_DETAILS)
    .addHelpText(
      'after',
      example(
        'copy --to fulcrum://db9:7401',
        'copy --to fulcrum://db9:7401 --verify --json',
        'copy --from redis://127.0.0.1:6379',
      ),
    )
    .action(commandAction(copy));
}

/** Reads the URL from the environment if no flag gives one, so that a leftover variable never changes a command. */
function withUrlFromEnvironment(options: CopyOptions): CopyOptions {
  if (options.from !== undefined || options.to !== undefined) return options;
  const from = process.env['FULCRUM_COPY_FROM']?.trim() || undefined;
  const to = process.env['FULCRUM_COPY_TO']?.trim() || undefined;
  if (from === undefined || to === undefined) return { ...options, from, to };
  throw invalidArgument(
    'FULCRUM_COPY_FROM and FULCRUM_COPY_TO are both set. Nothing was done. Unset one; FULCRUM_URL names the other store',
  );
}

async function copy(flags: CopyOptions, output: Output): Promise<ExitCode> {
  const options = withUrlFromEnvironment(flags);
  if (options.from !== undefined) return fromRedis(options.from, options, output);
  if (options.toDatabase !== undefined || options.skipInvalid === true)
    throw invalidArgument('--to-database and --skip-invalid apply only with --from. Nothing was done');
  if (options.verify === true && options.follow === true)
    output.warning('--follow is ignored, because --verify compares once and copies nothing.');
  const url = options.to;
  if (url === undefined)
    throw invalidArgument(
      'Name a destination with --to or FULCRUM_COPY_TO, or a Redis source with --from or FULCRUM_COPY_FROM. Nothing was done',
    );
  return withClient(
    options,
    async (from) => {
      const to = await connect({ url, ...BULK_TIMEOUTS });
      try {
        if (isSameCluster(from, to)) {
          throw invalidArgument('--to points at the source cluster. Nothing was done; choose another destination');
        }
        return options.verify === true ? await verify(from, to, output) : await copyAll(from, to, url, options, output);
      } finally {
        await to.close();
      }
    },
    BULK_TIMEOUTS,
  );
}

async function fromRedis(address: string, options: CopyOptions, output: Output): Promise<ExitCode> {
  if (options.follow === true || options.verify === true)
    throw invalidArgument(
      '--follow and --verify need a Fulcrum source, so they cannot go with --from. Nothing was done',
    );
  const { copyFromRedis } = await import('../../copying/from-redis.js');
  const withDestination = async (run: (to: Client) => Promise<void>): Promise<void> => {
    if (options.to === undefined) return withClient(options, run, BULK_TIMEOUTS);
    const to = await connect({ url: options.to, ...BULK_TIMEOUTS });
    try {
      await run(to);
    } finally {
      await to.close();
    }
  };
  await copyFromRedis(address, options, withDestination, output);
  return EXIT.done;
}

/** Detects a copy of a cluster onto itself, which would loop forever because each write is a new change. */
function isSameCluster({ cluster: one }: Client, { cluster: other }: Client): boolean {
  const addresses = new Set(one.nodes.map(({ address }) => address));
  return one.name === other.name && other.nodes.some(({ address }) => addresses.has(address));
}

async function copyAll(from: Client, to: Client, url: string, options: CopyOptions, output: Output): Promise<ExitCode> {
  const checkpoint = new CopyCheckpoint(from.cluster.name, url);
  const signals = options.follow === true ? stopSignals() : undefined;
  // The number of changes is unknown when the copy resumes from a checkpoint or runs with --follow.
  const total = signals !== undefined || (await checkpoint.read()) !== undefined ? undefined : await countKeys(from);
  const since = performance.now();
  let progress = startProgress('copy', total, 'keys');
  const onProgress = (read: number): void => progress.update(read);
  const work = new StoreCopy({ from, to: new CopyDestination(to), checkpoint, onProgress });
  try {
    await work.run(signals?.first);
    if (signals !== undefined) {
      progress.stop();
      output.note('The copy has caught up. To finish, stop the writers and press Ctrl-C.');
      progress = startProgress('follow', undefined, 'keys');
      onProgress(work.read);
      await work.follow(signals.first, signals.second);
    }
  } catch (error) {
    throw withResumeAdvice(error);
  } finally {
    progress.stop();
  }
  if (work.lockedKeys.size > 0) throw heldLocksError([...work.lockedKeys]);
  if (signals === undefined) await checkpoint.remove();
  const { read, stored, deleted, unchanged, superseded, isResumed } = work;
  const rate = rateOf(stored.count + deleted, since);
  const { count: copied, replaced } = stored;
  output.result(
    { read, copied, replaced, deleted, unchanged, superseded, continued: isResumed, ...rate },
    `copied ${describeRate(copied + deleted, rate)}${deleted > 0 ? `; ${deleted} of them deletions` : ''}`,
    `  read ${read}, ${stored.describe()}, deleted ${deleted}, skipped ${unchanged} that the destination had and ${superseded} that a newer change superseded`,
  );
  return EXIT.done;
}

/** Returns signals that the first and the second Ctrl-C abort. */
function stopSignals(): { readonly first: AbortSignal; readonly second: AbortSignal } {
  const [first, second] = [new AbortController(), new AbortController()];
  void waitForStopSignal(() => second.abort()).then(() => first.abort());
  return { first: first.signal, second: second.signal };
}

function heldLocksError(keys: readonly string[]): FulcrumError {
  const examples = keys.slice(0, PRINTED_KEYS_MAX).map(displayKey).join(', ');
  return permanentRefusal(
    'CONDITION_FAILED',
    `Keys that are held locks in the destination were not copied: ${keys.length} (${examples}). ` +
      'All other keys were. Run the same command once the locks are released',
  );
}

async function countKeys(store: Client): Promise<number> {
  let count = 0;
  for await (const keys of store.listKeys()) count += keys.length;
  return count;
}

/** Adds recovery advice to a copy error, such as an interruption or an unreachable destination. */
function withResumeAdvice(error: unknown): unknown {
  if (!(error instanceof FulcrumError) || error.code === 'INVALID_ARGUMENT') return error;
  const message = `${withoutFinalPeriod(error.message)}. The copied data is kept; run the same command to resume`;
  return new FulcrumError({ ...error.toJSON(), message }, { cause: error });
}

async function verify(from: Client, to: Client, output: Output): Promise<ExitCode> {
  const progress = startProgress('compare', await countKeys(from), 'keys');
  try {
    const { compared, ...found } = await compareStores(from, to, (count) => progress.update(count));
    progress.stop();
    const differing = Object.entries(found).flatMap(([how, keys]) =>
      keys.slice(0, PRINTED_KEYS_MAX).map((key) => `  ${how}: ${displayKey(key)}`),
    );
    const counts = `${found.missing.length} missing, ${found.different.length} different, ${found.extra.length} only in the destination`;
    const isSame = differing.length === 0;
    output.result(
      { same: isSame, compared, ...found },
      isSame ? `identical: ${compared.toLocaleString('en-US')} keys` : `DIFFERENT: of ${compared} keys ${counts}`,
      ...differing,
    );
    return isSame ? EXIT.done : EXIT.notFound;
  } finally {
    progress.stop();
  }
}
