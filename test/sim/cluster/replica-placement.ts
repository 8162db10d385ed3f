/** Tells the checkers which simulated nodes replicate each key. */
export interface ReplicaPlacement {
  readonly nodes: readonly string[];
  readonly keys: readonly string[];
  of(key: string): readonly string[];
  /**
   * Whether the node currently counts towards the key's quorums. Other nodes may be copying or deleting the key's
   * record.
   */
  keeps(node: string, key: string): boolean;
  /** Whether `node` considers `peer` reachable. Default: always. */
  readonly reaches?: (node: string, peer: string) => boolean;
  /** The node's time, in microseconds. Without it, no floor counts as being in the future. */
  readonly now?: (node: string) => number;
}

export const NO_PLACEMENT: ReplicaPlacement = { nodes: [], keys: [], of: () => [], keeps: () => true };
