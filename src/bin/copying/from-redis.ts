/** Runs and reports `fulcrum copy --from redis://…`. */
import { FulcrumError, invalidArgument, withoutFinalPeriod } from '../../core/errors.js';
import { DATABASE_COUNT, withDatabasePrefix } from '../../edge/redis/rules/databases.js';
import type { Client } from '../../index.js';
import type { Output } from '../terminal/output.js';
import { describeRate, rateOf, startProgress, type Progress } from '../terminal/progress.js';
import { CopyDestination } from './copy-destination.js';
import { RedisCopy } from './redis-copy.js';
import { RedisSource } from './redis-source.js';

export interface RedisCopyOptions {
  readonly toDatabase?: number;
  readonly skipInvalid?: boolean;
}

/**
 * Copies a Redis database and prints a summary. `withDestination` runs its callback with a client of the destination.
 */
export async function copyFromRedis(
  address: string,
  { toDatabase, skipInvalid = false }: RedisCopyOptions,
  withDestination: (run: (to: Client) => Promise<void>) => Promise<void>,
  output: Output,
): Promise<void> {
  const redis = new RedisSource(address);
  const database = toDatabase ?? redis.database;
  if (database >= DATABASE_COUNT)
    throw invalidArgument(
      `Fulcrum has the databases 0 to ${DATABASE_COUNT - 1}, not ${database}. Nothing was done. Choose one with --to-database`,
    );
  const work = new RedisCopy(redis, database);
  await withDestination(async (to) => {
    const since = performance.now();
    let progress: Progress | undefined;
    let warnings: readonly string[];
    try {
      const source = await redis.open();
      warnings = source.warnings;
      for (const warning of warnings) output.warning(warning);
      progress = startProgress('copy', source.total, 'keys');
      await work.run(new CopyDestination(to), (keys) => progress?.update(keys));
    } catch (error) {
      throw withCopyProgress(error, work.stored.count);
    } finally {
      progress?.stop();
      redis.close();
    }
    if (work.skipped.size > 0 && !skipInvalid) throw incompleteCopyError(work);
    report(work, warnings, since, output);
  });
}

function report(work: RedisCopy, warnings: readonly string[], since: number, output: Output): void {
  const { read, stored, vanished, skipped, database } = work;
  const { count: copied, replaced } = stored;
  const skippedKeys = [...skipped.values()].reduce((sum, { count }) => sum + count, 0);
  const rate = rateOf(copied, since);
  output.result(
    { database, read, copied, replaced, vanished, skipped: Object.fromEntries(skipped), warnings, ...rate },
    `copied ${describeRate(copied, rate)}`,
    `  read ${read}, ${stored.describe()}, skipped ${skippedKeys}${vanished === 0 ? '' : `; ${vanished} expired or were deleted meanwhile`}`,
    ...describeSkipped(skipped).map((reason) => `  skipped ${reason}`),
    ...(database === 0
      ? []
      : [`  The keys are in database ${database}. For the SDK, they start with ${withDatabasePrefix(database, '')}`]),
  );
}

function incompleteCopyError({ read, stored, skipped }: RedisCopy): FulcrumError {
  return invalidArgument(
    `The copy is incomplete: ${stored.count} of ${read} keys were copied. Skipped ${describeSkipped(skipped).join('; ')}. ` +
      'To accept the loss of these keys, add --skip-invalid',
  );
}

function describeSkipped(skipped: RedisCopy['skipped']): string[] {
  return [...skipped].map(
    ([reason, { count, examples }]) => `${reason}: ${count} (${examples.map((key) => JSON.stringify(key)).join(', ')})`,
  );
}

function withCopyProgress(error: unknown, copied: number): unknown {
  if (!(error instanceof FulcrumError)) return error;
  const message = `${withoutFinalPeriod(error.message)}. ${copied} keys were copied; copying again is safe`;
  return new FulcrumError({ ...error.toJSON(), message }, { cause: error });
}
