/**
 * Runs a batch of INCR commands as the cluster's own increment, where that has the same result as compare-and-set.
 * Compare-and-set remains the first choice, because it knows its reply even if the response is lost.
 */
import type { MutateOptions } from '../../../client/calls/options.js';
import type { Client } from '../../../client/client.js';
import type { IncrementResult } from '../../../client/results.js';
import { FulcrumError, type ErrorCode } from '../../../core/errors.js';
import { decodeInteger } from '../../../core/register/stored-integer.js';
import type { Clock } from '../../../ports/clock.js';
import type { Random } from '../../../ports/random.js';
import { retryTransient } from './transient-retry.js';
import { resolveUnknownOutcome } from './unknown-outcomes.js';

interface IncrementDeps {
  readonly store: Pick<Client, 'increment' | 'resolve'>;
  readonly clock: Clock;
  readonly random: Random;
}

interface BoundedIncrement {
  readonly by: number;
  readonly min: number;
  readonly max: number;
}

interface Addition {
  readonly amount: bigint;
}

const SAFE_MAX = BigInt(Number.MAX_SAFE_INTEGER);
/** Errors after which nothing was written, and compare-and-set can still apply the commands or find their errors. */
const REFUSAL_CODES: readonly ErrorCode[] = ['CONDITION_FAILED', 'INVALID_ARGUMENT', 'TOO_OLD'];

/** Marks an edit whose only effect on an integer is to add `amount`. */
export function asAddition<E extends object>(amount: bigint, edit: E): E & Addition {
  return Object.assign(edit, { amount });
}

/**
 * Returns the increment that equals the edits for a key whose value was just read, or undefined if there is none.
 *
 * The value may change before the increment arrives, so the bounds refuse the values on which the two would differ.
 * Each intermediate sum must be a safe integer. The value must keep its sign, which excludes 0: an increment treats a
 * missing key as 0 and creates a number, where INCR creates bytes.
 */
export function incrementFor(edits: readonly object[], value: unknown): BoundedIncrement | undefined {
  const current = integerOf(value);
  if (current === undefined) return undefined;
  let [lowest, highest] = current > 0 ? [1n, SAFE_MAX] : [-SAFE_MAX, -1n];
  let sum = 0n;
  for (const edit of edits) {
    const { amount } = edit as Partial<Addition>;
    if (amount === undefined) return undefined;
    sum += amount;
    if (lowest + sum < -SAFE_MAX) lowest = -SAFE_MAX - sum;
    if (highest + sum > SAFE_MAX) highest = SAFE_MAX - sum;
  }
  if (current < lowest || current > highest || !Number.isSafeInteger(Number(sum))) return undefined;
  return { by: Number(sum), min: Number(lowest + sum), max: Number(highest + sum) };
}

/**
 * Returns the integer in a value that is stored as bytes or as a number. Returns undefined for strings and bigints: the
 * cluster's increment would keep their type, whereas INCR turns a string into bytes and refuses a bigint.
 */
function integerOf(value: unknown): number | undefined {
  if (value instanceof Uint8Array) return decodeInteger({ value, encoding: 'bytes' })?.integer;
  return typeof value === 'number' && Number.isInteger(value) ? value : undefined;
}

/** Returns undefined if the increment was not applied. `options` is called for each attempt. */
export async function sendIncrement(
  deps: IncrementDeps,
  key: string,
  { by, min, max }: BoundedIncrement,
  options: () => MutateOptions,
): Promise<IncrementResult | undefined> {
  try {
    return await retryTransient(deps.clock, () => deps.store.increment(key, by, { ...options(), min, max }));
  } catch (error) {
    if (error instanceof FulcrumError && error.definite && REFUSAL_CODES.includes(error.code)) return undefined;
    if ((await resolveUnknownOutcome(deps, (id) => deps.store.resolve(key, id), error)) === undefined) return undefined;
    const message =
      `the increment of ${JSON.stringify(key)} was applied once, but the response with its value was lost. ` +
      'Do not repeat it; read the key for its current value';
    throw new FulcrumError({ code: 'OUTCOME_UNKNOWN', message, definite: false, retryable: false }, { cause: error });
  }
}
