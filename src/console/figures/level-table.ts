/** Chooses one figure for each cell of the level table: the measurement if there is one, otherwise an estimate. */
import { LEVELS, type Level } from '../../core/level.js';
import type { ClusterLive } from '../../core/live/cluster-stats.js';
import { servesWithoutMajority } from '../../core/policy.js';
import type { LevelMetrics } from '../api.js';
import { expectedGuarantee } from '../guarantee-explanations.js';
import type { LevelStats } from '../level-stats.js';
import { plural } from '../page/format.js';
import type { StaleShare } from '../stale-share.js';
import type { TrafficStats } from '../traffic-stats.js';
import { withZoneNames } from '../zones.js';
import {
  countedStaleCell,
  markAsEstimate,
  latencyCell,
  linearizableCell,
  NO_FIGURE,
  rateText,
  sampledStaleCell,
  shareCell,
  successCell,
  unknownCell,
} from './cells.js';
import type { Figure, LevelFigures, LevelTable, RowFigures, SideFigures } from '../level-table-types.js';
import { headlineOf } from './headline.js';
import { ifEnoughSamples } from '../sample-size.js';

interface TableSource {
  readonly live: ClusterLive;
  readonly traffic: TrafficStats;
  readonly zones?: ReadonlyMap<string, readonly string[]>;
}

/** Describes the calls of all clients, measured at the nodes. */
export function trafficTable(source: TableSource): LevelTable {
  const { traffic, live } = source;
  if (live.policy === undefined) return unknownTable(source);
  const sides = perSide(source, (nodes) => {
    const metrics = traffic.summaryOf(nodes);
    return {
      levels: LEVELS.map((level) =>
        sampledRowOf(
          source,
          level,
          withInferredMayDiverge(source, nodes, metrics[level]),
          traffic.measuredStaleness(level, nodes),
        ),
      ),
      transactions: traffic
        .transactionsOf(nodes)
        .map(([name, calls]) => ({ name, ...transactionRowOf(withInferredMayDiverge(source, nodes, calls)) })),
    };
  });
  const { seconds, sampledSeconds } = traffic;
  const scope = hasCalls(sides)
    ? `at the nodes, last ${seconds} s${sampledSeconds > seconds ? ` (stale reads: ${sampledSeconds} s)` : ''}`
    : 'no traffic';
  return { headline: headlineOf(sides, 'node'), scope: scope + silentNodesSuffix(source), sides };
}

function unknownTable(source: TableSource): LevelTable {
  const cell = unknownCell('');
  const row = { rate: '', readLatency: cell, writeLatency: cell, stale: cell, success: cell, linearizable: cell };
  const sides = [{ nodes: [], name: '', levels: LEVELS.map((level) => ({ level, ...row })), transactions: [] }];
  return { headline: headlineOf(sides, 'node'), scope: `unknown${silentNodesSuffix(source)}`, sides };
}

/** Describes the demo load, measured at its clients. */
export function demoTable(source: TableSource, demo: LevelStats, nowMs: number): LevelTable {
  const sinceMs = source.traffic.sidesChangedAtMs;
  const sides = perSide(source, (nodes) => {
    const { levels } = demo.summary(nowMs, { nodes, sinceMs });
    const rows = LEVELS.map((level) =>
      rowOf(source, level, withInferredMayDiverge(source, nodes, levels[level]), countedStaleCell(levels[level])),
    );
    return { levels: rows, transactions: [] };
  });
  const scope = `at the demo clients, last ${demo.summary(nowMs, { nodes: [], sinceMs }).seconds} s`;
  return { headline: headlineOf(sides, 'client'), scope: scope + silentNodesSuffix(source), sides };
}

function perSide(
  { traffic: { sides }, zones = new Map() }: TableSource,
  rowsOf: (nodes: readonly string[] | undefined) => Pick<SideFigures, 'levels' | 'transactions'>,
): SideFigures[] {
  if (sides.length === 0) return [{ nodes: [], name: '', ...rowsOf(undefined) }];
  return sides.map((nodes) => ({ nodes, name: withZoneNames(nodes, zones).join(' '), ...rowsOf(nodes) }));
}

function sampledRowOf(source: TableSource, level: Level, metrics: LevelMetrics, stale?: StaleShare): LevelFigures {
  const sampled = stale?.sampled ?? 0;
  return rowOf(source, level, metrics, ifEnoughSamples(sampled, sampledStaleCell(stale)), sampled);
}

