/**
 * Anti-entropy: periodically compares this node's Merkle trees with each peer's and copies the newer record of every
 * differing key. If a replica rejects the copy because it promised a higher ballot, a consensus round rewrites the
 * current value instead (docs/protocol.md rule 16). After an interruption, it first catches up with the peer (rule 9).
 */
import { ANTI_ENTROPY_PERIOD_MS, ANTI_ENTROPY_AGE_MIN_MS } from '../../core/defaults.js';
import type { Micros } from '../../core/register/ballot.js';
import type { LeafDifference } from '../../core/repair/merkle-comparison.js';
import type { RepairWatermarks } from '../../core/repair/repair-watermarks.js';
import { sharedArcFilter, type Ring } from '../../core/placement/ring.js';
import type { Contact } from '../peers/peer.js';
import { PeriodicTask } from './periodic-task.js';
import type { KeyRepair } from './key-repair.js';
import { watermarksEntry } from '../replica/persistent-metadata.js';
import type { RepairContext } from './context.js';
import { TreeComparison, type RepairAction } from './tree-comparison.js';
import type { MerkleIndex } from './merkle-index.js';

interface AntiEntropyDeps {
  readonly context: RepairContext;
  readonly trees: MerkleIndex;
  readonly keyRepair: KeyRepair;
  readonly ring: Ring;
  readonly watermarks: RepairWatermarks;
}

export class AntiEntropy extends PeriodicTask<AntiEntropyDeps> {
  readonly #queuedPeers: string[] = [];
  readonly #peersToCatchUpWith = new Set<string>();
  #current: { readonly peer: string; readonly comparison: TreeComparison } | undefined;
  #completedComparisons = 0;
  readonly #comparedAtMs = new Map<string, number>();

  protected begin(): void {
    this.#queueAllPeers();
  }

  /**
   * For a policy change, finds every key that differs from this peer and rewrites its current value on all replicas by
   * consensus (docs/protocol.md rule 19). `done` receives whether all succeeded, and the number of differing keys.
   */
  settleAll(peer: string, done: (isComplete: boolean, keys: number) => void): RunningComparison {
    const { context, trees, keyRepair } = this.deps;
    const { isComplete } = trees.forest;
    let keys = 0;
    const settlesOf = ({ push, pull }: LeafDifference): RepairAction[] => {
      const differing = [...push, ...pull];
      keys += differing.length;
      return differing.map(({ key }) => (repaired) => {
        keyRepair.settle(key, undefined, repaired, true);
      });
    };
    const comparison = new TreeComparison({
      context,
      trees,
      peer,
      isSelected: sharedArcFilter(context.self.node, peer),
      youngFrom: Infinity,
      repairsOf: settlesOf,
      // If the trees were still being built, the comparison may have missed keys.
      onEnd: (isFinished) => done(isFinished && isComplete, keys),
    });
    comparison.begin();
    return comparison;
  }

  /** Fetches the peer's newer records before any periodic comparison. If that fails, each period tries again. */
  catchUpWith(peer: string): void {
    this.#peersToCatchUpWith.add(peer);
    this.#compareNextPeer();
  }

  /**
   * Returns the wall-clock time of the last complete Merkle tree comparison with the peer, or 0 if there was none since
   * startup.
   */
  comparedAtMs(peer: string): number {
    return this.#comparedAtMs.get(peer) ?? 0;
  }

  stats() {
    const { trees, keyRepair } = this.deps;
    const { pushed, pulled, settled } = keyRepair.counts;
    return {
      treesComplete: trees.forest.isComplete,
      keysScanned: trees.scanned,
      comparing: this.#current?.peer,
      progress: this.#current?.comparison.progress ?? 1,
      comparisons: this.#completedComparisons,
      pushed,
      pulled,
      settled,
      mended: pushed + pulled + settled,
    };
  }

  /** Queues a Merkle tree comparison with every peer and schedules the next anti-entropy run. */
  #queueAllPeers(): void {
    if (this.isStopped) return;
    const { ring, context } = this.deps;
    for (const peer of ring.othersThan(context.self.node)) {
      this.#peersToCatchUpWith.add(peer);
      if (!this.#queuedPeers.includes(peer)) this.#queuedPeers.push(peer);
    }
    this.#compareNextPeer();
    this.later(ANTI_ENTROPY_PERIOD_MS, () => this.#queueAllPeers());
  }

  #compareNextPeer(): void {
    if (this.#current !== undefined || this.isStopped || !this.deps.trees.forest.isComplete) return;
    const { context, watermarks } = this.deps;
    for (const peer of this.#peersToCatchUpWith) {
      this.#peersToCatchUpWith.delete(peer);
      const contact = context.links.contactToCatchUp(peer);
      if (contact !== undefined) return this.#catchUp(peer, contact);
    }
    const peer = this.#queuedPeers.shift();
    if (peer === undefined) return;
    if (!context.links.reachable(peer)) return this.#compareNextPeer();
    const youngFrom = context.clock.physicalMicros() - ANTI_ENTROPY_AGE_MIN_MS * 1_000;
    const repairsOf = (difference: LeafDifference): RepairAction[] => this.#repairsOf(peer, difference);
    watermarks.comparisonBegins(peer, youngFrom);
    this.#compare(peer, youngFrom, repairsOf, (isComplete) => {
      watermarks.comparisonEnds(peer, isComplete);
      if (isComplete) this.#onComplete(peer);
    });
  }

  /** Fetches recent writes too, because they may have been lost. It pushes nothing, since the peer catches up itself. */
  #catchUp(peer: string, contact: Contact): void {
    const pullsOf = ({ pull }: LeafDifference): RepairAction[] => this.#repairsOf(peer, { push: [], pull });
    this.#compare(peer, Infinity, pullsOf, (isComplete) => (contact.isCaughtUp = isComplete));
  }

  #compare(
    peer: string,
    youngFrom: Micros,
    repairsOf: (difference: LeafDifference) => RepairAction[],
    done: (isComplete: boolean) => void,
  ): void {
    const { context, trees } = this.deps;
    const onEnd = (isComplete: boolean): void => {
      this.#current = undefined;
      done(isComplete);
      context.clock.defer(() => this.#compareNextPeer());
    };
    const isSelected = sharedArcFilter(context.self.node, peer);
    const comparison = new TreeComparison({ context, trees, peer, isSelected, youngFrom, repairsOf, onEnd });
    this.#current = { peer, comparison };
    comparison.begin();
  }

  #repairsOf(peer: string, { push, pull }: LeafDifference): RepairAction[] {
    const { keyRepair } = this.deps;
    const pushes = push.map(
      ({ key }): RepairAction =>
        (repaired) =>
          keyRepair.push(peer, key, repaired),
    );
    const pulls = pull.map(
      ({ key }): RepairAction =>
        (repaired) =>
          keyRepair.pull(peer, key, repaired),
    );
    return [...pushes, ...pulls];
  }

  #onComplete(peer: string): void {
    this.deps.context.replica.writeMetadata(watermarksEntry(this.deps.watermarks));
    this.#completedComparisons += 1;
    this.#comparedAtMs.set(peer, Math.floor(this.deps.context.clock.physicalMicros() / 1_000));
  }
}

/** A Merkle tree comparison with one peer that is still in progress. */
export interface RunningComparison {
  /** Fraction completed, 0 to 1. */
  readonly progress: number;
}
