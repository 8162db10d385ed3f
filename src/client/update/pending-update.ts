/** One call of `update`, from the moment it is made until its promise settles. */
import type { FulcrumError } from '../../core/errors.js';
import type { Level } from '../../core/level.js';
import type { Timer } from '../../ports/clock.js';
import type { EncodedValue } from '../../ports/value-codec.js';
import type { Steps } from '../call.js';
import type { IdempotentUpdate } from './idempotent-update.js';
import { KeyRequests, type EncodedReadResult, type UpdateContext } from './key-requests.js';
import type { Change, UpdateResult } from './types.js';
import { timedOut } from './update-errors.js';
import { DEADLINE_GRACE_MS } from './retry-limits.js';

/** The arguments of a call, validated and copied when the call is made. */
export interface UpdatePlan {
  readonly key: string;
  readonly change: Change<unknown>;
  readonly level: Level;
  readonly timeoutMs: number;
  readonly attemptsMax: number;
  /** Undefined keeps the current expiry; 0 removes it. */
  readonly ttlMs: number | undefined;
  readonly idempotent: IdempotentUpdate | undefined;
}

/** An internal update callback returns this to delete the key. Its `ttlMs` must be 0, and it must have no opId. */
export const DELETE_KEY = Symbol('delete key');
/** An internal update callback returns this to write the stored bytes again, without re-encoding the value. */
export const KEEP_BYTES = Symbol('keep bytes');

export type ChangeOutcome =
  /** `encoded` is undefined if the key is deleted. */
  | { readonly kind: 'changed'; readonly value: unknown; readonly encoded: EncodedValue | undefined }
  | { readonly kind: 'unchanged' }
  | { readonly kind: 'threw'; readonly error: unknown };

/**
 * One run of the caller's update callback. Its result can be reused while the key's version is still `inputVersion`.
 */
export interface Invocation {
  inputVersion: string;
  readonly startedMs: number;
  outcome: ChangeOutcome | undefined;
  /** Resolves when the update callback returns, or when the `update` call ends first. */
  readonly ended: Promise<void>;
}

/**
 * Returns the version that a compare-and-set must expect in order to replace this value, or `absent` if there is no
 * value.
 */
export function expectedVersion({ found, version }: EncodedReadResult): string {
  return found && version !== undefined ? version : 'absent';
}

export class PendingUpdate {
  readonly result: Promise<UpdateResult>;
  readonly deadlineMs: number;
  readonly steps: Steps;
  /** The caller's abort signal, set and cleared by `Aborts`. */
  signal: AbortSignal | null = null;
  attempts = 0;
  isSettled = false;
  /** How long the callback's last run took. */
  callbackMs = 0;
  /** How many writes the key's queue had sent when this update was called. */
  writesBefore = 0;
  invocation: Invocation | undefined;
  /** The timeout or abort that ends this update. */
  interruption: FulcrumError | undefined;
  /**
   * Handles a timeout or abort while a request is in flight. If set, it must see that the update is resolved or
   * rejected.
   */
  onInterrupt: (() => void) | undefined;
  readonly #timer: Timer;
  readonly #opIdRegistration: Promise<void> | undefined;
  #startOpIdRegistration: (() => void) | undefined;
  #registrationRequests: KeyRequests | undefined;
  #resolve!: (result: UpdateResult) => void;
  #reject!: (error: unknown) => void;
  #submitTask!: (task: () => void) => void;
  #endInvocation: (() => void) | undefined;

