/** What operators were told that the cluster has taken on is what it comes to. */
import type { Layout } from '../../../src/core/members/layout.js';
import { Violation } from './violation.js';

interface Wish {
  readonly isMember: boolean;
  /** No earlier wish about its node can still come after it. */
  readonly isLast: boolean;
  isTakenOn: boolean;
}

export class Wishes {
  /** The latest about each node. */
  readonly #wishes = new Map<string, Wish>();

  /** A node is to come or go. What is returned is called once that is taken on. */
  asked(node: string, isMember: boolean): () => void {
    const before = this.#wishes.get(node);
    const wish = { isMember, isLast: before === undefined || (before.isLast && before.isTakenOn), isTakenOn: false };
    this.#wishes.set(node, wish);
    return () => {
      wish.isTakenOn = true;
    };
  }

  /** `layout`: once keys have come to rest. */
  judge({ nodes }: Layout): void {
    for (const [node, { isMember, isLast, isTakenOn }] of this.#wishes) {
      if (!isLast || !isTakenOn || nodes.includes(node) === isMember) continue;
      const what = `${node} was to ${isMember ? 'come' : 'go'}, and the members are ${nodes.join()}`;
      throw new Violation('a change that was taken on is made', what);
    }
  }
}
