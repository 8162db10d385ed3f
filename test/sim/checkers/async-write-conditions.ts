/** Measures the conditions of a run that limit what a write at ONE guarantees under PC/EC. */
import type { AsyncWriteLimits } from '../../../chaos/checkers/async-writes.js';
import type { HistoryEvent } from '../../../chaos/history.js';
import { metadataCodec } from '../../../src/adapters/disk/metadata-codec.js';
import { CLOCK_BOUND_MS } from '../../../src/core/defaults.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { SimNode } from '../cluster/sim-node.js';
import { staysUnderPcEc } from '../plan/mixed-levels.js';
import type { Fault, Plan } from '../plan/plan.js';

/** Covers rounding, and the movement of the clocks between two readings. */
const MARGIN_MS = 1;

export class AsyncWriteConditions {
  /** The differences between the nodes' clocks and the simulator's. */
  readonly #offsetsMs = new Set<number>();

  constructor(
    private readonly plan: Plan,
    private readonly cluster: SimCluster,
  ) {}

  /** Call whenever a call begins or a clock is set. */
  readClocks(): void {
    // A reading can make a node recompute its time, so runs that do not need one are left undisturbed.
    if (!staysUnderPcEc(this.plan) || this.plan.workload.levels.ONE === 0) return;
    for (const node of this.cluster.nodes) this.#offsetsMs.add(node.now() / 1_000 - this.cluster.scheduler.nowMs);
  }

  /** Takes the clients' clocks from the operation IDs in `history`, which start with their time. */
  limits(history: readonly HistoryEvent[]): AsyncWriteLimits {
    const ofClients = history.flatMap(({ op, time }) => (op === undefined ? [] : parseInt(op, 10) / 1_000 - time));
    const offsetsMs = [...this.#offsetsMs, ...ofClients];
    const skewMs = Math.max(...offsetsMs) - Math.min(...offsetsMs) + MARGIN_MS;
    return {
      // An operation that is dated more than D ahead supersedes nothing.
      clockSkewMs: skewMs > CLOCK_BOUND_MS ? Infinity : skewMs,
      failedNodes: this.plan.faults.flatMap(nodesFailedBy),
      windowSize: this.plan.windowSize,
    };
  }
}

/** The times of the writes that the node keeps as hints to itself. No record or ballot may show them yet. */
export function unfinishedWriteTimes({ name, disk }: SimNode): number[] {
  const hints = disk.metadata('hint', Infinity).map(({ bytes }) => metadataCodec.unpackHint(bytes));
  return hints.filter(({ target }) => target === name).map(({ ballot }) => ballot.time);
}

function nodesFailedBy(fault: Fault): readonly string[] {
  if (fault.kind === 'crash') return fault.nodes;
  return fault.kind === 'lose disk' || fault.kind === 'damage' || fault.kind === 'member' ? [fault.node] : [];
}