  constructor(
    private readonly context: UpdateContext,
    readonly plan: UpdatePlan,
    private readonly onSettled: (update: PendingUpdate) => void,
  ) {
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.steps = { kind: 'write', timeoutMs: plan.timeoutMs, hasStarted: false };
    this.deadlineMs = context.clock.monotonicMs() + plan.timeoutMs;
    this.#timer = context.clock.setTimer(plan.timeoutMs + DEADLINE_GRACE_MS, () =>
      context.dispatch.failureQueue.add(() => {
        if (!this.isSettled) this.interrupt(timedOut(plan.key));
      }),
    );
    this.#awaitTask();
    const { idempotent } = plan;
    if (idempotent === undefined) return;
    // Chained here, so that the request runs in the caller's async context.
    this.#opIdRegistration = new Promise<void>((resolve) => (this.#startOpIdRegistration = resolve))
      .then(() =>
        this.isSettled ? undefined : idempotent.mark((this.#registrationRequests = new KeyRequests(context, [this]))),
      )
      // After a failure, the write repeats the request and reports its error.
      .catch(() => undefined);
  }

  /** Registers the update's opId, once. Never rejects. Returns undefined if the update has no opId. */
  mark(): Promise<void> | undefined {
    this.#startOpIdRegistration?.();
    return this.#opIdRegistration;
  }

  /**
   * Runs `task` in the async context of the caller, so that AsyncLocalStorage does not show one caller's request to
   * another. Submit the next task only after this one has started.
   */
  inCallerContext(task: () => void): void {
    this.#submitTask(task);
  }

  /** Starts the caller's update callback on a private copy of `input`. */
  invoke(input: EncodedReadResult): Invocation {
    let end: () => void;
    const invocation: Invocation = {
      inputVersion: expectedVersion(input),
      startedMs: this.context.clock.monotonicMs(),
      outcome: undefined,
      ended: new Promise((resolve) => (end = this.#endInvocation = resolve)),
    };
    this.attempts += 1;
    this.invocation = invocation;
    this.inCallerContext(() => {
      void this.#runCallback(input).then((outcome) => {
        invocation.outcome = outcome;
        this.callbackMs = this.context.clock.monotonicMs() - invocation.startedMs;
        end();
      });
    });
    return invocation;
  }

  interrupt(error: FulcrumError): void {
    if (this.interruption !== undefined) return;
    this.interruption = error;
    if (this.onInterrupt === undefined) this.fail(error);
    else this.onInterrupt();
  }

  /**
   * Resolves or rejects the `update` call with its callback's outcome. `state` is the key's state right after this
   * update.
   */
  complete(outcome: ChangeOutcome, state: EncodedReadResult): void {
    if (outcome.kind === 'threw') this.fail(outcome.error);
    else if (outcome.kind === 'changed') this.succeed(true, outcome.value, state);
    else this.succeed(false, this.decode(state.encoded), state);
  }

  succeed(
    changed: boolean,
    value: unknown,
    { version, receipt }: Pick<EncodedReadResult, 'version' | 'receipt'>,
  ): void {
    this.#resolve({ key: this.plan.key, changed, value, version, attempts: this.attempts, receipt });
    this.#settle();
  }

  fail(error: unknown): void {
    this.#reject(error);
    this.#settle();
  }

  decode(encoded: EncodedValue | undefined): unknown {
    return encoded && this.context.codec.decode(encoded.bytes, encoded.encoding);
  }

  async #runCallback({ encoded, ...read }: EncodedReadResult): Promise<ChangeOutcome> {
    const { change } = this.plan;
    try {
      const current = this.decode(encoded);
      const value = await change(current, { ...read, value: current });
      if (value === undefined) return { kind: 'unchanged' };
      if (value === DELETE_KEY) return { kind: 'changed', value: undefined, encoded: undefined };
      if (value === KEEP_BYTES) return { kind: 'changed', value: current, encoded };
      return { kind: 'changed', value, encoded: this.context.dispatch.encode(value) };
    } catch (error) {
      return { kind: 'threw', error };
    }
  }

  /** Waits for the next task in a promise callback, which preserves the caller's AsyncLocalStorage context. */
  #awaitTask(): void {
    void new Promise<() => void>((resolve) => (this.#submitTask = resolve)).then((task) => {
      this.#awaitTask();
      task();
    });
  }

  #settle(): void {
    if (this.isSettled) return;
    this.isSettled = true;
    this.#timer.cancel();
    this.#registrationRequests?.cancel();
    this.#endInvocation?.();
    this.onSettled(this);
  }
}
