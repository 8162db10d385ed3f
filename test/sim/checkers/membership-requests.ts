/** Checks that the final membership reflects the add and remove requests that the cluster accepted. */
import type { Layout } from '../../../src/core/members/rebalance-plan.js';
import { Violation } from './violation.js';
import { Ring } from '../../../src/core/placement/ring.js';

interface MembershipRequest {
  readonly isMember: boolean;
  /** True if all earlier requests to add or remove this node were already accepted, so none can override this one. */
  readonly isLast: boolean;
  isAccepted: boolean;
}

export class MembershipRequests {
  /** The latest add or remove request for each node. */
  readonly #requests = new Map<string, MembershipRequest>();
  #hasZones = false;

  zonesAccepted(): void {
    this.#hasZones = true;
  }

  /** Records a request to add or remove a node. Call the returned function when the cluster accepts it. */
  asked(node: string, isMember: boolean): () => void {
    const before = this.#requests.get(node);
    const request = {
      isMember,
      isLast: before === undefined || (before.isLast && before.isAccepted),
      isAccepted: false,
    };
    this.#requests.set(node, request);
    return () => {
      request.isAccepted = true;
    };
  }

  /**
   * Checks that the final members match the accepted add and remove requests. Call this after rebalancing has finished.
   */
  judge(layout: Layout): void {
    const { nodes, zones } = layout;
    if (this.#hasZones && zones === undefined)
      throw new Violation('an accepted membership change is applied', 'the cluster has no zones');
    checkZoneSpread(layout);
    for (const [node, { isMember, isLast, isAccepted }] of this.#requests) {
      if (!isLast || !isAccepted || nodes.includes(node) === isMember) continue;
      const what = `${node} should have ${isMember ? 'joined' : 'left'}, but the members are ${nodes.join()}`;
      throw new Violation('an accepted membership change is applied', what);
    }
  }
}

function checkZoneSpread(layout: Layout): void {
  const { zones, replicas } = layout;
  if (zones === undefined) return;
  const wanted = Math.min(replicas, new Set(Object.values(zones)).size);
  const crowded = new Ring(layout).userReplicaSets.find(
    (replicas) => new Set(replicas.map((id) => zones[id])).size < wanted,
  );
  if (crowded !== undefined)
    throw new Violation('replicas are in distinct zones', `${crowded.join()} in ${JSON.stringify(zones)}`);
}
