/** Compares the default cluster with one that has more keys, and with larger ones with and without zones. */
import type { BenchOptions } from '../arguments.js';
import { THIS_CHECKOUT } from '../compare/checkout.js';
import { compare, type CompareOptions, type Comparison, type PlannedSide } from '../compare/compare.js';
import type { ComparisonTarget } from '../compare/comparison-targets.js';
import { comparisonLines } from '../compare/comparison-report.js';
import { thousands } from '../text/number-format.js';

const USUAL = { side: 'usual', nodes: 3, concurrency: 256 };
const CALLS = ['put-quorum', 'get-quorum', 'get-one'] as const;
const ZONES = ['a', 'b', 'c'];

/**
 * Returns the clusters to compare and their targets. Every cluster gets the same number of calls in flight per node.
 */
export function growthPlan({ keys, nodes }: Pick<BenchOptions, 'keys' | 'nodes'>): {
  sides: PlannedSide[];
  targets: ComparisonTarget[];
} {
  const moreKeys = { ...sideOf(`${thousands(keys)} keys`, USUAL.nodes), keys };
  const moreNodes = sideOf(`${nodes} nodes`, nodes);
  const zoned = { ...sideOf(`${nodes} zoned nodes`, nodes), zones: ZONES.slice(0, nodes) };
  return {
    sides: [sideOf(USUAL.side, USUAL.nodes), moreKeys, moreNodes, zoned],
    targets: [
      ...targetsOf(moreKeys, 'opsPerSecond', 0.8).filter(({ call }) => call.startsWith('get')),
      ...targetsOf(moreNodes, 'serverMicros', 2),
      ...targetsOf(zoned, 'serverMicros', 1.8),
    ],
  };
}

function sideOf(name: string, nodes: number): PlannedSide {
  const concurrency = Math.round((USUAL.concurrency * nodes) / USUAL.nodes);
  // Every node compiles its own code on the shared cores, so JIT compilation takes longer with more nodes.
  const warmupFactor = Math.max(1, nodes / USUAL.nodes);
  return { name, nodes, warmupFactor, checkout: THIS_CHECKOUT, cases: CALLS.map((call) => ({ call, concurrency })) };
}

function targetsOf(
  { name, cases }: PlannedSide,
  figure: ComparisonTarget['figure'],
  bound: number,
): ComparisonTarget[] {
  const { side, concurrency } = USUAL;
  return cases.map((one) => ({ ...one, side: name, figure, bound, against: { side, concurrency, call: one.call } }));
}

export function measureGrowth(options: CompareOptions & Pick<BenchOptions, 'nodes'>): Promise<Comparison> {
  const { sides, targets } = growthPlan(options);
  return compare(sides, targets, options);
}

export function growthLines(comparison: Comparison): string[] {
  return comparisonLines(comparison, {
    about: [
      'Each cluster has three nodes and the key count below, unless its row states otherwise.',
      'Every cluster has the same number of calls in flight per node, and a larger one warms up proportionally longer.',
    ],
  });
}
