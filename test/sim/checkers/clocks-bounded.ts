/** Checks that each node's next ballot is within the skew bound of its time (docs/protocol.md invariant 12). */
import { CLOCK_BOUND_MS } from '../../../src/core/defaults.js';
import type { SimNode } from '../cluster/sim-node.js';
import { formatBallot } from './transcript.js';
import { Violation } from './violation.js';

export function checkClocksBounded(nodes: readonly SimNode[]): void {
  for (const node of nodes) {
    const physical = node.now();
    const minted = node.mint('a key that nobody writes');
    if (minted === undefined || minted.time <= physical + CLOCK_BOUND_MS * 1_000) continue;
    throw new Violation(
      "a node's clock stays within its bound",
      `${node.name}: ${formatBallot(minted)} at ${physical}`,
    );
  }
}
