/** The node that the cluster has set aside as slow, and its effect on coordinators (docs/protocol.md rule 32). */

/**
 * - `cpu`: its process runs late, because it is throttled, pauses or shares its cores.
 * - `disk`: its write-ahead log syncs slowly.
 * - `network`: its links to the other nodes are slow.
 * - `unresponsive`: it has stopped answering, so the cause is unknown.
 */
export const SLOW_CAUSES = ['cpu', 'disk', 'network', 'unresponsive'] as const;
export type SlowCause = (typeof SLOW_CAUSES)[number];

export interface SlowNode {
  readonly node: string;
  readonly cause: SlowCause;
}

/** With fewer replicas, one node is not a minority, and every quorum needs it. */
export const SLOW_NODE_REPLICAS_MIN = 3;

/** Returns a key's replicas in the order in which they coordinate: ring order, but with the slow node last. */
export function coordinatorOrder(replicas: readonly string[], slowNode: string | undefined): readonly string[] {
  if (slowNode === undefined || replicas.length < SLOW_NODE_REPLICAS_MIN || !replicas.includes(slowNode))
    return replicas;
  return [...replicas.filter((id) => id !== slowNode), slowNode];
}
