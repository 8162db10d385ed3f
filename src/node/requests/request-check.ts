/** Validates an untrusted request before it runs. Its key and value were already checked during decoding. */
import { isWellFormedBallot } from '../../core/register/ballot.js';
import { isReservedKey, idempotencyKeyProblem } from '../../core/idempotency/idempotency-record.js';
import { isTtl } from '../../core/limits/key-value-limits.js';
import {
  isLockOrRelease,
  isTentative,
  isTransactional,
  KEEP_EXPIRY,
  type ReplicationForm,
  type Mutation,
} from '../../core/register/operation.js';
import { isTransaction, type GetRequest, type MutateRequest, type Reply } from '../../core/requests/request.js';
import * as refusals from '../../core/requests/refusals.js';
import { incrementProblem } from '../../core/register/counter.js';
import { slotNumber } from '../../core/transaction/slot.js';
import { transactionProblem } from '../../core/requests/transaction-limits.js';
import type { Caller } from '../../ports/kv.js';

/** The sender of a request. Clients may not use reserved keys, and a peer's request is never forwarded again. */
export type Origin = 'client' | 'peer' | 'self';

export interface RequestSource {
  readonly origin: Origin;
  /** The client connection or peer ID whose in-flight limit the request counts against. */
  readonly connection: string;
  readonly keepsOperationIds?: boolean | undefined;
  readonly onLoad?: Caller['onLoad'];
  /** Called when the request begins to wait for a transaction's lock, and so needs no capacity. */
  readonly onWait?: () => void;
  /** How much of its timeout the request has spent in this node's queue. Its `timeoutMs` is the rest. */
  readonly waitedMs?: number;
}

export const INTERNAL_SOURCE: RequestSource = { origin: 'self', connection: '' };

/** Returns an error reply if the request is invalid, and otherwise undefined. */
export function refusalOf(request: GetRequest | MutateRequest, origin: Origin): Reply | undefined {
  if (isTransaction(request)) {
    if (slotNumber(request.key) === undefined) return refusals.invalid('a transaction must be addressed to a slot');
  } else if (origin === 'client') {
    if (isReservedKey(request.key)) return refusals.reservedKey();
    if (isTransactionStep(request)) return refusals.invalid('only nodes may send the steps of a transaction');
  }
  if (!(request.timeoutMs > 0)) return refusals.noTimeLeft();
  return request.kind === 'get' || origin === 'self' ? undefined : operationProblem(request);
}

function isTransactionStep(request: GetRequest | MutateRequest): boolean {
  if (request.kind === 'get') return request.validation !== undefined;
  return isLockOrRelease(request.operation.mutation) || isTentative(request.operation.mutation);
}

/** Whether a valid request releases a lock or accesses a slot. It is never shed, because other requests wait for it. */
export function isExemptFromShedding(request: GetRequest | MutateRequest): boolean {
  if (request.kind === 'mutate' && request.operation.mutation.kind === 'release') return true;
  return slotNumber(request.key) !== undefined && !isTransaction(request);
}

function operationProblem({ idempotencyKey, operation }: MutateRequest): Reply | undefined {
  const { mutation, id, form } = operation;
  const problem =
    (idempotencyKey === null ? undefined : idempotencyKeyProblem(idempotencyKey)) ?? mutationProblem(mutation, form);
  if (problem !== undefined) return refusals.invalid(problem);
  return isWellFormedBallot(id) && id.sub === 0 ? undefined : refusals.invalid('the operation id is malformed');
}

function mutationProblem(mutation: Mutation, form: ReplicationForm): string | undefined {
  if (mutation.expect !== null && form !== 'consensus') return 'a conditional write needs consensus';
  if (mutation.kind === 'delete') return undefined;
  if (isTransactional(mutation)) return mutation.kind === 'transaction' ? transactionProblem(mutation) : undefined;
  if (mutation.kind === 'increment') {
    const problem = form === 'consensus' ? incrementProblem(mutation) : 'an increment needs consensus';
    if (problem !== undefined) return problem;
  }
  if (mutation.ttlMs !== KEEP_EXPIRY)
    return isTtl(mutation.ttlMs) ? undefined : 'ttlMs must be a whole number of milliseconds, at most 100 years';
  const isKnown = mutation.expect !== null && mutation.expect !== 'absent';
  return isKnown ? undefined : 'keeping the expiry requires a write that is conditional on a version';
}
