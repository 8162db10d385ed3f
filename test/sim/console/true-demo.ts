/** The figures that the console must show for its demo load, computed from the calls of its clients. */
import type { RowFigures } from '../../../src/console/level-table-types.js';
import { plural } from '../../../src/console/page/format.js';
import type { Level } from '../../../src/core/level.js';
import type { Call } from './ledger.js';
import type { ObservedCluster } from './observed-cluster.js';
import {
  countBy,
  EMPTY,
  latencyCell,
  linearizableCell,
  percentilesOf,
  rateText,
  receiptCounts,
  roundTo,
  shareCell,
  staleCell,
  successCell,
} from './true-cells.js';

/** Returns the counts of the calls that ended in the last `seconds`. */
export function demoMetrics(cluster: ObservedCluster, level: Level, seconds: number, nodes = cluster.nodes) {
  const { demoCalls, demoSecondEnds } = cluster;
  const isLoad = ({ key, row }: Call): boolean => key.startsWith('console/load/') && row === level;
  const all = demoCalls.filter(isLoad);
  const calls = demoCalls
    .slice(demoSecondEnds.at(-1 - seconds) ?? 0, demoSecondEnds.at(-1))
    .filter((call) => isLoad(call) && nodes.includes(call.node));
  const answered = calls.filter(({ error }) => error === undefined);
  const reads = answered.filter(({ kind }) => kind === 'read');
  const lags = reads.flatMap((read) => lagOf(read, all) ?? []);
  const mean = (of: (lag: Lag) => number): number | undefined =>
    lags.length === 0 ? undefined : roundTo(2, lags.reduce((sum, lag) => sum + of(lag), 0) / lags.length);
  const latencyOf = (some: readonly Call[]) =>
    percentilesOf(some.map(({ startMs, endMs }) => roundTo(2, endMs - startMs)));
  const { p50Ms: p50, p99Ms: p99 } = latencyOf(answered);
  return {
    ...receiptCounts(calls),
    perSecond: roundTo(2, calls.length / seconds),
    answered: answered.length,
    failed: calls.length - answered.length,
    errors: countBy(calls.map(({ error }) => error)),
    p50,
    p99,
    readLatency: latencyOf(reads),
    writeLatency: latencyOf(answered.filter(({ kind }) => kind === 'write')),
    reads: reads.length,
    stale: lags.length,
    staleVersions: mean(({ versions }) => versions),
    staleMs: mean(({ ms }) => ms),
  };
}

export function demoRow(metrics: ReturnType<typeof demoMetrics>): RowFigures {
  const { reads, stale } = metrics;
  const remark = `${stale} of ${plural(reads, 'read')}`;
  const allFresh = Array.from({ length: reads }, () => ({ freshness: 'fresh', weight: 1 }) as const);
  return {
    rate: rateText(metrics.perSecond),
    readLatency: latencyCell(metrics.readLatency) ?? EMPTY,
    writeLatency: latencyCell(metrics.writeLatency) ?? EMPTY,
    stale: stale === 0 && reads > 0 ? { ...staleCell(allFresh), remark } : (shareCell(stale, reads, remark) ?? EMPTY),
    success: successCell(metrics) ?? EMPTY,
    linearizable: linearizableCell(metrics),
  };
}

interface Lag {
  readonly versions: number;
  readonly ms: number;
}

/** Returns how far a read is behind the writes that were acknowledged before it began, or undefined if it is fresh. */
function lagOf(read: Call, all: readonly Call[]): Lag | undefined {
  // A key has one write in flight at a time.
  const writes = all.filter(({ key, kind }) => key === read.key && kind === 'write');
  const seen = writes.findIndex(({ version }) => version === read.version);
  const isOfWriteInFlight = seen === -1 && read.version !== undefined;
  const missed = writes
    .slice(seen + 1)
    .filter(({ receipt, endMs }) => receipt?.superseded === false && endMs <= read.startMs);
  return isOfWriteInFlight || missed.length === 0
    ? undefined
    : { versions: missed.length, ms: read.startMs - missed[0]!.endMs };
}
