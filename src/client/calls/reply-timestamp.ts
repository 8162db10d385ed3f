/** Finds the timestamp in a reply that the client's later writes must exceed. */
import type { Micros } from '../../core/register/ballot.js';
import { readsIn, type MutateReply, type Reply, type ValueReply } from '../../core/requests/request.js';

/**
 * Returns the later of the value's creation time and the time of its last Paxos ballot. A new write must exceed both.
 */
export function newestTime({ version, accepted }: ValueReply | MutateReply): Micros {
  return Math.max(version.time, accepted.time);
}

/** Returns the newest timestamp in a page, a snapshot or the reply to a write. */
export function newestTimeOf(reply: Reply): Micros {
  if (reply.kind === 'mutated') return newestTime(reply);
  if (reply.kind !== 'page' && reply.kind !== 'snapshot') return 0;
  return readsIn(reply).reduce((time, item) => Math.max(time, newestTime(item)), 0);
}
