/** The figures that the console must show for all traffic, computed from the ledger. */
import type { Figure, RowFigures } from '../../../src/console/level-table-types.js';
import { plural } from '../../../src/console/page/format.js';
import { LEVELS, perLevel, type Level } from '../../../src/core/level.js';
import type { Attempt, Call, Exchange, Row } from './ledger.js';
import type { ObservedCluster } from './observed-cluster.js';
import {
  bucketBoundMs,
  countBy,
  EMPTY,
  latencyCell,
  linearizableCell,
  percentilesOf,
  rateText,
  receiptCounts,
  roundTo,
  shareCell,
  shareOf,
  staleCell,
  successCell,
  type WeightedRead,
} from './true-cells.js';
import { trueReads, trueWrites, type Freshness, type TrueRead, type TrueWrite } from './true-samples.js';

const SECONDS = { chart: 2, table: 10, staleness: 30 };
/** The nodes discard their samples in steps of this many seconds. */
const SLICE_SECONDS = 5;
const SAMPLES_MIN = 10;

interface Second {
  readonly number: number;
  readonly calls: readonly Call[];
  readonly attempts: readonly Attempt[];
  readonly reads: readonly TrueRead[];
  readonly writes: readonly TrueWrite[];
}

export class TrueTraffic {
  readonly #seconds: Second[] = [];
  /** The number of seconds since the figures restarted. */
  #age = 0;

  constructor(private readonly cluster: ObservedCluster) {}

