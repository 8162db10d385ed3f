/**
 * Applies a write atomically with its HTTP preconditions. The cluster can only compare a key with one version, so for
 * any other precondition the gateway learns the version, evaluates the headers, writes if the key still has that
 * version, and starts again if it has not.
 *
 * The version comes from a delete whose condition never holds. Unlike a read, that needs no read permission, transfers
 * no value and uses consensus under every policy. With an idempotency key, the cluster also records each step's
 * outcome, so a repeated request retraces the same steps and ends with the same result. The names and the version
 * derived here are therefore a stored format: all gateways must derive the same ones.
 */
import { createHash } from 'node:crypto';
import type { MutateOptions } from '../../client/calls/options.js';
import type { Client } from '../../client/client.js';
import type { MutateResult } from '../../client/results.js';
import { FulcrumError } from '../../core/errors.js';
import { formatVersion, parseVersion } from '../../core/register/version.js';
import type { Clock } from '../../ports/clock.js';
import type { GatewayResponse } from './http-messages.js';
import { failedHeader, preconditionFailed, type Preconditions } from './preconditions.js';

/** How many races with other writers a request may lose. */
const CONFLICTS_MAX = 25;

export interface WriteDeps {
  readonly client: Pick<Client, 'put' | 'create' | 'compareAndSet' | 'delete' | 'resolve'>;
  /** Undefined for an anonymous request. */
  readonly user: string | undefined;
  readonly clock: Clock;
}

interface ConditionalWrite {
  readonly key: string;
  readonly options: MutateOptions;
  /** What distinguishes this write from another with the same key and preconditions. */
  readonly content: readonly (string | Uint8Array)[];
  /** Writes if the key has the version `expect`, or has no value if `expect` is `absent`. */
  send(expect: string, opId: string | undefined): Promise<MutateResult>;
}

/** Returns the write's result, or a 412 response. May also reject with CONDITION_FAILED. */
export async function writeIf(
  { client, clock }: WriteDeps,
  conditions: Preconditions,
  write: ConditionalWrite,
): Promise<MutateResult | GatewayResponse> {
  const { level, opId } = write.options;
  const only = toExpectedVersion(conditions);
  if (only !== undefined) return write.send(only, opId);
  const expect = impossibleVersion(opId === undefined ? [] : [JSON.stringify(conditions), ...write.content]);
  let outcome = await catchConflict(client.delete(write.key, { level, opId, expect })).catch(rethrowAsCheckError);
  for (let step = 0, conflicts = 0; outcome instanceof FulcrumError; step += 1) {
    const { currentVersion, receipt } = outcome;
    // A repeated request must reach the same verdict, so with an idempotency key the verdict cannot depend on the time.
    const nowMs = opId === undefined ? clock.physicalMicros() / 1_000 : Infinity;
    const failed = failedHeader(conditions, { exists: currentVersion !== 'absent', version: currentVersion }, nowMs);
    if (failed !== undefined) return preconditionFailed(conditions, failed, { currentVersion, receipt });
    if (receipt?.replayed !== true && conflicts++ > CONFLICTS_MAX) throw contentionError(write.key);
    const stepId = opId === undefined ? undefined : `gateway/${digestOf([opId])}/${step}`;
    outcome = await catchConflict(write.send(currentVersion!, stepId));
  }
  return outcome;
}

/** Returns the SDK's `expect` option if it can express the preconditions by itself. */
function toExpectedVersion({ match, noneMatch, unmodifiedSinceMs }: Preconditions): string | undefined {
  if (match === undefined) return noneMatch === '*' ? 'absent' : undefined;
  if (match === '*' || match.length !== 1 || (noneMatch ?? unmodifiedSinceMs) !== undefined) return undefined;
  const version = match[0]!.slice(1, -1);
  return parseVersion(version) === undefined ? undefined : version;
}

/** Returns a version that no value has. It depends on `request`, so reusing an idempotency key is an OP_MISMATCH. */
function impossibleVersion(request: ConditionalWrite['content']): string {
  return formatVersion({ time: 1, sub: 0xffff_ffff, index: 0, incarnation: digestOf(request).slice(0, 16) });
}

export function digestOf(parts: ConditionalWrite['content']): string {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(`${Buffer.byteLength(part)}:`).update(part);
  return hash.digest('hex');
}

/** Resolves with the error if the write's condition failed. */
function catchConflict(write: Promise<MutateResult>): Promise<MutateResult | FulcrumError> {
  return write.catch((error: unknown) => {
    const isConflict = error instanceof FulcrumError && error.code === 'CONDITION_FAILED';
    if (isConflict && error.currentVersion !== undefined) return error;
    throw error;
  });
}

/** Rethrows an error of the version look-up, which must not tell the caller that a delete was attempted. */
function rethrowAsCheckError(error: unknown): never {
  if (!(error instanceof FulcrumError)) throw error;
  const message = error.message.replace('conditional delete', 'precondition check');
  throw new FulcrumError({ ...error.toJSON(), message }, { cause: error.cause });
}

function contentionError(key: string): FulcrumError {
  const message = `Other writers kept changing ${JSON.stringify(key)} during this conditional write. Nothing was changed. Retry later.`;
  return new FulcrumError({ code: 'OVERLOADED', message, definite: true, retryable: true });
}
