/** Counts requests by operation, level and outcome: totals for metrics, and per-second counts for live statistics. */
import type { ErrorCode } from '../errors.js';
import { LEVELS, perLevel, type Level } from '../level.js';
import type { Guarantee, OperationKind, ReceiptShape } from '../receipt.js';
import type { Reply } from '../request.js';
import { LatencyCounts } from './latency-counts.js';
import type { LevelSample, Traffic } from './live-sample.js';
import { LATENCY_BOUNDS_SECONDS, type RequestStats } from './node-stats.js';
import { sumCounts } from './sum-counts.js';

class Cell {
  #count = 0;
  #degraded = 0;
  #secondsSum = 0;
  readonly #buckets = new Array<number>(LATENCY_BOUNDS_SECONDS.length + 1).fill(0);
  /** Client requests in the current second. */
  readonly now = { latency: new LatencyCounts(), degraded: 0, guarantees: noGuarantees() };

  constructor(
    readonly operation: OperationKind,
    readonly level: Level,
    readonly outcome: 'ok' | ErrorCode,
  ) {}

  add(receipt: ReceiptShape | undefined, seconds: number, isFromClient: boolean): void {
    const isDegraded = receipt?.degraded === true;
    this.#count += 1;
    this.#secondsSum += seconds;
    if (isDegraded) this.#degraded += 1;
    let bucket = 0;
    while (bucket < LATENCY_BOUNDS_SECONDS.length && seconds > LATENCY_BOUNDS_SECONDS[bucket]!) bucket += 1;
    this.#buckets[bucket]! += 1;
    if (!isFromClient) return;
    this.now.latency.record(seconds * 1_000);
    if (isDegraded) this.now.degraded += 1;
    if (receipt !== undefined) this.now.guarantees[receipt.guarantee] += 1;
  }

  stats(): RequestStats {
    const { operation, level, outcome } = this;
    const [count, degraded, secondsSum] = [this.#count, this.#degraded, this.#secondsSum];
    return { operation, level, outcome, count, degraded, secondsSum, buckets: [...this.#buckets] };
  }
}

export class RequestCounters {
  /** Client requests since startup. */
  calls = 0;
  /** Further counts of the current second, as defined in {@link LevelSample}. */
  events = noEvents();
  readonly #cells = new Map<string, Cell>();
  #last: Cell | undefined;
  /** Reads checked for staleness in the current second, by level. */
  #checked = noneChecked();

  /** @param isFromClient - false for the node's own requests, which live samples leave out */
  add(operation: OperationKind, level: Level, reply: Reply, seconds: number, isFromClient: boolean): void {
    if (isFromClient) this.calls += 1;
    const cell = this.#cell(operation, level, reply.kind === 'error' ? reply.error.code : 'ok');
    cell.add('receipt' in reply ? reply.receipt : undefined, seconds, isFromClient);
  }

  checked(level: Level, isStale: boolean): void {
    this.#checked[level].checked += 1;
    if (isStale) this.#checked[level].stale += 1;
  }

  /** Counts a sampled read that may have been stale, because a replica did not reply. */
  unverified(level: Level): void {
    this.#checked[level].unverified += 1;
  }

  stats(): RequestStats[] {
    return Array.from(this.#cells.values(), (cell) => cell.stats());
  }

  /** Returns the client traffic of the current interval, which lasted `seconds`. */
  second(seconds: number): LevelSample[] {
    return LEVELS.map((level) => {
      const cells = [...this.#cells.values()].filter((cell) => cell.level === level);
      const reads = cells.filter(({ operation }) => operation === 'get');
      const writes = cells.filter(({ operation }) => operation !== 'get');
      return {
        level,
        reads: { ...traffic(reads, seconds), ...this.#checked[level] },
        writes: traffic(writes, seconds),
        ...this.events[level],
      };
    });
  }

  /** Resets the per-second counters. */
  next(): void {
    this.#checked = noneChecked();
    this.events = noEvents();
    for (const { now } of this.#cells.values()) {
      now.latency.clear();
      now.degraded = 0;
      now.guarantees = noGuarantees();
    }
  }

  #cell(operation: OperationKind, level: Level, outcome: 'ok' | ErrorCode): Cell {
    const last = this.#last;
    if (outcome === 'ok' && last?.operation === operation && last.level === level) return last;
    const name = `${operation} ${level} ${outcome}`;
    let cell = this.#cells.get(name);
    if (cell === undefined) this.#cells.set(name, (cell = new Cell(operation, level, outcome)));
    if (outcome === 'ok') this.#last = cell;
    return cell;
  }
}

/** Sums per-second request counters into one traffic summary. CONDITION_FAILED counts as a success. */
function traffic(cells: readonly Cell[], seconds: number): Traffic {
  const latency = new LatencyCounts();
  const errors: Record<string, number> = {};
  let degraded = 0;
  for (const { outcome, now } of cells)
    if (outcome === 'ok' || outcome === 'CONDITION_FAILED') {
      latency.add(now.latency);
      degraded += now.degraded;
    } else if (now.latency.count > 0) errors[outcome] = (errors[outcome] ?? 0) + now.latency.count;
  const { count } = latency;
  const guarantees = sumCounts(cells.filter(({ outcome }) => outcome === 'ok').map(({ now }) => now.guarantees));
  return {
    count,
    perSecond: seconds > 0 ? count / seconds : 0,
    latency: latency.latency(),
    errors,
    degraded,
    guarantees,
  };
}

function noneChecked(): Record<Level, { checked: number; stale: number; unverified: number }> {
  return perLevel(() => ({ checked: 0, stale: 0, unverified: 0 }));
}

function noEvents(): Record<Level, { retries: number; scanPages: number; coordinatedReads: number }> {
  return perLevel(() => ({ retries: 0, scanPages: 0, coordinatedReads: 0 }));
}

function noGuarantees(): Record<Guarantee, number> {
  return { linearizable: 0, quorum: 0, eventual: 0 };
}
