/** Compares the durable records of a key's replicas (docs/protocol.md invariant 8). */
import { compareBallots, NO_BALLOT } from '../../../src/core/register/ballot.js';
import { sameState, type State } from '../../../src/core/register/state.js';
import type { SimNode } from '../cluster/sim-node.js';
import { formatBallot } from './transcript.js';

/** Describes how the replicas differ. Returns undefined if they have converged. */
export function describeDivergence(key: string, replicas: readonly SimNode[]): string | undefined {
  const [first, ...others] = replicas.map(({ disk }) => disk.synced(key));
  const same = others.every(
    (other) =>
      compareBallots(first?.accepted ?? NO_BALLOT, other?.accepted ?? NO_BALLOT) === 0 &&
      sameOrNone(first?.state ?? null, other?.state ?? null),
  );
  if (same) return undefined;
  return replicas
    .map(({ name, disk }) => `${name} ${formatBallot(disk.synced(key)?.accepted ?? NO_BALLOT)}`)
    .join(', ');
}

function sameOrNone(a: State | null, b: State | null): boolean {
  return a === b || (a !== null && b !== null && sameState(a, b));
}
