/** Implements `getMany`, `putMany` and `deleteMany`. Each entry succeeds or fails independently. */
import { BacklogEstimator } from './backlog-estimator.js';
import { BatchDeadline, type EntryWaiter } from './batch-deadline.js';
import { batchResult } from './batch-result.js';
import { scopeOf } from './collection-scope.js';
import { captureOptions } from './copy-arguments.js';
import { checkOptions } from '../../core/options/option-names.js';
import {
  BATCH_OPTION_NAMES,
  GET_MANY_OPTION_NAMES,
  PUT_MANY_OPTION_NAMES,
  type BatchOptions,
  type GetOptions,
  type PutManyOptions,
} from './options.js';
import { refuse } from './settings.js';
import type { Dispatch } from './dispatch.js';
import type { GetResult, MutateResult } from '../results.js';
import { checkTtl } from './writes.js';
import { FulcrumError, type Entry } from '../../core/errors.js';
import type { Version } from '../../core/register/version.js';
import { isFinalErrorCode } from '../failures.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import { IdempotentEntries } from './idempotent-entries.js';
import { allHaveOpIds, PutEntries, type EntryWrite, type PutRow } from './put-entry.js';

export type { Entry };

/** The concurrency limit of one batch: enough to keep a connection busy without starving other calls. */
export const ENTRIES_IN_FLIGHT_MAX = 256;

/** Starts an entry's call. Throws a FulcrumError if the entry is invalid. */
type Send<R> = (waiter: EntryWaiter<R>) => void;
/** Called once for each entry, when its turn comes. */
type SenderOf<R> = (index: number) => Send<R>;

/** An entry that failed without effect, as after a pause. It goes last, so that bad keys cannot block the others. */
interface Repeat<R> {
  readonly index: number;
  readonly send: Send<R>;
  /** Progress must move the deadline past this: any progress for the first repeat, and new progress for each other. */
  readonly staleDeadlineMs: number;
}

/**
 * Resolves with one entry per key, in order, once all have ended; never rejects. Entries that would not finish before
 * the deadline are held back until it moves. If it passes instead, the engine fails them without sending them.
 */
export function runBatch<R>(
  keys: readonly string[],
  senderOf: SenderOf<R>,
  deadline?: BatchDeadline,
): Promise<Entry<R>[]> {
  // Encoding the values of a large batch can take longer than the default timeout.
  deadline?.restart();
  return new Promise((resolve) => new BatchRun(keys, senderOf, deadline, resolve).fill());
}

class BatchRun<R> {
  readonly #entries: Entry<R>[];
  readonly #repeats: Repeat<R>[] = [];
  readonly #estimator: BacklogEstimator;
  readonly #firstDeadlineMs: number;
  #started = 0;
  #inFlight = 0;
  #limit = ENTRIES_IN_FLIGHT_MAX;
  #isFilling = false;
  /** Once part of the batch has been sent, the other entries wait for an open circuit breaker instead of failing. */
  #continuesBatch = false;

  constructor(
    private readonly keys: readonly string[],
    private readonly senderOf: SenderOf<R>,
    private readonly deadline: BatchDeadline | undefined,
    private readonly resolve: (entries: Entry<R>[]) => void,
  ) {
    this.#entries = new Array<Entry<R>>(keys.length);
    this.#estimator = new BacklogEstimator(deadline?.isExtendable === true);
    this.#firstDeadlineMs = this.#deadlineMs();
  }

