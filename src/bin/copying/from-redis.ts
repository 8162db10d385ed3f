/** Runs and reports `fulcrum copy --from redis://…`. */
import { FulcrumError, invalidArgument, withoutFinalPeriod } from '../../core/errors.js';
import type { Client } from '../../index.js';
import type { Output } from '../terminal/output.js';
import { describeRate, rateOf, startProgress, type Progress } from '../terminal/progress.js';
import { RedisCopy } from './redis-copy.js';

/** `withDestination` connects to the destination for the duration of a call. */
export async function copyFromRedis(
  address: string,
  withDestination: (run: (to: Client) => Promise<void>) => Promise<void>,
  output: Output,
): Promise<void> {
  const work = new RedisCopy(address);
  await withDestination(async (to) => {
    const since = performance.now();
    let progress: Progress | undefined;
    let warnings: readonly string[];
    try {
      const source = await work.open();
      warnings = source.warnings;
      for (const warning of warnings) output.warning(warning);
      progress = startProgress('copy', source.total, 'keys');
      await work.run(to, (keys) => progress?.update(keys));
    } catch (error) {
      throw stopped(error, work.copied);
    } finally {
      progress?.stop();
      work.close();
    }
    report(work, warnings, since, output);
  });
}

function report(work: RedisCopy, warnings: readonly string[], since: number, output: Output): void {
  const { copied, vanished, skipped } = work;
  const reasons = [...skipped].map(
    ([reason, { count, examples }]) => `${reason}: ${count} (${examples.map((key) => JSON.stringify(key)).join(', ')})`,
  );
  if (copied === 0 && skipped.size > 0)
    throw invalidArgument(`Nothing was copied, because only strings can be. Skipped ${reasons.join('; ')}`);
  const rate = rateOf(copied, since);
  output.result(
    { copied, vanished, skipped: Object.fromEntries(skipped), warnings, ...rate },
    `copied ${describeRate(copied, rate)}${vanished === 0 ? '' : `; ${vanished} expired or were deleted meanwhile`}`,
    ...reasons.map((reason) => `  skipped ${reason}`),
  );
}

function stopped(error: unknown, copied: number): unknown {
  if (!(error instanceof FulcrumError)) return error;
  const message = `${withoutFinalPeriod(error.message)}. ${copied} keys were copied; copying again is safe`;
  return new FulcrumError({ ...error.toJSON(), message }, { cause: error });
}
