/** Makes a node run for only part of each period, like a throttled container. */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { invalidArgument, retryableRefusal } from '../../src/core/errors.js';
import { checkOptions, type OptionNames } from '../../src/core/options/option-names.js';
import { childHandle } from './node-child.js';
import { runningStutter, type StutterTiming } from './run-file.js';
import { endStutter, stopProcess } from './signals.js';
import { waitUntil } from './wait.js';

const PROGRAM = fileURLToPath(new URL('./stutter-program.js', import.meta.url));
const START_TIMEOUT_MS = 15_000;
export const STUTTER_DEFAULT: StutterTiming = { runMs: 20, periodMs: 200 };
export const STUTTER_PERIOD_MAX_MS = 10_000;

export interface StutterOptions {
  /** How long the node runs in each period. Default: 20. */
  readonly runMs?: number | undefined;
  /** The length of a period, at most 10,000. Default: 200. */
  readonly periodMs?: number | undefined;
}

const STUTTER_OPTION_NAMES: OptionNames<StutterOptions> = { runMs: true, periodMs: true };

export function isValidStutter({ runMs, periodMs }: StutterTiming): boolean {
  return (
    [runMs, periodMs].every(Number.isFinite) && runMs >= 1 && runMs < periodMs && periodMs <= STUTTER_PERIOD_MAX_MS
  );
}

/** Applies the defaults. Throws INVALID_ARGUMENT if the options are invalid. */
export function stutterTimingOf(options: StutterOptions): StutterTiming {
  checkOptions('stutter', options, STUTTER_OPTION_NAMES);
  const { runMs = STUTTER_DEFAULT.runMs, periodMs = STUTTER_DEFAULT.periodMs } = options;
  if (isValidStutter({ runMs, periodMs })) return { runMs, periodMs };
  throw invalidArgument(
    `A node cannot run for ${runMs} of every ${periodMs} ms. Nothing was done. The run must be at least 1 ms and shorter than the period, and the period at most ${STUTTER_PERIOD_MAX_MS} ms.`,
  );
}

export function stutterText({ runMs, periodMs }: StutterTiming): string {
  return `runs for ${runMs} of every ${periodMs} ms`;
}

/**
 * Makes the node in `folder` stutter, replacing its previous stutter. Resolves once the stutter has begun. The
 * signals come from a separate process, so that they outlast a command and stay on time while the caller is busy.
 */
export async function startStutter(
  folder: string,
  { runMs, periodMs }: StutterTiming = STUTTER_DEFAULT,
): Promise<void> {
  await endStutter(folder);
  const args = [PROGRAM, folder, String(runMs), String(periodMs)];
  const child = childHandle(spawn(process.execPath, args, { detached: true, stdio: 'ignore' }));
  const hasStarted = (): boolean => runningStutter(folder)?.pid === child.pid;
  await waitUntil(() => hasStarted() || child.exit !== undefined, START_TIMEOUT_MS);
  if (hasStarted()) return;
  await stopProcess(child);
  throw retryableRefusal('UNAVAILABLE', `The node in ${folder} does not stutter. Check that it runs as this user.`);
}