  /** Starts as many entries as allowed. Guards against recursion, because entries can fail synchronously. */
  fill(): void {
    if (this.#isFilling) return;
    this.#isFilling = true;
    while (this.#mayStart()) this.#start(this.#started++);
    this.#isFilling = false;
    this.#continuesBatch = true;
    if (this.#inFlight === 0) this.resolve(this.#entries);
  }

  #mayStart(): boolean {
    const queued = this.keys.length + this.#repeats.length - this.#started;
    if (queued === 0 || this.#inFlight >= this.#limit) return false;
    const leftMs = this.#deadlineMs() - this.#now();
    const repeat = this.#repeatAt(this.#started);
    if (repeat !== undefined && (leftMs <= 0 || this.#deadlineMs() <= repeat.staleDeadlineMs)) return false;
    return this.#estimator.maySend(leftMs, this.#inFlight, queued);
  }

  #start(position: number): void {
    const { deadline } = this;
    const isExtendable = deadline?.isExtendable === true;
    const repeat = this.#repeatAt(position);
    const { index, send } = repeat ?? { index: position, send: this.senderOf(position) };
    const staleDeadlineMs = repeat === undefined ? this.#firstDeadlineMs : this.#deadlineMs();
    const key = this.keys[index]!;
    const [startedMs, limit, concurrency] = [this.#now(), this.#limit, ++this.#inFlight];
    this.#continuesBatch ||= concurrency > 1;
    const progressed = (): void => deadline?.progressed(position);
    const end = (entry: Entry<R>): void => {
      const { error } = entry;
      const isAnswered = error === undefined || isFinalErrorCode(error.code);
      if (isAnswered) progressed();
      else if (isExtendable && error.definite && error.retryable && !this.#isFilling)
        this.#repeats.push({ index, send, staleDeadlineMs });
      deadline?.ended(position);
      // An entry that is refused as it starts, or fails while later ones succeed, does not show the cluster's speed.
      if (!this.#isFilling && (isAnswered || deadline?.wasOvertaken(position) !== true))
        this.#estimator.record(this.#now() - startedMs, Math.max(concurrency, this.#inFlight));
      if (entry.ok && isExtendable)
        this.#limit = deadline.dispatch.transfers.nextSize(limit, startedMs, this.#now(), ENTRIES_IN_FLIGHT_MAX);
      this.#entries[index] = entry;
      this.#inFlight -= 1;
      this.fill();
    };
    const reject = (error: FulcrumError): void => end({ key, ok: false, result: undefined, error });
    try {
      send({
        resolve: (result) => end({ key, ok: true, result, error: undefined }),
        reject,
        progressed,
        started: (call) => deadline?.started(position, call),
        continuesBatch: this.#continuesBatch,
        isExtendable,
        traffic: 'batch',
      });
    } catch (error) {
      if (!(error instanceof FulcrumError)) throw error;
      reject(error);
    }
  }

  #repeatAt(position: number): Repeat<R> | undefined {
    return position < this.keys.length ? undefined : this.#repeats[position - this.keys.length];
  }

  #deadlineMs(): number {
    return this.deadline?.atMs ?? Infinity;
  }

  #now(): number {
    return this.deadline?.dispatch.now() ?? 0;
  }
}

export async function getMany(
  dispatch: Dispatch,
  keys: readonly string[],
  options: GetOptions & BatchOptions,
): Promise<Entry<GetResult>[]> {
  if (!isList(keys)) refuse('getMany takes an array of keys');
  checkOptions('getMany', options, GET_MANY_OPTION_NAMES);
  const captured = captureOptions(options, GET_MANY_OPTION_NAMES);
  const deadline = validatedBatchDeadline(dispatch, captured);
  const ownKeys = [...keys];
  const senderOf: SenderOf<GetResult> = (index) => (waiter) =>
    dispatch.get(ownKeys[index]!, captured, deadline.atMs, waiter);
  return batchResult('getMany', await runPublicBatch(dispatch, 'getMany', ownKeys, senderOf, deadline), captured);
}

export function putMany(
  dispatch: Dispatch,
  entries: readonly PutRow[],
  options: PutManyOptions,
  seal: CursorSigner,
): Promise<Entry<MutateResult>[]> {
  if (!isList(entries)) refuse('putMany takes an array of { key, value }');
  checkOptions('putMany', options, PUT_MANY_OPTION_NAMES);
  const captured = captureOptions(options, PUT_MANY_OPTION_NAMES);
  checkTtl(captured.ttlMs);
  const deadline = validatedBatchDeadline(dispatch, captured);
  const keys = Array.from(entries, (entry: PutRow | undefined) => entry?.key ?? '');
  const batch = new PutEntries(entries, captured);
  const writes: (EntryWrite | FulcrumError | undefined)[] = Array.from(entries, (entry) =>
    tryBuildWrite(dispatch, entry, batch),
  );
  const idempotent = new IdempotentEntries(seal, scopeOf(captured)?.mutate !== undefined);
  const senderOf: SenderOf<MutateResult> = (index) => {
    const write = writes[index]!;
    // Drop the reference, so that the encoded value can be garbage collected as soon as its write has ended.
    writes[index] = undefined;
    if (write instanceof FulcrumError) return (waiter) => waiter.reject(write);
    const { mutation, opId } = write;
    const key = keys[index]!;
    if (opId === undefined) return (waiter) => dispatch.mutate(key, mutation, captured, deadline.atMs, waiter);
    return (waiter) =>
      idempotent.write(key, opId, waiter, (idempotencyKey, own) =>
        dispatch.mutate(key, mutation, { ...captured, opId: idempotencyKey }, deadline.atMs, own),
      );
  };
  const isIdempotent = allHaveOpIds(entries);
  return runPublicBatch(dispatch, 'putMany', keys, senderOf, deadline).then((ended) =>
    batchResult('putMany', ended, captured, isIdempotent),
  );
}

/** @param versions - for each key, the version that it must have */
export async function deleteMany(
  dispatch: Dispatch,
  keys: readonly string[],
  options: BatchOptions,
  versions?: readonly Version[],
): Promise<Entry<MutateResult>[]> {
  if (!isList(keys)) refuse('deleteMany takes an array of keys');
  checkOptions('deleteMany', options, BATCH_OPTION_NAMES);
  const captured = captureOptions(options, BATCH_OPTION_NAMES);
  const deadline = validatedBatchDeadline(dispatch, captured);
  const ownKeys = [...keys];
  const senderOf: SenderOf<MutateResult> = (index) => (waiter) =>
    dispatch.mutate(
      ownKeys[index]!,
      { kind: 'delete', expect: versions?.[index] ?? null },
      captured,
      deadline.atMs,
      waiter,
    );
  return batchResult('deleteMany', await runPublicBatch(dispatch, 'deleteMany', ownKeys, senderOf, deadline), captured);
}

/** A closed client fails each entry, so that `allSettled` covers it too. */
function runPublicBatch<R>(
  { gate }: Dispatch,
  title: string,
  keys: readonly string[],
  senderOf: SenderOf<R>,
  deadline: BatchDeadline,
): Promise<Entry<R>[]> {
  return gate.run(
    title,
    () => runBatch(keys, senderOf, deadline),
    (error) => runBatch(keys, () => (waiter) => waiter.reject(error)),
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
function validatedBatchDeadline(dispatch: Dispatch, options: BatchOptions): BatchDeadline {
  dispatch.level(options);
  return new BatchDeadline(dispatch, options);
}
