/** Retries transient errors on behalf of Redis clients, which do not retry error replies. */
import { TOTAL_TIMEOUT_MS } from '../../../core/defaults.js';
import { isDiskFullError } from '../../../core/storage/disk-space.js';
import { FulcrumError, type ErrorCode } from '../../../core/errors.js';
import type { Clock } from '../../../ports/clock.js';

/** Errors after which nothing was applied and a retry is likely to succeed. */
const TRANSIENT_CODES: readonly ErrorCode[] = ['CIRCUIT_OPEN', 'OVERLOADED', 'THROTTLED', 'TIMEOUT'];
const RETRY_DELAY_MS = 50;

/** Runs `call`, retrying transient errors for up to `TOTAL_TIMEOUT_MS`. */
export function retryTransient<T>(clock: Clock, call: () => Promise<T>): Promise<T> {
  return call().catch((error: unknown) => retryUntilDeadline(clock, call, error));
}

async function retryUntilDeadline<T>(clock: Clock, call: () => Promise<T>, first: unknown): Promise<T> {
  const untilMs = clock.monotonicMs() + TOTAL_TIMEOUT_MS;
  for (let error = first; ;) {
    const waitMs = retryDelayMs(error);
    if (waitMs === undefined || clock.monotonicMs() + waitMs > untilMs) throw error;
    await new Promise<void>((resolve) => void clock.setTimer(waitMs, resolve));
    try {
      return await call();
    } catch (next) {
      error = next;
    }
  }
}

function retryDelayMs(error: unknown): number | undefined {
  if (!(error instanceof FulcrumError) || !error.definite || !TRANSIENT_CODES.includes(error.code)) return undefined;
  if (isDiskFullError(error)) return undefined;
  return Math.max(1, error.retryAfterMs ?? RETRY_DELAY_MS);
}
