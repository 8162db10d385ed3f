/** Formats the cells of the level table. */
import type { ExpectedGuarantee, LevelMetrics, Percentiles } from '../api.js';
import { milliseconds, percent, plural } from '../page/format.js';
import type { Figure } from '../level-table-types.js';
import { estimateStaleShare, type StaleShare } from '../stale-share.js';

export const NO_FIGURE: Figure = { text: '–', remark: '' };
/** With more unverified reads than this, the sample gives no useful upper bound. */
const UNVERIFIED_SHARE_MAX = 0.1;

export function markAsEstimate(figure: Figure | undefined): Figure | undefined {
  return figure?.value === undefined ? figure : { ...figure, text: `est. ${figure.text}`, isEstimate: true };
}

export function unknownCell(remark: string): Figure {
  return { text: 'unknown', remark };
}

export function rateText({ perSecond = 0, scansPerSecond = 0 }: LevelMetrics): string {
  const text = (rate: number): string => rate.toLocaleString('en', { maximumFractionDigits: rate < 10 ? 1 : 0 });
  return `${text(perSecond)} calls/s${scansPerSecond > 0 ? `, ${text(scansPerSecond)} scans/s` : ''}`;
}

export function latencyCell({ p50Ms, p99Ms }: Percentiles = {}): Figure | undefined {
  if (p50Ms === undefined) return undefined;
  return { text: milliseconds(p50Ms), remark: `p99 ${milliseconds(p99Ms)}`, value: p50Ms, p99: p99Ms };
}

export function sampledStaleCell(estimate: StaleShare | undefined): Figure | undefined {
  if (estimate === undefined) return undefined;
  const { sampled, share, unverifiedShare, low, high } = estimate;
  const [from, to] = [toRoundedPercent(low, Math.floor), toRoundedPercent(high, Math.ceil)];
  if (unverifiedShare > UNVERIFIED_SHARE_MAX) {
    const remark = 'a replica did not reply';
    return from === 0 ? unknownCell(remark) : { text: `above ${from} %`, remark, value: low };
  }
  if (share === 0) return { text: `below ${to} %`, remark: `0 of ${sampled} sampled`, value: 0 };
  if (share === 1) return { text: `above ${from} %`, remark: `${sampled} of ${sampled} sampled`, value: 1 };
  return { text: percent(share), remark: `${from}–${to} %, n = ${sampled}`, value: share };
}

/**
 * Formats the stale-read share of the demo load. Its clients check every read, so no confidence interval is needed. If
 * no read was stale, the cell shows an upper bound instead of 0.
 */
export function countedStaleCell({ reads, stale }: LevelMetrics): Figure | undefined {
  const remark = `${stale} of ${plural(reads, 'read')}`;
  if (stale > 0) return shareCell(stale, reads, remark);
  const cell = sampledStaleCell(estimateStaleShare([{ served: reads, sampled: reads, stale, unverified: 0 }]));
  return cell && { ...cell, remark };
}

export function successCell({ answered, failed, errors }: LevelMetrics): Figure | undefined {
  const [code = ''] = Object.entries(errors).sort(([, a], [, b]) => b - a)[0] ?? [];
  const remark =
    failed === 0 ? plural(answered, 'call') : `${failed} failed: ${code.toLowerCase().replaceAll('_', ' ')}`;
  return shareCell(answered, answered + failed, remark);
}

export function shareCell(part: number, total: number, remark: string): Figure | undefined {
  return total === 0 ? undefined : { text: percent(part / total), remark, value: part / total };
}

/**
 * Formats the share of linearizable receipts. A receipt with `mayDiverge` does not count, because the other side of a
 * partition may have overwritten its result.
 */
export function linearizableCell(metrics: LevelMetrics, expected: ExpectedGuarantee['guarantee']): Figure {
  const { answered, guarantees, mayDiverge = 0 } = metrics;
  if (answered === 0) return NO_FIGURE;
  const receipts = Object.values(guarantees).reduce((sum, count) => sum + count, 0);
  const remark = weakerGuarantees(metrics, expected);
  return shareCell((guarantees.linearizable ?? 0) - mayDiverge, receipts, remark) ?? unknownCell('not reported');
}

function weakerGuarantees(
  { answered, degraded, mayDiverge = 0, afterLatencyWrites = 0, guarantees }: LevelMetrics,
  expected: string | null,
): string {
  if (degraded > 0) return `${percent(degraded / answered)} degraded`;
  if (mayDiverge > 0) return `${percent(mayDiverge / answered)} may diverge`;
  const others = (['quorum', 'eventual'] as const).filter((name) => (guarantees[name] ?? 0) > 0).join(', ');
  if (others === expected) return `${expected}, as expected`;
  if (afterLatencyWrites > 0) return 'others: quorum (written without consensus)';
  return others === '' ? '' : `others: ${others}`;
}

/** Converts the end of an interval to a percentage. Rounding must widen the interval. */
function toRoundedPercent(share: number, round: (value: number) => number): number {
  return share < 0.1 ? round(share * 1_000) / 10 : round(share * 100);
}
