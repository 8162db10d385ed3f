import { REMOVAL_WAIT_MS } from '../../core/defaults.js';
import type { MembershipContext } from './context.js';

/** The time between reports. The caller plans a whole rebalance for each. */
const REPORT_PERIOD_MS = 5_000;

/** Measures how long each node has been down within one membership epoch (docs/protocol.md rule 18j). */
export class OutageTimer {
  #epoch = 0;
  #downSinceMs = new Map<string, number>();
  #lastReportAtMs = -Infinity;

  /**
   * Returns the nodes that have been down for `REMOVAL_WAIT_MS`. Returns none while any other node is not voting,
   * because the majorities may depend on that node. Must be called regularly.
   */
  poll({ ring, links, self, clock }: MembershipContext, epoch: number): readonly string[] {
    const nowMs = clock.monotonicMs();
    if (epoch !== this.#epoch) this.#downSinceMs.clear();
    this.#epoch = epoch;
    const absent = ring.nodes.filter((node) => node !== self.node && !links.reachable(node));
    // A connected node that does not vote is starting or recovering.
    const down = absent.filter((node) => !links.isUp(node) || links.isVoter(node));
    this.#downSinceMs = new Map(down.map((node) => [node, this.#downSinceMs.get(node) ?? nowMs]));
    const isOverdue = (node: string): boolean => nowMs - (this.#downSinceMs.get(node) ?? nowMs) >= REMOVAL_WAIT_MS;
    if (!absent.every(isOverdue) || nowMs - this.#lastReportAtMs < REPORT_PERIOD_MS) return [];
    this.#lastReportAtMs = nowMs;
    return absent;
  }
}
