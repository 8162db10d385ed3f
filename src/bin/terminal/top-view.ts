/** Renders the `fulcrum top` screen as lines of text. */
import type { Figure, LevelTable } from '../../console/level-table-types.js';
import { ifEnoughSamples, SAMPLES_MIN } from '../../console/sample-size.js';
import { milliseconds as latencyText } from '../../console/page/format.js';
import { livePolicyAgreement, type ClusterLive } from '../../core/live/cluster-stats.js';
import type {
  CounterfactualReads,
  CounterfactualWrites,
  LevelSample,
  ReadTraffic,
  Traffic,
} from '../../core/live/live-sample.js';
import { incompleteReads } from '../../core/live/unverified-reads.js';
import { disagreementLines } from '../../core/live/policy-agreement.js';
import { slowNodeLines } from '../../core/live/slow-node-report.js';
import { bytesText } from '../../edge/format-bytes.js';
import { textTable } from './text-table.js';
import type { TextStyler, Style } from './output.js';

export interface TopSnapshot extends ClusterLive {
  readonly figures: LevelTable;
}

const WAITING_LINES = [
  'Waiting for traffic. The latency and stale reads of ONE, QUORUM and ALL will appear here.',
  'Run your application, or open the page of "npx fulcrum console" and turn on its demo load.',
];

export function topView(live: TopSnapshot, style: Style, showsDetails: boolean): string[] {
  return [
    title(live, style),
    ...[...disagreementLines(livePolicyAgreement(live)), ...slowNodeLines(live.slowNode)].map((line) =>
      style.warning(line),
    ),
    '',
    renderNodes(live, style),
    '',
    ...section('Links', "each node's view of its peers", style),
    renderLinks(live, style),
    ...renderHints(live, style),
    '',
    ...section('Consistency levels', live.figures.scope, style),
    ...(isIdle(live) ? WAITING_LINES : levelTable(live.figures, style)),
    ...(showsDetails && live.policy !== undefined ? renderDetails(live, style) : []),
  ];
}

/** Whether the cluster answers and is not partitioned, but the table has neither a measurement nor an estimate. */
function isIdle({ policy, figures: { sides } }: TopSnapshot): boolean {
  const rows = sides.flatMap(({ levels, transactions }) => [...levels, ...transactions]);
  return policy !== undefined && sides.length === 1 && rows.every(({ success }) => success.value === undefined);
}

function levelTable({ headline, sides }: LevelTable, style: Style): string[] {
  const head = ['level', 'read latency', 'write latency', 'stale reads', 'success rate', 'linearizable'];
  const tables = sides.flatMap(({ name, levels, transactions }) => {
    const rows = [...levels, ...transactions].flatMap((row) => {
      const { rate, readLatency, writeLatency, stale, success, linearizable } = row;
      const text = 'level' in row ? row.level : row.name;
      const cells: Figure[] = [{ text, remark: rate }, readLatency, writeLatency, stale, success, linearizable];
      return [cells.map((cell) => cell.text), cells.map(({ remark }) => style.dim(remark))];
    });
    return [...(sides.length > 1 ? [style.warning(`Side ${name}`)] : []), textTable(head, rows, style)];
  });
  return [headline, ...tables];
}

function renderDetails(live: ClusterLive, style: Style): string[] {
  return [
    '',
    ...section('Requests', `in the last second, including retries${silentNodesNote(live)}`, style),
    renderTraffic(live, style),
    '',
    ...renderLevelComparison(live, style),
  ];
}

function title(live: ClusterLive, { bold, dim, warning }: Style): string {
  const { cluster, policy, atMs, conflicts } = live;
  if (policy === undefined) return `${bold('fulcrum top')}  ${warning('no node answers')}`;
  const settling = policy.settled ? 'settled' : warning(`settling, ${percent(policy.settlingProgress)} done here`);
  const now = conflicts.recordedNow > 0 ? warning(` (+${conflicts.recordedNow})`) : '';
  const time = new Date(atMs).toISOString().slice(11, 19);
  const state = livePolicyAgreement(live).policyDiffers
    ? warning('mixed policies')
    : `policy ${bold(policy.policy)} (epoch ${policy.epoch}, ${settling}), default level ${policy.defaultLevel}`;
  return `${bold(cluster)}  ${state}, conflicts ${conflicts.kept}${now}${silentNodesNote(live)}  ${dim(`${time} UTC`)}`;
}

