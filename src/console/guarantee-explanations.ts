/** Explains why requests at a consistency level failed or received a weaker guarantee than usual. */
import type { ErrorCode } from '../core/errors.js';
import type { Level } from '../core/level.js';
import { prefersConsistency, servesWithoutMajority, type Policy } from '../core/policy.js';
import type { Guarantee } from '../core/receipt.js';
import type { ClusterSummary, LevelMetrics } from './api.js';

/** Returns the guarantee that the level provides in a healthy cluster, or null if it depends on an unknown policy. */
export function expectedGuarantee(level: Level, policy: Policy | null): Guarantee | null {
  if (level === 'ONE') return 'eventual';
  if (policy === null) return null;
  return prefersConsistency(policy) ? 'linearizable' : 'quorum';
}

interface PolicyContext extends Pick<ClusterSummary, 'policy' | 'settling'> {
  /** Whether clients wrote at ONE, to keys that the described requests may have used too. */
  readonly hasWritesAtOne?: boolean;
}

/** Returns one sentence per cause, or an empty list if no request fell short of the level's guarantee. */
export function explainMissedGuarantee(level: Level, figures: LevelMetrics, situation: PolicyContext): string[] {
  const { policy, settling } = situation;
  const { degraded, mayDiverge = 0, afterLatencyWrites, stale, guarantees, errors } = figures;
  const isFull = Object.keys(guarantees).every(
    (one) => one === 'linearizable' || one === expectedGuarantee(level, policy),
  );
  const refused = figures.failed === 0 ? [] : (Object.keys(errors) as ErrorCode[]);
  const weaker = [
    ...(degraded > 0
      ? ['Too few replicas were reachable, so some responses are marked degraded and may be stale.']
      : []),
    ...(mayDiverge > 0
      ? ['An unreachable replica may have accepted other writes, so some receipts are not counted as linearizable.']
      : []),
    ...(settling && !isFull ? ['No receipt claims linearizability until the policy change is complete.'] : []),
  ];
  const isOdd = policy !== null && level !== 'ONE' && weaker.length === 0;
  return [
    ...new Set(refused.map(failureReason)),
    ...weaker,
    ...(isOdd && !isFull ? [weakerReason(afterLatencyWrites, situation)] : []),
    ...(isOdd && stale > 0 ? [staleReason(situation)] : []),
  ];
}

/** `afterLatencyWrites` is undefined if the nodes are too old to report the cause. */
function weakerReason(afterLatencyWrites: number | undefined, situation: PolicyContext): string {
  if (afterLatencyWrites === undefined) return 'Some receipts reported a weaker guarantee.';
  if (afterLatencyWrites === 0) return 'Some receipts reported a weaker guarantee, as they do during a policy change.';
  return `A key last written ${withoutConsensusText(situation)} gets the weaker “quorum” guarantee until its next consensus write.`;
}

function staleReason(situation: PolicyContext): string {
  if (situation.policy === 'PC/EC' && situation.hasWritesAtOne === true)
    return 'Some reads missed a write, such as one at ONE that had not yet reached a majority.';
  return `Some reads missed a write that was made ${withoutConsensusText(situation)}.`;
}

/** A receipt does not say why a write skipped consensus, so this names only the causes that can apply. */
function withoutConsensusText({ policy, hasWritesAtOne = false }: PolicyContext): string {
  const causes = [
    ...(policy !== null && servesWithoutMajority(policy) ? ['on the minority side of a partition'] : []),
    ...(hasWritesAtOne && policy !== 'PC/EC' ? ['at ONE'] : []),
  ];
  return `without consensus${causes.length > 0 ? ` (such as ${causes.join(' or ')})` : ''}`;
}

function failureReason(code: ErrorCode): string {
  switch (code) {
    case 'UNAVAILABLE':
      return 'A node that cannot reach enough replicas rejects requests without writing.';
    case 'TIMEOUT':
    case 'OUTCOME_UNKNOWN':
      return 'Some requests timed out. Those writes may or may not have been applied.';
    case 'LEVEL_NOT_MET':
      return 'Some writes were applied on fewer replicas than requested.';
    default:
      return `Some calls failed with ${code}.`;
  }
}
