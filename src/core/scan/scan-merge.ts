/**
 * Merges the replicas' sorted key listings into one sequence without duplicates.
 *
 * No key that has a value for the whole scan is missed. A chosen value leaves a record on a majority (docs/protocol.md
 * rule 5), so any majority lists the key, if only as the tombstone of a delete that was never chosen. A key is skipped
 * only if a majority lists the same tombstone ballot, which proves that it was deleted at some point during the scan.
 * Every other key becomes a candidate, which a read at the requested level can confirm.
 */
import { sameBallot, type Ballot } from '../register/ballot.js';
import { compareInScanOrder, type KeyPage, type KeyRange } from './key-range.js';
import { majority, requiredReplicas, type Level } from '../level.js';

export interface Candidate {
  readonly key: string;
  /** True if a majority of the key's replicas listed a value and none listed a tombstone. */
  readonly isConfirmed: boolean;
}

export interface ScanMergeOptions {
  /** Whether to include keys that are known to be deleted. Default false. */
  readonly deleted?: boolean | undefined;
}

interface ListedKey {
  readonly key: string;
  /** The tombstone's ballot; null if the key has a value. */
  readonly deleted: Ballot | null;
}

/** One replica's current page and read position. */
class ReplicaListing {
  entries: readonly ListedKey[] = [];
  next = 0;
  /** The last key examined on the replica; undefined before the first page, null at the end of the range. */
  through: string | null | undefined;
  /** True if the replica failed and will send no more pages. */
  isLost = false;
  /** True if the listed keys may have no value. */
  isDoubtful = false;

  get first(): ListedKey | undefined {
    return this.entries[this.next];
  }

  get isAtEnd(): boolean {
    return this.isLost || this.through === null;
  }
}

export class ScanMerge {
  readonly #range: KeyRange;
  readonly #replicasOf: (key: string) => readonly string[];
  readonly #listingByNode: ReadonlyMap<string, ReplicaListing>;
  #lastMergedKey: string | undefined;

  readonly #includesDeleted: boolean;

  constructor(
    nodes: readonly string[],
    range: KeyRange,
    replicasOf: (key: string) => readonly string[],
    { deleted = false }: ScanMergeOptions = {},
  ) {
    this.#includesDeleted = deleted;
    this.#range = range;
    this.#replicasOf = replicasOf;
    this.#listingByNode = new Map(nodes.map((node) => [node, new ReplicaListing()]));
  }

  /** The last key returned or skipped, if any. */
  get through(): string | undefined {
    return this.#lastMergedKey;
  }

  /** Whether the merge has reached the end of the range. */
  get isDone(): boolean {
    return this.awaitingPage.length === 0 && this.#smallestKey() === undefined;
  }

  /** The replicas whose next page is needed before the merge can continue. */
  get awaitingPage(): readonly string[] {
    const awaitingPage: string[] = [];
    for (const [node, list] of this.#listingByNode) {
      if (!list.isAtEnd && list.first === undefined) awaitingPage.push(node);
    }
    return awaitingPage;
  }

  /** Supplies a replica's next page, which must start after `throughOf(node)`. */
  add(node: string, page: KeyPage): void {
    const list = this.#listingByNode.get(node)!;
    list.entries = this.#mergeKeysAndTombstones(page);
    list.next = 0;
    list.through = page.through;
    list.isDoubtful = page.doubtful === true;
  }

  /** The key up to which a replica was read. */
  throughOf(node: string): string | undefined {
    return this.#listingByNode.get(node)!.through ?? undefined;
  }

  /** Marks a replica as failed. The keys that it has already listed are still used. */
  lose(node: string): void {
    this.#listingByNode.get(node)!.isLost = true;
  }

  /** Returns the next candidate, or undefined if the merge is done or needs another page. */
  next(): Candidate | undefined {
    const bound = this.#commonListingEnd();
    for (let key = this.#smallestKey(); key !== undefined && this.#isWithin(key, bound); key = this.#smallestKey()) {
      this.#lastMergedKey = key;
      const candidate = this.#take(key);
      if (candidate !== undefined) return candidate;
    }
    if (typeof bound === 'string') this.#lastMergedKey = bound;
    return undefined;
  }

  /**
   * Returns the key up to which all replicas are listed; undefined if one has not started, null if all have finished.
   */
  #commonListingEnd(): string | null | undefined {
    let bound: string | null = null;
    for (const list of this.#listingByNode.values()) {
      if (list.isAtEnd) continue;
      if (list.through == null) return undefined;
      if (bound === null || compareInScanOrder(this.#range, list.through, bound) < 0) bound = list.through;
    }
    return bound;
  }

  #isWithin(key: string, bound: string | null | undefined): boolean {
    if (bound === undefined) return false;
    return bound === null || compareInScanOrder(this.#range, key, bound) <= 0;
  }

  #smallestKey(): string | undefined {
    let smallest: string | undefined;
    for (const { first } of this.#listingByNode.values()) {
      if (first !== undefined && (smallest === undefined || compareInScanOrder(this.#range, first.key, smallest) < 0))
        smallest = first.key;
    }
    return smallest;
  }

  /**
   * Advances every replica's page past the key and returns it as a scan candidate, or undefined if it is known to be
   * deleted.
   */
  #take(key: string): Candidate | undefined {
    const replicas = this.#replicasOf(key);
    const needed = majority(replicas.length);
    const tombstones: Ballot[] = [];
    let values = 0;
    let replicaValues = 0;
    let isDoubtful = false;
    for (const [node, list] of this.#listingByNode) {
      if (list.first?.key !== key) continue;
      const { deleted } = list.first;
      list.next += 1;
      const isReplica = replicas.includes(node);
      if (deleted === null) {
        values += 1;
        isDoubtful ||= list.isDoubtful;
        if (isReplica) replicaValues += 1;
      } else if (isReplica) tombstones.push(deleted);
    }
    if (!this.#includesDeleted && values === 0 && holdsMajority(tombstones, needed)) return undefined;
    return { key, isConfirmed: replicaValues >= needed && tombstones.length === 0 && !isDoubtful };
  }

  #mergeKeysAndTombstones({ keys, deleted }: KeyPage): ListedKey[] {
    const listed: ListedKey[] = [];
    let next = 0;
    for (const key of keys) {
      for (; next < deleted.length && compareInScanOrder(this.#range, deleted[next]!.key, key) < 0; next += 1) {
        listed.push({ key: deleted[next]!.key, deleted: deleted[next]!.accepted });
      }
      listed.push({ key, deleted: null });
    }
    return [...listed, ...deleted.slice(next).map(({ key, accepted }) => ({ key, deleted: accepted }))];
  }
}

/** Whether at least `needed` tombstones have the same ballot. */
function holdsMajority(tombstones: readonly Ballot[], needed: number): boolean {
  return tombstones.some((one) => tombstones.filter((other) => sameBallot(one, other)).length >= needed);
}

/**
 * Returns a replica set with fewer responsive nodes than the level requires, so that the scan could miss its keys.
 * Returns undefined if every set is covered.
 */
export function findUncoveredReplicaSet(
  replicaSets: readonly (readonly string[])[],
  lost: ReadonlySet<string>,
  level: Level,
): readonly string[] | undefined {
  return replicaSets.find((replicas) => {
    const answered = replicas.filter((node) => !lost.has(node)).length;
    return answered < requiredReplicas(level, replicas.length);
  });
}
