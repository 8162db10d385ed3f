/** Load-balancing strategies: pure functions that pick a node for a new connection. */
import { PowerOfTwo } from '../../client/resilience/picker.js';
import { hashText } from '../../core/util/hash.js';

export const L4_STRATEGIES = ['least-connections', 'round-robin', 'power-of-two', 'source-hash'] as const;
/**
 * How the balancer picks a node.
 * - `least-connections`: the node with the fewest open connections, with ties broken round-robin.
 * - `round-robin`: each node in rotation.
 * - `power-of-two`: the less loaded of two random nodes (Mitzenmacher 2001). Avoids flooding a recovered node.
 * - `source-hash`: rendezvous hashing on the client's host (Thaler and Ravishankar 1998). A client stays on one node,
 * and a node failure moves only that node's clients.
 */
export type L4Strategy = (typeof L4_STRATEGIES)[number];

export interface L4Candidate {
  /** Unique name, stable for the lifetime of the balancer. */
  readonly name: string;
  /** Index in the list of all nodes. */
  readonly index: number;
  /** Current number of connections. */
  readonly connections: number;
}

export interface L4PickContext {
  /** Index of the node that received the previous connection, or -1. */
  readonly lastIndex: number;
  /** The client's host, without its port. */
  readonly source: string;
  /** Returns a uniform random number in [0, 1). */
  readonly random: () => number;
}

/** Picks one of the candidates, which must be sorted by `index`. Returns undefined if there are none. */
export function pickNode<T extends L4Candidate>(
  strategy: L4Strategy,
  candidates: readonly T[],
  draw: L4PickContext,
): T | undefined {
  switch (strategy) {
    case 'least-connections':
      return pickRoundRobin(withFewestConnections(candidates), draw.lastIndex);
    case 'round-robin':
      return pickRoundRobin(candidates, draw.lastIndex);
    case 'power-of-two':
      return new PowerOfTwo({ unit: draw.random }).pick(
        candidates.map((candidate) => ({ candidate, score: () => candidate.connections })),
        0,
      )?.candidate;
    case 'source-hash':
      return pickByRendezvousHash(candidates, draw.source);
  }
}

function withFewestConnections<T extends L4Candidate>(candidates: readonly T[]): readonly T[] {
  const fewest = Math.min(...candidates.map(({ connections }) => connections));
  return candidates.filter(({ connections }) => connections === fewest);
}

/** Returns the first candidate after index `lastIndex`, wrapping around at the end. */
function pickRoundRobin<T extends L4Candidate>(candidates: readonly T[], lastIndex: number): T | undefined {
  return candidates.find(({ index }) => index > lastIndex) ?? candidates[0];
}

function pickByRendezvousHash<T extends L4Candidate>(candidates: readonly T[], source: string): T | undefined {
  let highest: T | undefined;
  let max = -1;
  for (const candidate of candidates) {
    const weight = hashText(`${source} ${candidate.name}`);
    if (weight <= max) continue;
    max = weight;
    highest = candidate;
  }
  return highest;
}
