/** Compares this node's Merkle trees with one peer's and repairs the differing keys, a few leaves at a time. */
import {
  ANTI_ENTROPY_KEYS,
  ANTI_ENTROPY_LEAVES,
  ANTI_ENTROPY_LEAVES_MAX,
  ANTI_ENTROPY_MENDS,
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
import type { Tools } from '../requests/tools.js';
import { askPeer } from './ask-once.js';
import { fewAtOnce } from './few-at-once.js';
import type { TreeKeeper } from './tree-keeper.js';

/** Repairs one key and calls back once with whether it succeeded. */
export type Mend = (mended: (isMended: boolean) => void) => void;

interface TreeComparisonOptions {
  readonly tools: Tools;
  readonly trees: TreeKeeper;
  readonly peer: string;
  /** Selects the key ranges to compare. The peer must have trees for them too. */
  readonly isMeant: (arc: Arc) => boolean;
  /** Ballots at or after this time are skipped, because they may still be replicating. Infinity skips none. */
  readonly youngFrom: Micros;
  /** Request sizes. The defaults are small, so that client requests are served in between. */
  readonly portions?: MerkleComparisonOptions;
  /** Returns the number of concurrent repairs. Default: `ANTI_ENTROPY_MENDS`. */
  readonly atOnce?: () => number;
  readonly mendsOf: (difference: LeafDifference) => readonly Mend[];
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
  #unmended = 0;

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
    const { tools, peer, onEnd } = this.#options;
    switch (step.do) {
      case 'ask':
        askPeer(tools, peer, step.request, 'digests', (reply) => {
          if (reply === undefined) onEnd(false);
          else this.#perform(this.#comparison.onDigests(reply.digests));
        });
        return;
      case 'list':
        this.#list(step.group, step.leaves);
        return;
      case 'finish':
        onEnd(this.#unmended === 0);
        return;
      case 'fail':
        tools.log.warn({ peer, reason: step.reason }, 'a comparison of Merkle trees failed');
        onEnd(false);
    }
  }

  #list(group: string, leaves: readonly number[]): void {
    const { tools, trees, peer, youngFrom, mendsOf, onEnd } = this.#options;
    askPeer(tools, peer, { kind: 'leaves', group, leaves }, 'keys', (reply) => {
      if (reply === undefined) return onEnd(false);
      trees.keysOf(group, leaves, (ours) => {
        this.#mend(mendsOf(compareLeaf(ours, reply.keys, youngFrom)), () => {
          this.#perform(this.#comparison.onListed(Math.max(ours.length, reply.keys.length)));
        });
      });
    });
  }

  #mend(mends: readonly Mend[], done: () => void): void {
    fewAtOnce(
      mends,
      this.#options.atOnce?.() ?? ANTI_ENTROPY_MENDS,
      (mend, next) => {
        mend((isMended) => {
          if (!isMended) this.#unmended += 1;
          next();
        });
      },
      done,
    );
  }
}
