/** Many calls as one: their outcomes side by side, so that one failure does not hide the others. */
import { checkOptions } from '../../core/option-names.js';
import { GET, PUT_MANY, type CallOptions, type GetOptions, type PutManyOptions } from './options.js';
import { refuse } from './settings.js';
import type { Waiter } from './calls.js';
import type { Dispatch } from './dispatch.js';
import type { GetResult, MutateResult } from '../results.js';
import { ANYTHING, checkTtl } from './writes.js';
import { FulcrumError } from '../../core/errors.js';

/** One entry of a getMany or putMany: what it would have resolved to on its own, or why it failed. */
export type Entry<R> =
  | { readonly key: string; readonly ok: true; readonly result: R; readonly error: undefined }
  | { readonly key: string; readonly ok: false; readonly result: undefined; readonly error: FulcrumError };

/** Entries of one batch under way at once: enough to fill a pipe, and room for other calls. */
const ENTRIES_IN_FLIGHT = 256;

/** Starts call number `index`; may throw instead, where the entry is wrong. */
type StartEntry<R> = (index: number, waiter: Waiter<R>) => void;

/**
 * Resolves when each of `keys` has ended, in their order; never rejects. To its caller a batch is one call: where breakers
 * open in its course, the entries that begin later wait for them as the earlier ones do.
 */
export function runBatch<R>(keys: readonly string[], start: StartEntry<R>): Promise<Entry<R>[]> {
  const entries = new Array<Entry<R>>(keys.length);
  let [started, ended, isFilling, isSequel] = [0, 0, false, false];
  return new Promise((resolve) => {
    const end = (index: number, entry: Entry<R>): void => {
      entries[index] = entry;
      ended += 1;
      fill();
    };
    const startNext = (index: number): void => {
      const key = keys[index]!;
      const reject = (error: FulcrumError): void => end(index, { key, ok: false, result: undefined, error });
      const answer = (result: R): void => end(index, { key, ok: true, result, error: undefined });
      try {
        start(index, { resolve: answer, reject, isSequel });
      } catch (error) {
        if (!(error instanceof FulcrumError)) throw error;
        reject(error);
      }
    };
    /** A loop and not a recursion: entries may end while they are started. */
    const fill = (): void => {
      if (isFilling) return;
      isFilling = true;
      while (started < keys.length && started - ended < ENTRIES_IN_FLIGHT) startNext(started++);
      isFilling = false;
      if (ended === keys.length) resolve(entries);
    };
    fill();
    isSequel = true;
  });
}

export function getMany(dispatch: Dispatch, keys: readonly string[], options: GetOptions): Promise<Entry<GetResult>[]> {
  if (!isList(keys)) refuse('getMany takes an array of keys');
  checkOptions('getMany', options, GET);
  const deadlineMs = checked(dispatch, options);
  return runBatch(keys, (index, waiter: Waiter<GetResult>) => {
    dispatch.get(keys[index]!, options, deadlineMs, waiter);
  });
}

export interface PutEntry {
  readonly key: string;
  readonly value: unknown;
}

export function putMany(
  dispatch: Dispatch,
  entries: readonly PutEntry[],
  options: PutManyOptions,
): Promise<Entry<MutateResult>[]> {
  if (!isList(entries)) refuse('putMany takes an array of { key, value }');
  if ('opId' in options) refuse('an opId names one write: putMany takes none, give each put its own');
  checkOptions('putMany', options, PUT_MANY);
  checkTtl(options.ttlMs);
  const deadlineMs = checked(dispatch, options);
  const keys = (entries as readonly (PutEntry | null)[]).map((entry) => entry?.key ?? '');
  return runBatch(keys, (index, waiter: Waiter<MutateResult>) => {
    const entry: unknown = entries[index];
    if (typeof entry !== 'object' || entry === null) refuse('an entry of putMany is { key, value }');
    const { key, value } = entries[index]!;
    dispatch.put(key, value, ANYTHING, options, deadlineMs, waiter);
  });
}

/** Array.isArray would make `any` of what it looks at. */
export function isList(value: unknown): boolean {
  return Array.isArray(value);
}

/** Options that are wrong for every entry are the whole batch's error. */
function checked(dispatch: Dispatch, options: CallOptions): number {
  dispatch.level(options);
  return dispatch.deadline(options);
}
