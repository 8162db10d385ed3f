/** Determines whether a write with an unknown outcome was applied, so that it can be retried safely. */
import { exponentialBackoffMs } from '../../../core/backoff.js';
import type { Client } from '../../../client/client.js';
import { TOTAL_TIMEOUT_MS } from '../../../core/defaults.js';
import { FulcrumError } from '../../../core/errors.js';
import type { Receipt } from '../../../core/receipt.js';
import type { Clock } from '../../../ports/clock.js';
import type { Random } from '../../../ports/random.js';

interface ResolveDeps {
  readonly store: Pick<Client, 'resolve'>;
  readonly clock: Clock;
  readonly random: Random;
}

/** A write confirmed as applied. For a resolved write, `receipt` belongs to the read that found it. */
export interface FoundWrite {
  readonly version: string | undefined;
  readonly receipt: Receipt | undefined;
}

const PAUSE_MIN_MS = 2;
const PAUSE_MAX_MS = 500;
/** Time limit for resolving an outcome, well above the time needed to detect a failed node. */
const RESOLVE_TIMEOUT_MS = 2 * TOTAL_TIMEOUT_MS;

/**
 * Returns the write if it was applied, or undefined if it never will be. Rethrows `error` if it is not OUTCOME_UNKNOWN
 * or the outcome cannot be determined in time.
 */
export async function resolveUnknownOutcome(
  parts: ResolveDeps,
  key: string,
  error: unknown,
): Promise<FoundWrite | undefined> {
  if (!(error instanceof FulcrumError) || error.code !== 'OUTCOME_UNKNOWN' || error.operation === undefined)
    throw error;
  const { clock, store } = parts;
  const untilMs = clock.monotonicMs() + RESOLVE_TIMEOUT_MS;
  for (let attempt = 0; clock.monotonicMs() < untilMs; attempt += 1) {
    // Keep trying: a replica that is unreachable at the moment may have accepted a write at ONE.
    const found = await store.resolve(key, error.operation).catch(() => undefined);
    if (found?.outcome === 'applied') return found;
    if (found?.outcome === 'notApplied') return undefined;
    await backOff(parts, attempt);
  }
  throw error;
}

/** Waits using exponential backoff with full jitter. */
export function backOff({ clock, random }: Pick<ResolveDeps, 'clock' | 'random'>, attempt: number): Promise<void> {
  const boundMs = exponentialBackoffMs(attempt, PAUSE_MIN_MS, PAUSE_MAX_MS);
  return new Promise((resolve) => void clock.setTimer(random.unit() * boundMs, resolve));
}
