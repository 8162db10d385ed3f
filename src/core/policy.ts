/**
 * The partition policy of a cluster, after PACELC (Abadi, 2012): if Partitioned, Availability or
 * Consistency; Else, Latency or Consistency.
 */
import type { Level } from './level.js';
import type { ReplicationForm } from './register/operation.js';

export const POLICIES = ['PC/EC', 'PC/EL', 'PA/EC', 'PA/EL'] as const;
export type Policy = (typeof POLICIES)[number];

export const POLICY_DEFAULT: Policy = 'PC/EC';

/** A node's current policy, and the state of the last policy change (docs/protocol.md rule 19). */
export interface PolicyState {
  readonly policy: Policy;
  /** Increases with every policy change; the highest epoch wins. */
  readonly epoch: number;
  /** False while replicas converge after a switch to a stronger policy. No receipt says `linearizable` until then. */
  readonly settled: boolean;
}

export function isPolicy(text: unknown): text is Policy {
  return POLICIES.includes(text as Policy);
}

/**
 * Whether policy `to` is more consistent than `from`, either during a partition (PA to PC) or in normal operation (EL
 * to EC).
 */
function strengthens(from: Policy, to: Policy): boolean {
  const consistencyInPartition = servesWithoutMajority(from) && !servesWithoutMajority(to);
  return consistencyInPartition || (!prefersConsistency(from) && prefersConsistency(to));
}

/**
 * Whether replicas must converge before the new policy's guarantees apply (docs/protocol.md rule 19). An unfinished
 * earlier change also requires this. PA/EL guarantees no consistency, so switching to it is always possible.
 */
export function needsBarrier(from: Pick<PolicyState, 'policy' | 'settled'>, to: Policy): boolean {
  return to !== 'PA/EL' && (!from.settled || strengthens(from.policy, to));
}

/** Whether the minority side of a partition keeps serving a key (PA). */
export function servesWithoutMajority(policy: Policy): boolean {
  return policy.startsWith('PA');
}

/** Whether QUORUM and ALL use consensus in normal operation (EC). */
export function prefersConsistency(policy: Policy): boolean {
  return policy.endsWith('EC');
}

/** Whether a write can replace a key's state without consensus. Under PC/EC none can, whatever its level. */
export function hasLwwWrites(policy: Policy): boolean {
  return policy !== 'PC/EC';
}

/** Returns the level of requests that do not specify one. */
export function defaultLevel(policy: Policy): Level {
  return prefersConsistency(policy) ? 'QUORUM' : 'ONE';
}

/** Returns the replication mode ({@link ReplicationForm}) of a write that has no condition and no idempotency key. */
export function replicationFormOf(policy: Policy, level: Level): ReplicationForm {
  if (!isConsensus(policy, level)) return 'lww';
  return servesWithoutMajority(policy) ? 'blind' : 'consensus';
}

/** Whether a request uses consensus instead of last-writer-wins (docs/protocol.md rule 11). */
export function isConsensus(policy: Policy, level: Level): boolean {
  return prefersConsistency(policy) && level !== 'ONE';
}

/** Returns the policy that a person typed, in any case and with `/`, `-`, `_` or nothing between its halves. */
export function policyNamed(text: string): Policy | undefined {
  const name = text.toUpperCase().replace(/^(P[CA])[-_]?(E[CL])$/, '$1/$2');
  return isPolicy(name) ? name : undefined;
}

/** Explains which two policies match the CAP term `AP` or `CP`. Returns undefined for any other text. */
export function explainCapTerm(text: string): string | undefined {
  const name = text.toUpperCase();
  const half = ['AP', 'PA'].includes(name) ? 'PA' : ['CP', 'PC'].includes(name) ? 'PC' : undefined;
  if (half === undefined) return undefined;
  return (
    `${name} only says what happens during a partition. Choose ${half}/EC for consistency in normal operation, ` +
    `or ${half}/EL for low latency`
  );
}