  /** Adds the second that has just ended. */
  closeSecond(): void {
    const { ledger, ring } = this.cluster;
    const number = this.cluster.second - 1;
    const isInSecond = ({ endMs }: Exchange): boolean => Math.floor(endMs / 1_000) === number;
    const [calls, attempts] = [ledger.calls.filter(isInSecond), ledger.attempts.filter(isInSecond)];
    this.#seconds.push({
      number,
      calls,
      attempts,
      reads: trueReads(ledger, ring, attempts),
      writes: trueWrites(ledger, ring, attempts),
    });
    this.#age += 1;
  }

  /** Restarts the figures with the last second, as a change of the sides does. */
  restart(): void {
    this.#age = 1;
  }

  scope(): string {
    const [table, staleness] = [this.#last(SECONDS.table), this.#last(SECONDS.staleness).length];
    if (table.every(({ calls }) => calls.length === 0)) return 'no traffic';
    return `at the nodes, last ${table.length} s${staleness > table.length ? ` (stale reads: ${staleness} s)` : ''}`;
  }

  table() {
    return this.cluster.sides.map((nodes) => ({
      nodes,
      levels: LEVELS.map((level) => ({ level, ...this.#levelRow(level, nodes) })),
      transactions: (['commits', 'snapshots'] as const)
        .map((name) => ({ name, ...this.#row(name, nodes, {}) }))
        .filter(({ success }) => success !== EMPTY),
    }));
  }

  /** The counts behind the table's details and explanations. */
  totals() {
    return perLevel((level) => this.#metrics([level], this.cluster.nodes, SECONDS.table));
  }

  /** The newest point of the charts, which draw transactions with QUORUM. */
  chartPoint() {
    const levelsOf = (nodes: readonly string[]) =>
      perLevel((level) => {
        const rows: Row[] = level === 'QUORUM' ? [level, 'commits', 'snapshots'] : [level];
        const { readLatency: _reads, writeLatency: _writes, ...drawn } = this.#metrics(rows, nodes, SECONDS.chart);
        return drawn;
      });
    const [largest, ...others] = this.cluster.sides;
    return {
      levels: levelsOf(this.cluster.nodes),
      partition: others.length === 0 ? undefined : { largest: levelsOf(largest!), others: levelsOf(others.flat()) },
    };
  }

  /** The results that the sampled reads would have had at each level. */
  wouldHave() {
    const sampled = this.#inSamplingWindow().flatMap(({ reads }) => reads.filter(({ isSampled }) => isSampled));
    const isKnown = this.cluster.sides.length === 1 && sampled.every(({ at }) => at.ALL !== undefined);
    return perLevel((level) => {
      const answers = sampled.flatMap(({ at }) => at[level] ?? []);
      const isEnough = answers.length >= SAMPLES_MIN;
      const { p50Ms, p99Ms } = percentilesOf(isEnough ? answers.map(({ latencyMs }) => bucketBoundMs(latencyMs)) : []);
      const stale = answers.filter(({ freshness }) => freshness === 'stale').length;
      return {
        asked: sampled.length,
        p50: p50Ms,
        p99: p99Ms,
        staleShare: isEnough && isKnown ? stale / answers.length : undefined,
        answeredShare: sampled.length >= SAMPLES_MIN ? answers.length / sampled.length : undefined,
      };
    });
  }

  #metrics(rows: readonly Row[], nodes: readonly string[], length: number) {
    const seconds = this.#last(length);
    const inRows = seconds.flatMap(({ calls }) => calls).filter(({ row }) => rows.includes(row));
    const served = inRows.filter(({ node }) => nodes.includes(node));
    const calls = served.filter(({ kind }) => kind !== 'scan');
    const answered = calls.filter(({ error }) => error === undefined).length;
    const leftSide = inRows.filter(
      ({ node, failedOverFrom = node }) => nodes.includes(failedOverFrom) && !nodes.includes(node),
    );
    const attempts = seconds
      .flatMap((second) => second.attempts)
      .filter(({ row, node, kind }) => rows.includes(row) && nodes.includes(node) && kind !== 'scan');
    const latencyOf = (...kinds: Exchange['kind'][]) =>
      percentilesOf(
        attempts
          .filter(({ kind, error }) => kinds.includes(kind) && error === undefined)
          .map(({ startMs, endMs }) => bucketBoundMs(endMs - startMs)),
      );
    const sampled = this.#measuredReads(rows[0]!, nodes, length);
    const { fresh = 0, stale = 0, unverified = 0 } = countBy(sampled.map(({ freshness }) => freshness));
    const { p50Ms: p50, p99Ms: p99 } = latencyOf('read', 'write');
    return {
      ...receiptCounts(attempts),
      perSecond: roundTo(1, (calls.length + leftSide.length) / seconds.length),
      scansPerSecond: roundTo(1, (served.length - calls.length) / seconds.length),
      answered,
      failed: calls.length - answered + leftSide.length,
      errors: countBy(attempts.map(({ error }) => error)),
      p50,
      p99,
      readLatency: latencyOf('read'),
      writeLatency: latencyOf('write'),
      reads: fresh + stale,
      stale,
      unverified,
      staleShare: sampled.length === 0 ? undefined : shareOf(sampled, 'stale'),
    };
  }

  #row(
    row: Row,
    nodes: readonly string[],
    fallback: Partial<Record<keyof RowFigures, Figure | undefined>>,
  ): RowFigures {
    const metrics = this.#metrics([row], nodes, SECONDS.table);
    return {
      rate: rateText(metrics.perSecond, metrics.scansPerSecond),
      readLatency: latencyCell(metrics.readLatency) ?? fallback.readLatency ?? EMPTY,
      writeLatency: latencyCell(metrics.writeLatency) ?? fallback.writeLatency ?? EMPTY,
      stale: fallback.stale ?? EMPTY,
      success: successCell(metrics) ?? fallback.success ?? EMPTY,
      linearizable: linearizableCell(metrics),
    };
  }

  #levelRow(level: Level, nodes: readonly string[]): RowFigures {
    const estimates = this.cluster.sides.length === 1 ? this.#estimates(level) : {};
    const row = this.#row(level, nodes, estimates);
    const sampled = this.#measuredReads(level, nodes, SECONDS.staleness);
    if (sampled.length >= SAMPLES_MIN) return { ...row, stale: staleCell(sampled) };
    if (row.stale !== EMPTY || row.readLatency === EMPTY || row.readLatency.isEstimate === true) return row;
    const remark = sampled.length === 0 ? 'no read sampled' : `only ${plural(sampled.length, 'read')} sampled`;
    return { ...row, stale: { text: 'unknown', remark } };
  }

  #estimates(level: Level) {
    const seconds = this.#inSamplingWindow();
    const reads = seconds.flatMap((second) => second.reads).filter(({ isSampled }) => isSampled);
    const writes = seconds.flatMap((second) => second.writes);
    const readsMs = reads.flatMap(({ at }) => at[level]?.latencyMs ?? []);
    const writesMs = writes.flatMap(({ at }) => at[level] ?? []);
    const latency = (all: readonly number[], remark: string): Figure | undefined =>
      estimate(all.length, () => latencyCell(percentilesOf(all.map(bucketBoundMs)), remark)!);
    const served = this.#last(SECONDS.staleness).flatMap((second) => second.reads);
    const weighted = weigh(reads, served, ({ at }) => at[level]?.freshness);
    const [answered, asked] = [readsMs.length + writesMs.length, reads.length + writes.length];
    return {
      readLatency: latency(readsMs, 'at the node'),
      writeLatency: latency(writesMs, 'plain writes, at the node'),
      stale: estimate(weighted.length, () => staleCell(weighted)),
      success: estimate(asked, () => shareCell(answered, asked, `${answered} of ${asked} sampled`)!),
    };
  }

  #measuredReads(row: Row, nodes: readonly string[], length: number): WeightedRead[] {
    const served = this.#last(length)
      .flatMap(({ reads }) => reads)
      .filter(({ attempt, coordinator }) => attempt.row === row && nodes.includes(coordinator));
    return weigh(
      served.filter(({ isSampled }) => isSampled),
      served,
      ({ actual }) => actual,
    );
  }

  #last(length: number): Second[] {
    return this.#seconds.slice(-Math.min(length, this.#age));
  }

  #inSamplingWindow(): Second[] {
    const first = (Math.floor(this.cluster.second / SLICE_SECONDS) + 1) * SLICE_SECONDS - SECONDS.staleness;
    return this.#seconds.filter(({ number }) => number >= first);
  }
}

/** Weights each node's sample by the reads that the node served. */
function weigh(
  sampled: readonly TrueRead[],
  served: readonly TrueRead[],
  resultOf: (read: TrueRead) => Freshness | undefined,
): WeightedRead[] {
  const answered = sampled.filter((read) => resultOf(read) !== undefined);
  const servedBy = countBy(served.map(({ coordinator }) => coordinator));
  const sampledBy = countBy(answered.map(({ coordinator }) => coordinator));
  return answered.map((read) => ({
    freshness: resultOf(read)!,
    weight: servedBy[read.coordinator]! / sampledBy[read.coordinator]!,
  }));
}

function estimate(samples: number, cellOf: () => Figure): Figure | undefined {
  if (samples < SAMPLES_MIN) return undefined;
  const cell = cellOf();
  return cell.value === undefined ? cell : { ...cell, text: `est. ${cell.text}`, isEstimate: true };
}
