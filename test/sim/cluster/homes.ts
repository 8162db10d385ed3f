/** Of the keys of a run: who has them. */
export interface Homes {
  readonly nodes: readonly string[];
  readonly keys: readonly string[];
  of(key: string): readonly string[];
  /** Whether a node votes for a key now; others learn what is settled, or drop what they had. */
  keeps(node: string, key: string): boolean;
  /** Whether a node takes another for one that answers; always, unless given. */
  readonly reaches?: (node: string, peer: string) => boolean;
}

export const NO_HOMES: Homes = { nodes: [], keys: [], of: () => [], keeps: () => true };