function rowOf(source: TableSource, level: Level, metrics: LevelMetrics, stale?: Figure, sampled = 0): LevelFigures {
  const { policy, counterfactual } = source.live;
  const estimates: Estimates = metrics.answered === 0 && metrics.failed > 0 ? {} : estimatesOf(source, level);
  const readLatency = latencyCell(metrics.readLatency);
  return {
    level,
    rate: rateText(metrics),
    readLatency: readLatency ?? estimates.readLatency ?? NO_FIGURE,
    writeLatency: latencyCell(metrics.writeLatency) ?? estimates.writeLatency ?? NO_FIGURE,
    stale:
      stale ??
      estimates.stale ??
      (readLatency === undefined ? NO_FIGURE : tooFewSamplesCell(counterfactual.share, sampled)),
    success: successCell(metrics) ?? estimates.success ?? NO_FIGURE,
    linearizable: linearizableCell(metrics, expectedGuarantee(level, policy?.policy ?? null)),
  };
}

function tooFewSamplesCell(share: number, sampled: number): Figure {
  if (share === 0) return unknownCell('sampling is off');
  return unknownCell(sampled === 0 ? 'no read sampled' : `only ${plural(sampled, 'read')} sampled`);
}

/**
 * Counts all linearizable receipts of one side of a partition as `mayDiverge` if only nodes outside that side run a PA
 * policy. Those nodes accept writes, but a node that still runs PC does not set the flag.
 */
function withInferredMayDiverge(
  { live }: TableSource,
  side: readonly string[] | undefined,
  metrics: LevelMetrics,
): LevelMetrics {
  const onPa = live.nodes.filter(({ policy }) => policy !== undefined && servesWithoutMajority(policy.policy));
  const isAtRisk = side !== undefined && onPa.length > 0 && onPa.every(({ node }) => !side.includes(node!));
  return isAtRisk ? { ...metrics, mayDiverge: metrics.guarantees.linearizable ?? 0 } : metrics;
}

function transactionRowOf(metrics: LevelMetrics): RowFigures {
  return {
    rate: rateText(metrics),
    readLatency: latencyCell(metrics.readLatency) ?? NO_FIGURE,
    writeLatency: latencyCell(metrics.writeLatency) ?? NO_FIGURE,
    stale: NO_FIGURE,
    success: successCell(metrics) ?? NO_FIGURE,
    linearizable: linearizableCell(metrics, 'linearizable'),
  };
}

type Estimates = Partial<Record<'readLatency' | 'writeLatency' | 'stale' | 'success', Figure | undefined>>;

/**
 * Estimates a level's figures from sampled requests. Returns none while a node is unreachable, because the samples may
 * predate the fault and do not account for the policy.
 */
function estimatesOf({ live, traffic }: TableSource, level: Level): Estimates {
  if (traffic.sides.length > 1 || live.links.some(({ state }) => state !== 'alive')) return {};
  const { reads, writes } = live.counterfactual.levels[LEVELS.indexOf(level)]!;
  const latency = (sampled: typeof reads | typeof writes, remark: string): Figure | undefined => {
    const figure = ifEnoughSamples(sampled.answered, latencyCell(sampled.latency));
    return markAsEstimate(figure && { ...figure, remark });
  };
  const [answered, asked] = [reads.answered + writes.answered, reads.asked + writes.asked];
  const stale = traffic.estimatedStaleness(level);
  return {
    readLatency: latency(reads, 'at the node'),
    writeLatency: latency(writes, 'plain writes, at the node'),
    stale: markAsEstimate(ifEnoughSamples(stale?.sampled ?? 0, sampledStaleCell(stale))),
    success: markAsEstimate(ifEnoughSamples(asked, shareCell(answered, asked, `${answered} of ${asked} sampled`))),
  };
}

function hasCalls(sides: readonly SideFigures[]): boolean {
  return sides.some(({ levels, transactions }) =>
    [...levels, ...transactions].some(({ success }) => success.value !== undefined && success.isEstimate !== true),
  );
}

function silentNodesSuffix({ live }: TableSource): string {
  const silent = live.nodes.filter(({ state }) => state === 'silent').map(({ node, address }) => node ?? address);
  return silent.length === 0 ? '' : `; no data from ${silent.join(', ')}`;
}
