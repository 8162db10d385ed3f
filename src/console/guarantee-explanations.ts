/** Explains why requests at a consistency level failed or received a weaker guarantee than usual. */
import type { ErrorCode } from '../core/errors.js';
import type { Level } from '../core/level.js';
import { prefersConsistency, type Policy } from '../core/policy.js';
import type { Guarantee } from '../core/receipt.js';
import type { ClusterSummary, LevelMetrics } from './api.js';

/** Returns the guarantee that the level provides in a healthy cluster. */
export function expectedGuarantee(level: Level, policy: Policy): Guarantee {
  if (level === 'ONE') return 'eventual';
  return prefersConsistency(policy) ? 'linearizable' : 'quorum';
}

/** Returns one sentence per cause, or an empty list if no request fell short of the level's guarantee. */
export function reasonsOf(
  level: Level,
  figures: LevelMetrics,
  { policy, settling }: Pick<ClusterSummary, 'policy' | 'settling'>,
): string[] {
  const { degraded, stale, guarantees, errors } = figures;
  const isFull = Object.keys(guarantees).every(
    (one) => one === 'linearizable' || one === expectedGuarantee(level, policy),
  );
  const refused = figures.failed === 0 ? [] : (Object.keys(errors) as ErrorCode[]);
  const weaker = [
    ...(degraded > 0
      ? ['Too few replicas were reachable, so some responses are marked degraded and may be stale.']
      : []),
    ...(settling && !isFull ? ['No receipt claims linearizability until the policy change is complete.'] : []),
  ];
  const isOdd = level !== 'ONE' && weaker.length === 0;
  return [
    ...new Set(refused.map(failureReason)),
    ...weaker,
    ...(isOdd && !isFull
      ? ['A key last written at ONE gets the weaker “quorum” guarantee until it is written at QUORUM.']
      : []),
    ...(isOdd && stale > 0 ? ['Some reads missed a write at ONE that had not yet reached the queried replicas.'] : []),
  ];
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