/** Qualifies a total that leaves out the silent nodes. */
function silentNodesNote({ nodes }: ClusterLive): string {
  const silent = nodes.filter(({ state }) => state === 'silent').map(({ node, address }) => node ?? address);
  return silent.length === 0 ? '' : `, unknown on ${silent.join(', ')}`;
}

function section(name: string, what: string, { bold, dim }: Style): string[] {
  return [`${bold(name)}  ${dim(what)}`];
}

function renderNodes(live: ClusterLive, style: Style): string {
  const rows = live.nodes.map(({ node, address, state, ready, uptimeSeconds, inFlightRequests, repair }) => {
    const facts = [
      duration(uptimeSeconds),
      formatCount(inFlightRequests),
      String(live.hints.filter((hint) => hint.node === node).reduce((sum, { kept }) => sum + kept, 0)),
      repair === undefined
        ? '-'
        : repair.comparing === undefined
          ? 'idle'
          : `${repair.comparing} ${percent(repair.progress)}`,
      formatCount(repair?.mended),
    ];
    const slow = node === live.slowNode?.node ? style.warning(', slow') : '';
    return state === 'silent'
      ? [node ?? 'unknown', address, style.bad('silent'), ...facts.map(() => style.dim('unknown'))]
      : [node!, address, (ready ? style.good('ready') : style.warning('not ready')) + slow, ...facts];
  });
  return textTable(['node', 'gRPC', 'state', 'up', 'in flight', 'hints kept', 'repair with', 'repaired'], rows, style);
}

function renderLinks({ links: all, nodes: known }: ClusterLive, style: Style): string {
  const ids = known.map(({ node }) => node).filter((id) => id !== undefined);
  const rows = ids.map((from) => [
    from,
    ...ids.map((to) => {
      const link = all.find(({ node, peer }) => node === from && peer === to);
      if (from === to) return '';
      if (known.some(({ node, state }) => node === from && state === 'silent')) return style.dim('unknown');
      if (link === undefined) return style.bad('no link');
      const paint: Record<typeof link.state, TextStyler> = {
        alive: style.good,
        suspected: style.warning,
        dead: style.bad,
      };
      const detail = link.state === 'alive' ? milliseconds(link.roundTripMs) : `phi ${link.phi?.toFixed(1) ?? '-'}`;
      return `${paint[link.state](link.state)} ${style.dim(detail)}`;
    }),
  ]);
  return textTable(['from', ...ids.map((id) => `to ${id}`)], rows, style);
}

function renderHints(live: ClusterLive, style: Style): string[] {
  if (live.hints.length === 0) return [];
  const kept = live.hints.map(
    ({ node, target, kept: number, keptBytes }) => `${node} for ${target}: ${number} (${bytesText(keptBytes)})`,
  );
  return [`  ${style.warning('hints')}  ${kept.join(', ')}`];
}

function renderTraffic({ levels, transactions = [] }: ClusterLive, style: Style): string {
  const row = (level: string, operation: string, one: Traffic, stale: string): string[] => [
    level,
    operation,
    Math.round(one.perSecond).toString(),
    milliseconds(one.latency.p50Ms),
    milliseconds(one.latency.p99Ms),
    highlightNonZero(one.degraded, style.warning),
    stale,
    formatErrorCounts(one, style),
  ];
  const rows = levels.flatMap(({ level, reads, writes }: LevelSample) => [
    row(level, 'reads', reads, formatStaleReads(reads, style)),
    row('', 'writes', writes, ''),
  ]);
  for (const { name, calls } of transactions)
    if (calls.count > 0 || Object.keys(calls.errors).length > 0) rows.push(row('', name, calls, ''));
  return textTable(['level', '', 'per s', 'p50', 'p99', 'degraded', 'stale of checked', 'errors'], rows, style);
}

