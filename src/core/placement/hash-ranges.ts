/** A partition of the 32-bit hash space into ranges, each with a list of replicas. */

export interface HashRanges {
  /** The last hash of each range, ascending. Hashes above the last end belong to the first range. */
  readonly ends: Uint32Array;
  readonly replicas: readonly (readonly string[])[];
}

/** Returns the index of the first end at or after `hash`, wrapping around the ring. */
export function rangeIndexOf(ends: Uint32Array, hash: number): number {
  // Hashes are uniformly distributed, so interpolation lands close to the result.
  let index = Math.floor((hash / 2 ** 32) * ends.length);
  while (index > 0 && ends[index - 1]! >= hash) index -= 1;
  while (index < ends.length && ends[index]! < hash) index += 1;
  return index === ends.length ? 0 : index;
}

export function replicasAt({ ends, replicas }: HashRanges, hash: number): readonly string[] {
  return replicas[rangeIndexOf(ends, hash)]!;
}

/** Returns the ends of the ranges that result from cutting the hash space at both sets of ends. */
export function mergedEnds(one: Uint32Array, other: Uint32Array): Uint32Array {
  const all = new Uint32Array(one.length + other.length);
  all.set(one);
  all.set(other, one.length);
  return all.sort().filter((end, index) => end !== all[index + 1]);
}

/** Returns the fraction of the hash space whose replicas match the predicate. */
export function shareOfHashes(
  { ends, replicas }: HashRanges,
  matches: (replicas: readonly string[]) => boolean,
): number {
  const sizeOf = (index: number): number => ends[index]! - (ends[index - 1] ?? ends.at(-1)! - 2 ** 32);
  return replicas.reduce((sum, set, index) => sum + (matches(set) ? sizeOf(index) : 0), 0) / 2 ** 32;
}
