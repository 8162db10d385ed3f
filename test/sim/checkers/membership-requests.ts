/** Checks that the final membership reflects the add and remove requests that the cluster accepted. */
import type { Layout } from '../../../src/core/members/rebalance-plan.js';
import { Violation } from './violation.js';

interface MembershipRequest {
  readonly isMember: boolean;
  /** True if all earlier requests to add or remove this node were already accepted, so none can override this one. */
  readonly isLast: boolean;
  isTakenOn: boolean;
}

export class MembershipRequests {
  /** The latest add or remove request for each node. */
  readonly #wishes = new Map<string, MembershipRequest>();

  /** Records a request to add or remove a node. Call the returned function when the cluster accepts it. */
  asked(node: string, isMember: boolean): () => void {
    const before = this.#wishes.get(node);
    const wish = { isMember, isLast: before === undefined || (before.isLast && before.isTakenOn), isTakenOn: false };
    this.#wishes.set(node, wish);
    return () => {
      wish.isTakenOn = true;
    };
  }

  /**
   * Checks that the final members match the accepted add and remove requests. Call this after rebalancing has finished.
   */
  judge({ nodes }: Layout): void {
    for (const [node, { isMember, isLast, isTakenOn }] of this.#wishes) {
      if (!isLast || !isTakenOn || nodes.includes(node) === isMember) continue;
      const what = `${node} should have ${isMember ? 'joined' : 'left'}, but the members are ${nodes.join()}`;
      throw new Violation('an accepted membership change is applied', what);
    }
  }
}
