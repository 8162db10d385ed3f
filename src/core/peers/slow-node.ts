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
