/** Compares the default cluster with one that has more keys and one that has more nodes. */
import type { BenchOptions } from '../arguments.js';
import { THIS_CHECKOUT } from '../compare/checkout.js';
import { compare, type CompareOptions, type Comparison } from '../compare/compare.js';
import type { ComparisonTarget } from '../compare/comparison-targets.js';
import { comparisonLines } from '../compare/comparison-report.js';
import { thousands } from '../text/number-format.js';

const USUAL = 'usual';
const CASES = (['put-quorum', 'get-quorum', 'get-one'] as const).map((call) => ({ call, concurrency: 256 }));

export function measureGrowth(options: CompareOptions & Pick<BenchOptions, 'nodes'>): Promise<Comparison> {
  const { keys, nodes } = options;
  const [moreKeys, moreNodes] = [`${thousands(keys)} keys`, `${nodes} nodes`];
  const sides = [{ name: USUAL }, { name: moreKeys, keys }, { name: moreNodes, nodes }];
  const marksOf = (side: string, figure: ComparisonTarget['figure'], bound: number): ComparisonTarget[] =>
    CASES.map((one) => ({ ...one, side, figure, bound, against: { side: USUAL, call: one.call } }));
  const reads = marksOf(moreKeys, 'opsPerSecond', 0.8).filter(({ call }) => call.startsWith('get'));
  return compare(
    sides.map((side) => ({ ...side, checkout: THIS_CHECKOUT, cases: CASES })),
    [...reads, ...marksOf(moreNodes, 'serverMicros', 2)],
    options,
  );
}

export function growthLines(comparison: Comparison): string[] {
  return comparisonLines(comparison, {
    about: ['Each cluster has three nodes and the key count below, unless its row states otherwise.'],
  });
}
