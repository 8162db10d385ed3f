/** Benchmarks this Git checkout of Fulcrum against another one. Each uses its own nodes and SDK. */
import { builtCheckout, THIS_CHECKOUT } from '../compare/checkout.js';
import { compare, type CompareOptions, type Comparison } from '../compare/compare.js';
import { findRow, type ComparisonTarget } from '../compare/comparison-targets.js';
import { comparisonLines } from '../compare/comparison-report.js';
import type { ComparedRow } from '../compare/comparison.js';
import { alignedTable, type Column } from '../text/aligned-table.js';
import { share } from '../text/number-format.js';

const [SELF, BASELINE] = ['this', 'baseline'];
const CALLS = ['put-quorum', 'get-quorum', 'get-one'] as const;
const SINGLE_CALLER = { call: 'put-quorum', concurrency: 1 } as const;
const CASES = [SINGLE_CALLER, ...[64, 256].flatMap((concurrency) => CALLS.map((call) => ({ call, concurrency })))];

const throughput = (call: ComparedRow['call'], concurrency: number, bound: number): ComparisonTarget => ({
  ...{ side: SELF, call, concurrency, figure: 'opsPerSecond', bound },
  against: { side: BASELINE, call },
});
const TARGETS: readonly ComparisonTarget[] = [
  throughput('put-quorum', 64, 3),
  throughput('put-quorum', 256, 2.5),
  throughput('get-quorum', 64, 3),
  throughput('get-quorum', 256, 2.5),
  throughput('get-one', 64, 2.5),
  throughput('get-one', 256, 2),
  { ...SINGLE_CALLER, side: SELF, figure: 'p50Ms', bound: 0.6, against: { side: BASELINE, call: SINGLE_CALLER.call } },
];

/** Benchmarks this checkout against the one in `folder`, which must already be built. */
export async function measureBaseline(folder: string, options: CompareOptions): Promise<Comparison> {
  const checkout = builtCheckout(folder);
  const sides = [
    { name: BASELINE, checkout, cases: CASES },
    { name: SELF, checkout: THIS_CHECKOUT, cases: CASES },
  ];
  return compare(sides, TARGETS, options);
}

const COLUMNS: readonly Column[] = [
  ['this / baseline', false],
  ...['in flight', 'ops/s', 'p50', 'p99', 'client µs/op', 'servers µs/op'].map((title) => [title, true] as const),
];

export function baselineLines(comparison: Comparison): string[] {
  const ratios = CASES.flatMap((one) => {
    const [own, other] = [SELF, BASELINE].map((side) => findRow(comparison.rows, { ...one, side }));
    return own === undefined || other === undefined
      ? []
      : [[one.call, String(one.concurrency), ...ratiosOf(own, other)]];
  });
  const about = ['Each checkout has three node processes on loopback, and a client process with its own SDK.'];
  return [...comparisonLines(comparison, { about }), '', ...alignedTable(COLUMNS, ratios)];
}

function ratiosOf(own: ComparedRow, other: ComparedRow): string[] {
  const figures = ['opsPerSecond', 'p50Ms', 'p99Ms', 'clientMicros', 'serverMicros'] as const;
  return figures.map((figure) => {
    const [ours, theirs] = [own[figure], other[figure]];
    // CPU time is counted in clock ticks, so a short round can report zero.
    return share(ours === null || theirs === null || theirs === 0 ? null : ours / theirs);
  });
}
