import { damagedKey } from '../../core/requests/refusals.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import type { GetRequest } from '../../core/requests/request.js';
import { valueReply } from '../../core/requests/value-reply.js';
import { serverMicros } from '../requests/server-time.js';
import type { ReadContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';

/** Serves a read from the local durable record, with the `eventual` guarantee. */
export function readLocally(context: ReadContext, pending: PendingRequest<GetRequest>): void {
  context.replica.readable(pending.key, ({ state, accepted }) => {
    if (isDamaged({ state })) return pending.answer(damagedKey());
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
  });
}
