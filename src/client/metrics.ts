/** The result types of `client.metrics()`. */
import type { ErrorCode } from '../core/errors.js';
import type { Level } from '../core/level.js';
import type { BreakerState } from './resilience/circuit-breaker.js';

/** Latencies of the calls that succeeded, from the call to its result, in milliseconds. */
export interface LatencySummary {
  readonly count: number;
  readonly sum: number;
  /** The median. All quantiles overestimate by at most 1/16, and are 0 if there are no samples. */
  readonly p50: number;
  readonly p90: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
  /** The non-empty histogram buckets, each with its exclusive upper bound. Counts are not cumulative. */
  readonly buckets: readonly { readonly belowMs: number; readonly count: number }[];
}

/** The metrics of one operation and level since the client was created. */
export interface CallMetrics {
  readonly operation: 'get' | 'write' | 'list';
  /** The consistency level, or null for key listings. */
  readonly level: Level | null;
  readonly succeeded: number;
  /** The number of failed calls for each error code that occurred. */
  readonly failed: Readonly<Partial<Record<ErrorCode, number>>>;
  readonly latencyMs: LatencySummary;
}

export interface NodeMetrics {
  readonly node: string;
  readonly connected: boolean;
  /** True if the connection is open but the node has not responded for a second. Calls then prefer other nodes. */
  readonly silent: boolean;
  /** The number of attempts awaiting a reply from this node. */
  readonly inFlight: number;
  readonly breaker: BreakerState['kind'];
}

/** A JSON-serializable snapshot of a client's counters, which start at 0 when the client is created. */
export interface ClientMetrics {
  /** One entry for each operation and level that has been used. */
  readonly calls: readonly CallMetrics[];
  /** The number of requests to nodes, including retries and hedges. */
  readonly attempts: number;
  /** The number of retries. One call can contribute several. */
  readonly retries: number;
  /** The number of hedged requests. `hedgesWon` counts those that replied first. */
  readonly hedges: number;
  readonly hedgesWon: number;
  /** Calls that had to wait for the client's own throttle. */
  readonly throttled: number;
  /** The number of calls currently in flight. `waiting` counts the queued calls. */
  readonly inFlight: number;
  readonly waiting: number;
  readonly nodes: readonly NodeMetrics[];
}
