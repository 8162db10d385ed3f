/** Combines the results of consecutive `update` calls on one key and commits them with one compare-and-set. */
import { FulcrumError } from '../../core/errors.js';
import { KEEP_EXPIRY, type Mutation } from '../../core/register/operation.js';
import { formatVersion, type Version } from '../../core/register/version.js';
import { parseWriteRef } from '../calls/resolve.js';
import { parseExpectOption } from '../calls/writes.js';
import type { MutateResult } from '../results.js';
import type { IdempotentUpdate } from './idempotent-update.js';
import { KeyRequests, unusedVersion, type EncodedReadResult, type UpdateContext } from './key-requests.js';
import { expectedVersion, type ChangeOutcome, type PendingUpdate } from './pending-update.js';
import { hasCode, interruptedInFlight, sharedOutcomeUnknown, tooManyAttempts } from './update-errors.js';

interface BatchedUpdate {
  readonly update: PendingUpdate;
  readonly outcome: ChangeOutcome;
  /** The state of the key after this step. */
  readonly state: EncodedReadResult;
}

/**
 * Updates of one key that are written together. Any update that is neither resolved nor rejected stays queued for the
 * next batch.
 */
export class UpdateBatch {
  /** The next queued update, if its callback was given this batch's final value and has not returned yet. */
  successor: PendingUpdate | undefined;
  /** The state that an update with an opId has just stored. Undefined after a replay, whose state may be old. */
  written: EncodedReadResult | undefined;
  /** If set, the batch asks for early notice of its commit, and calls this as soon as `written` is known. */
  onCommitted: (() => void) | undefined;
  readonly #steps: BatchedUpdate[] = [];
  /**
   * A placeholder version for the values between a batch's updates. They are never stored, so no compare-and-set may
   * match it.
   */
  readonly #placeholderVersion: Version;

  constructor(
    private readonly context: UpdateContext,
    private readonly stored: EncodedReadResult,
    /** Called when the write has succeeded, before any update is resolved. */
    private readonly onWritten: () => void,
  ) {
    this.#placeholderVersion = unusedVersion(context);
  }

  /** The key's state after the updates batched so far, which is passed to the next update callback. */
  get state(): EncodedReadResult {
    return this.#steps.at(-1)?.state ?? this.stored;
  }

  get isEmpty(): boolean {
    return this.#steps.length === 0;
  }

