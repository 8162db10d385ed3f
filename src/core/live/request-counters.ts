/** Counts requests by operation, level and outcome: totals for metrics, and per-second counts for live statistics. */
import type { ErrorCode } from '../errors.js';
import { LEVELS, perLevel, type Level } from '../level.js';
import type { OperationKind, ReceiptShape } from '../receipt.js';
import type { Reply } from '../requests/request.js';
import { TRANSACTION_CALLS, type LevelSample, type TransactionCall, type TransactionSample } from './live-sample.js';
import { LATENCY_BOUNDS_SECONDS, type RequestStats } from './node-stats.js';
import { TrafficCounter } from './traffic-counter.js';

class OutcomeCounter {
  #count = 0;
  #degraded = 0;
  #secondsSum = 0;
  readonly #buckets = new Array<number>(LATENCY_BOUNDS_SECONDS.length + 1).fill(0);

  constructor(
    readonly operation: OperationKind,
    readonly level: Level,
    readonly outcome: 'ok' | ErrorCode,
  ) {}

  add(receipt: ReceiptShape | undefined, seconds: number): void {
    this.#count += 1;
    this.#secondsSum += seconds;
    if (receipt?.degraded === true) this.#degraded += 1;
    let bucket = 0;
    while (bucket < LATENCY_BOUNDS_SECONDS.length && seconds > LATENCY_BOUNDS_SECONDS[bucket]!) bucket += 1;
    this.#buckets[bucket]! += 1;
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
  events = emptyEventCounts();
  transactionRetries = { commits: 0, snapshots: 0 };
  readonly #outcomeCounters = new Map<string, OutcomeCounter>();
  #lastSuccessCounter: OutcomeCounter | undefined;
  /** Reads checked for staleness in the current second, by level. */
  #stalenessCounts = emptyStalenessCounts();
  readonly #levels = perLevel(() => ({ reads: new TrafficCounter(), writes: new TrafficCounter() }));
  readonly #transactions = { commits: new TrafficCounter(), snapshots: new TrafficCounter() };

  /**
   * @param isFromClient - false for the node's own requests, which live samples leave out
   * @param call - set for a transaction, which live samples count by this name instead of by level
   */
  add(
    operation: OperationKind,
    level: Level,
    reply: Reply,
    seconds: number,
    isFromClient: boolean,
    call?: TransactionCall,
  ): void {
    const cell = this.#counterFor(operation, level, reply.kind === 'error' ? reply.error.code : 'ok');
    cell.add('receipt' in reply ? reply.receipt : undefined, seconds);
    if (!isFromClient) return;
    this.calls += 1;
    if (call !== undefined) this.#transactions[call].add(reply, seconds);
    else (operation === 'get' ? this.#levels[level].reads : this.#levels[level].writes).add(reply, seconds);
  }

  checked(level: Level, isStale: boolean): void {
    this.#stalenessCounts[level].checked += 1;
    if (isStale) this.#stalenessCounts[level].stale += 1;
  }

  /** Counts a sampled read that may have been stale, because a replica did not reply. */
  unverified(level: Level): void {
    this.#stalenessCounts[level].unverified += 1;
  }

  stats(): RequestStats[] {
    return Array.from(this.#outcomeCounters.values(), (cell) => cell.stats());
  }

  /** Returns the client traffic of the current interval, which lasted `seconds`. */
  second(seconds: number): LevelSample[] {
    return LEVELS.map((level) => ({
      level,
      reads: { ...this.#levels[level].reads.traffic(seconds), ...this.#stalenessCounts[level] },
      writes: this.#levels[level].writes.traffic(seconds),
      ...this.events[level],
    }));
  }

  /** Returns the commits and snapshots of the current interval. */
  transactions(seconds: number): TransactionSample[] {
    return TRANSACTION_CALLS.map((name) => ({
      name,
      calls: this.#transactions[name].traffic(seconds),
      retries: this.transactionRetries[name],
    }));
  }

  /** Resets the per-second counters. */
  next(): void {
    this.#stalenessCounts = emptyStalenessCounts();
    this.events = emptyEventCounts();
    this.transactionRetries = { commits: 0, snapshots: 0 };
    for (const counters of [...Object.values(this.#levels), this.#transactions])
      for (const counter of Object.values(counters)) counter.clear();
  }

  #counterFor(operation: OperationKind, level: Level, outcome: 'ok' | ErrorCode): OutcomeCounter {
    const last = this.#lastSuccessCounter;
    if (outcome === 'ok' && last?.operation === operation && last.level === level) return last;
    const name = `${operation} ${level} ${outcome}`;
    let cell = this.#outcomeCounters.get(name);
    if (cell === undefined) this.#outcomeCounters.set(name, (cell = new OutcomeCounter(operation, level, outcome)));
    if (outcome === 'ok') this.#lastSuccessCounter = cell;
    return cell;
  }
}

function emptyStalenessCounts(): Record<Level, { checked: number; stale: number; unverified: number }> {
  return perLevel(() => ({ checked: 0, stale: 0, unverified: 0 }));
}

function emptyEventCounts(): Record<Level, { retries: number; scanPages: number; coordinatedReads: number }> {
  return perLevel(() => ({ retries: 0, scanPages: 0, coordinatedReads: 0 }));
}
