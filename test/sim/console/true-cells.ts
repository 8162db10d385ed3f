/**
 * The cells of the level table, by the definitions in docs/experiments/console.md. Only number formats come from the
 * console.
 */
import type { Percentiles } from '../../../src/console/api.js';
import type { Figure } from '../../../src/console/level-table-types.js';
import { milliseconds, percent, plural } from '../../../src/console/page/format.js';
import type { Exchange } from './ledger.js';
import type { Freshness } from './true-samples.js';

export const EMPTY: Figure = { text: '–', remark: '' };

export function countBy(names: readonly (string | undefined)[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const name of names) if (name !== undefined) counts[name] = (counts[name] ?? 0) + 1;
  return counts;
}

export function roundTo(digits: number, value: number): number {
  return Math.round(value * 10 ** digits) / 10 ** digits;
}

/** Returns the upper bound of a latency's histogram bucket. There are 16 buckets per power of two of microseconds. */
export function bucketBoundMs(latencyMs: number): number {
  const micros = Math.max(0, latencyMs * 1_000);
  const width = micros < 16 ? 1 : 2 ** (Math.floor(Math.log2(micros)) - 4);
  return ((Math.floor(micros / width) + 1) * width) / 1_000;
}

/** Returns the nearest-rank percentiles. */
export function percentilesOf(latenciesMs: readonly number[]): Percentiles {
  const sorted = latenciesMs.toSorted((a, b) => a - b);
  return { p50Ms: sorted[Math.ceil(0.5 * sorted.length) - 1], p99Ms: sorted[Math.ceil(0.99 * sorted.length) - 1] };
}

/** The counts of some replies' receipts. */
export function receiptCounts(replies: readonly Exchange[]) {
  const receipts = replies.flatMap(({ receipt }) => receipt ?? []);
  const linearizable = receipts.filter(({ guarantee }) => guarantee === 'linearizable');
  return {
    guarantees: countBy(receipts.map(({ guarantee }) => guarantee)),
    degraded: receipts.filter(({ degraded }) => degraded).length,
    mayDiverge: linearizable.filter(({ policy, missing }) => policy.startsWith('PA') && missing.length > 0).length,
    afterLatencyWrites: receipts.filter(({ afterLatencyWrite }) => afterLatencyWrite).length,
  };
}

export function rateText(perSecond: number, scansPerSecond = 0): string {
  const text = (rate: number): number => roundTo(rate < 10 ? 1 : 0, rate);
  return `${text(perSecond)} calls/s${scansPerSecond > 0 ? `, ${text(scansPerSecond)} scans/s` : ''}`;
}

export function latencyCell({ p50Ms, p99Ms }: Percentiles, remark = `p99 ${milliseconds(p99Ms)}`): Figure | undefined {
  return p50Ms === undefined ? undefined : { text: milliseconds(p50Ms), remark, value: p50Ms, p99: p99Ms };
}

export function shareCell(part: number, total: number, remark: string): Figure | undefined {
  return total === 0 ? undefined : { text: percent(part / total), remark, value: part / total };
}

export function successCell({
  answered,
  failed,
  errors,
}: {
  answered: number;
  failed: number;
  errors: Record<string, number>;
}): Figure | undefined {
  const commonest = Object.keys(errors).sort((a, b) => errors[b]! - errors[a]!)[0];
  const remark =
    failed === 0 ? plural(answered, 'call') : `${failed} failed: ${commonest!.toLowerCase().replaceAll('_', ' ')}`;
  return shareCell(answered, answered + failed, remark);
}

/** The remark is empty unless it has a figure. */
export function linearizableCell(counts: ReturnType<typeof receiptCounts> & { answered: number }): Figure {
  const { guarantees, degraded, mayDiverge, answered } = counts;
  const receipts = Object.values(guarantees).reduce((sum, count) => sum + count, 0);
  const [weaker, reason] = degraded > 0 ? [degraded, 'degraded'] : [mayDiverge, 'may diverge'];
  const remark = weaker > 0 ? `${percent(weaker / answered)} ${reason}` : '';
  return shareCell((guarantees['linearizable'] ?? 0) - mayDiverge, receipts, remark) ?? EMPTY;
}

/** A sampled read, which stands for `weight` reads. */
export interface WeightedRead {
  readonly freshness: Freshness;
  readonly weight: number;
}

export function shareOf(reads: readonly WeightedRead[], wanted: Freshness): number {
  return weightOf(reads.filter(({ freshness }) => freshness === wanted)) / weightOf(reads);
}

export function staleCell(reads: readonly WeightedRead[]): Figure {
  const [stale, unverified] = [shareOf(reads, 'stale'), shareOf(reads, 'unverified')];
  const effectiveSize = weightOf(reads) ** 2 / reads.reduce((sum, { weight }) => sum + weight ** 2, 0);
  const [low] = wilsonInterval(stale, effectiveSize);
  const [, high] = wilsonInterval(Math.min(1, stale + unverified), effectiveSize);
  const from = low < 0.1 ? Math.floor(low * 1_000) / 10 : Math.floor(low * 100);
  const to = high < 0.1 ? Math.ceil(high * 1_000) / 10 : Math.ceil(high * 100);
  const n = reads.length;
  if (unverified > 0.1) {
    const remark = 'a replica did not reply';
    return from === 0 ? { text: 'unknown', remark } : { text: `above ${from} %`, remark, value: low };
  }
  if (stale === 0) return { text: `below ${to} %`, remark: `0 of ${n} sampled`, value: 0 };
  if (stale === 1) return { text: `above ${from} %`, remark: `${n} of ${n} sampled`, value: 1 };
  return { text: percent(stale), remark: `${from}–${to} %, n = ${n}`, value: stale };
}

function weightOf(reads: readonly WeightedRead[]): number {
  return reads.reduce((sum, { weight }) => sum + weight, 0);
}

/**
 * Returns the shares p from which `share` is 1.96 standard errors away: the roots of (p - share)² = z² p (1 - p) / n.
 */
function wilsonInterval(share: number, n: number): [number, number] {
  const k = 1.96 ** 2 / n;
  const [a, b, c] = [1 + k, -(2 * share + k), share ** 2];
  const root = Math.sqrt(b ** 2 - 4 * a * c);
  return [Math.max(0, (-b - root) / (2 * a)), Math.min(1, (-b + root) / (2 * a))];
}
