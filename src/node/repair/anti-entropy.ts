/**
 * Compares this node's Merkle trees with those of each peer in turn, and mends what differs: sends on what is newer
 * here, fetches what is newer there, each by an accept and nothing stronger; where a promise refuses it, an identity
 * round settles the key (PROTOCOL.md rule 16).
 */
import { ANTI_ENTROPY_PERIOD_MS, ANTI_ENTROPY_YOUNG_MS } from '../../core/defaults.js';
import type { LeafDifference } from '../../core/repair/merkle-comparison.js';
import type { SettledMarks } from '../../core/repair/settled-marks.js';
import { sharedBy, type Ring } from '../../core/ring.js';
import { Upkeep } from './upkeep.js';
import type { KeyMender } from './key-mender.js';
import { marksNote } from '../replica/node-memory.js';
import type { Tools } from '../requests/tools.js';
import { TreeComparison, type Mend } from './tree-comparison.js';
import type { TreeKeeper } from './tree-keeper.js';

interface AntiEntropyParts {
  readonly tools: Tools;
  readonly trees: TreeKeeper;
  readonly mender: KeyMender;
  readonly ring: Ring;
  readonly marks: SettledMarks;
}

export class AntiEntropy extends Upkeep<AntiEntropyParts> {
  readonly #waiting: string[] = [];
  #current: { readonly peer: string; readonly comparison: TreeComparison } | undefined;
  #complete = 0;
  readonly #comparedAtMs = new Map<string, number>();

  protected begin(): void {
    this.#round();
  }

  /**
   * Rule 19: compares with this peer once more, and settles every key that differs from the promises of all home
   * replicas. `done` is told whether nothing was left out.
   */
  settleAll(peer: string, done: (whole: boolean, keys: number) => void): Settling {
    const { tools, trees, mender } = this.parts;
    const { isComplete } = trees.forest;
    let keys = 0;
    const settlesOf = ({ push, pull }: LeafDifference): Mend[] => {
      const differing = [...push, ...pull];
      keys += differing.length;
      return differing.map(({ key }) => (mended) => {
        mender.settle(key, undefined, mended, true);
      });
    };
    const comparison = new TreeComparison({
      tools,
      trees,
      peer,
      isMeant: sharedBy(tools.self.node, peer),
      youngFrom: Infinity,
      mendsOf: settlesOf,
      // Nobody knows whether the copies of a key differ that is not in the trees yet.
      onEnd: (whole) => done(whole && isComplete, keys),
    });
    comparison.begin();
    return comparison;
  }

  /** This peer is compared with as soon as there is time: its link has come up. */
  hurry(peer: string): void {
    if (!this.#waiting.includes(peer)) this.#waiting.unshift(peer);
    this.#next();
  }

  /** Physical time of the last comparison with this peer that left nothing out; 0: none since the start. */
  comparedAtMs(peer: string): number {
    return this.#comparedAtMs.get(peer) ?? 0;
  }

  /** What the node says of its anti-entropy. */
  stats() {
    const { trees, mender } = this.parts;
    const { pushed, pulled, settled } = mender.counts;
    return {
      treesComplete: trees.forest.isComplete,
      keysScanned: trees.scanned,
      comparing: this.#current?.peer,
      progress: this.#current?.comparison.progress ?? 1,
      comparisons: this.#complete,
      pushed,
      pulled,
      settled,
      mended: pushed + pulled + settled,
    };
  }

  /** Everybody once, then a pause. */
  #round(): void {
    if (this.isStopped) return;
    const { ring, tools } = this.parts;
    for (const peer of ring.othersThan(tools.self.node)) if (!this.#waiting.includes(peer)) this.#waiting.push(peer);
    this.#next();
    this.later(ANTI_ENTROPY_PERIOD_MS, () => this.#round());
  }

  #next(): void {
    if (this.#current !== undefined || this.isStopped || !this.parts.trees.forest.isComplete) return;
    const peer = this.#waiting.shift();
    if (peer === undefined) return;
    if (!this.parts.tools.links.reachable(peer)) {
      this.#next();
      return;
    }
    const { tools, trees, marks } = this.parts;
    const youngFrom = tools.clock.physicalMicros() - ANTI_ENTROPY_YOUNG_MS * 1_000;
    const onEnd = (whole: boolean): void => {
      this.#current = undefined;
      marks.comparisonEnds(peer, whole);
      if (whole) this.#wasWhole(peer);
      tools.clock.defer(() => {
        this.#next();
      });
    };
    const mendsOf = (difference: LeafDifference): Mend[] => this.#repairsOf(peer, difference);
    const isMeant = sharedBy(tools.self.node, peer);
    const comparison = new TreeComparison({ tools, trees, peer, isMeant, youngFrom, mendsOf, onEnd });
    this.#current = { peer, comparison };
    marks.comparisonBegins(peer, youngFrom);
    comparison.begin();
  }

  #repairsOf(peer: string, { push, pull }: LeafDifference): Mend[] {
    const { mender } = this.parts;
    const pushes = push.map(
      ({ key }): Mend =>
        (mended) =>
          mender.push(peer, key, mended),
    );
    const pulls = pull.map(
      ({ key }): Mend =>
        (mended) =>
          mender.pull(peer, key, mended),
    );
    return [...pushes, ...pulls];
  }

  #wasWhole(peer: string): void {
    this.parts.tools.replica.note(marksNote(this.parts.marks));
    this.#complete += 1;
    this.#comparedAtMs.set(peer, Math.floor(this.parts.tools.clock.physicalMicros() / 1_000));
  }
}

/** A comparison under way. */
export interface Settling {
  /** 0 to 1. */
  readonly progress: number;
}
