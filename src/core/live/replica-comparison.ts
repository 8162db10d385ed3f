/** Compares the copies that the replicas of one key hold. */
import { compareBallots, type Ballot } from '../register/ballot.js';

/** A replica's stored state of a key. */
export interface ReportedCopy {
  readonly content: 'value' | 'deleted' | 'expired';
  readonly version: string;
  /** Undefined unless `content` is `value`. */
  readonly value: unknown;
  readonly valueBytes: number;
  readonly expiresAtMs?: number | undefined;
  /** The ballot under which the replica accepted this state. The highest ballot is the newest. */
  readonly ballot: Ballot;
}

/** What the transaction that locks a copy does to the key if it commits. */
export type ReportedLock = 'put' | 'delete' | 'check';

export interface ReplicaAnswer {
  readonly node: string;
  /** Whether the node is still receiving the key in a rebalance. */
  readonly isLearner: boolean;
  /** Null if the replica has no record of the key; undefined if it did not report. */
  readonly copy: ReportedCopy | null | undefined;
  readonly lock?: ReportedLock | undefined;
  /** Why the replica did not report. */
  readonly problem?: string | undefined;
}

/** How a copy compares with the others that were reported. */
export type ReplicaState = 'newest' | 'behind' | 'unknown';

export interface ReplicaComparison {
  /** `unknown` if the reported copies agree, but a replica did not report. */
  readonly verdict: 'converged' | 'diverged' | 'unknown';
  readonly summary: string;
  readonly newest: ReportedCopy | undefined;
  readonly replicas: readonly (ReplicaAnswer & { readonly state: ReplicaState })[];
}

export function compareReplicas(answers: readonly ReplicaAnswer[]): ReplicaComparison {
  const newest = answers
    .flatMap(({ copy }) => copy ?? [])
    .sort((a, b) => compareBallots(a.ballot, b.ballot))
    .at(-1);
  const replicas = answers.map((answer) => ({ ...answer, state: stateOf(answer.copy, newest) }));
  const named = (wanted: ReplicaState): string[] =>
    replicas.filter(({ state }) => state === wanted).map(({ node }) => node);
  const [behind, unknown] = [named('behind'), named('unknown')];
  const result = { newest, replicas };
  const missing = unknown.length === 0 ? '' : ` ${unknown.join(', ')} did not report.`;
  if (behind.length > 0) {
    const summary = `The replicas differ: ${behind.join(', ')} ${behind.length === 1 ? 'is' : 'are'} behind.${missing}`;
    return { ...result, verdict: 'diverged', summary };
  }
  if (unknown.length > 0)
    return { ...result, verdict: 'unknown', summary: `Whether the replicas agree is unknown:${missing}` };
  return {
    ...result,
    verdict: 'converged',
    summary: replicas.length === 1 ? 'The key has one replica.' : `All ${replicas.length} replicas agree.`,
  };
}

function stateOf(copy: ReplicaAnswer['copy'], newest: ReportedCopy | undefined): ReplicaState {
  if (copy === undefined) return 'unknown';
  // Replicas purge a tombstone at different times, so a missing record agrees with a deletion.
  const isSame = copy === null ? newest?.content !== 'value' : copy.version === newest?.version;
  return isSame ? 'newest' : 'behind';
}
