/** Formats the comparison with other stores as Markdown: summary tables by workload, then every measurement. */
import { FULCRUM } from '../compare/checkout.js';
import { COMPARED_NAMES, COMPARED_WORKLOADS } from '../load/compared-workloads.js';
import { conditionLines, rowTable, targetLines } from '../compare/comparison-report.js';
import { findRow } from '../compare/comparison-targets.js';
import type { ComparedCase, ComparedRow } from '../compare/comparison.js';
import type { FixedRateRow } from '../compare/fixed-rate.js';
import type { PeerComparison, PeerRow } from '../measures/peers.js';
import { alignedTable, type Column } from '../text/aligned-table.js';
import { errorCounts, milliseconds, share, thousands } from '../text/number-format.js';

type Case = Omit<ComparedCase, 'side'>;

/** The store whose guarantees are closest to Fulcrum's. */
const REFERENCE = 'etcd';

export function peersLines(comparison: PeerComparison): string[] {
  const { rows, slowerRows, versions, clients, skipped } = comparison;
  const listed = (named: Readonly<Record<string, string>>): string =>
    Object.entries(named)
      .map((entry) => entry.join(' '))
      .join(', ');
  const about = [
    ...(Object.keys(versions).length === 0 ? [] : [`Servers: ${listed(versions)}; clients: ${listed(clients)}.`]),
    'Each store runs three server processes on loopback, and one client process with the same workloads.',
    'A result marked * is client-bound: the client nearly filled its core, or used more CPU than the servers.',
    ...skipped.map(({ side, reason }) => `SKIPPED: ${side}: ${reason}`),
  ];
  const cases = casesOf(rows);
  const isLatency = ({ call, concurrency }: Case): boolean => concurrency === 1 && call !== 'full-scan';
  const all = [...rows, ...slowerRows];
  const details = cases.flatMap(({ call, concurrency }) =>
    all.filter((row) => row.call === call && row.concurrency === concurrency),
  );
  return [
    ...conditionLines(comparison, about),
    ...section(
      'Operations per second',
      throughputTable(
        rows,
        cases.filter((one) => !isLatency(one)),
      ),
    ),
    ...section('Latency of a single caller, median / p99 in ms', latencyTable(rows, cases.filter(isLatency))),
    ...section('Latency at a fixed rate, in ms', fixedRateLines(comparison.openLoop)),
    ...section(
      'All measurements',
      details.length === 0
        ? []
        : rowTable(details, [
            ['client', (row) => row.client],
            ['guarantee', (row) => row.guarantee],
          ]),
    ),
    ...section('Targets', targetLines(comparison)),
  ];
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', `## ${title}`, '', ...lines];
}

function casesOf(rows: readonly PeerRow[]): Case[] {
  return COMPARED_NAMES.flatMap((call) => {
    const counts = new Set(rows.filter((row) => row.call === call).map(({ concurrency }) => concurrency));
    return [...counts].map((concurrency) => ({ call, concurrency }));
  });
}

function throughputTable(rows: readonly PeerRow[], cases: readonly Case[]): string[] {
  if (cases.length === 0) return [];
  const stores = storesOf(rows);
  const hasRatio = stores.includes(FULCRUM) && stores.includes(REFERENCE);
  const ratio = (one: Case): string => {
    const [own, other] = [FULCRUM, REFERENCE].map((side) => findRow(rows, { ...one, side })?.opsPerSecond ?? 0);
    return share(own === 0 || other === 0 ? null : own! / other!);
  };
  return alignedTable(
    columnsOf(['Callers', ...stores, ...(hasRatio ? [`${FULCRUM} / ${REFERENCE}`] : [])]),
    cases.map((one) => [
      COMPARED_WORKLOADS[one.call].title,
      String(one.concurrency),
      ...cellsOf(rows, one, ({ opsPerSecond }) => thousands(opsPerSecond)),
      ...(hasRatio ? [ratio(one)] : []),
    ]),
  );
}

function latencyTable(rows: readonly PeerRow[], cases: readonly Case[]): string[] {
  if (cases.length === 0) return [];
  return alignedTable(
    columnsOf(storesOf(rows)),
    cases.map((one) => [
      COMPARED_WORKLOADS[one.call].title,
      ...cellsOf(rows, one, ({ p50Ms, p99Ms }) => `${milliseconds(p50Ms)} / ${milliseconds(p99Ms)}`),
    ]),
  );
}

function fixedRateLines(rows: readonly FixedRateRow[]): string[] {
  if (rows.length === 0) return [];
  const figures = ['Calls/s', 'Seconds', 'p50', 'p99', 'p99.9', 'Failed'].map((title): Column => [title, true]);
  const steps = [...new Set(rows.map(({ step }) => step))];
  const cells = steps
    .flatMap((step) => rows.filter((row) => row.step === step))
    .map(({ step, side, rate, seconds, latencyMs: { p50, p99, p999 }, calls, failed, errors }) => [
      step,
      side,
      thousands(rate),
      String(seconds),
      ...[p50, p99, p999].map((ms) => (failed === calls ? '-' : milliseconds(ms))),
      `${thousands(failed)} of ${thousands(calls)}`,
      errorCounts(errors).join(', '),
    ]);
  return [
    'Each store runs alone: 70 % linearizable gets, 20 % overwrites and 10 % inserts. Latency counts from when a call was due.',
    '',
    ...alignedTable([['Step', false], ['Store', false], ...figures, ['Errors', false]], cells),
  ];
}

function cellsOf(rows: readonly PeerRow[], one: Case, figure: (row: ComparedRow) => string): string[] {
  return storesOf(rows).map((side) => {
    const row = findRow(rows, { ...one, side });
    if (row === undefined) return '-';
    const text = figure(row) + (row.clientBound ? '*' : '');
    return Object.keys(row.errors).length === 0 ? text : `${text} (errors)`;
  });
}

function storesOf(rows: readonly PeerRow[]): string[] {
  return [...new Set(rows.map(({ side }) => side))];
}

function columnsOf(figures: readonly string[]): Column[] {
  return [['Workload', false], ...figures.map((title): Column => [title, true])];
}
