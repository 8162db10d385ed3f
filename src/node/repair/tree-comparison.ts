/** Compares this node's Merkle trees with one peer's and repairs the differing keys, a few leaves at a time. */
import {
  ANTI_ENTROPY_KEYS,
  ANTI_ENTROPY_LEAVES,
  ANTI_ENTROPY_LEAVES_MAX,
  ANTI_ENTROPY_CONCURRENCY,
} from '../../core/defaults.js';
import {
  compareLeaf,
  type LeafDifference,
  MerkleComparison,
  type MerkleComparisonOptions,
  type MerkleStep,
} from '../../core/repair/merkle-comparison.js';
import { RECENT_KEYS_PER_LEAF } from '../../core/repair/recent-changes.js';
import type { Micros } from '../../core/register/ballot.js';
import type { Arc } from '../../core/placement/ring.js';
import type { RepairContext } from './context.js';
import { requestFromPeer } from '../requests/peer-request.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import { listRecent, type Listing } from './recent-listing.js';
import type { MerkleIndex } from './merkle-index.js';

/** Repairs one key and calls back once with whether it succeeded. */
export type RepairAction = (repaired: (isRepaired: boolean) => void) => void;

interface TreeComparisonOptions {
  readonly context: Pick<RepairContext, 'clock' | 'replica' | 'links' | 'log'>;
  readonly trees: MerkleIndex;
  readonly peer: string;
  /** Selects the key ranges to compare. The peer must have trees for them too. */
  readonly isSelected: (arc: Arc) => boolean;
  /**
   * Records written at or after this time are not repaired, because they may still be replicating. Infinity skips none.
   */
  readonly youngFrom: Micros;
  /**
   * How many tree nodes, leaves and keys to fetch per request. The defaults are small, so that client requests are
   * served in between.
   */
  readonly pageSizes?: MerkleComparisonOptions;
  /** Returns the number of concurrent repairs. Default: `ANTI_ENTROPY_CONCURRENCY`. */
  readonly concurrency?: () => number;
  readonly repairsOf: (difference: LeafDifference) => readonly RepairAction[];
  /** Called once, with true if the comparison finished and every repair succeeded. */
  readonly onEnd: (isComplete: boolean) => void;
}

const DEFAULT_PAGE_SIZES: MerkleComparisonOptions = {
  leavesPerList: ANTI_ENTROPY_LEAVES,
  keysPerList: ANTI_ENTROPY_KEYS,
  leavesPerListMax: ANTI_ENTROPY_LEAVES_MAX,
};

/** How many of a differing leaf's most recently changed keys are listed, in successive attempts. */
const LISTING_DEPTHS = [1, 3, RECENT_KEYS_PER_LEAF, Infinity];

export class TreeComparison {
  readonly #options: TreeComparisonOptions;
  readonly #comparison: MerkleComparison;
  /** Leaves per request, by listing depth. */
  readonly #batchSizes = new Map<number, number>();
  #failedRepairs = 0;

  constructor(options: TreeComparisonOptions) {
    this.#options = options;
    this.#comparison = new MerkleComparison(
      options.trees.forest,
      options.isSelected,
      options.pageSizes ?? DEFAULT_PAGE_SIZES,
    );
  }

  /** Fraction completed, 0 to 1. */
  get progress(): number {
    return this.#comparison.progress;
  }

  begin(): void {
    this.#perform(this.#comparison.begin());
  }

  #perform(step: MerkleStep): void {
    const { context, peer, onEnd } = this.#options;
    switch (step.do) {
      case 'ask':
        requestFromPeer(context, peer, step.request, 'digests', (reply) => {
          if (reply === undefined) onEnd(false);
          else this.#perform(this.#comparison.onDigests(reply.digests));
        });
        return;
      case 'list':
        this.#list(step.group, step.leaves);
        return;
      case 'finish':
        onEnd(this.#failedRepairs === 0);
        return;
      case 'fail':
        context.log.warn({ peer, reason: step.reason }, 'a comparison of Merkle trees failed');
        onEnd(false);
    }
  }

  #list(group: string, leaves: readonly number[]): void {
    this.#repairLeaves(group, leaves, LISTING_DEPTHS, (keys) => this.#perform(this.#comparison.onListed(keys)));
  }

  /**
   * Repairs the leaves that a listing at the first depth resolves, and tries the other depths on the rest. `done`
   * receives the number of keys read at the first depth.
   */
  #repairLeaves(
    group: string,
    leaves: readonly number[],
    depths: readonly number[],
    done: (keys: number) => void,
  ): void {
    const { youngFrom, repairsOf, onEnd } = this.#options;
    this.#fetchListing(group, leaves, depths[0]!, (listing) => {
      if (listing === undefined) return onEnd(false);
      this.#repair(repairsOf(compareLeaf(listing.ours, listing.theirs, youngFrom)), () =>
        this.#repairLeavesInBatches(group, listing.unresolved, depths.slice(1), () => done(listing.keysRead)),
      );
    });
  }

  /** A deeper listing has more keys per leaf, so each depth adapts its own batch size. */
  #repairLeavesInBatches(group: string, leaves: readonly number[], depths: readonly number[], done: () => void): void {
    if (leaves.length === 0) return done();
    const { leavesPerList = ANTI_ENTROPY_LEAVES, keysPerList = ANTI_ENTROPY_KEYS } =
      this.#options.pageSizes ?? DEFAULT_PAGE_SIZES;
    const size = this.#batchSizes.get(depths[0]!) ?? leavesPerList;
    const batch = leaves.slice(0, size);
    this.#repairLeaves(group, batch, depths, (keys) => {
      this.#batchSizes.set(depths[0]!, Math.min(2 * size, Math.ceil((batch.length * keysPerList) / Math.max(keys, 1))));
      this.#repairLeavesInBatches(group, leaves.slice(size), depths, done);
    });
  }

  #fetchListing(
    group: string,
    leaves: readonly number[],
    depth: number,
    done: (listing: Listing | undefined) => void,
  ): void {
    if (depth !== Infinity) return listRecent(this.#options, { group, leaves, depth }, done);
    const { context, trees, peer } = this.#options;
    requestFromPeer(context, peer, { kind: 'leaves', group, leaves }, 'keys', (reply) => {
      if (reply === undefined) return done(undefined);
      trees.keysOf(group, leaves, (ours) =>
        done({ ours, theirs: reply.keys, unresolved: [], keysRead: Math.max(ours.length, reply.keys.length) }),
      );
    });
  }

  #repair(repairs: readonly RepairAction[], done: () => void): void {
    forEachLimited(
      repairs,
      this.#options.concurrency?.() ?? ANTI_ENTROPY_CONCURRENCY,
      (repair, next) => {
        repair((isRepaired) => {
          if (!isRepaired) this.#failedRepairs += 1;
          next();
        });
      },
      done,
    );
  }
}
