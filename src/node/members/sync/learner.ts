/**
 * Brings a peer's records to this node during startup, recovery and rebalancing (docs/protocol.md rules 2d, 18c, 18d
 * and 18h).
 */
import { mergeForCatchUp, mergeForLearner } from '../../../core/register/replica-catch-up.js';
import { BulkCopy, type BulkCopyDeps } from './bulk-copy.js';
import type { SyncDone, SyncKey, SyncTask } from './sync-task.js';

/** The most keys remembered as confirmed with a majority. Further keys may be fetched again from each peer. */
const SETTLED_KEYS_MAX = 500_000;

/** A task that lacked disk space fetches the same records again, so it pauses for this multiple of its duration. */
const DISK_FULL_PAUSE_FACTOR = 4;
const DISK_FULL_PAUSE_MIN_MS = 2_000;

export class Learner {
  readonly #bulkCopy: BulkCopy;
  /**
   * Keys whose majority-agreed record was fetched in this membership epoch (rule 18d). They are not fetched again from
   * other peers: any difference is a newer write, and a frequently written key would always differ.
   */
  #settled = { epoch: 0, keys: new Set<string>() };
  #pausedUntilMs = 0;

  constructor(private readonly deps: BulkCopyDeps) {
    this.#bulkCopy = new BulkCopy(deps);
  }

  /** The number of records fetched from peers since startup. */
  get learnt(): number {
    return this.deps.importer.count;
  }

  /** Forgets the keys confirmed with a majority, if the membership epoch has changed since. */
  forgetEarlier(): void {
    const epoch = this.deps.epoch();
    if (epoch !== this.#settled.epoch) this.#settled = { epoch, keys: new Set() };
  }

  /** For a voter that was down: fetches the peer's newer records, and keeps the local promises. */
  catchUp(task: SyncTask, done: SyncDone): void {
    const { context, differing } = this.deps;
    const fetchKey = this.#fetcher(task.peer, false, mergeForCatchUp);
    this.#runUnlessPaused(context.space.isCritical, done, (ended) =>
      differing.aheadOnPeer(task, fetchKey, (epoch) =>
        epoch === undefined ? ended(false) : differing.inTrees(task, 'newer on peer', fetchKey, ended),
      ),
    );
  }

  /** For a learner that is not about to vote: copies the ranges in bulk. */
  copy(task: SyncTask, done: SyncDone): void {
    this.#runUnlessPaused(this.deps.context.space.isFull, done, (ended) =>
      this.#bulkCopy.run(task, { usesReserve: false }, ended),
    );
  }

  /** For a learner that is about to vote: replaces the local records with those that a majority of voters agrees on. */
  settle(task: SyncTask, done: SyncDone): void {
    // Copy in bulk first, so that few keys are left to confirm with a majority, which delays client requests.
    this.#runUnlessPaused(this.deps.context.space.isCritical, done, (ended) =>
      this.#bulkCopy.run(task, { usesReserve: true }, (isCopied) =>
        isCopied ? this.#confirmWithMajority(task, ended) : ended(false),
      ),
    );
  }

  #confirmWithMajority(task: SyncTask, done: SyncDone): void {
    const { differing } = this.deps;
    const fetchKey = this.#fetcher(task.peer, true, mergeForLearner);
    differing.aheadLocally(task, fetchKey, (isComplete) => {
      if (!isComplete) return done(false);
      differing.aheadOnPeer(task, fetchKey, (epoch) =>
        epoch === undefined ? done(false) : differing.inTrees(task, 'all', this.#oncePerEpoch(epoch, fetchKey), done),
      );
    });
  }

  /** Skips the keys that were settled in `epoch`, which the peer must have confirmed, and remembers new ones. */
  #oncePerEpoch(epoch: number, fetchKey: SyncKey): SyncKey {
    this.forgetEarlier();
    const keys = epoch === this.#settled.epoch ? this.#settled.keys : new Set<string>();
    return (key, done) => {
      if (keys.has(key)) return done(true);
      fetchKey(key, (isStored) => {
        if (isStored && keys.size < SETTLED_KEYS_MAX) keys.add(key);
        done(isStored);
      });
    };
  }

  #fetcher(peer: string, settled: boolean, merge: typeof mergeForCatchUp): SyncKey {
    const { importer } = this.deps;
    const rule = { merge, usesReserve: true };
    return (key, done) =>
      importer.fetch(peer, key, settled, (record) =>
        record === undefined ? done(false) : importer.store(key, record, rule, done),
      );
  }

  /** Fails at once if the last task lacked disk space a short time ago, and the disk is still short of it. */
  #runUnlessPaused(isShortOfSpace: boolean, done: SyncDone, run: (ended: SyncDone) => void): void {
    const { context, importer, differing } = this.deps;
    const beganMs = context.clock.monotonicMs();
    if (importer.lacksSpace && isShortOfSpace && beganMs < this.#pausedUntilMs) return done(false);
    importer.lacksSpace = false;
    if (!differing.isReady) return done(false);
    run((isComplete) => {
      const nowMs = context.clock.monotonicMs();
      this.#pausedUntilMs = nowMs + Math.max(DISK_FULL_PAUSE_MIN_MS, DISK_FULL_PAUSE_FACTOR * (nowMs - beganMs));
      done(isComplete);
    });
  }
}
