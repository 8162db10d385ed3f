/**
 * Synchronizes this node's records with a peer during startup catch-up, recovery and rebalancing. Merkle trees find the
 * keys that differ. Two things that the trees do not cover are fetched separately: the ballot floor (the highest ballot
 * of any purged tombstone), and keys whose Paxos promise or latest operation time is newer than their accepted state
 * (docs/protocol.md rules 2d, 18c, 18d and 18h).
 */
import { ANTI_ENTROPY_KEYS, ANTI_ENTROPY_CONCURRENCY, LINK_QUEUE_BYTES_MAX } from '../../core/defaults.js';
import { NO_BALLOT, type Ballot } from '../../core/register/ballot.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import {
  isWellFormedRecord,
  mergeForCatchUp,
  mergeForCopy,
  mergeForLearner,
  transferBytes,
  type StreamedRecord,
  type TransferredRecord,
} from '../../core/register/replica-catch-up.js';
import type { KeyBallot } from '../../core/repair/merkle-comparison.js';
import { MEMBERSHIP_KEY, type Arc, type Ring } from '../../core/placement/ring.js';
import { requestFromPeer, requestFromReplica } from '../requests/peer-request.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { TransferThrottle } from '../repair/transfer-throttle.js';
import type { KeyRepair } from '../repair/key-repair.js';
import { TreeComparison, type RepairAction } from '../repair/tree-comparison.js';
import type { MerkleIndex } from '../repair/merkle-index.js';
import { buildRepairAccept, type CoordinatorContext } from '../requests/coordinator-context.js';
import { groupsToStream, RangeStream } from './range-stream.js';

type MergeRule = typeof mergeForCatchUp;

interface LearnerDeps {
  readonly context: CoordinatorContext;
  readonly ring: Ring;
  readonly trees: MerkleIndex;
  readonly keyRepair: KeyRepair;
  readonly throttle: TransferThrottle;
  /** Returns the membership epoch. The peer must be in the same epoch. */
  readonly epoch: () => number;
}

/**
 * Merkle tree requests use the largest sizes allowed, because throughput matters more than latency while a node catches
 * up.
 */
const REQUEST_SIZES = { nodesPerAsk: 1_024, leavesPerList: 64, keysPerList: 2_048, leavesPerListMax: 1_024 };

/** One synchronization task: the peer, the key ranges and the mode. */
export interface SyncTask {
  readonly peer: string;
  /** Selects the key ranges to synchronize. */
  readonly isSelected: (arc: Arc) => boolean;
  /**
   * The synchronization mode:
   * - `latest`: fetch the peer's newer records and keep the local promises.
   * - `copied`: copy in bulk as a learner, and repeat until few keys change between passes.
   * - `settled`: replace local records with those that a majority of voters agrees on.
   * - `agreed`: fetch nothing, but make the voters, including this node, agree on each key.
   * - `given`: send records that only this node has to the peer. Writes that lose go into its conflict ledger.
   */
  readonly until: 'latest' | 'copied' | 'settled' | 'agreed' | 'given';
  /** Whether the `copied` mode may use the disk reserve, as the other modes do (docs/protocol.md rule 29d). */
  readonly usesReserve?: boolean;
}

/**
 * The bulk copy is repeated only if its last pass fetched at least this many records. Fewer can be left to the final
 * pass, which confirms each key with a majority.
 */
const REPEAT_COPY_THRESHOLD = 1_000;

/**
 * Maximum number of keys remembered as already confirmed with a majority. Keys beyond the limit may be fetched again
 * from each peer.
 */
const SETTLED_KEYS_MAX = 500_000;

/** The fraction of a task's progress that its range stream accounts for. */
const STREAM_WEIGHT = 0.9;

/** A task that lacked disk space fetches the same records again, so it pauses for this multiple of its duration. */
const DISK_FULL_PAUSE_FACTOR = 4;
const DISK_FULL_PAUSE_MIN_MS = 2_000;

export class Learner {
  /** Number of records fetched from peers since startup. */
  learnt = 0;
  #fetchedBytes = 0;
  readonly #deps: LearnerDeps;
  #comparison: TreeComparison | undefined;
  /** The range streams of this membership epoch. A task that is retried resumes its stream. */
  #streams: RangeStream[] = [];
  /** The range stream of the running task. */
  #stream: RangeStream | undefined;
  /** The membership epoch in which the running task began. */
  #taskEpoch = 0;
  /** Whether the running Merkle tree comparison repeats an earlier pass over the same key ranges. */
  #isRepeatPass = false;
  /**
   * For each group of replicas, the membership epoch in which this node copied the group's keys. It prevents copying
   * them again from another peer.
   */
  readonly #copyEpochByGroup = new Map<string, number>();
  /**
   * Keys whose majority-agreed record was fetched in this membership epoch (docs/protocol.md rule 18d). They are not
   * fetched again from other peers: any difference is a newer write, and a frequently written key would always differ.
   */
  #settledKeys = { epoch: 0, keys: new Set<string>() };

