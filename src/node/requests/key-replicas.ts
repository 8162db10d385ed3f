/** Helpers that check which replicas of a key are reachable, and send messages to them. */
import { isReservedKey } from '../../core/idempotency/idempotency-record.js';
import { countBits, majority } from '../../core/level.js';
import type { Ballot } from '../../core/register/ballot.js';
import type { AcceptMessage, PeerMessage } from '../../core/register/peer-message.js';
import { skewEvidenceOf } from '../../core/register/register.js';
import type { State } from '../../core/register/state.js';
import type { Clock } from '../../ports/clock.js';
import { type ReplySink, UNREACHABLE } from '../peers/pending-replies.js';
import type { CoordinatorContext, PeerContext } from './coordinator-context.js';

/** Returns the bitmask, in ring order, of a key's unreachable replicas. */
export function unreachableMaskOf({ links, self }: PeerContext, replicas: readonly string[]): number {
  let mask = 0;
  for (let i = 0; i < replicas.length; i += 1)
    if (replicas[i] !== self.node && !links.reachable(replicas[i]!)) mask |= 1 << i;
  return mask;
}

/** Returns how many of the replicas are this node, or reachable peers that it has caught up with. */
export function countCaughtUp({ links, self }: PeerContext, replicas: readonly string[]): number {
  let count = 0;
  for (const id of replicas) if (id === self.node || links.isCaughtUpWith(id)) count += 1;
  return count;
}

/** Whether this node's own records may answer a read at ONE of a key with these replicas (docs/protocol.md rule 9). */
export function mayReadLocally(
  context: PeerContext & Pick<CoordinatorContext, 'shapes'>,
  replicas: readonly string[],
): boolean {
  if (context.shapes.mayDegrade) return true;
  return replicas.includes(context.self.node) && countCaughtUp(context, replicas) >= majority(replicas.length);
}

/** Whether docs/protocol.md rule 24 applies to the key. Reserved keys are written only by consensus. */
export function isOrderedByTime({ shapes }: Pick<CoordinatorContext, 'shapes'>, key: string): boolean {
  return shapes.ordersByTime && !isReservedKey(key);
}

export function reachesMajority(context: PeerContext, replicas: readonly string[]): boolean {
  return replicas.length - countBits(unreachableMaskOf(context, replicas)) >= majority(replicas.length);
}

/**
 * Sends a message to a key's replicas, the local one first. Replicas whose link is down or full are reported as
 * `unreachable` immediately. `targets` selects some of `replicas`.
 */
export function sendToReplicas(
  context: PeerContext & Pick<CoordinatorContext, 'replica' | 'ring'>,
  replicas: readonly string[],
  message: PeerMessage,
  sink: ReplySink,
  token: number,
  targets = replicas,
): void {
  const { self, replica, links, ring } = context;
  // A rebalance has moved the key. Fail this attempt, so that the request is retried on the new replicas.
  if (!ring.isAt(message.key, replicas)) return targets.forEach((id) => sink.onReply(token, id, UNREACHABLE));
  if (targets.includes(self.node)) replica.handle(message, sink, token);
  const others = targets.filter((id) => id !== self.node && links.canSend(id));
  links.request(others, message, sink, token);
  if (others.length + 1 >= targets.length && targets.includes(self.node)) return;
  for (const id of targets) if (id !== self.node && !others.includes(id)) sink.onReply(token, id, UNREACHABLE);
}

/**
 * Builds the Paxos accept message that copies an existing record to a replica (docs/protocol.md rule 16).
 * `skewEvidence` shows that the ballot already exists, so a future-dated record is not rejected for clock skew.
 */
export function buildRepairAccept(clock: Clock, key: string, ballot: Ballot, state: State): AcceptMessage {
  return { kind: 'accept', key, ballot, state, skewEvidence: skewEvidenceOf(ballot, clock.physicalMicros()) };
}