  add(update: PendingUpdate, outcome: ChangeOutcome): void {
    const { ttlMs, idempotent } = update.plan;
    let { state } = this;
    if (outcome.kind === 'changed') {
      const version = formatVersion({ ...this.#placeholderVersion, index: this.#steps.length });
      const { encoded } = outcome;
      state = { ...state, found: encoded !== undefined, encoded, version, expiresAtMs: this.#expiry(ttlMs) };
    } else if (this.isEmpty && idempotent === undefined) {
      // The callback saw the stored value and changed nothing, so the update can finish without waiting for a write.
      return update.complete(outcome, state);
    }
    this.#steps.push({ update, outcome, state });
  }

  /** Drops the first update that fails `mayWrite`, and all later steps, which were computed from its value. */
  keepWhile(mayWrite: (update: PendingUpdate) => boolean): void {
    const index = this.#steps.findIndex(({ update }) => !mayWrite(update));
    if (index >= 0) this.#steps.length = index;
  }

  /** Writes a batch that is not empty. Returns `conflict` if another writer changed the key first. */
  async commit(): Promise<'done' | 'conflict'> {
    const first = this.#steps[0]!;
    const { idempotent } = first.update.plan;
    const writers = this.#steps
      .filter((step) => step === first || step.outcome.kind === 'changed')
      .map(({ update }) => update);
    try {
      if (idempotent === undefined) this.#complete(await this.#write(writers));
      else await this.#commitIdempotent(first, idempotent);
    } catch (error) {
      if (!(error instanceof FulcrumError)) throw error;
      this.#failInterrupted(writers, error);
      if (hasCode(error, 'CONDITION_FAILED', 'TOO_OLD')) return this.#handleConflict(error);
      // ABORTED means that one update cancelled the shared write. The other updates stay queued and are retried.
      if (error.code !== 'ABORTED') for (const update of writers) update.fail(error);
    } finally {
      for (const update of writers) update.onInterrupt = undefined;
    }
    return 'done';
  }

  /**
   * Sends the write that the batched updates share. If one update times out or is aborted, the request is cancelled. If
   * the write was already sent by then, its outcome is looked up for the remaining updates.
   */
  async #write(writers: readonly PendingUpdate[]): Promise<MutateResult> {
    try {
      return await this.#createRequests(writers).write(this.#buildMutation(writers));
    } catch (error) {
      if (!(error instanceof FulcrumError) || error.code !== 'ABORTED' || error.operation === undefined) throw error;
      return this.#resolveCancelledWrite(writers, error, error.operation);
    }
  }

  async #resolveCancelledWrite(
    writers: readonly PendingUpdate[],
    cancelled: FulcrumError,
    operation: string,
  ): Promise<MutateResult> {
    const { key } = this.stored;
    this.#failInterrupted(writers, cancelled);
    const waiting = writers.filter(({ isSettled }) => !isSettled);
    if (waiting.length === 0) throw cancelled;
    const requests = this.#createRequests(waiting);
    for (const update of waiting) {
      update.onInterrupt = () => {
        this.#failInterrupted([update], cancelled);
        if (waiting.findLast(({ isSettled }) => !isSettled) === undefined) requests.cancel();
      };
    }
    const found = await requests.lookUp(parseWriteRef(key, operation)).catch((error: unknown) => error as FulcrumError);
    if (!(found instanceof Error))
      return { ...found, receipt: { ...found.receipt, operation: this.state.found ? 'put' : 'delete' } };
    throw hasCode(found, 'CONDITION_FAILED', 'LEVEL_NOT_MET') ? found : sharedOutcomeUnknown(key, operation, found);
  }

  /**
   * Commits an update that has an idempotency key. Checks whether an earlier call applied the update even if the
   * callback threw or changed nothing, because the callback may have seen the already updated value.
   */
  async #commitIdempotent({ update, outcome }: BatchedUpdate, idempotent: IdempotentUpdate): Promise<void> {
    const requests = this.#createRequests([update]);
    if (this.onCommitted !== undefined && outcome.kind === 'changed')
      requests.observe((result) => this.#noteWritten(result));
    const applied = await (outcome.kind === 'changed'
      ? idempotent.write(requests, this.#buildMutation([update]))
      : idempotent.findApplied(requests));
    if (applied === undefined) return update.complete(outcome, this.stored);
    const { result, isOwnValue } = applied;
    if (isOwnValue) this.#noteWritten(result);
    if (isOwnValue) return this.#complete(result);
    // The update is known to be applied: a failed read must not turn that into an error.
    const current = this.stored.version === result.version ? this.stored : await requests.read().catch(() => undefined);
    update.succeed(true, current?.version === result.version ? update.decode(current.encoded) : undefined, result);
  }

  #noteWritten({ version, receipt }: MutateResult): void {
    if (receipt.replayed || this.written !== undefined) return;
    // Copy the bytes, because the caller is about to receive the value and may change it.
    const { bytes, encoding } = this.state.encoded!;
    this.written = { ...this.state, encoded: { bytes: new Uint8Array(bytes), encoding }, version, receipt };
    this.onCommitted?.();
  }

  #createRequests(writers: readonly PendingUpdate[]): KeyRequests {
    const requests = new KeyRequests(this.context, writers);
    for (const update of writers) update.onInterrupt = () => requests.cancel();
    return requests;
  }

  /**
   * Builds the batch's conditional write. The last update that sets `ttlMs` decides the TTL, as with separate writes.
   */
  #buildMutation(writers: readonly PendingUpdate[]): Mutation {
    const expect = parseExpectOption(expectedVersion(this.stored));
    if (this.state.encoded === undefined) return { kind: 'delete', expect };
    const { bytes, encoding } = this.state.encoded;
    const ttlMs = writers.findLast(({ plan }) => plan.ttlMs !== undefined)?.plan.ttlMs;
    return { kind: 'put', value: bytes, encoding, expect, ttlMs: ttlMs ?? (expect === 'absent' ? 0 : KEEP_EXPIRY) };
  }

  #expiry(ttlMs: number | undefined): number | undefined {
    if (ttlMs === undefined) return this.state.expiresAtMs;
    return ttlMs === 0 ? undefined : Math.ceil(this.context.dispatch.clusterTimeMs()) + ttlMs;
  }

  #complete({ version, receipt }: MutateResult): void {
    const last = this.state;
    this.onWritten();
    for (const { update, outcome, state } of this.#steps) {
      update.complete(outcome, { ...state, receipt, version: state === last ? version : state.version });
    }
    const invocation = this.successor?.invocation;
    if (last.found && invocation?.inputVersion === expectedVersion(last)) invocation.inputVersion = version;
  }

  #handleConflict(error: FulcrumError): 'conflict' {
    for (const { update } of this.#steps) {
      const { attempts, plan } = update;
      update.invocation = undefined;
      if (attempts >= plan.attemptsMax) update.fail(tooManyAttempts(plan.key, attempts, error));
    }
    return 'conflict';
  }

  #failInterrupted(writers: readonly PendingUpdate[], { definite, operation }: FulcrumError): void {
    for (const update of writers) {
      const { interruption, plan } = update;
      if (interruption === undefined || update.isSettled) continue;
      update.fail(
        definite ? interruption : interruptedInFlight(plan.key, interruption, operation, plan.idempotent !== undefined),
      );
    }
  }
}