  /** Whether the last task left out a record for lack of disk space. */
  #lacksSpace = false;
  #pausedUntilMs = 0;

  constructor(deps: LearnerDeps) {
    this.#deps = deps;
  }

  /**
   * Number of concurrent fetches, chosen so that records of average size fill at most half of a link's queue, and a
   * small part of the disk's headroom. The disk level does not count records in flight.
   */
  get #concurrency(): number {
    const bytesMax = Math.min(LINK_QUEUE_BYTES_MAX / 2, this.#deps.context.space.headroomBytes / 8);
    const fitting = (bytesMax * this.learnt) / Math.max(this.#fetchedBytes, 1);
    return Math.min(ANTI_ENTROPY_KEYS, Math.max(ANTI_ENTROPY_CONCURRENCY, Math.floor(fitting)));
  }

  /** Progress of the running synchronization, 0 to 1. Stays at 1 during repeat passes over the same keys. */
  get progress(): number {
    const compared = this.#isRepeatPass ? 1 : (this.#comparison?.progress ?? 0);
    return this.#stream === undefined
      ? compared
      : STREAM_WEIGHT * this.#stream.progress + (1 - STREAM_WEIGHT) * compared;
  }

  /** The estimated time left in the running range stream, if there is one. */
  get remainingMs(): number | undefined {
    return this.#stream?.remainingMs;
  }

  /** Forgets the range streams and the keys confirmed with a majority, if the membership epoch has changed since. */
  forgetEarlier(): void {
    const epoch = this.#deps.epoch();
    if (epoch === this.#settledKeys.epoch) return;
    this.#settledKeys = { epoch, keys: new Set() };
    this.#streams = [];
  }

  /** Runs a synchronization task. `done` receives true if every key was synchronized. */
  learn(task: SyncTask, done: (isComplete: boolean) => void): void {
    const { clock, space } = this.#deps.context;
    const beganMs = clock.monotonicMs();
    const isStillShort = task.until === 'copied' ? space.isFull : space.isCritical;
    if (this.#lacksSpace && isStillShort && beganMs < this.#pausedUntilMs) return done(false);
    this.#lacksSpace = false;
    this.#run(task, (isComplete) => {
      const nowMs = clock.monotonicMs();
      this.#pausedUntilMs = nowMs + Math.max(DISK_FULL_PAUSE_MIN_MS, DISK_FULL_PAUSE_FACTOR * (nowMs - beganMs));
      done(isComplete);
    });
  }

  #run(task: SyncTask, done: (isComplete: boolean) => void): void {
    this.#isRepeatPass = false;
    this.#stream = this.#comparison = undefined;
    this.#taskEpoch = this.#deps.epoch();
    if (!this.#deps.trees.forest.isComplete) return done(false);
    if (task.until === 'given') return this.#compare(task, done);
    if (task.until === 'copied') return this.#copy(task, done);
    if (task.until !== 'settled') return this.#learnOnce(task, done);
    // Copy in bulk first, so that few keys are left to confirm with a majority, which delays client requests
    // (docs/protocol.md rule 18h).
    this.#copy(task, (isComplete) => {
      if (isComplete) this.#learnOnce(task, done);
      else done(false);
    });
  }

  /** Streams the ranges that are mostly missing, then fetches the remaining newer records by comparing Merkle trees. */
  #copy(task: SyncTask, done: (isComplete: boolean) => void): void {
    const epoch = this.#deps.epoch();
    // Skip ranges copied in this membership epoch or the previous one: a rebalance copies keys in one epoch and
    // confirms them with a majority in the next.
    const isSelected = (arc: Arc): boolean =>
      task.isSelected(arc) && (this.#copyEpochByGroup.get(arc.group) ?? -Infinity) < epoch - 1;
    const groups = this.#deps.trees.forest.groupsOf(isSelected);
    const copy: SyncTask = { peer: task.peer, isSelected, until: 'copied', usesReserve: task.until === 'settled' };
    const pass = (takenBefore: number): void => {
      const began = this.learnt;
      this.#compare(copy, (isComplete) => {
        const taken = this.learnt - began;
        this.#isRepeatPass = groups.length > 0;
        if (isComplete && taken >= REPEAT_COPY_THRESHOLD && taken < takenBefore / 2) return pass(taken);
        if (isComplete) for (const group of groups) this.#copyEpochByGroup.set(group, epoch);
        done(isComplete);
      });
    };
    this.#streamMissing(copy, groups, (isComplete) => (isComplete ? pass(Infinity) : done(false)));
  }

  #streamMissing(task: SyncTask, groups: readonly string[], done: (isComplete: boolean) => void): void {
    const { peer } = task;
    const { context, ring } = this.#deps;
    // Skip streaming if the peer does not support it or the local disk is full. The Merkle tree comparison that follows
    // finds any missing records.
    if (!context.links.supports(peer, 'rangeStreams') || context.space.isFull) return done(true);
    this.forgetEarlier();
    const streams = this.#streams;
    const run = (stream: RangeStream): void => {
      this.#stream = stream;
      const others = groups.filter((group) => !stream.groups.includes(group));
      stream.run(
        peer,
        (page, stored) => this.#storePage(task, page, stored),
        (isComplete) => (isComplete ? this.#streamMissing(task, others, done) : done(false)),
      );
    };
    const begun = streams.find((stream) => stream.groups.every((group) => groups.includes(group)));
    if (begun !== undefined) return run(begun);
    // The membership configuration is a single key, which is not worth a scan of the peer's store.
    const candidates = groups.filter((group) => group !== ring.arcOf(MEMBERSHIP_KEY).group);
    groupsToStream(this.#deps, peer, candidates, (selected) => {
      if (selected === undefined || selected.length === 0) return done(selected !== undefined);
      const stream = new RangeStream(this.#deps, selected);
      streams.unshift(stream);
      run(stream);
    });
  }

  /**
   * Whether this node is certainly only a learner for the key. If the epoch has changed or the key is outside the
   * task's ranges, this node may be a voter, and must respect its ballot floor and promises. A peer in another epoch
   * can send keys outside the ranges, because it assigns different keys to the same replica sets.
   */
  #isLearnerOf({ isSelected }: SyncTask, key: string): boolean {
    return this.#deps.epoch() === this.#taskEpoch && isSelected(this.#deps.ring.arcOf(key));
  }

  #copyRule(task: SyncTask, key: string): MergeRule {
    return (before, record, floor) =>
      (this.#isLearnerOf(task, key) ? mergeForCopy : mergeForCatchUp)(before, record, floor);
  }

  #storePage(task: SyncTask, page: readonly StreamedRecord[], done: () => void): void {
    const { replica, space } = this.#deps.context;
    const mayCreate = (key: string): boolean => this.#isLearnerOf(task, key) && !space.isFull;
    const merge = (record: StreamedRecord, merged: () => void): void =>
      this.#store(task, record.key, record, this.#copyRule(task, record.key), merged);
    replica.bulk.write(page, mayCreate, (others) => {
      this.learnt += page.length - others.length;
      this.#fetchedBytes += stateBytesOf(page) - stateBytesOf(others);
      forEachLimited(others, Infinity, merge, done);
    });
  }

  /** `done` receives false if the disk has no space for the record. */
  #store(
    task: SyncTask,
    key: string,
    record: TransferredRecord,
    rule: MergeRule,
    done: (isStored: boolean) => void,
  ): void {
    const { replica, space } = this.#deps.context;
    this.learnt += 1;
    this.#fetchedBytes += record.state?.size ?? 0;
    let fits = true;
    const merge = (before: ReplicaRecord, floor: Ballot): ReplicaRecord => {
      const after = rule(before, record, floor);
      const usesReserve = task.until !== 'copied' || task.usesReserve === true;
      fits = space[usesReserve ? 'mayLearn' : 'mayCopy'](key, before.state, after.state);
      if (fits) return after;
      this.learnt -= 1;
      this.#lacksSpace = true;
      return before;
    };
    const cause = rule === mergeForCatchUp ? 'vote' : 'learn';
    replica.learn(cause, key, merge, () => done(fits));
  }

  #learnOnce(task: SyncTask, done: (isComplete: boolean) => void): void {
    const own = task.until === 'latest' ? [] : this.#listLocalAheadKeys(task);
    this.#syncKeys(task, own, (isComplete) => {
      if (isComplete) this.#syncPeerAheadKeys(task, '', done);
      else done(false);
    });
  }

  #listLocalAheadKeys(task: SyncTask): string[] {
    const { trees } = this.#deps;
    const keys: string[] = [];
    for (let after = '', more = true; more; after = keys.at(-1) ?? '') {
      const page = trees.ahead(after);
      keys.push(...page.keys);
      more = page.more;
    }
    return this.#selectedKeys(task, keys);
  }

  #syncPeerAheadKeys(task: SyncTask, after: string, done: (isComplete: boolean) => void): void {
    const { context } = this.#deps;
    // Capture this membership epoch's set of majority-confirmed keys. Keys are added to it only after the peer replies
    // that it is in the same epoch.
    this.forgetEarlier();
    const settled = task.until === 'settled' ? this.#settledKeys.keys : undefined;
    requestFromPeer(context, task.peer, { kind: 'ahead', after, epoch: this.#deps.epoch() }, 'ahead', (reply) => {
      if (reply === undefined) return done(false);
      context.replica.raiseFloor(reply.floor);
      this.#syncKeys(task, this.#selectedKeys(task, reply.keys), (isComplete) => {
        if (!isComplete) done(false);
        else if (reply.more) this.#syncPeerAheadKeys(task, reply.keys.at(-1)!, done);
        else this.#compare(task, done, settled);
      });
    });
  }

  #selectedKeys({ isSelected }: SyncTask, keys: readonly string[]): string[] {
    return keys.filter((key) => isSelected(this.#deps.ring.arcOf(key)));
  }

  /**
   * Synchronizes the keys whose records differ from the peer's. `settled` holds the keys already done: they are
   * skipped, and newly fetched keys are added.
   */
  #compare(task: SyncTask, done: (isComplete: boolean) => void, settled?: Set<string>): void {
    const { context, trees } = this.#deps;
    const repairOf =
      ({ key }: KeyBallot): RepairAction =>
      (repaired) => {
        if (settled?.has(key) === true) return repaired(true);
        this.#syncKey(task, key, (isTaken) => {
          if (isTaken && settled !== undefined && settled.size < SETTLED_KEYS_MAX) settled.add(key);
          repaired(isTaken);
        });
      };
    const onlyPulls = task.until === 'latest' || task.until === 'copied';
    this.#comparison = new TreeComparison({
      context,
      trees,
      peer: task.peer,
      isSelected: task.isSelected,
      youngFrom: Infinity,
      pageSizes: REQUEST_SIZES,
      concurrency: () => this.#concurrency,
      repairsOf: ({ push, pull }) => [...(onlyPulls ? [] : push), ...pull].map(repairOf),
      onEnd: done,
    });
    this.#comparison.begin();
  }

  #syncKeys(task: SyncTask, keys: readonly string[], done: (isComplete: boolean) => void): void {
    let isAllCopied = true;
    const take = (key: string, next: () => void): void =>
      this.#syncKey(task, key, (isTaken) => {
        isAllCopied &&= isTaken;
        next();
      });
    forEachLimited(keys, this.#concurrency, take, () => done(isAllCopied));
  }

  #handOff(peer: string, key: string, done: (isGiven: boolean) => void): void {
    const { context, keyRepair } = this.#deps;
    context.replica.readable(key, ({ accepted, state }) => {
      // The other replicas have settled the key, so a damaged record can only be a write that they never had.
      if (state === null || state.isDamaged) return done(true);
      keyRepair.handOff(peer, key, { ballot: accepted, state }, (isThere) => {
        if (!isThere) return done(false);
        const late = { ...buildRepairAccept(context.clock, key, accepted, state), base: NO_BALLOT };
        requestFromReplica(context, peer, late, (reply) => done(reply !== undefined));
      });
    });
  }

  #syncKey(task: SyncTask, key: string, done: (isTaken: boolean) => void): void {
    const { peer, until } = task;
    const { context, keyRepair, throttle } = this.#deps;
    // The peer throttles only record fetches. The `agreed` and `given` modes fetch nothing, so throttle them here to
    // protect this node's clients.
    if (until === 'agreed') return throttle.run(() => keyRepair.settle(key, undefined, done));
    if (until === 'given') return throttle.run(() => this.#handOff(peer, key, done));
    const settled = until === 'settled';
    requestFromPeer(context, peer, { kind: 'record', key, settled }, 'record', (reply) => {
      if (reply === undefined || !isWellFormedRecord(reply)) return done(false);
      if (until !== 'copied') return this.#store(task, key, reply, settled ? mergeForLearner : mergeForCatchUp, done);
      this.#store(task, key, reply, this.#copyRule(task, key), (isStored) =>
        throttle.received(transferBytes(key, reply), () => done(isStored)),
      );
    });
  }
}

function stateBytesOf(records: readonly TransferredRecord[]): number {
  return records.reduce((sum, { state }) => sum + (state?.size ?? 0), 0);
}
