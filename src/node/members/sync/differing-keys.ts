/**
 * Finds the keys on which this node and a peer may differ, and passes each one to the caller's action. Merkle trees
 * cover the accepted states. They do not cover the ballot floor (the highest ballot of any purged tombstone) or the keys
 * that are "ahead": those whose Paxos promise or latest operation time is newer than their accepted state
 * (docs/protocol.md rules 2d, 18c and 18d).
 */
import type { KeyBallot } from '../../../core/repair/merkle-comparison.js';
import { forEachLimited } from '../../../core/util/for-each-limited.js';
import type { MerkleIndex } from '../../repair/merkle-index.js';
import { TreeComparison, type RepairAction } from '../../repair/tree-comparison.js';
import type { MembershipContext } from '../context.js';
import { requestFromPeer } from '../../requests/peer-request.js';
import type { SyncDone, SyncKey, SyncTask } from './sync-task.js';

interface DifferingKeysDeps {
  readonly context: MembershipContext;
  readonly trees: MerkleIndex;
  /** Returns the membership epoch. The peer must be in the same epoch. */
  readonly epoch: () => number;
  /** Returns how many actions may run at once. */
  readonly concurrency: () => number;
}

/** The largest sizes allowed, because throughput matters more than latency while a node catches up. */
const REQUEST_SIZES = { nodesPerAsk: 1_024, leavesPerList: 64, keysPerList: 2_048, leavesPerListMax: 1_024 };

export class DifferingKeys {
  constructor(private readonly deps: DifferingKeysDeps) {}

  /** False while this node is still building its Merkle trees. No task may start before. */
  get isReady(): boolean {
    return this.deps.trees.forest.isComplete;
  }

  /** Visits the keys whose accepted state is newer on the peer, or differs in either direction. */
  inTrees(task: SyncTask, which: 'newer on peer' | 'all', syncKey: SyncKey, done: SyncDone): void {
    const { context, trees, concurrency } = this.deps;
    const repairOf =
      ({ key }: KeyBallot): RepairAction =>
      (repaired) =>
        syncKey(key, repaired);
    const comparison = new TreeComparison({
      context,
      trees,
      peer: task.peer,
      isSelected: task.isSelected,
      youngFrom: Infinity,
      pageSizes: REQUEST_SIZES,
      concurrency,
      repairsOf: ({ push, pull }) => (which === 'all' ? [...push, ...pull] : pull).map(repairOf),
      onEnd: done,
    });
    task.progress.comparison = comparison;
    comparison.begin();
  }

  aheadLocally(task: SyncTask, syncKey: SyncKey, done: SyncDone): void {
    const keys: string[] = [];
    for (let after = '', more = true; more; after = keys.at(-1) ?? '') {
      const page = this.deps.trees.ahead(after);
      keys.push(...page.keys);
      more = page.more;
    }
    this.#visit(task, keys, syncKey, done);
  }

  /**
   * Also adopts the peer's ballot floor. `done` receives the membership epoch that the peer confirmed last, or
   * undefined after a failure.
   */
  aheadOnPeer(task: SyncTask, syncKey: SyncKey, done: (epoch: number | undefined) => void, after = ''): void {
    const { context } = this.deps;
    const epoch = this.deps.epoch();
    requestFromPeer(context, task.peer, { kind: 'ahead', after, epoch }, 'ahead', (reply) => {
      if (reply === undefined) return done(undefined);
      context.replica.raiseFloor(reply.floor);
      this.#visit(task, reply.keys, syncKey, (isComplete) => {
        if (isComplete && reply.more) this.aheadOnPeer(task, syncKey, done, reply.keys.at(-1));
        else done(isComplete ? epoch : undefined);
      });
    });
  }

  #visit({ isSelected }: SyncTask, keys: readonly string[], syncKey: SyncKey, done: SyncDone): void {
    const selected = keys.filter((key) => isSelected(this.deps.context.ring.arcOf(key)));
    let areAllSynced = true;
    const visit = (key: string, next: () => void): void =>
      syncKey(key, (isSynced) => {
        areAllSynced &&= isSynced;
        next();
      });
    forEachLimited(selected, this.deps.concurrency(), visit, () => done(areAllSynced));
  }
}
