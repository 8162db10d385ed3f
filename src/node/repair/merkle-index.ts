/**
 * Maintains this node's Merkle trees, which are updated on every write and saved with it. A scan builds them if the
 * store has none for the current ring layout. After a rebalance, it also deletes the keys that this node no longer
 * replicates.
 */
import { KeyCounter } from '../../core/live/key-counter.js';
import { isNoBallot, type Ballot } from '../../core/register/ballot.js';
import { isAheadOfAcceptedState } from '../../core/register/replica-catch-up.js';
import { MerkleForest } from '../../core/repair/merkle-forest.js';
import { RecentChanges } from '../../core/repair/recent-changes.js';
import type { KeyBallot } from '../../core/repair/merkle-comparison.js';
import { groupAfterRebalance, isArcStoredOn, type Ring } from '../../core/placement/ring.js';
import { emptyRecord, type ReplicaRecord } from '../../core/register/register.js';
import { compareKeys, rangeAfterKey, type KeyRange } from '../../core/scan/key-range.js';
import { AheadKeys } from '../../core/repair/keys-ahead-of-accepted.js';
import { SummaryCodec, UNKNOWN_DELTA, type SummaryCounts } from '../../core/repair/record-summary.js';
import type { Timer } from '../../ports/clock.js';
import type { Store, SummaryChange } from '../../ports/store.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { TransferThrottle } from './transfer-throttle.js';
import { LeafIndex, type LeafIndexDeps } from './leaf-index.js';
import { isEmptyRecord } from '../replica/group-commit.js';
import type { RecordStep } from '../replica/record-watcher.js';
import type { RepairContext } from './context.js';

interface MerkleIndexDeps extends LeafIndexDeps {
  readonly context: RepairContext;
  readonly ring: Ring;
  readonly store: Store;
  readonly throttle: Pick<TransferThrottle, 'run'>;
}

/** Records per page of a scan. Client requests are served between pages. */
const SCAN_PAGE_RECORDS = 2_048;
const CLEANUP_PAGE_RECORDS = 512;
const ALL_KEYS: KeyRange = { from: '', to: '', reverse: false };
const AHEAD_KEYS_PER_PAGE = 10_000;
/** Cleanup after a rebalance is not urgent, so it pauses for this multiple of the time that each page took. */
const CLEANUP_PAUSE_FACTOR = 9;

export class MerkleIndex {
  forest: MerkleForest;
  /** Uses the scan that builds the trees, so that counting keys needs no disk reads of its own. */
  keys = new KeyCounter();
  readonly recent = new RecentChanges();
  readonly #deps: MerkleIndexDeps;
  readonly #index: LeafIndex;
  readonly #ahead = new AheadKeys();
  #codec: SummaryCodec | undefined;
  /** Whether the store has a snapshot of the current trees, to which deltas can be added. */
  #isSaved = false;
  #stopped = false;
  #scanned = 0;
  /**
   * Identifies the replica set of every key, now and after the current rebalance step. The names of the sets are not
   * enough, because a placement table can move keys between sets that exist both before and after.
   */
  #placementSignatures = { now: '', afterStep: '' };
  /** Whether the store may hold keys that this node no longer replicates. */
  #hasForeign = false;
  /** Rises whenever a running cleanup may have missed a key, so that the cleanup leaves `#hasForeign` set. */
  #foreignVersion = 0;
  #isCleanupEnabled = false;
  /** Timer for deleting the next page of keys that a rebalance moved to other nodes. */
  #cleanupTimer: Timer | undefined;

  constructor(deps: MerkleIndexDeps) {
    this.#deps = deps;
    this.#index = new LeafIndex(deps);
    this.forest = new MerkleForest(deps.context.self.node);
  }

  get scanned(): number {
    return this.#scanned;
  }

  /** An estimate of the number of stored records. */
  get records(): number {
    return this.#index.size;
  }

  /** Restores or builds the Merkle trees for all key ranges, including empty ones. */
  start(): void {
    const { ring, store } = this.#deps;
    this.#placementSignatures = placementSignaturesOf(ring);
    this.forest.setArcs(ring.arcs);
    this.#codec = new SummaryCodec(this.forest, ring);
    const saved = this.#codec.restore(store.summary?.takeRecovered() ?? []);
    if (saved === undefined) return this.#scan(this.forest, ALL_KEYS);
    for (const key of saved.ahead) this.#ahead.scanned(key);
    this.#ahead.scanEnded();
    this.forest.scanEnded();
    this.keys.restore(saved.keys);
    this.#index.size = saved.records;
    this.#hasForeign = saved.hasForeign;
    this.#isSaved = true;
  }

