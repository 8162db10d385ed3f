/**
 * The placement table of a cluster with zones (docs/protocol.md rule 23). It is part of the membership configuration,
 * so its property names and its meaning are a stored format.
 */
import { mergedEnds, replicasAt, type HashRanges } from './hash-ranges.js';
import { sortedByZone, type Zones } from './zones.js';

/** The number of equal buckets in the hash space. It is divisible by every zone size up to 10. */
export const HASH_BUCKET_COUNT = 2_520;

/** The last hash of each bucket. */
export const BUCKET_ENDS = Uint32Array.from(
  { length: HASH_BUCKET_COUNT },
  (_, bucket) => Math.floor(((bucket + 1) * 2 ** 32) / HASH_BUCKET_COUNT) - 1,
);

/** A set of nodes, and the hash ranges that they replicate. */
export interface ReplicaSet {
  /** Indexes into the sorted node ids, which keeps the table small whatever the length of the ids. */
  readonly nodes: readonly number[];
  /** The last hash of each range. A range starts after the next lower end in the whole table. */
  readonly ends: readonly number[];
}

export type PlacementTable = readonly ReplicaSet[];

/** Encodes ranges as a table, joining neighbours that have the same replicas. Equal placements give equal tables. */
export function toPlacementTable({ ends, replicas }: HashRanges, nodes: readonly string[]): PlacementTable {
  const sorted = nodes.toSorted();
  const sets = new Map<string, { nodes: number[]; ends: number[] }>();
  let previous = '';
  for (const [index, end] of ends.entries()) {
    const indexes = replicas[index]!.map((node) => sorted.indexOf(node)).sort((a, b) => a - b);
    const name = indexes.join();
    const set = sets.get(name) ?? { nodes: indexes, ends: [] };
    sets.set(name, set);
    if (name === previous) set.ends.pop();
    set.ends.push(end);
    previous = name;
  }
  return [...sets.values()];
}

export function toHashRanges(table: PlacementTable, nodes: readonly string[]): HashRanges {
  const sorted = nodes.toSorted();
  const ranges = table
    .flatMap((set) => {
      const replicas = set.nodes.map((index) => sorted[index]!);
      return set.ends.map((end) => ({ end, replicas }));
    })
    .sort((a, b) => a.end - b.end);
  return { ends: Uint32Array.from(ranges, ({ end }) => end), replicas: ranges.map(({ replicas }) => replicas) };
}

/**
 * Orders each range's replicas by zone, and rotates the order from bucket to bucket. Each replica is then the primary of an
 * equal share of its keys, and replacing a node within its zone changes no other primary.
 */
export function withRotatingPrimaries(ranges: HashRanges, zones: Zones): HashRanges {
  const rotationsOf = (set: readonly string[]): string[][] =>
    sortedByZone(set, zones).map((_, first, order) => [...order.slice(first), ...order.slice(0, first)]);
  const rotations = new Map([...new Set(ranges.replicas)].map((set) => [set, rotationsOf(set)]));
  const ends = mergedEnds(ranges.ends, BUCKET_ENDS);
  let bucket = 0;
  const replicas = Array.from(ends, (end) => {
    if (end > BUCKET_ENDS[bucket]!) bucket += 1;
    const set = replicasAt(ranges, end);
    return rotations.get(set)![bucket % set.length]!;
  });
  return { ends, replicas };
}