function formatStaleReads({ checked, stale, unverified = 0 }: ReadTraffic, style: Style): string {
  if (unverified > 0) return style.warning('unknown');
  return checked === 0 ? '-' : `${highlightNonZero(stale, style.warning)} of ${checked}`;
}

function formatErrorCounts({ errors: byCode }: Traffic, style: Style): string {
  const codes = Object.entries(byCode).map(([code, number]) => `${code} ${number}`);
  return codes.length === 0 ? '0' : style.bad(codes.join(', '));
}

function renderLevelComparison({ counterfactual: all, staleness }: ClusterLive, style: Style): string[] {
  if (all.share === 0) return section('Comparison of consistency levels', 'not sampled in this cluster', style);
  const what = `${percent(all.share)} of the requests of the last ${all.windowSeconds} s: ${all.reads} reads, ${all.writes} writes`;
  const incomplete = incompleteReads(all);
  const rows = all.levels.map(({ level, reads, writes }, index) => {
    const { reads: predictions, predicted, calibrationError } = staleness[index]!;
    return [
      level,
      ...formatReadStats(reads, style),
      formatLatency(writes),
      formatFailureRate(writes.asked, writes.answered, style),
      incomplete > 0 && all.reads >= SAMPLES_MIN ? 'unknown' : percent(ifEnoughSamples(predictions, predicted)),
      percent(ifEnoughSamples(predictions, calibrationError)),
    ];
  });
  const replicas = all.replicas.map(({ node, reads }) => [
    `ONE at ${node}`,
    ...formatReadStats(reads, style),
    '',
    '',
    '',
    '',
  ]);
  const head = ['', 'read p50 / p99', 'fails', 'stale', 'versions', 'ms behind'];
  return [
    ...section('Comparison of consistency levels', what, style),
    textTable([...head, 'write p50 / p99', 'fails', 'predicted stale', 'off by'], [...rows, ...replicas], style),
    ...(incomplete > 0
      ? [style.dim(`  unknown: a replica did not reply to ${incomplete} of ${all.reads} sampled reads`)]
      : []),
  ];
}

function formatReadStats(reads: CounterfactualReads, style: Style): string[] {
  const { asked, answered, stale, staleShare, versionsBehind, msBehind } = reads;
  if (answered < SAMPLES_MIN) return ['-', formatFailureRate(asked, answered, style), '-', '-', '-'];
  const staleText = staleShare === undefined ? 'unknown' : `${stale} of ${answered}`;
  return [
    formatLatency(reads),
    formatFailureRate(asked, answered, style),
    stale > 0 ? style.warning(staleText) : staleText,
    versionsBehind.mean === undefined ? '-' : versionsBehind.mean.toFixed(1),
    msBehind.mean === undefined ? '-' : `${Math.round(msBehind.mean)} (max ${Math.round(msBehind.max ?? 0)})`,
  ];
}

function formatFailureRate(asked: number, answered: number, style: Style): string {
  if (asked < SAMPLES_MIN) return '-';
  const share = percent(1 - answered / asked);
  return answered < asked ? style.bad(share) : share;
}

function formatLatency({ answered, latency: { p50Ms, p99Ms } }: CounterfactualWrites): string {
  return answered < SAMPLES_MIN ? '-' : `${milliseconds(p50Ms)} / ${milliseconds(p99Ms)}`;
}

function highlightNonZero(number: number, paint: TextStyler): string {
  return number === 0 ? '0' : paint(String(number));
}

function milliseconds(ms: number | undefined): string {
  return ms === undefined ? '-' : latencyText(ms);
}

function percent(share: number | undefined): string {
  if (share === undefined) return '-';
  return `${(share * 100).toFixed(share > 0 && share < 0.1 ? 2 : share === 0 || share === 1 ? 0 : 1)} %`;
}

function formatCount(number: number | undefined): string {
  return number === undefined ? '-' : String(number);
}

function duration(seconds: number | undefined): string {
  if (seconds === undefined) return '-';
  if (seconds < 120) return `${Math.round(seconds)} s`;
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`;
}
