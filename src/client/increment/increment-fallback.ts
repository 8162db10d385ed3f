/**
 * Runs an increment as an `update` while no replica of the key supports increments (docs/protocol.md rule 26d).
 *
 * The idempotency record of an `opId` decides which way the increment runs. A native increment binds the record to the
 * key, and the fallback binds it to the marker key of `update`. Both store the increment's fingerprint.
 */
import { FulcrumError } from '../../core/errors.js';
import { keyProblem } from '../../core/limits/key-value-limits.js';
import { counterError, timeout } from '../../core/requests/refusals.js';
import { addToStoredValue, type Increment } from '../../core/register/counter.js';
import { fingerprintOf } from '../../core/register/operation.js';
import { NO_VERSION } from '../../core/register/version.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import type { Dispatch } from '../calls/dispatch.js';
import type { MutateOptions } from '../calls/options.js';
import type { GetResult, IncrementResult, MutateResult } from '../results.js';
import { markerKey } from '../update/idempotent-update.js';
import { hasCode } from '../update/update-errors.js';
import type { Updater } from '../update/updater.js';

export interface IncrementDeps {
  readonly dispatch: Dispatch;
  readonly updater: Updater;
  readonly codec: ValueCodec;
}

/** No value has this version. */
const IMPOSSIBLE_VERSION = { ...NO_VERSION, time: 1 };

export class IncrementFallback {
  constructor(
    private readonly deps: IncrementDeps,
    private readonly key: string,
    private readonly increment: Increment,
    private readonly options: MutateOptions,
    private readonly deadlineMs: number,
  ) {}

  async run(): Promise<IncrementResult> {
    const { opId } = this.options;
    return opId === undefined || (await this.#bindIdempotencyKey()) ? this.#update(false) : this.#replayNative(opId);
  }

  /** Continues an increment whose `opId` was first used by the fallback. Throws `mismatch` for any other `opId`. */
  async resume(mismatch: FulcrumError): Promise<IncrementResult> {
    if (keyProblem(markerKey(this.key)) === undefined && (await this.#bindIdempotencyKey())) return this.#update(false);
    throw mismatch;
  }

  /** Reserves the `opId` for the fallback. Returns false if a native increment or another write has it. */
  async #bindIdempotencyKey(): Promise<boolean> {
    const outcome = await this.#sendNoOpWrite(markerKey(this.key)).catch((error: unknown) => {
      if (hasCode(error, 'CONDITION_FAILED', 'OP_MISMATCH')) return error;
      throw error;
    });
    return hasCode(outcome, 'CONDITION_FAILED');
  }

  /** Sends a no-op with the increment's `opId` and fingerprint. */
  #sendNoOpWrite(key: string): Promise<MutateResult> {
    const mutation = {
      kind: 'delete',
      expect: IMPOSSIBLE_VERSION,
      fingerprint: fingerprintOf(this.increment),
    } as const;
    return new Promise((resolve, reject) => {
      this.deps.dispatch.mutate(key, mutation, this.options, this.deadlineMs, { resolve, reject });
    });
  }

  /**
   * Returns the result of an earlier server-side increment with this idempotency key. Looks up the outcome to finalize
   * it, then sends a no-op write to check that the idempotency key belongs to the same increment.
   */
  async #replayNative(idempotencyKey: string): Promise<IncrementResult> {
    const { key, deadlineMs } = this;
    const { dispatch } = this.deps;
    const { signal } = this.options;
    await dispatch.lookUp(key, { idempotencyKey }, 'QUORUM', { signal }, deadlineMs);
    const { version, receipt } = await this.#sendNoOpWrite(key);
    return this.recoverValue({ version, receipt: { ...receipt, operation: 'put' } });
  }

  /** Reads the value of an applied increment that an older node did not record. Throws if it has been overwritten. */
  async recoverValue({ version, receipt }: Pick<MutateResult, 'version' | 'receipt'>): Promise<IncrementResult> {
    const { key, deadlineMs } = this;
    const { signal, opId } = this.options;
    const read = await new Promise<GetResult | FulcrumError>((resolve) => {
      this.deps.dispatch.get(key, { level: 'QUORUM', signal }, deadlineMs, { resolve, reject: resolve });
    });
    if (read instanceof FulcrumError) throw valueUnknownError(key, opId, read);
    if (read.version !== version) throw valueUnknownError(key, opId);
    return { key, value: Number(read.value), version, receipt };
  }

  /**
   * Runs the increment as an `update`. The TTL applies only to a new counter but must be chosen before the read, so
   * `creates` guesses whether the counter is new. A wrong guess restarts the update.
   */
  async #update(creates: boolean): Promise<IncrementResult> {
    const { key } = this;
    const { ttlMs } = this.increment;
    const timeoutMs = Math.floor(this.deadlineMs - this.deps.dispatch.now());
    if (timeoutMs < 1) throw new FulcrumError(timeout('the increment did not finish').error);
    const { changed, value, version, receipt } = await this.deps.updater.run(
      key,
      (current, { found }) => (ttlMs > 0 && found === creates ? undefined : this.#add(current)),
      { ...this.options, timeoutMs, attempts: Number.MAX_SAFE_INTEGER, ttlMs: creates ? ttlMs : undefined },
    );
    if (!changed) return this.#update(!creates);
    const applied = { version: version!, receipt };
    return value === undefined ? this.recoverValue(applied) : { key, value: Number(value), ...applied };
  }

  #add(current: unknown): unknown {
    const { codec } = this.deps;
    const encoded = current === undefined ? undefined : codec.encode(current);
    const result = addToStoredValue(
      { value: encoded?.bytes ?? null, encoding: encoded?.encoding ?? 'bytes' },
      this.increment,
    );
    if (typeof result === 'string') throw new FulcrumError(counterError(result));
    return codec.decode(result.stored.value, result.stored.encoding);
  }
}

/**
 * Returns the error for an applied increment whose resulting value is unknown. It has `definite: false`, so that
 * callers do not repeat the increment under another `opId`.
 */
function valueUnknownError(key: string, operation: string | undefined, cause?: FulcrumError): FulcrumError {
  const why = cause === undefined ? 'the key has changed since' : `reading the key failed (${cause.code})`;
  const message =
    `the increment of ${JSON.stringify(key)} was applied once, but its value is unknown: a node older than 0.3.0 ` +
    `did not record it, and ${why}. Do not repeat it with another opId; read the key for its current value`;
  const retryable = cause?.retryable ?? false;
  return new FulcrumError({ code: 'OUTCOME_UNKNOWN', message, definite: false, retryable, operation }, { cause });
}
