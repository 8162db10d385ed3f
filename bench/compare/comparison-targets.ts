/** Performance targets expressed as ratios between two benchmarked systems, such as 8 times etcd's throughput. */
import type { Verdict } from '../targets.js';
import { share } from '../text/number-format.js';
import type { ComparedCase, ComparedRow } from './comparison.js';

const FIGURES = {
  opsPerSecond: 'at least',
  p50Ms: 'median latency at most',
} as const;

export interface ComparisonTarget extends ComparedCase {
  /** The case to compare with, at the target's concurrency. */
  readonly against: Pick<ComparedCase, 'side' | 'call'>;
  /** The compared metric. `bound` is a minimum ratio for throughput, and a maximum for latency. */
  readonly figure: keyof typeof FIGURES;
  readonly bound: number;
}

export interface TargetResult extends ComparisonTarget {
  readonly ratio: number | null;
  readonly verdict: Verdict;
}

/** Checks each performance target. A target is missed, whatever the speed, if either compared system had errors. */
export function checkComparisonTargets(
  marks: readonly ComparisonTarget[],
  rows: readonly ComparedRow[],
): TargetResult[] {
  return marks.map((mark) => {
    const [own, other] = [mark, { ...mark, ...mark.against }].map((wanted) => findRow(rows, wanted));
    const ratio = (own?.[mark.figure] ?? NaN) / (other?.[mark.figure] ?? NaN);
    if (own === undefined || other === undefined || Number.isNaN(ratio))
      return { ...mark, ratio: null, verdict: 'not measured' };
    const isReached = mark.figure === 'opsPerSecond' ? ratio >= mark.bound : ratio <= mark.bound;
    const failed = [own, other].some(({ errors }) => Object.keys(errors).length > 0);
    return { ...mark, ratio, verdict: isReached && !failed ? 'pass' : 'miss' };
  });
}

export function findRow<Row extends ComparedRow>(rows: readonly Row[], wanted: ComparedCase): Row | undefined {
  return rows.find(
    ({ side, call, concurrency }) => side === wanted.side && call === wanted.call && concurrency === wanted.concurrency,
  );
}

export function targetLine({ side, call, concurrency, against, figure, bound, ratio, verdict }: TargetResult): string {
  const measured = ratio === null ? '' : `: ${share(ratio)}`;
  return (
    `${verdict.toUpperCase()}: ${side} ${call}, ${concurrency} in flight, ${FIGURES[figure]} ${bound} times ` +
    `${against.side} ${against.call}${measured}`
  );
}
