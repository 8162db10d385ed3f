/** The unary Resolve call, which determines a write's outcome with the same lookups as the SDK's `client.resolve`. */
import { keyProblem } from '../../../core/limits/key-value-limits.js';
import type { Ballot } from '../../../core/register/ballot.js';
import { OUTCOME_LOOKUP, makeOperation } from '../../../core/register/operation.js';
import type { ErrorReply, MutateRequest, Reply } from '../../../core/requests/request.js';
import { NO_VERSION } from '../../../core/register/version.js';
import { CodecError } from '../../wire/codec-error.js';
import { parseOperationIdOrThrow, receiptMessage, timeoutOf } from './unary-messages.js';

export interface UnaryResolve {
  readonly key: string;
  readonly operationId: string;
  readonly operationName: string;
  readonly timeoutMs: number;
}

export interface ResolveLookup {
  readonly request: MutateRequest;
  /** Whether the write was last-writer-wins, in which case it may exist on only one replica. */
  readonly isLww: boolean;
}

/** The next step after asking replicas whether a write was applied: ask more replicas, respond, or fail. */
type LookupResult = ResolveLookup | { readonly message: object } | { readonly error: ErrorReply };

export function toResolveLookup(message: UnaryResolve, mint: (key: string) => Ballot): ResolveLookup {
  const { operationId, operationName } = message;
  if ((operationId === '') === (operationName === '')) {
    throw new CodecError('set exactly one of operation_id and operation_name');
  }
  const { key } = message;
  const problem = keyProblem(key);
  if (problem !== undefined) throw new CodecError(problem);
  const [idempotencyKey, writeRef] =
    operationName === '' ? [null, parseOperationIdOrThrow(operationId)] : [operationName, undefined];
  const operation = makeOperation(writeRef?.id ?? mint(key), 'consensus', OUTCOME_LOOKUP);
  return {
    request: { kind: 'mutate', key, level: 'QUORUM', operation, idempotencyKey, timeoutMs: timeoutOf(message) },
    isLww: writeRef !== undefined && writeRef.form !== 'consensus',
  };
}

/**
 * Interprets the replicas' answer to whether a write was applied. If a majority has not seen a last-writer-wins write,
 * returns a second query to all replicas, because any one of them may hold the write.
 */
export function interpretLookupReply({ request, isLww }: ResolveLookup, reply: Reply): LookupResult {
  if (reply.kind === 'mutated') return { message: { outcome: 'APPLIED', receipt: receiptMessage(reply) } };
  const isLast = !isLww || request.level === 'ALL';
  if (reply.kind !== 'error') return { message: UNKNOWN };
  const { error, receipt, version = NO_VERSION, serverMicros = 0 } = reply;
  if (error.code === 'TOO_OLD' || error.code === 'OUTCOME_UNKNOWN') return { message: UNKNOWN };
  if (error.code !== 'CONDITION_FAILED') return request.level === 'ALL' ? { message: UNKNOWN } : { error: reply };
  if (!isLast) return { isLww, request: { ...request, level: 'ALL' } };
  if (receipt === undefined || (isLww && receipt.acks < receipt.required)) return { message: UNKNOWN };
  return { message: { outcome: 'NOT_APPLIED', receipt: receiptMessage({ receipt, version, serverMicros }) } };
}

const UNKNOWN = { outcome: 'UNKNOWN' };
