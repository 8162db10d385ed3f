/** Lets reads prefer near replicas, and wait long enough for distant ones. */
import type { PeerContext } from './coordinator-context.js';

/** Round-trip times are rounded down to a multiple of this, so that noise does not send all reads to one peer. */
const DISTANCE_STEP_MS = 20;

/** Sorts the peers in place by distance. Peers at a similar distance keep their order. */
export function nearestFirst(context: PeerContext, peers: string[]): string[] {
  return peers.sort((a, b) => distanceMs(context, a) - distanceMs(context, b));
}

/** Returns the round-trip time to the farthest of the `required` nearest replicas, counting this node. */
export function quorumDistanceMs(context: PeerContext, replicas: readonly string[], required: number): number {
  const reachable = replicas.filter((id) => id !== context.self.node && context.links.reachable(id));
  const farthest = nearestFirst(context, reachable)[required - 2];
  return farthest === undefined ? 0 : distanceMs(context, farthest);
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
