/** A mutable assignment of buckets to replica sets, on which the placement planner works. */
import { replicasAt, type HashRanges } from './hash-ranges.js';
import { BUCKET_ENDS, HASH_BUCKET_COUNT } from './placement-table.js';

/** The buckets of one replica set. */
export interface BucketGroup {
  readonly nodes: readonly string[];
  readonly buckets: number[];
}

export class BucketGroups {
  readonly #groups = new Map<string, BucketGroup>();
  readonly #bucketCountByNode = new Map<string, number>();

  /** Assigns each bucket to the replicas of its last hash. */
  static of(ranges: HashRanges): BucketGroups {
    const groups = new BucketGroups();
    for (const [bucket, end] of BUCKET_ENDS.entries()) groups.add(replicasAt(ranges, end), [bucket]);
    return groups;
  }

  get all(): BucketGroup[] {
    return [...this.#groups.values()];
  }

  has(nodes: readonly string[]): boolean {
    return this.#groups.has(replicaSetName(nodes));
  }

  /** Returns the number of buckets that the node replicates. */
  loadOf(node: string): number {
    return this.#bucketCountByNode.get(node) ?? 0;
  }

  add(nodes: readonly string[], buckets: readonly number[]): void {
    const name = replicaSetName(nodes);
    const group = this.#groups.get(name) ?? { nodes: nodes.toSorted(), buckets: [] };
    this.#groups.set(name, group);
    group.buckets.push(...buckets);
    for (const node of nodes) this.#bucketCountByNode.set(node, this.loadOf(node) + buckets.length);
  }

  /** Removes the group's last `count` buckets and returns them. */
  take(group: BucketGroup, count: number): number[] {
    const taken = group.buckets.splice(group.buckets.length - count);
    if (group.buckets.length === 0) this.#groups.delete(replicaSetName(group.nodes));
    for (const node of group.nodes) this.#bucketCountByNode.set(node, this.loadOf(node) - count);
    return taken;
  }

  toRanges(): HashRanges {
    const replicas = Array.from({ length: HASH_BUCKET_COUNT }, (): readonly string[] => []);
    for (const { nodes, buckets } of this.#groups.values()) for (const bucket of buckets) replicas[bucket] = nodes;
    return { ends: BUCKET_ENDS, replicas };
  }
}

function replicaSetName(nodes: readonly string[]): string {
  return nodes.toSorted().join(' ');
}