  /** Returns the effect on the record summary of the commit that is about to be written. */
  summarize(): SummaryChange | undefined {
    const { summary } = this.#deps.store;
    const [ahead, sums] = [this.#ahead.takeChanges(), this.forest.takeChanges()];
    if (summary === undefined || !this.forest.isComplete) return undefined;
    if (!this.#isSaved) return { delta: UNKNOWN_DELTA, snapshot: this.#snapshot() };
    const delta = this.#codec!.delta(this.#counts(), ahead, sums);
    return { delta, snapshot: summary.needsSnapshot() ? this.#snapshot() : undefined };
  }

  #counts(): SummaryCounts {
    return { keys: this.keys.count!, records: Math.max(0, this.#index.size), hasForeign: this.#hasForeign };
  }

  #snapshot(): Uint8Array {
    this.#isSaved = true;
    return this.#codec!.snapshot(this.#counts(), this.#ahead.keys());
  }

  /** Gives the store a new snapshot: with the next commit, or directly if nothing is being written. */
  #save(): void {
    const { context, store } = this.#deps;
    this.#isSaved = false;
    context.replica.whenIdle(() => {
      if (!this.#isSaved && this.forest.isComplete) store.summary?.replace(this.#snapshot());
    });
  }

  /**
   * Updates the Merkle trees after key ranges move between nodes. Rebuilds them from the store unless the existing
   * trees can be kept or merged.
   */
  onLayoutChanged(): void {
    const previous = this.#codec;
    this.#foreignVersion += 1;
    this.#updateTrees();
    this.#codec = new SummaryCodec(this.forest, this.#deps.ring);
    if (previous?.hasLayoutOf(this.#codec) !== true) this.#save();
  }

  #updateTrees(): void {
    const { ring, context } = this.#deps;
    const previous = this.#placementSignatures;
    this.#placementSignatures = placementSignaturesOf(ring);
    // A new tree starts empty, which is wrong if the store still has records of its range.
    const mayReuse = !this.#hasForeign || this.forest.covers(ring.arcs);
    if (mayReuse && this.#placementSignatures.now === previous.now) {
      this.forest.setArcs(ring.arcs);
      return this.#startCleanupIfReady();
    }
    if (mayReuse && this.#placementSignatures.now === previous.afterStep && this.forest.merge(ring.arcs)) {
      this.#hasForeign = true;
      return this.#startCleanupIfReady();
    }
    const forest = new MerkleForest(context.self.node);
    this.forest = forest;
    this.keys = new KeyCounter();
    forest.setArcs(ring.arcs);
    // Wait until earlier changes are in the store. Later changes update the new trees directly.
    context.replica.bulk.whenStored(() => this.#scan(forest, ALL_KEYS));
  }

  stop(): void {
    this.#stopped = true;
    this.#index.stop();
    this.#cleanupTimer?.cancel();
  }

  /** Enables the cleanup of keys that have moved to other nodes. Called when this node becomes a voter. */
  onVoting(): void {
    this.#isCleanupEnabled = true;
    this.#startCleanupIfReady();
  }

  /**
   * Returns the next sorted page of keys whose Paxos promise or latest operation time is newer than their accepted
   * state.
   */
  ahead(after: string): { readonly keys: readonly string[]; readonly more: boolean } {
    const left = this.aheadKeys()
      .filter((key) => compareKeys(key, after) > 0)
      .sort(compareKeys);
    return { keys: left.slice(0, AHEAD_KEYS_PER_PAGE), more: left.length > AHEAD_KEYS_PER_PAGE };
  }

  aheadKeys(): string[] {
    return this.#ahead.keys();
  }

  /** Tracks whether the key's Paxos promise or latest operation time is newer than its accepted state. */
  trackAhead(key: string, record: ReplicaRecord): void {
    // A purged key has no record to list. Peers learn the ballot floor instead.
    this.#ahead.wrote(key, isAheadOfAcceptedState(record) && !isEmptyRecord(record, this.#deps.context.replica.floor));
  }

  /** Updates the trees and the leaf index. Called synchronously on each record change. */
  changed({ key, before, after }: RecordStep): void {
    // An accepted write can remove its key from `#ahead`, the keys with a promise newer than their value. Additions are
    // made by the caller, through `trackAhead`.
    if (this.#ahead.mayHave(key)) this.trackAhead(key, after);
    if (before.accepted === after.accepted) return;
    this.forest.wrote(key, this.#deps.ring.arcOf(key), before.accepted, after.accepted);
    this.keys.wrote(key, before.state?.hasValue === true, after.state?.hasValue === true);
    this.recent.add(key);
    const [wasThere, isThere] = [!isNoBallot(before.accepted), !isNoBallot(after.accepted)];
    if (isThere && !wasThere && !this.#shouldStoreKey(key)) {
      this.#hasForeign = true;
      this.#foreignVersion += 1;
    }
    if (wasThere !== isThere) this.#index.changed(key, isThere);
  }

  /** Lists the keys in these Merkle tree leaves, each with its accepted ballot. */
  keysOf(
    group: string,
    asked: readonly number[],
    done: (keys: readonly KeyBallot[]) => void,
    isWanted: (key: string) => boolean = () => true,
  ): void {
    const keys: KeyBallot[] = [];
    const tree = this.forest.isComplete ? this.forest.tree(group) : undefined;
    const leaves = tree === undefined ? asked : asked.filter((leaf) => tree.hasKeys(leaf));
    const found = (ofAll: readonly string[], next: () => void): void => {
      const here = ofAll.filter((key) => isWanted(key) && this.#deps.ring.arcOf(key).group === group);
      this.#ballotsOf(here, (key, accepted) => keys.push({ key, accepted }), next);
    };
    this.#index.keysOf(leaves, found, () => done(keys));
  }

  #ballotsOf(keys: readonly string[], add: (key: string, accepted: Ballot) => void, done: () => void): void {
    const read = (key: string, isRead: () => void): void => {
      this.#deps.context.replica.accepted(key, (accepted) => {
        if (!isNoBallot(accepted)) add(key, accepted);
        isRead();
      });
    };
    forEachLimited(keys, Infinity, read, done);
  }

  #scan(forest: MerkleForest, range: KeyRange): void {
    const { store, ring, context } = this.#deps;
    if (range === ALL_KEYS) this.#index.size = 0;
    store.headers(range, { limit: SCAN_PAGE_RECORDS }, (error, { entries, through }) => {
      if (this.#stopped || forest !== this.forest) return;
      if (error !== null) return this.#deps.onFatal(error);
      for (const { key, header } of entries) {
        forest.scanned(key, ring.arcOf(key), header.accepted);
        if (isAheadOfAcceptedState(header)) this.#ahead.scanned(key);
        this.keys.scanned(key, header.state?.hasValue === true);
        this.#hasForeign ||= this.#hasMovedAway(key) || !this.#shouldStoreKey(key);
      }
      this.#scanned += entries.length;
      this.#index.size += entries.length;
      if (through === null) {
        forest.scanEnded();
        this.keys.scanEnded();
        this.#ahead.scanEnded();
        this.#save();
        return this.#startCleanupIfReady();
      }
      context.clock.defer(() => this.#deps.throttle.run(() => this.#scan(forest, rangeAfterKey(range, through))));
    });
  }

  #shouldStoreKey(key: string): boolean {
    return isArcStoredOn(this.#deps.ring.arcOf(key), this.#deps.context.self.node);
  }

  #hasMovedAway(key: string): boolean {
    const { ring, context } = this.#deps;
    return !ring.isMoving && !ring.replicasOf(key).includes(context.self.node);
  }

  #startCleanupIfReady(): void {
    this.#cleanupTimer?.cancel();
    const version = this.#foreignVersion;
    if (this.#isCleanupEnabled && this.forest.isComplete && !this.#deps.ring.isMoving)
      this.#deps.context.replica.bulk.whenStored(() => this.#dropMovedKeys(ALL_KEYS, version));
  }

  /** Deletes the keys that a completed rebalance has moved to other nodes (docs/protocol.md rule 18e). */
  #dropMovedKeys(range: KeyRange, version: number): void {
    const { store, context } = this.#deps;
    if (!this.#hasForeign || this.#stopped) return;
    const beganMs = context.clock.monotonicMs();
    store.headers(range, { limit: CLEANUP_PAGE_RECORDS }, (error, { entries, through }) => {
      if (this.#stopped || error !== null) return;
      this.#drop(
        entries.map(({ key }) => key),
        () => {
          if (through === null) return void (this.#hasForeign &&= version !== this.#foreignVersion);
          const restMs = CLEANUP_PAUSE_FACTOR * (context.clock.monotonicMs() - beganMs);
          this.#cleanupTimer = context.clock.setTimer(restMs, () =>
            this.#dropMovedKeys(rangeAfterKey(range, through), version),
          );
        },
      );
    });
  }

  #drop(keys: readonly string[], done: () => void): void {
    const { replica } = this.#deps.context;
    const isForeign = (key: string): boolean => this.#hasMovedAway(key);
    const drop = (key: string, dropped: () => void): void =>
      replica.learn('drop', key, (record, floor) => (isForeign(key) ? emptyRecord(floor) : record), dropped);
    replica.bulk.drop(keys.filter(isForeign), isForeign, (others) => forEachLimited(others, Infinity, drop, done));
  }
}

function placementSignaturesOf(ring: Ring): { now: string; afterStep: string } {
  return { now: ring.signature(({ group }) => group), afterStep: ring.signature(groupAfterRebalance) };
}
