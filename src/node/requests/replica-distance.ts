/** Lets requests wait long enough for distant replicas. */
import { DISTANCE_STEP_MS } from '../peers/node-ranking.js';
import type { PeerContext } from './coordinator-context.js';

/** Returns the round-trip time to the farthest of the `required` nearest replicas, counting this node. */
export function quorumDistanceMs(context: PeerContext, replicas: readonly string[], required: number): number {
  const reachable = replicas.filter((id) => id !== context.self.node && context.links.reachable(id));
  return reachable.map((id) => distanceMs(context, id)).sort((a, b) => a - b)[required - 2] ?? 0;
}

/** Returns the round-trip time to the farthest of the nodes. */
export function farthestMs(context: PeerContext, nodes: readonly string[]): number {
  return Math.max(...nodes.map((id) => distanceMs(context, id)));
}

/** Returns the round-trip time to the peer, or 0 if the peer is near. */
export function distanceMs({ links }: PeerContext, peer: string): number {
  const roundTripMs = links.clocks.measured(peer)?.roundTripMs ?? 0;
  return Math.floor(roundTripMs / DISTANCE_STEP_MS) * DISTANCE_STEP_MS;
}
