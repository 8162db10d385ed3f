/**
 * Answers a waiting read from the acknowledgements of a write, without a round of its own (docs/protocol.md rule 9).
 */
import { sameVersion } from '../../core/register/version.js';
import type { GetRequest, MutateReply } from '../../core/requests/request.js';
import { valueReply } from '../../core/requests/value-reply.js';
import { unreachableMaskOf } from '../requests/key-replicas.js';
import { serverMicros } from '../requests/server-time.js';
import type { ReadContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';

export interface CommittedWrite {
  readonly startedMs: number;
  readonly reply: MutateReply;
}

/** Returns false unless the write took effect while the read was waiting, and this node still has its value. */
export function readFromWrite(
  context: ReadContext,
  read: PendingRequest<GetRequest>,
  { startedMs, reply }: CommittedWrite,
): boolean {
  const { replica, shapes, clock, links } = context;
  const { level, guarantee, replayed, degraded, replicas, durableCopies } = reply.receipt;
  if (startedMs <= read.startedMs || replayed || degraded) return false;
  if (level !== read.level || guarantee !== 'linearizable') return false;
  const state = replica.cachedNewest(read.key)?.state;
  if (state == null || !sameVersion(state.version, reply.version) || state.isExpired(links.now())) return false;
  const answered = read.replicas.reduce((mask, id, index) => (replicas.includes(id) ? mask + 2 ** index : mask), 0);
  read.unreachable = unreachableMaskOf(context, read.replicas);
  const receipt = read.receipt(shapes, { guarantee, answered, durableCopies, rounds: 1 });
  const record = { accepted: reply.accepted, state, expired: false };
  read.answer(valueReply(read.request, record, receipt, serverMicros(clock, read.startedMs)));
  return true;
}
