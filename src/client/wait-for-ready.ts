/** Implements the `waitForReadyMs` option of `connect`. */
import { FulcrumError, invalidArgument } from '../core/errors.js';
import type { Clock } from '../ports/clock.js';
import type { Client } from './client.js';

const POLL_INTERVAL_MS = 200;
const PROBE_TIMEOUT_MS = 2_000;
const PROBE_KEY = 'fulcrum-readiness-probe';

/**
 * Polls until the cluster serves a read. `open` creates a throwaway client for each probe, so the cluster file is read
 * again and failed probes do not reach the application's metrics or circuit breakers.
 */
export async function waitForReady(open: () => Promise<Client>, waitMs: number, clock: Clock): Promise<void> {
  if (typeof waitMs !== 'number' || !(waitMs >= 0))
    throw invalidArgument('waitForReadyMs must be a number of milliseconds, 0 or more');
  if (waitMs === 0) return;
  const deadlineMs = clock.monotonicMs() + waitMs;
  let wasRejected = false;
  for (;;) {
    const failure = await probe(open);
    if (failure === undefined) return;
    // The first rejection may come from a local node that started after the probe had looked for its token.
    if (failure.code === 'UNAUTHENTICATED') {
      if (wasRejected) throw failure;
      wasRejected = true;
      continue;
    }
    const remainingMs = deadlineMs - clock.monotonicMs();
    if (remainingMs <= 0) {
      const code = failure.code === 'NOT_FOUND' ? 'NOT_FOUND' : 'UNAVAILABLE';
      const message = `the cluster was not ready within ${waitMs} ms: ${failure.message}`;
      throw new FulcrumError({ code, message, definite: true, retryable: true }, { cause: failure });
    }
    await new Promise<void>((resolve) => clock.setTimer(Math.min(POLL_INTERVAL_MS, remainingMs), resolve));
  }
}

/** Returns the reason why the cluster is not ready, or undefined. Throws errors that waiting cannot fix. */
async function probe(open: () => Promise<Client>): Promise<FulcrumError | undefined> {
  let client: Client | undefined;
  try {
    client = await open();
    await client.get(PROBE_KEY, { timeoutMs: PROBE_TIMEOUT_MS, allowStale: false });
    return undefined;
  } catch (error) {
    if (!(error instanceof FulcrumError)) throw error;
    if (error.code === 'PERMISSION_DENIED') return undefined;
    if (error.retryable || error.code === 'NOT_FOUND' || error.code === 'UNAUTHENTICATED') return error;
    throw error;
  } finally {
    await client?.close();
  }
}
