/** Counts one kind of client request during one sampling interval. */
import { mayDiverge, type Guarantee, type ReceiptShape } from '../receipt.js';
import type { Reply } from '../requests/request.js';
import { LatencyCounts } from './latency-counts.js';
import type { Traffic } from './live-sample.js';
import { sumCounts } from './sum-counts.js';

export class TrafficCounter {
  readonly #latency = new LatencyCounts();
  #counts = noCounts();

  /** CONDITION_FAILED counts as a success. */
  add(reply: Reply, seconds: number): void {
    const counts = this.#counts;
    if (reply.kind === 'error' && reply.error.code !== 'CONDITION_FAILED') {
      counts.errors[reply.error.code] = (counts.errors[reply.error.code] ?? 0) + 1;
      return;
    }
    this.#latency.record(seconds * 1_000);
    const receipt = receiptOf(reply);
    if (receipt === undefined) return;
    counts.guarantees[receipt.guarantee] += 1;
    if (receipt.degraded) counts.degraded += 1;
    if (receipt.afterLatencyWrite) counts.afterLatencyWrites += 1;
    if (receipt.guarantee === 'linearizable' && mayDiverge(receipt)) counts.mayDiverge += 1;
  }

  /** Returns the traffic of the interval, which lasted `seconds`. */
  traffic(seconds: number): Traffic {
    const { count } = this.#latency;
    const { errors, guarantees } = this.#counts;
    return {
      ...this.#counts,
      count,
      perSecond: seconds > 0 ? count / seconds : 0,
      latency: this.#latency.latency(),
      errors: { ...errors },
      guarantees: sumCounts([guarantees]),
    };
  }

  clear(): void {
    this.#latency.clear();
    this.#counts = noCounts();
  }
}

/** Returns the reply's receipt, if any. CONDITION_FAILED errors have one too. */
function receiptOf(reply: Reply): ReceiptShape | undefined {
  return 'receipt' in reply ? reply.receipt : undefined;
}

interface Counts extends Record<'degraded' | 'mayDiverge' | 'afterLatencyWrites', number> {
  readonly errors: Record<string, number>;
  readonly guarantees: Record<Guarantee, number>;
}

function noCounts(): Counts {
  const guarantees = { linearizable: 0, quorum: 0, eventual: 0 };
  return { degraded: 0, mayDiverge: 0, afterLatencyWrites: 0, errors: {}, guarantees };
}
