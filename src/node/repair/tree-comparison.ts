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
import type { Micros } from '../../core/register/ballot.js';
import type { Arc } from '../../core/ring.js';
import type { CoordinatorContext } from '../requests/coordinator-context.js';
import { requestFromPeer } from './peer-request.js';
import { forEachLimited } from './for-each-limited.js';
import type { MerkleIndex } from './merkle-index.js';

/** Repairs one key and calls back once with whether it succeeded. */
export type RepairAction = (mended: (isRepaired: boolean) => void) => void;

interface TreeComparisonOptions {
  readonly context: CoordinatorContext;
  readonly trees: MerkleIndex;
  readonly peer: string;
  /** Selects the key ranges to compare. The peer must have trees for them too. */
  readonly isMeant: (arc: Arc) => boolean;
  /**
   * Records written at or after this time are not repaired, because they may still be replicating. Infinity skips none.
   */
  readonly youngFrom: Micros;
  /**
   * How many tree nodes, leaves and keys to fetch per request. The defaults are small, so that client requests are
   * served in between.
   */
  readonly portions?: MerkleComparisonOptions;
  /** Returns the number of concurrent repairs. Default: `ANTI_ENTROPY_CONCURRENCY`. */
  readonly atOnce?: () => number;
  readonly repairsOf: (difference: LeafDifference) => readonly RepairAction[];
  /** Called once, with true if the comparison finished and every repair succeeded. */
  readonly onEnd: (whole: boolean) => void;
}

const LISTS: MerkleComparisonOptions = {
  leavesPerList: ANTI_ENTROPY_LEAVES,
  keysPerList: ANTI_ENTROPY_KEYS,
  leavesPerListMax: ANTI_ENTROPY_LEAVES_MAX,
};

export class TreeComparison {
  readonly #options: TreeComparisonOptions;
  readonly #comparison: MerkleComparison;
  #failedRepairs = 0;

  constructor(options: TreeComparisonOptions) {
    this.#options = options;
    this.#comparison = new MerkleComparison(options.trees.forest, options.isMeant, options.portions ?? LISTS);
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
    const { context, trees, peer, youngFrom, repairsOf, onEnd } = this.#options;
    requestFromPeer(context, peer, { kind: 'leaves', group, leaves }, 'keys', (reply) => {
      if (reply === undefined) return onEnd(false);
      trees.keysOf(group, leaves, (ours) => {
        this.#repair(repairsOf(compareLeaf(ours, reply.keys, youngFrom)), () => {
          this.#perform(this.#comparison.onListed(Math.max(ours.length, reply.keys.length)));
        });
      });
    });
  }

  #repair(repairs: readonly RepairAction[], done: () => void): void {
    forEachLimited(
      repairs,
      this.#options.atOnce?.() ?? ANTI_ENTROPY_CONCURRENCY,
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
