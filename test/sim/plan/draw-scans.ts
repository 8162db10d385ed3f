/** Generates the scanning clients of a simulation. */
import { SPAN_TOMBSTONES_MIN } from '../../../src/core/scan/deleted-spans.js';
import type { ScanPlan } from './plan.js';
import type { Prng } from './prng.js';

/** @param surrounded - Keys of the workload that may get a run of tombstones on each side. */
export function drawScans(lasting: readonly string[], surrounded: readonly string[], random: Prng): ScanPlan {
  const side = random.pick([0, SPAN_TOMBSTONES_MIN / 2 + 1, SPAN_TOMBSTONES_MIN + 2, SPAN_TOMBSTONES_MIN + 2]);
  // An unused draw, which keeps the plans of pinned seeds.
  random.chance(0.15);
  return {
    lasting,
    deleted: surrounded.flatMap((key) => neighboursOf(key, side)),
    clients: 1 + random.below(2),
    pageRecords: 1 + random.below(4),
    createdKeysMax: random.pick([1, 3, 1_000]),
  };
}

/** Returns `count` keys that sort just before a lowercase key, and `count` that sort just after it. */
export function neighboursOf(key: string, count: number): string[] {
  const before = `${String.fromCharCode(key.charCodeAt(0) - 1)}~`;
  return [before, `${key}.`].flatMap((stem) => Array.from({ length: count }, (_, index) => `${stem}${index}`));
}
