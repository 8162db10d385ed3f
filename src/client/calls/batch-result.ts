/** Turns the entries of a finished batch into its result or its error. */
import { FulcrumError, quoteCause, type Entry } from '../../core/errors.js';
import type { BatchOptions } from './options.js';

type BatchCall = 'getMany' | 'putMany' | 'deleteMany';

/**
 * Returns the entries, or throws if one has failed and `allSettled` is not set.
 *
 * @param isIdempotent - whether every entry has an `opId`, so that repeating the batch applies no write twice.
 */
export function batchResult<R>(
  call: BatchCall,
  entries: Entry<R>[],
  options: BatchOptions | undefined,
  isIdempotent = false,
): Entry<R>[] {
  if (options?.allSettled === true || entries.every(({ ok }) => ok)) return entries;
  const errors = entries.flatMap(({ error }) => error ?? []);
  const main = errors.reduce((one, other) => (rankOf(other) < rankOf(one) ? other : one));
  const definite = call === 'getMany' || entries.every(({ error }) => error?.definite === true);
  const retryable = (definite || isIdempotent) && errors.every((error) => error.retryable);
  const retryAfterMs = errors.reduce((longest, error) => Math.max(longest, error.retryAfterMs ?? 0), 0) || undefined;
  const message =
    `${call} failed for ${errors.length} of ${entries.length} entries (${countsByCode(errors)}). ` +
    (call === 'getMany' ? '' : `${effectOf(entries)}. `) +
    `error.entries has the outcome of each. The error of ${nameOf(entries, main)}: ${quoteCause(main)}`;
  // As in every other call, the cause of ABORTED is the signal's reason.
  const cause = main.code === 'ABORTED' ? main.cause : main;
  throw new FulcrumError({ code: main.code, message, definite, retryable, retryAfterMs, entries }, { cause });
}

/**
 * The failure with the lowest rank gives the batch its code. Callers often treat the last two codes as a normal outcome,
 * so these must not hide another failure.
 */
function rankOf({ code, definite, retryable }: FulcrumError): number {
  if (code === 'ABORTED') return 0;
  if (code === 'CONDITION_FAILED') return 4;
  if (code === 'LEVEL_NOT_MET') return 5;
  if (!definite) return 1;
  return retryable ? 3 : 2;
}

function countsByCode(errors: readonly FulcrumError[]): string {
  const groups = Map.groupBy(errors, ({ code }) => code);
  return Array.from(groups, ([code, { length }]) => `${length} ${code}`).join(', ');
}

function effectOf(entries: readonly Entry<unknown>[]): string {
  const applied = entries.filter(({ ok, error }) => ok || error.code === 'LEVEL_NOT_MET').length;
  const unknown = entries.filter(({ error }) => error?.definite !== true).length - applied;
  if (applied + unknown === 0) return 'Nothing was written';
  return `${applied} ${applied === 1 ? 'was' : 'were'} applied${unknown === 0 ? '' : `, and ${unknown} may have been`}`;
}

/** An invalid key may be of any type and length. */
function nameOf(entries: readonly Entry<unknown>[], error: FulcrumError): string {
  const index = entries.findIndex((entry) => entry.error === error);
  const key: unknown = entries[index]!.key;
  return `entry ${index}${typeof key === 'string' ? ` (${JSON.stringify(key.slice(0, 100))})` : ''}`;
}
