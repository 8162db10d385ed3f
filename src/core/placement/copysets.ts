/**
 * Builds a placement with at most one replica set per node (copysets: Cidon et al., 2013). With few sets, few
 * combinations of failed nodes take keys offline, and each node batches its writes for few peers.
 */
import type { HashRanges } from './hash-ranges.js';
import { BUCKET_ENDS, HASH_BUCKET_COUNT } from './placement-table.js';
import type { Quotas } from './quotas.js';
import { BucketGroups } from './bucket-groups.js';

/**
 * Lays the nodes' quotas end to end, zone by zone, and wraps that line around the buckets once per replica. A zone's
 * quotas add up to at most `perZone` turns, so no bucket meets a zone more often than that.
 *
 * The nodes of a new cluster each compute this from the cluster file, so the result must never change.
 */
export function copysets({ buckets, replicas }: Quotas): HashRanges {
  const line = [...buckets].flatMap(([node, count]) => Array.from({ length: count }, () => node));
  const setOf = (bucket: number): string[] =>
    Array.from({ length: replicas }, (_, turn) => line[turn * HASH_BUCKET_COUNT + bucket]!);
  return { ends: BUCKET_ENDS, replicas: Array.from({ length: HASH_BUCKET_COUNT }, (_, bucket) => setOf(bucket)) };
}

/** Returns the same sets as {@link copysets}, but gives each one the buckets of which it already holds most replicas. */
export function copysetsWithFewMoves(current: HashRanges, quotas: Quotas): HashRanges {
  const sources = BucketGroups.of(current);
  const targets = BucketGroups.of(copysets(quotas)).all.map(({ nodes, buckets }) => ({ nodes, room: buckets.length }));
  const pairs = sources.all.flatMap((source) =>
    targets.map((target) => ({ source, target, kept: source.nodes.filter((id) => target.nodes.includes(id)).length })),
  );
  const result = new BucketGroups();
  for (const { source, target } of pairs.sort((a, b) => b.kept - a.kept)) {
    const count = Math.min(source.buckets.length, target.room);
    if (count === 0) continue;
    result.add(target.nodes, sources.take(source, count));
    target.room -= count;
  }
  return result.toRanges();
}
