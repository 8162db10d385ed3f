/** Implements `getMany`, `putMany` and `deleteMany`. Each entry succeeds or fails independently. */
import { BacklogEstimator } from './backlog-estimator.js';
import { captureOptions } from './copy-arguments.js';
import { checkOptions } from '../../core/options/option-names.js';
import {
  CALL_OPTION_NAMES,
  GET_OPTION_NAMES,
  PUT_MANY_OPTION_NAMES,
  type CallOptions,
  type GetOptions,
  type PutManyOptions,
} from './options.js';
import { refuse } from './settings.js';
import type { Waiter } from '../call.js';
import type { Dispatch } from './dispatch.js';
import type { GetResult, MutateResult } from '../results.js';
import type { SlowTransfers } from './slow-transfers.js';
import { checkTtl } from './writes.js';
import { FulcrumError } from '../../core/errors.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import { IdempotentEntries } from './idempotent-entries.js';
import { PutEntries, type EntryWrite, type PutRow } from './put-entry.js';

/** The result or error for one key of a `getMany`, `putMany` or `deleteMany` call. */
export type Entry<R> =
  | { readonly key: string; readonly ok: true; readonly result: R; readonly error: undefined }
  | { readonly key: string; readonly ok: false; readonly result: undefined; readonly error: FulcrumError };

/** The concurrency limit of one batch: enough to keep a connection busy without starving other calls. */
const ENTRIES_IN_FLIGHT_MAX = 256;

/** Starts the call for entry `index`. Throws a FulcrumError if the entry is invalid. */
type StartEntry<R> = (index: number, waiter: Waiter<R>) => void;

/** The deadline that all entries of a batch share, and the monotonic clock it refers to. */
interface BatchDeadline {
  readonly deadlineMs: number;
  readonly now: () => number;
  /** Adapts the deadline and the concurrency to a slow link. Undefined if the deadline is fixed. */
  readonly transfers?: SlowTransfers | undefined;
}

const NO_DEADLINE: BatchDeadline = { deadlineMs: Infinity, now: () => 0 };

/**
 * Resolves with one entry per key, in order, once all have ended; never rejects. Entries that would not finish before
 * the deadline are held back until it has passed, and the engine then fails them without sending them.
 */
export function runBatch<R>(
  keys: readonly string[],
  start: StartEntry<R>,
  { deadlineMs, now, transfers }: BatchDeadline = NO_DEADLINE,
): Promise<Entry<R>[]> {
  const entries = new Array<Entry<R>>(keys.length);
  const estimator = new BacklogEstimator();
  let [started, ended, isFilling, continuesBatch] = [0, 0, false, false];
  let limit = ENTRIES_IN_FLIGHT_MAX;
  const leftMs = (): number => (transfers?.extended(deadlineMs) ?? deadlineMs) - now();
  return new Promise((resolve) => {
    const startNext = (index: number): void => {
      const key = keys[index]!;
      const startedMs = now();
      const limitAtStart = limit;
      const concurrency = started - ended;
      // Once part of the batch has been sent, the remaining entries wait for an open circuit breaker instead of failing
      // fast.
      continuesBatch ||= concurrency > 1;
      const end = (entry: Entry<R>): void => {
        // An entry that is refused while it is being started says nothing about the cluster's speed.
        if (!isFilling) estimator.record(now() - startedMs, Math.max(concurrency, started - ended));
        if (entry.ok && transfers !== undefined)
          limit = transfers.nextSize(limitAtStart, startedMs, now(), ENTRIES_IN_FLIGHT_MAX);
        entries[index] = entry;
        ended += 1;
        fill();
      };
      const reject = (error: FulcrumError): void => end({ key, ok: false, result: undefined, error });
      const answer = (result: R): void => end({ key, ok: true, result, error: undefined });
      try {
        start(index, {
          resolve: answer,
          reject,
          continuesBatch,
          isExtendable: transfers !== undefined,
          traffic: 'batch',
        });
      } catch (error) {
        if (!(error instanceof FulcrumError)) throw error;
        reject(error);
      }
    };
    const mayStart = (inFlight: number, queued: number): boolean =>
      queued > 0 && inFlight < limit && estimator.maySend(leftMs(), inFlight, queued);
    /** Starts as many entries as allowed. Guards against recursion, because entries can fail synchronously. */
    const fill = (): void => {
      if (isFilling) return;
      isFilling = true;
      while (mayStart(started - ended, keys.length - started)) startNext(started++);
      isFilling = false;
      if (ended === keys.length) resolve(entries);
    };
    fill();
    continuesBatch = true;
  });
}

