/**
 * Applies an `update` with an idempotency key (`opId`) at most once, using only idempotent writes (docs/protocol.md
 * rule 20).
 *
 * An idempotency key identifies one fixed write, but an update may need several compare-and-set attempts. Every process
 * therefore derives the same sequence of idempotency keys from the opId, one per attempt. An attempt runs only after
 * the cluster has confirmed that all earlier attempts failed, so at most one is ever applied.
 *
 * Looking up an unused idempotency key permanently ties it to the data key of the lookup. Tying it to a marker key,
 * which is never written, serves as a flag. On the opId, the flag means "this is an update", so `resolve` in an older
 * SDK gets OP_MISMATCH instead of a false `notApplied`. On a derived key, it means "`resolve` has forbidden further
 * attempts".
 *
 * The derived keys and the marker key are a stored format: all SDK versions must derive the same ones.
 */
import { FulcrumError } from '../../core/errors.js';
import { keyProblem } from '../../core/limits/key-value-limits.js';
import type { Mutation } from '../../core/register/operation.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import type { Resolution } from '../calls/resolve.js';
import { refuse } from '../calls/settings.js';
import type { MutateResult } from '../results.js';
import { unusedVersion, type KeyRequests, type UpdateContext } from './key-requests.js';
import { earlierOutcomeUnknown, hasCode, idempotencyKeyUnavailable } from './update-errors.js';

/**
 * Returns the auxiliary key used to track idempotent updates of `key`. It starts with `key`, so the same prefix
 * permissions apply.
 */
export function markerKey(key: string): string {
  return `${key}\0`;
}

/**
 * Derives the idempotency key for attempt number `index` of an update. The opId is hashed to stay within the length
 * limit.
 */
function attemptIdempotencyKey(seal: CursorSigner, opId: string, index: number): string {
  return `update/${seal.toText(seal.mac('fulcrum-update', new TextEncoder().encode(opId)))}/${index}`;
}

interface AppliedWrite {
  readonly result: MutateResult;
  /** False if another call with the same opId wrote a value of its own. */
  readonly isOwnValue: boolean;
}

/**
 * Sends the write attempts of one `update` call, each under the next idempotency key derived from the call's `opId`.
 */
export class IdempotentUpdate {
  #attemptIndex = 0;
  #isOpIdRegistered = false;

  /** Throws INVALID_ARGUMENT if `key` is too long to take a one-byte suffix. */
  constructor(
    private readonly context: UpdateContext,
    private readonly key: string,
    readonly opId: string,
  ) {
    if (keyProblem(markerKey(key)) !== undefined) {
      refuse('an update with an opId needs a key at least one byte below the maximum key size. Nothing was sent');
    }
  }

  /** Flags the opId as that of an update. This does not depend on the key's value, so it can run ahead of the write. */
  async mark(requests: KeyRequests): Promise<void> {
    if ((await this.#lookUpOutcome(requests, this.opId, markerKey(this.key))) !== undefined) {
      throw idempotencyKeyUnavailable(this.key, this.opId);
    }
    this.#isOpIdRegistered = true;
  }

  /**
   * Sends `mutation` under the update's next unused idempotency key. If an earlier attempt was applied, returns that
   * result instead. Rejects like a compare-and-set.
   */
  async write(requests: KeyRequests, mutation: Mutation): Promise<AppliedWrite> {
    if (!this.#isOpIdRegistered) await this.mark(requests);
    for (; ; this.#attemptIndex += 1) {
      const idempotencyKey = attemptIdempotencyKey(this.context.seal, this.opId, this.#attemptIndex);
      try {
        return { result: await requests.write(mutation, idempotencyKey), isOwnValue: true };
      } catch (error) {
        if (hasCode(error, 'CONDITION_FAILED')) this.#attemptIndex += 1;
        if (!hasCode(error, 'OP_MISMATCH')) throw this.#withIdempotencyKey(error);
      }
      const result = await this.#lookUpOutcome(requests, idempotencyKey, this.key);
      if (result !== undefined) return { result, isOwnValue: false };
    }
  }

  /**
   * Returns the result of an earlier call with the same opId, if one was applied. Probes with a write whose condition
   * always fails.
   */
  async findApplied(requests: KeyRequests): Promise<AppliedWrite | undefined> {
    try {
      return await this.write(requests, { kind: 'delete', expect: unusedVersion(this.context) });
    } catch (error) {
      if (hasCode(error, 'CONDITION_FAILED')) return undefined;
      throw error;
    }
  }

  /** Returns the write that was applied with `idempotencyKey`, or undefined if none ever will be. */
  async #lookUpOutcome(requests: KeyRequests, idempotencyKey: string, key: string): Promise<MutateResult | undefined> {
    const found = await requests.lookUp({ idempotencyKey }, key).catch((error: unknown) => {
      if (hasCode(error, 'OP_MISMATCH')) throw idempotencyKeyUnavailable(this.key, this.opId);
      if (!(error instanceof FulcrumError) || error.definite || error.code === 'LEVEL_NOT_MET')
        throw this.#withIdempotencyKey(error);
      return error;
    });
    if (!(found instanceof FulcrumError)) return { ...found, receipt: { ...found.receipt, operation: 'put' } };
    if (found.code === 'CONDITION_FAILED') return undefined;
    throw earlierOutcomeUnknown(this.key, this.opId, found);
  }

  /** Replaces the internal per-attempt ID in `error.operation` with the caller's opId, which `client.resolve` needs. */
  #withIdempotencyKey(error: unknown): unknown {
    if (!(error instanceof FulcrumError) || error.definite) return error;
    return new FulcrumError({ ...error.toJSON(), operation: this.opId }, { cause: error.cause });
  }
}

/** Determines the outcome of the write or update with this `opId`. `resolveOne` looks up a single idempotency key. */
export async function resolveIdempotencyKey(
  seal: CursorSigner,
  key: string,
  opId: string,
  resolveOne: (key: string, idempotencyKey: string) => Promise<Resolution>,
): Promise<Resolution> {
  const marker = markerKey(key);
  try {
    return await resolveOne(key, opId);
  } catch (error) {
    if (!hasCode(error, 'OP_MISMATCH') || keyProblem(marker) !== undefined) throw error;
    const marked = await resolveOne(marker, opId);
    if (marked.outcome === 'applied') throw error;
    if (marked.outcome === 'unknown') return { ...marked, key };
  }
  for (let index = 0; ; index += 1) {
    const idempotencyKey = attemptIdempotencyKey(seal, opId, index);
    try {
      // If this attempt's idempotency key is unused, the lookup reserves it, which blocks all further attempts of the
      // update.
      return { ...(await resolveOne(marker, idempotencyKey)), key };
    } catch (error) {
      if (!hasCode(error, 'OP_MISMATCH')) throw error;
    }
    const resolution = await resolveOne(key, idempotencyKey);
    if (resolution.outcome !== 'notApplied') return resolution;
  }
}
