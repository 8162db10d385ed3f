/**
 * `update` with an `opId`, built from named writes (protocol rule 20), so that nodes need no support for it.
 *
 * A name stands for one fixed write, but an update may need several compare-and-sets. Every process therefore derives
 * the same sequence of names, called slots, from the opId, and uses a slot only after the cluster has confirmed that all
 * earlier slots failed. A slot's outcome is final, so at most one slot is ever applied.
 *
 * Looking up an unused name binds the name to the key of the look-up. Binding a name to the marker key, which is never
 * written, sets a flag: on the opId itself, "this is an update"; on a slot, "`resolve` ended the sequence here". An SDK
 * that knows nothing of slots gets OP_MISMATCH from `resolve`, never a false `notApplied`.
 *
 * Slot names and the marker key are a stored format: all SDK versions must derive the same ones.
 */
import { FulcrumError } from '../../core/errors.js';
import { keyProblem } from '../../core/limits.js';
import type { Mutation } from '../../core/register/operation.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import type { Resolution } from '../calls/resolve.js';
import { refuse } from '../calls/settings.js';
import type { MutateResult } from '../results.js';
import { unusedVersion, type KeyRequests, type UpdateContext } from './key-requests.js';
import { earlierOutcomeUnknown, hasCode, opIdUnavailable } from './update-errors.js';

/** Starts with the key, so that every prefix grant for the key covers it. */
function markerKey(key: string): string {
  return `${key}\0`;
}

/** Hashed, because an opId may already have the maximum length of a name. */
function slotName(seal: CursorSigner, opId: string, slot: number): string {
  return `update/${seal.toText(seal.mac('fulcrum-update', new TextEncoder().encode(opId)))}/${slot}`;
}

interface AppliedSlot {
  readonly result: MutateResult;
  /** False if another call with the same opId wrote a value of its own. */
  readonly isOwnValue: boolean;
}

/** One call's position in the sequence of slots. */
export class IdempotentUpdate {
  #slot = 0;
  #isMarked = false;

  /** Throws INVALID_ARGUMENT. */
  constructor(
    private readonly context: UpdateContext,
    private readonly key: string,
    readonly opId: string,
  ) {
    if (keyProblem(markerKey(key)) !== undefined) {
      refuse('an update with an opId needs a key at least one byte below the maximum key size. Nothing was sent');
    }
  }

  /** Sends `mutation` in the first free slot, unless an earlier slot was applied. Rejects like a compare-and-set. */
  async write(requests: KeyRequests, mutation: Mutation): Promise<AppliedSlot> {
    if (!this.#isMarked && (await this.#outcome(requests, this.opId, markerKey(this.key))) !== undefined) {
      throw opIdUnavailable(this.key, this.opId);
    }
    this.#isMarked = true;
    for (; ; this.#slot += 1) {
      const name = slotName(this.context.seal, this.opId, this.#slot);
      try {
        return { result: await requests.write(mutation, name), isOwnValue: true };
      } catch (error) {
        if (hasCode(error, 'CONDITION_FAILED')) this.#slot += 1;
        if (!hasCode(error, 'OP_MISMATCH')) throw this.#withOpId(error);
      }
      const result = await this.#outcome(requests, name, this.key);
      if (result !== undefined) return { result, isOwnValue: false };
    }
  }

  /** Returns the slot that another call applied, if any. Uses up one slot with a condition that cannot hold. */
  async findApplied(requests: KeyRequests): Promise<AppliedSlot | undefined> {
    try {
      return await this.write(requests, { kind: 'delete', expect: unusedVersion(this.context) });
    } catch (error) {
      if (hasCode(error, 'CONDITION_FAILED')) return undefined;
      throw error;
    }
  }

  /** Returns the write that was applied under `name`, or undefined if none ever will be. */
  async #outcome(requests: KeyRequests, name: string, key: string): Promise<MutateResult | undefined> {
    const found = await requests.lookUp({ name }, key).catch((error: unknown) => {
      if (hasCode(error, 'OP_MISMATCH')) throw opIdUnavailable(this.key, this.opId);
      if (!(error instanceof FulcrumError) || error.definite || error.code === 'LEVEL_NOT_MET')
        throw this.#withOpId(error);
      return error;
    });
    if (!(found instanceof FulcrumError)) return { ...found, receipt: { ...found.receipt, operation: 'put' } };
    if (found.code === 'CONDITION_FAILED') return undefined;
    throw earlierOutcomeUnknown(this.key, this.opId, found);
  }

  /** Callers must resolve the opId, not one of its slots. */
  #withOpId(error: unknown): unknown {
    if (!(error instanceof FulcrumError) || error.definite) return error;
    return new FulcrumError({ ...error.toJSON(), operation: this.opId }, { cause: error.cause });
  }
}

/** Resolves the opId of any write, including an update. `resolveName` resolves a single named write. */
export async function resolveOpId(
  seal: CursorSigner,
  key: string,
  opId: string,
  resolveName: (key: string, name: string) => Promise<Resolution>,
): Promise<Resolution> {
  const marker = markerKey(key);
  try {
    return await resolveName(key, opId);
  } catch (error) {
    if (!hasCode(error, 'OP_MISMATCH') || keyProblem(marker) !== undefined) throw error;
    const marked = await resolveName(marker, opId);
    if (marked.outcome === 'applied') throw error;
    if (marked.outcome === 'unknown') return { ...marked, key };
  }
  for (let slot = 0; ; slot += 1) {
    const name = slotName(seal, opId, slot);
    try {
      // Ends the sequence if the slot is free.
      return { ...(await resolveName(marker, name)), key };
    } catch (error) {
      if (!hasCode(error, 'OP_MISMATCH')) throw error;
    }
    const resolution = await resolveName(key, name);
    if (resolution.outcome !== 'notApplied') return resolution;
  }
}
