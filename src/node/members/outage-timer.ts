import { REMOVAL_WAIT_MS } from '../../core/defaults.js';
import type { CoordinatorContext } from '../requests/coordinator-context.js';

/** Measures how long the same nodes have been down within one membership epoch (docs/protocol.md rule 18j). */
export class OutageTimer {
  #outage = '';
  #sinceMs = 0;

  /**
   * Returns the nodes that are down, once per `REMOVAL_WAIT_MS` of an unchanged outage. Returns none while a running
   * node is not voting, because the majorities may depend on that node. Must be called regularly.
   */
  poll({ ring, links, self, clock }: CoordinatorContext, epoch: number): readonly string[] {
    const absent = ring.nodes.filter((node) => node !== self.node && !links.reachable(node));
    const down = absent.some((node) => links.isUp(node) && !links.isVoter(node)) ? [] : absent;
    const outage = [epoch, ...down].join();
    const isSame = outage === this.#outage;
    if (isSame && clock.monotonicMs() - this.#sinceMs < REMOVAL_WAIT_MS) return [];
    this.#outage = outage;
    this.#sinceMs = clock.monotonicMs();
    return isSame ? down : [];
  }
}
