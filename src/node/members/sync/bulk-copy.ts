/**
 * Copies key ranges to a learner without confirming them with a majority (docs/protocol.md rule 18h). It streams the
 * ranges that are mostly missing, then compares Merkle trees until few keys change between passes.
 */
import { MEMBERSHIP_KEY, type Arc } from '../../../core/placement/ring.js';
import { mergeForCatchUp, mergeForCopy, transferBytes } from '../../../core/register/replica-catch-up.js';
import type { MerkleIndex } from '../../repair/merkle-index.js';
import type { TransferThrottle } from '../../repair/transfer-throttle.js';
import type { MembershipContext } from '../context.js';
import type { DifferingKeys } from './differing-keys.js';
import { groupsToStream, RangeStream } from './range-stream.js';
import type { ImportRule, RecordImporter } from './record-importer.js';
import type { SyncDone, SyncTask } from './sync-task.js';

export interface BulkCopyDeps {
  readonly context: MembershipContext;
  readonly trees: MerkleIndex;
  readonly throttle: TransferThrottle;
  readonly importer: RecordImporter;
  readonly differing: DifferingKeys;
  /** Returns the membership epoch. */
  readonly epoch: () => number;
}

interface CopyTask extends SyncTask {
  /** The membership epoch in which the task began. */
  readonly epoch: number;
  readonly usesReserve: boolean;
}

/**
 * The copy is repeated only if its last pass fetched at least this many records. Fewer can be left to the final pass,
 * which confirms each key with a majority.
 */
const REPEAT_COPY_THRESHOLD = 1_000;

export class BulkCopy {
  /** The range streams of one membership epoch. A task that is retried resumes its stream. */
  #begun = { epoch: 0, streams: [] as RangeStream[] };
  /**
   * For each group of replicas, the membership epoch in which this node copied the group's keys. It prevents copying
   * them again from another peer.
   */
  readonly #copyEpochByGroup = new Map<string, number>();

  constructor(private readonly deps: BulkCopyDeps) {}

  run(task: SyncTask, { usesReserve }: Pick<ImportRule, 'usesReserve'>, done: SyncDone): void {
    const { trees, importer, differing } = this.deps;
    const epoch = this.deps.epoch();
    // Skip ranges copied in this membership epoch or the previous one: a rebalance copies keys in one epoch and
    // confirms them with a majority in the next.
    const isSelected = (arc: Arc): boolean =>
      task.isSelected(arc) && (this.#copyEpochByGroup.get(arc.group) ?? -Infinity) < epoch - 1;
    const groups = trees.forest.groupsOf(isSelected);
    const copy: CopyTask = { ...task, isSelected, epoch, usesReserve };
    const copyKey = (key: string, copied: SyncDone): void => this.#copyKey(copy, key, copied);
    const pass = (takenBefore: number): void => {
      const countBefore = importer.count;
      differing.inTrees(copy, 'newer on peer', copyKey, (isComplete) => {
        const taken = importer.count - countBefore;
        task.progress.isRepeatPass = groups.length > 0;
        if (isComplete && taken >= REPEAT_COPY_THRESHOLD && taken < takenBefore / 2) return pass(taken);
        if (isComplete) for (const group of groups) this.#copyEpochByGroup.set(group, epoch);
        done(isComplete);
      });
    };
    this.#streamMissing(copy, groups, (isComplete) => (isComplete ? pass(Infinity) : done(false)));
  }

  #streamMissing(task: CopyTask, groups: readonly string[], done: SyncDone): void {
    const { peer } = task;
    const { context, importer } = this.deps;
    // The Merkle tree comparison that follows finds any missing records.
    if (context.space.isFull) return done(true);
    const epoch = this.deps.epoch();
    if (epoch !== this.#begun.epoch) this.#begun = { epoch, streams: [] };
    const { streams } = this.#begun;
    const mayCreate = (key: string): boolean => this.#isLearnerOf(task, key) && !context.space.isFull;
    const run = (stream: RangeStream): void => {
      task.progress.stream = stream;
      const others = groups.filter((group) => !stream.groups.includes(group));
      stream.run(
        peer,
        (page, stored) => importer.storePage(page, mayCreate, (key) => this.#ruleFor(task, key), stored),
        (isComplete) => (isComplete ? this.#streamMissing(task, others, done) : done(false)),
      );
    };
    const begun = streams.find((stream) => stream.groups.every((group) => groups.includes(group)));
    if (begun !== undefined) return run(begun);
    // The membership configuration is a single key, which is not worth a scan of the peer's store.
    const candidates = groups.filter((group) => group !== context.ring.arcOf(MEMBERSHIP_KEY).group);
    groupsToStream(this.deps, peer, candidates, (selected) => {
      if (selected === undefined || selected.length === 0) return done(selected !== undefined);
      const stream = new RangeStream(this.deps, selected);
      streams.unshift(stream);
      run(stream);
    });
  }

  #copyKey(task: CopyTask, key: string, done: SyncDone): void {
    const { importer, throttle } = this.deps;
    importer.fetch(task.peer, key, false, (record) => {
      if (record === undefined) return done(false);
      importer.store(key, record, this.#ruleFor(task, key), (isStored) =>
        throttle.received(transferBytes(key, record), () => done(isStored)),
      );
    });
  }

  #ruleFor(task: CopyTask, key: string): ImportRule {
    return {
      merge: (before, record, floor) =>
        (this.#isLearnerOf(task, key) ? mergeForCopy : mergeForCatchUp)(before, record, floor),
      usesReserve: task.usesReserve,
    };
  }

  /**
   * Whether this node is certainly only a learner for the key. If the epoch has changed or the key is outside the
   * task's ranges, this node may be a voter, and must respect its ballot floor and promises. A peer in another epoch
   * can send keys outside the ranges, because it assigns different keys to the same replica sets.
   */
  #isLearnerOf({ epoch, isSelected }: CopyTask, key: string): boolean {
    return this.deps.epoch() === epoch && isSelected(this.deps.context.ring.arcOf(key));
  }
}
