/**
 * Adds the counter's expiry to the result or refusal of an increment. The reply does not carry it, and it cannot be
 * computed even for a new counter, because the node may choose when the TTL starts. So the key is read afterwards.
 */
import { causeTextOf, FulcrumError } from '../../core/errors.js';
import type { Receipt } from '../../core/receipt.js';
import { addToStoredValue, type Increment } from '../../core/register/counter.js';
import { decodeInteger, type StoredValue } from '../../core/register/stored-integer.js';
import type { Dispatch } from '../calls/dispatch.js';
import type { IncrementResult } from '../results.js';
import { readEncoded } from '../update/key-requests.js';

interface SentIncrement {
  readonly dispatch: Dispatch;
  readonly key: string;
  readonly increment: Increment;
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
}

export function withExpiry(sent: SentIncrement, outcome: Promise<IncrementResult>): Promise<IncrementResult> {
  const { increment } = sent;
  return outcome.then(
    async (result) => {
      const hasReachedSum = (later: StoredValue): boolean =>
        ((decodeInteger(later)?.integer ?? NaN) - result.value) * increment.by >= 0;
      return { ...result, expiresAtMs: await readExpiry(sent, result.version, result.receipt, hasReachedSum) };
    },
    async (error: unknown) => {
      if (!(error instanceof FulcrumError) || error.code !== 'CONDITION_FAILED' || error.currentVersion === 'absent')
        throw error;
      const stillRefuses = (later: StoredValue): boolean =>
        addToStoredValue(later, increment) === error.incrementFailure;
      const expiresAtMs = await readExpiry(sent, error.currentVersion, error.receipt, stillRefuses);
      throw new FulcrumError({ ...error.toJSON(), causeText: causeTextOf(error), expiresAtMs });
    },
  );
}

/**
 * Returns undefined if the counter has no expiry or it is unknown. Never rejects.
 *
 * Any replica that has the increment's `version` knows the expiry. Another version may be stale, or belong to a counter
 * that was created since. It counts only if a majority confirms it and its value `fitsOutcome`, and never for a replay,
 * whose outcome may be hours old.
 */
async function readExpiry(
  { dispatch, key, deadlineMs, signal }: SentIncrement,
  version: string | undefined,
  receipt: Receipt | undefined,
  fitsOutcome: (later: StoredValue) => boolean,
): Promise<number | undefined> {
  for (const level of ['ONE', 'QUORUM'] as const) {
    const read = await readEncoded(dispatch, key, { level, signal }, { deadlineMs }).catch(() => undefined);
    if (read === undefined || read.version === version) return read?.expiresAtMs;
    if (read.receipt.guarantee === 'eventual') continue;
    const { encoded, expiresAtMs } = read;
    if (encoded === undefined || receipt?.replayed === true) return undefined;
    return fitsOutcome({ value: encoded.bytes, encoding: encoded.encoding }) ? expiresAtMs : undefined;
  }
  return undefined;
}
