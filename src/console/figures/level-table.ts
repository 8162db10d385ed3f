/** Chooses one figure for each cell of the level table: the measurement if there is one, otherwise an estimate. */
import { LEVELS, type Level } from '../../core/level.js';
import type { ClusterLive } from '../../core/live/cluster-stats.js';
import type { LevelMetrics } from '../api.js';
import { expectedGuarantee } from '../guarantee-explanations.js';
import type { LevelStats } from '../level-stats.js';
import type { TrafficStats } from '../traffic-stats.js';
import { withZoneNames } from '../zones.js';
import {
  countedStaleCell,
  estimated,
  latencyCell,
  linearizableCell,
  NO_FIGURE,
  rateText,
  sampledStaleCell,
  shareCell,
  successCell,
  unknown,
} from './cells.js';
import type { Figure, LevelFigures, LevelTable, SideFigures } from '../figure-types.js';
import { headlineOf } from './headline.js';

interface TableSource {
  readonly live: ClusterLive;
  readonly traffic: TrafficStats;
  readonly zones?: ReadonlyMap<string, readonly string[]>;
}

/** Describes the calls of all clients, measured at the nodes. */
export function trafficTable(source: TableSource): LevelTable {
  const { traffic } = source;
  const sides = perSide(source, (nodes) => {
    const metrics = traffic.summaryOf(nodes);
    return LEVELS.map((level) =>
      rowOf(source, level, metrics[level], sampledStaleCell(traffic.measuredStaleness(level, nodes))),
    );
  });
  const { seconds, sampledSeconds } = traffic;
  const scope = hasCalls(sides)
    ? `at the nodes, last ${seconds} s${sampledSeconds > seconds ? ` (stale reads: ${sampledSeconds} s)` : ''}`
    : 'no traffic';
  return { headline: headlineOf(sides, 'node'), scope: scope + silentNodes(source), sides };
}

/** Describes the demo load, measured at its clients. */
export function demoTable(source: TableSource, demo: LevelStats, nowMs: number): LevelTable {
  const sinceMs = source.traffic.sidesChangedAtMs;
  const sides = perSide(source, (nodes) => {
    const { levels } = demo.summary(nowMs, { nodes, sinceMs });
    return LEVELS.map((level) => rowOf(source, level, levels[level], countedStaleCell(levels[level])));
  });
  const scope = `at the demo clients, last ${demo.summary(nowMs, { nodes: [], sinceMs }).seconds} s`;
  return { headline: headlineOf(sides, 'client'), scope: scope + silentNodes(source), sides };
}

function perSide(
  { traffic: { sides }, zones = new Map() }: TableSource,
  rowsOf: (nodes: readonly string[] | undefined) => LevelFigures[],
): SideFigures[] {
  if (sides.length === 0) return [{ nodes: [], name: '', levels: rowsOf(undefined) }];
  return sides.map((nodes) => ({ nodes, name: withZoneNames(nodes, zones).join(' '), levels: rowsOf(nodes) }));
}

function rowOf(source: TableSource, level: Level, metrics: LevelMetrics, stale: Figure | undefined): LevelFigures {
  const { policy, counterfactual } = source.live;
  const estimates: Estimates = metrics.answered === 0 && metrics.failed > 0 ? {} : estimatesOf(source, level);
  const readLatency = latencyCell(metrics.readLatency);
  const unsampled = unknown(counterfactual.share === 0 ? 'sampling is off' : 'no read sampled');
  return {
    level,
    rate: rateText(metrics),
    readLatency: readLatency ?? estimates.readLatency ?? NO_FIGURE,
    writeLatency: latencyCell(metrics.writeLatency) ?? estimates.writeLatency ?? NO_FIGURE,
    stale: stale ?? estimates.stale ?? (readLatency === undefined ? NO_FIGURE : unsampled),
    success: successCell(metrics) ?? estimates.success ?? NO_FIGURE,
    linearizable: linearizableCell(metrics, expectedGuarantee(level, policy?.policy ?? 'PC/EC')),
  };
}

type Estimates = Partial<Record<'readLatency' | 'writeLatency' | 'stale' | 'success', Figure | undefined>>;

/** There are no estimates while a node is unreachable: the samples may predate the fault, and ignore the policy. */
function estimatesOf({ live, traffic }: TableSource, level: Level): Estimates {
  if (traffic.sides.length > 1 || live.links.some(({ state }) => state !== 'alive')) return {};
  const { reads, writes } = live.counterfactual.levels[LEVELS.indexOf(level)]!;
  const atNode = (figure: Figure | undefined): Figure | undefined => figure && { ...figure, remark: 'at the node' };
  const [answered, asked] = [reads.answered + writes.answered, reads.asked + writes.asked];
  return {
    readLatency: estimated(atNode(latencyCell(reads.latency))),
    writeLatency: estimated(atNode(latencyCell(writes.latency))),
    stale: estimated(sampledStaleCell(traffic.estimatedStaleness(level))),
    success: estimated(shareCell(answered, asked, `${answered} of ${asked} sampled`)),
  };
}

function hasCalls(sides: readonly SideFigures[]): boolean {
  return sides.some(({ levels }) =>
    levels.some(({ success }) => success.value !== undefined && success.isEstimate !== true),
  );
}

function silentNodes({ live }: TableSource): string {
  const silent = live.nodes.filter(({ state }) => state === 'silent').map(({ node, address }) => node ?? address);
  return silent.length === 0 ? '' : `; no data from ${silent.join(', ')}`;
}