export function getMany(dispatch: Dispatch, keys: readonly string[], options: GetOptions): Promise<Entry<GetResult>[]> {
  if (!isList(keys)) refuse('getMany takes an array of keys');
  checkOptions('getMany', options, GET_OPTION_NAMES, dispatch.warn);
  const captured = captureOptions(options, GET_OPTION_NAMES);
  const deadline = validatedBatchDeadline(dispatch, captured);
  const ownKeys = [...keys];
  return runPublicBatch(
    dispatch,
    'getMany',
    ownKeys,
    (index, waiter) => dispatch.get(ownKeys[index]!, captured, deadline.deadlineMs, waiter),
    deadline,
  );
}

export function putMany(
  dispatch: Dispatch,
  entries: readonly PutRow[],
  options: PutManyOptions,
  seal: CursorSigner,
): Promise<Entry<MutateResult>[]> {
  if (!isList(entries)) refuse('putMany takes an array of { key, value }');
  checkOptions('putMany', options, PUT_MANY_OPTION_NAMES, dispatch.warn);
  const captured = captureOptions(options, PUT_MANY_OPTION_NAMES);
  checkTtl(captured.ttlMs);
  const deadline = validatedBatchDeadline(dispatch, captured);
  const keys = Array.from(entries, (entry: PutRow | undefined) => entry?.key ?? '');
  const batch = new PutEntries(entries, captured);
  const writes: (EntryWrite | FulcrumError | undefined)[] = Array.from(entries, (entry) =>
    tryBuildWrite(dispatch, entry, batch),
  );
  const idempotent = new IdempotentEntries(seal);
  const start: StartEntry<MutateResult> = (index, waiter) => {
    const write = writes[index]!;
    // Drop the reference, so that the encoded value can be garbage collected as soon as its write has ended.
    writes[index] = undefined;
    if (write instanceof FulcrumError) throw write;
    const { mutation, opId } = write;
    const key = keys[index]!;
    if (opId === undefined) return dispatch.mutate(key, mutation, captured, deadline.deadlineMs, waiter);
    idempotent.write(key, opId, waiter, (idempotencyKey, own) =>
      dispatch.mutate(key, mutation, { ...captured, opId: idempotencyKey }, deadline.deadlineMs, own),
    );
  };
  return runPublicBatch(dispatch, 'putMany', keys, start, deadline);
}

export function deleteMany(
  dispatch: Dispatch,
  keys: readonly string[],
  options: CallOptions,
): Promise<Entry<MutateResult>[]> {
  if (!isList(keys)) refuse('deleteMany takes an array of keys');
  checkOptions('deleteMany', options, CALL_OPTION_NAMES, dispatch.warn);
  const captured = captureOptions(options, CALL_OPTION_NAMES);
  const deadline = validatedBatchDeadline(dispatch, captured);
  const ownKeys = [...keys];
  const start: StartEntry<MutateResult> = (index, waiter) =>
    dispatch.mutate(ownKeys[index]!, { kind: 'delete', expect: null }, captured, deadline.deadlineMs, waiter);
  return runPublicBatch(dispatch, 'deleteMany', ownKeys, start, deadline);
}

/** A closed client fails each entry, not the batch. */
function runPublicBatch<R>(
  { gate }: Dispatch,
  title: string,
  keys: readonly string[],
  start: StartEntry<R>,
  deadline: BatchDeadline,
): Promise<Entry<R>[]> {
  return gate.run(
    title,
    () => runBatch(keys, start, deadline),
    (error) => runBatch(keys, (_, waiter) => waiter.reject(error)),
  );
}

function tryBuildWrite(dispatch: Dispatch, entry: unknown, batch: PutEntries): EntryWrite | FulcrumError {
  try {
    return batch.writeOf(entry, dispatch);
  } catch (error) {
    if (error instanceof FulcrumError) return error;
    throw error;
  }
}

/** Like `Array.isArray`, but does not narrow the argument's type to `any[]`. */
export function isList(value: unknown): boolean {
  return Array.isArray(value);
}

/** Validates the shared options and returns the deadline. Invalid options fail the whole batch. */
function validatedBatchDeadline(dispatch: Dispatch, options: CallOptions): BatchDeadline {
  dispatch.level(options);
  const transfers = dispatch.hasDefaultTimeout(options) ? dispatch.transfers : undefined;
  return { deadlineMs: dispatch.deadline(options), now: () => dispatch.now(), transfers };
}
