import { damagedKey } from '../../core/requests/refusals.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import { ballotBound, prospectOf } from '../../core/register/async-write.js';
import { lwwState } from '../../core/register/mutation.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { sameVersion } from '../../core/register/version.js';
import { satisfiesSession } from '../../core/session/seen-state.js';
import type { GetRequest } from '../../core/requests/request.js';
import { valueReply } from '../../core/requests/value-reply.js';
import { serverMicros } from '../requests/server-time.js';
import type { ReadContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';

type Copy = Pick<ReplicaRecord, 'accepted' | 'state'>;

/** Serves a read from the local durable record, with the `eventual` guarantee. */
export function readLocally(context: ReadContext, pending: PendingRequest<GetRequest>): void {
  context.replica.readable(pending.key, (record) => {
    if (isDamaged(record)) return pending.answer(damagedKey());
    const unfinished = unfinishedWriteFor(context, pending.request, record);
    if (unfinished === undefined) answer(context, pending, record);
    else context.replica.whenWritten(() => answer(context, pending, unfinished));
  });
}

/** Returns the state of an asynchronous write that is newer than the record, if the reader's session can track it. */
function unfinishedWriteFor(
  { backlog, links }: ReadContext,
  { key, after }: GetRequest,
  record: ReplicaRecord,
): Copy | undefined {
  const kept = backlog.at(key);
  if (kept === undefined || prospectOf(record, kept.operation, links.now()) !== 'new') return undefined;
  const state = lwwState(kept.operation);
  if (after !== undefined && !sameVersion(after.version, state.version) && !satisfiesSession(record, after))
    return undefined;
  return { state, accepted: ballotBound(record.accepted, kept.operation.id) };
}

function answer(context: ReadContext, pending: PendingRequest<GetRequest>, { state, accepted }: Copy): void {
  const { clock, links, self, shapes } = context;
  const { replicas, level, startedMs, request } = pending;
  const expired = state !== null && state.expiresAt > 0 && state.isExpired(links.now());
  const receipt = pending.receipt(shapes, {
    guarantee: 'eventual',
    answered: 2 ** replicas.indexOf(self.node),
    durableCopies: 1,
    rounds: 0,
    degraded: level !== 'ONE',
  });
  pending.answer(valueReply(request, { accepted, state, expired }, receipt, serverMicros(clock, startedMs)));
}
