/**
 * Computes the strongest guarantee that a receipt may claim (docs/protocol.md rules 9 to 12 and 20). A weaker claim is
 * always allowed: an operation that follows a last-writer-wins write reports `quorum` (rule 12).
 *
 * | Request | PC/EC, PA/EC | PC/EL, PA/EL |
 * |---|---|---|
 * | get, put, delete at QUORUM or ALL | linearizable | quorum |
 * | get, put, delete at ONE, acknowledged by a majority | quorum | quorum |
 * | get, put, delete without a majority | eventual | eventual |
 * | mutation with a condition or idempotency key (needs a majority) | linearizable | linearizable |
 *
 * Only PA policies allow degraded responses, which follow the same table.
 */
import { majority, type Level } from '../../src/core/level.js';
import { prefersConsistency, servesWithoutMajority, type Policy } from '../../src/core/policy.js';
import type { Guarantee } from '../../src/core/receipt.js';

interface GuaranteeClaim {
  readonly policy: Policy;
  readonly level: Level;
  readonly acks: number;
  /** The replication factor. */
  readonly replicas: number;
  readonly degraded: boolean;
  /** True for a mutation with a condition or an idempotency key, which uses consensus under every policy. */
  readonly alwaysConsensus: boolean;
}

/**
 * Returns the strongest consistency guarantee that the request can have had, or `impossible` if it should have failed.
 */
export function strongestGuarantee(claim: GuaranteeClaim): Guarantee | 'impossible' {
  const { policy, level, acks, replicas, degraded, alwaysConsensus } = claim;
  const hasMajority = acks >= majority(replicas);
  if (degraded && !servesWithoutMajority(policy)) return 'impossible';
  if (alwaysConsensus) return hasMajority ? 'linearizable' : 'impossible';
  if (!hasMajority) return 'eventual';
  return prefersConsistency(policy) && level !== 'ONE' ? 'linearizable' : 'quorum';
}
