/** Decides whether a node is ready. */
import { majority } from '../core/level.js';
import type { NodeState } from '../core/live/node-stats.js';
import { MEMBERSHIP_KEY } from '../core/ring.js';
import type { CoordinatorContext } from './requests/coordinator-context.js';

export class Readiness {
  /** @param acceptsRequests - whether the node votes, has loaded the user list and is not stopping */
  constructor(
    private readonly context: CoordinatorContext,
    private readonly acceptsRequests: () => boolean,
  ) {}

  /** Whether the node accepts requests and reaches a majority of the nodes. */
  get canServe(): boolean {
    const { ring, links, self } = this.context;
    const nodes = ring.replicasOf(MEMBERSHIP_KEY);
    const reachable = nodes.filter((id) => id === self.node || links.reachable(id)).length;
    return this.acceptsRequests() && reachable >= majority(nodes.length);
  }

  get state(): Pick<NodeState, 'ready' | 'linksReason'> {
    return { ready: this.canServe };
  }

  /** Called when the node becomes a voter. */
  voted(): void {
    // Readiness does not depend on the time since then yet.
  }
}
