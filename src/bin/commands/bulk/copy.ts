import type { Command } from 'commander';
import { FulcrumError, invalidArgument, withoutFinalPeriod } from '../../../core/errors.js';
import { DATABASE_COUNT } from '../../../edge/redis/rules/databases.js';
import { connect, type Client } from '../../../index.js';
import { addConnectionOptions, integerParser, type NodesOptions, trimmed } from '../../arguments.js';
import { BULK_TIMEOUTS, withClient } from '../../cluster/with-connection.js';
import { compareStores } from '../../copying/comparison.js';
import { CopyCheckpoint } from '../../copying/copy-checkpoint.js';
import { StoreCopy } from '../../copying/store-copy.js';
import { example, commandAction } from '../../program.js';
import { waitForStopSignal } from '../../stop-signals.js';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress } from '../../terminal/progress.js';
import { displayKey } from '../../terminal/terminal-text.js';

interface CopyOptions extends NodesOptions {
  readonly from?: string;
  readonly to?: string;
  readonly toDatabase?: number;
  readonly follow?: boolean;
  readonly verify?: boolean;
}

const PRINTED_KEYS_MAX = 10;

const HELP_DETAILS = `
Copies values and their TTLs while the cluster stays online, including writes
and deletions made during the copy. If it is interrupted, run the same command
in the same folder within three hours to resume from a checkpoint file.
To migrate, use --follow, stop the writers, let the copy catch up, and then
point your applications at the destination.

With --from, copies the strings of a Redis database and their TTLs into the
cluster's database of the same number, and reports the keys that it skips.
Stop the writers first.`;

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
    .option('--follow', 'keep copying new changes until interrupted')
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

async function copy(options: CopyOptions, output: Output): Promise<ExitCode> {
  if (options.from !== undefined) return fromRedis(options.from, options, output);
  if (options.toDatabase !== undefined)
    throw invalidArgument('--to-database applies only with --from. Nothing was done');
  if (options.verify === true && options.follow === true)
    output.warning('--follow is ignored, because --verify compares once and copies nothing.');
  const url = options.to;
  if (url === undefined)
    throw invalidArgument('Name a destination with --to, or a Redis source with --from. Nothing was done');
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
  await copyFromRedis(address, options.toDatabase, withDestination, output);
  return EXIT.done;
}

/** Detects a copy of a cluster onto itself, which would loop forever because each write is a new change. */
function isSameCluster({ cluster: one }: Client, { cluster: other }: Client): boolean {
  const addresses = new Set(one.nodes.map(({ address }) => address));
  return one.name === other.name && other.nodes.some(({ address }) => addresses.has(address));
}

async function copyAll(from: Client, to: Client, url: string, options: CopyOptions, output: Output): Promise<ExitCode> {
  const checkpoint = new CopyCheckpoint(from.cluster.name, url);
  const isResumed = (await checkpoint.read()) !== undefined;
  const follow = options.follow === true ? abortOnStopSignal() : undefined;
  // The progress bar has no total when the copy resumes from a checkpoint or runs with --follow.
  const total = isResumed || follow !== undefined ? undefined : await countKeys(from);
  const since = performance.now();
  const progress = startProgress('copy', total, 'keys');
  const work = new StoreCopy({
    from,
    to,
    checkpoint,
    onProgress: ({ put, deleted }) => progress.update(put + deleted),
  });
  try {
    await work.run(follow);
  } catch (error) {
    throw withResumeAdvice(error, checkpoint);
  } finally {
    progress.stop();
  }
  if (follow === undefined) await checkpoint.remove();
  const { put, deleted } = work.written;
  const rate = rateOf(put + deleted, since);
  const summary = `copied ${describeRate(put + deleted, rate)}${deleted > 0 ? `; ${deleted} of them deletions` : ''}`;
  const { read, stored, superseded } = work;
  output.result(
    { read, copied: put, replaced: stored.replaced, deleted, superseded, continued: isResumed, ...rate },
    summary,
    `  read ${read}, ${stored.describe()}, deleted ${deleted}, skipped ${superseded} that a newer change superseded`,
  );
  return EXIT.done;
}

function abortOnStopSignal(): AbortSignal {
  const end = new AbortController();
  void waitForStopSignal().then(() => end.abort());
  return end.signal;
}

async function countKeys(store: Client): Promise<number> {
  let count = 0;
  for await (const keys of store.listKeys()) count += keys.length;
  return count;
}

/** Adds recovery advice to a copy error, such as an expired cursor or an unreachable destination. */
function withResumeAdvice(error: unknown, { file }: CopyCheckpoint): unknown {
  if (!(error instanceof FulcrumError)) return error;
  if (error.code === 'INVALID_ARGUMENT') {
    const message = `${withoutFinalPeriod(error.message)}. To start over, remove ${file}. Keys deleted since the checkpoint then remain in the destination; --verify lists them`;
    return invalidArgument(message, error);
  }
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
