/** A mutable assignment of slots to replica sets, on which the placement planner works. */
import { replicasAt, type HashRanges } from './hash-ranges.js';
import { SLOT_ENDS, HASH_SLOT_COUNT } from './placement-table.js';

/** The slots of one replica set. */
export interface SlotGroup {
  readonly nodes: readonly string[];
  readonly slots: number[];
}

export class SlotGroups {
  readonly #groups = new Map<string, SlotGroup>();
  readonly #slotCountByNode = new Map<string, number>();

  /** Assigns each slot to the replicas of its last hash. */
  static of(ranges: HashRanges): SlotGroups {
    const groups = new SlotGroups();
    for (const [slot, end] of SLOT_ENDS.entries()) groups.add(replicasAt(ranges, end), [slot]);
    return groups;
  }

  get all(): SlotGroup[] {
    return [...this.#groups.values()];
  }

  has(nodes: readonly string[]): boolean {
    return this.#groups.has(replicaSetName(nodes));
  }

  /** Returns the number of slots that the node replicates. */
  loadOf(node: string): number {
    return this.#slotCountByNode.get(node) ?? 0;
  }

  add(nodes: readonly string[], slots: readonly number[]): void {
    const name = replicaSetName(nodes);
    const group = this.#groups.get(name) ?? { nodes: nodes.toSorted(), slots: [] };
    this.#groups.set(name, group);
    group.slots.push(...slots);
    for (const node of nodes) this.#slotCountByNode.set(node, this.loadOf(node) + slots.length);
  }

  /** Removes the group's last `count` slots and returns them. */
  take(group: SlotGroup, count: number): number[] {
    const taken = group.slots.splice(group.slots.length - count);
    if (group.slots.length === 0) this.#groups.delete(replicaSetName(group.nodes));
    for (const node of group.nodes) this.#slotCountByNode.set(node, this.loadOf(node) - count);
    return taken;
  }

  toRanges(): HashRanges {
    const replicas = Array.from({ length: HASH_SLOT_COUNT }, (): readonly string[] => []);
    for (const { nodes, slots } of this.#groups.values()) for (const slot of slots) replicas[slot] = nodes;
    return { ends: SLOT_ENDS, replicas };
  }
}

function replicaSetName(nodes: readonly string[]): string {
  return nodes.toSorted().join(' ');
}
