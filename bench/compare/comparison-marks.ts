/** The marks of the comparisons: figures of one row as multiples of another row's. */
import type { Verdict } from '../marks.js';
import { share } from '../text/figures.js';
import type { ComparedCase, ComparedRow } from './comparison.js';

const FIGURES = {
  opsPerSecond: 'at least',
  p50Ms: 'median latency at most',
  serverMicros: 'processor time at most',
} as const;

export interface ComparisonMark extends ComparedCase {
  readonly against: Pick<ComparedCase, 'side' | 'call'>;
  /** Throughput has to be at least this many times the other's, median latency and processor time at most. */
  readonly figure: keyof typeof FIGURES;
  readonly bound: number;
}

export interface MarkResult extends ComparisonMark {
  readonly ratio: number | null;
  readonly verdict: Verdict;
}

/** Rows with errors, of either side, prove nothing: the mark is missed, however good the figures are. */
export function judge(marks: readonly ComparisonMark[], rows: readonly ComparedRow[]): MarkResult[] {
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

export function findRow(rows: readonly ComparedRow[], wanted: ComparedCase): ComparedRow | undefined {
  return rows.find(
    ({ side, call, concurrency }) => side === wanted.side && call === wanted.call && concurrency === wanted.concurrency,
  );
}

export function markLine({ side, call, concurrency, against, figure, bound, ratio, verdict }: MarkResult): string {
  const measured = ratio === null ? '' : `: ${share(ratio)}`;
  return (
    `${verdict.toUpperCase()}: ${side} ${call}, ${concurrency} under way, ${FIGURES[figure]} ${bound} times ` +
    `${against.side} ${against.call}${measured}`
  );
}
