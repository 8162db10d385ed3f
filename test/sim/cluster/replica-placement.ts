/** The replica placement of the keys in a run. */
export interface ReplicaPlacement {
  readonly nodes: readonly string[];
  readonly keys: readonly string[];
  of(key: string): readonly string[];
  /** Whether the node is currently a voter for the key. Non-voters may copy or drop its record. */
  keeps(node: string, key: string): boolean;
  /** Whether `node` considers `peer` reachable. Default: always. */
  readonly reaches?: (node: string, peer: string) => boolean;
}

export const NO_PLACEMENT: ReplicaPlacement = { nodes: [], keys: [], of: () => [], keeps: () => true };
