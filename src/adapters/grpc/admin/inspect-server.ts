/** Implements Admin.Inspect, which any user with the `read` permission on the key may call. */
import type { sendUnaryData, ServerUnaryCall, UntypedHandleCall } from '@grpc/grpc-js';
import { damagedKey, reservedKey } from '../../../core/requests/refusals.js';
import { isDamaged } from '../../../core/register/damaged-record.js';
import { isReservedKey } from '../../../core/idempotency/idempotency-record.js';
import { keyProblem } from '../../../core/limits/key-value-limits.js';
import type { Micros } from '../../../core/register/ballot.js';
import type { ReplicaRecord } from '../../../core/register/register.js';
import { formatVersion } from '../../../core/register/version.js';
import type { AuthGuard } from '../auth-guard.js';
import { failure, refusal, type CallStatus } from '../grpc-errors.js';
import { parseRequest } from '../request-parsing.js';
import type { AdminHandlerDeps } from './admin-server.js';
import type { ReportedLock } from '../../../core/live/replica-comparison.js';

export function inspectHandler({ admin, hello }: AdminHandlerDeps, guard: AuthGuard): UntypedHandleCall {
  return (call: ServerUnaryCall<{ readonly key: string }, object>, answer: sendUnaryData<object>): void => {
    const who = guard.identify(call);
    if ('details' in who) return answer(who);
    const malformed = parseRequest(call);
    if (malformed !== undefined) return answer(malformed);
    const { key } = call.request;
    const refused = guard.checkKey(who, 'get', key) ?? keyRefusal(key);
    if (refused !== undefined) return answer(refused);
    admin.inspect(key, ({ voters, learners, addresses, record }) => {
      if (isDamaged(record)) return answer(failure(damagedKey().error));
      const { process, nodes, clock } = hello();
      const replicas = [...new Set([...voters, ...learners])].map((node) => ({
        node,
        address: nodes.find(({ id }) => id === node)?.address ?? addresses[node]?.clients,
        isLearner: !voters.includes(node),
      }));
      answer(null, { node: process.node, replicas, copy: localCopyMessage(record, clock), lock: lockOf(record) });
    });
  };
}

function keyRefusal(key: string): CallStatus | undefined {
  const problem = keyProblem(key);
  if (problem !== undefined) return refusal('INVALID_ARGUMENT', problem);
  return isReservedKey(key) ? failure(reservedKey().error) : undefined;
}

function lockOf({ state }: ReplicaRecord): ReportedLock | undefined {
  if (state?.intent == null) return undefined;
  const { write } = state.intent;
  return write === null ? 'check' : write.value === null ? 'delete' : 'put';
}

function localCopyMessage({ accepted, state }: ReplicaRecord, now: Micros): object | undefined {
  if (state === null || state.version.time === 0) return undefined;
  const { version, value, encoding, expiresAt } = state;
  const content = value === null ? 'deleted' : state.isExpired(now) ? 'expired' : 'value';
  return {
    content,
    version: formatVersion(version),
    // Copy the value, because a later write may reuse the record's memory before the reply is encoded.
    value: content === 'value' ? Buffer.from(value!) : undefined,
    encoding: encoding.toUpperCase(),
    expiresAtMs: expiresAt === 0 ? undefined : Math.floor(expiresAt / 1_000),
    ballot: accepted,
  };
}
