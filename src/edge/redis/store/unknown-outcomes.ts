/** Determines whether a write with an unknown outcome was applied, so that it can be retried safely. */
import { exponentialBackoffMs } from '../../../core/util/backoff.js';
import type { Resolution } from '../../../client/calls/resolve.js';
import { TOTAL_TIMEOUT_MS } from '../../../core/defaults.js';
import { FulcrumError } from '../../../core/errors.js';
import type { Receipt } from '../../../core/receipt.js';
import type { Clock } from '../../../ports/clock.js';
import type { Random } from '../../../ports/random.js';

interface ResolveDeps {
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * A write that is known to have been applied. If a follow-up read had to confirm this, `receipt` describes that read.
 */
export interface AppliedWrite {
  readonly version: string | undefined;
  readonly receipt: Receipt | undefined;
}

const BACKOFF_MIN_MS = 2;
const BACKOFF_MAX_MS = 500;
/** Time limit for finding out whether a write was applied, well above the time needed to detect a failed node. */
const RESOLVE_TIMEOUT_MS = 2 * TOTAL_TIMEOUT_MS;

/**
 * Finds out whether a write that failed with OUTCOME_UNKNOWN took effect. Returns the write if so, or undefined if it
 * never will. Rethrows `error` if it has another code or no answer is found in time.
 */
export async function resolveUnknownOutcome<R extends Pick<Resolution, 'outcome'>>(
  deps: ResolveDeps,
  resolve: (operation: string) => Promise<R>,
  error: unknown,
): Promise<R | undefined> {
  if (!(error instanceof FulcrumError) || error.code !== 'OUTCOME_UNKNOWN' || error.operation === undefined)
    throw error;
  const { clock } = deps;
  const untilMs = clock.monotonicMs() + RESOLVE_TIMEOUT_MS;
  for (let attempt = 0; clock.monotonicMs() < untilMs; attempt += 1) {
    // Ignore lookup errors and ask again, because the only replica that stored the write may be temporarily
    // unreachable.
    const found = await resolve(error.operation).catch(() => undefined);
    if (found?.outcome === 'applied') return found;
    if (found?.outcome === 'notApplied') return undefined;
    await backOff(deps, attempt);
  }
  throw error;
}

/** Waits using exponential backoff with full jitter. */
export function backOff({ clock, random }: ResolveDeps, attempt: number): Promise<void> {
  const boundMs = exponentialBackoffMs(attempt, BACKOFF_MIN_MS, BACKOFF_MAX_MS);
  return new Promise((resolve) => void clock.setTimer(random.unit() * boundMs, resolve));
}
