/**
 * Purges tombstones that every replica has and whose grace period has passed (docs/protocol.md rule 17). A key's first
 * replica coordinates the purge, and only while all replicas are reachable.
 *
 * A failed round can leave a record with only a promise. Such records are in no index, and the first replica may have
 * none, so each node looks for its own.
 */
import type { Ballot, Micros } from '../../core/register/ballot.js';
import { findPurgeableBallot, inspect } from '../../core/repair/tombstone-gc.js';
import { CLOCK_BOUND_MS, TOMBSTONE_GC_BATCH_SIZE, TOMBSTONE_GC_PERIOD_MS } from '../../core/defaults.js';
import type { Inspection } from '../../core/repair/repair-message.js';
import type { Ring } from '../../core/placement/ring.js';
import type { Store } from '../../ports/store.js';
import { IndexPasses, type IndexPass } from './index-passes.js';
import { TombstoneIndex, type IndexedTombstone } from './tombstone-index.js';
import { PeriodicTask } from './periodic-task.js';
import { requestFromPeer } from '../requests/peer-request.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { RecordStep } from '../replica/record-watcher.js';
import type { RepairContext } from './context.js';

interface TombstoneCollectorDeps {
  readonly context: RepairContext;
  readonly ring: Ring;
  readonly store: Store;
  /** Minimum age of a tombstone before it may be purged. */
  readonly graceMs: number;
  /** Returns the keys whose promise or latest operation time is newer than their accepted state. */
  readonly aheadKeys: () => readonly string[];
}

/** How much each due tombstone that could not be purged delays the next attempt. */
const RETRY_MS_PER_TOMBSTONE = 5_000;

export class TombstoneCollector extends PeriodicTask<TombstoneCollectorDeps> {
  /** Number of tombstones that this node has purged from all replicas since startup. */
  collected = 0;
  readonly #passes = new IndexPasses(this.deps.context, RETRY_MS_PER_TOMBSTONE);
  readonly #index = new TombstoneIndex(this.deps.store, this.deps.context.replica, (time) => this.#passes.added(time));

  protected begin(): void {
    this.later(TOMBSTONE_GC_PERIOD_MS, () => this.#run());
  }

  changed(step: RecordStep): void {
    this.#index.changed(step);
  }

  /**
   * Purges a tombstone, or a record with a Paxos promise but no value. `done` receives true if all replicas removed it.
   */
  collect(key: string, done: (collected: boolean) => void): void {
    if (this.isStopped) return done(false);
    const { context, ring, graceMs } = this.deps;
    const { replica, links, self } = context;
    const replicas = ring.replicasOf(key);
    const before = links.clocks.discardTime(graceMs) - graceMs * 1_000;
    replica.durable(key, (record) => {
      const own = inspect(record);
      if (!replicas.includes(self.node) || findPurgeableBallot([own], 1, before) === undefined) {
        done(false);
        return;
      }
      const others = replicas.filter((replica) => replica !== self.node);
      this.#inspectAll(key, others, (found) => {
        const accepted = findPurgeableBallot([own, ...found], replicas.length, before);
        if (accepted === undefined) return done(false);
        context.retention.storeAll(key, accepted, record.state, (isStored) => {
          if (isStored && !this.isStopped && ring.isAt(key, replicas))
            this.#removeAll(key, others, accepted, before, done);
          else done(false);
        });
      });
    });
  }

  /** Purges a tombstone at a peer's request, if it is old enough by this node's time too. */
  purge(key: string, accepted: Ballot, before: Micros, done: (removed: boolean) => void): void {
    const { context, graceMs } = this.deps;
    const ownBefore = context.links.clocks.discardTime(graceMs) - graceMs * 1_000 + 2 * CLOCK_BOUND_MS * 1_000;
    context.replica.collect(key, accepted, Math.min(before, ownBefore), done);
  }

  #run(): void {
    const { context, graceMs } = this.deps;
    const until = Math.max(0, context.links.clocks.discardTime(graceMs) - graceMs * 1_000 - 1);
    this.#passes.begin(until, (pass) => {
      const purge = (key: string, done: () => void): void => this.#purgePromise(key, done);
      forEachLimited(pass.isFull ? this.deps.aheadKeys() : [], TOMBSTONE_GC_BATCH_SIZE, purge, () =>
        this.#readPage(pass, { time: pass.from, key: '' }),
      );
    });
  }

  #purgePromise(key: string, done: () => void): void {
    if (this.isStopped || !this.#reachesAllReplicas(key)) return done();
    this.deps.context.replica.durable(key, ({ state }) => (state === null ? this.collect(key, () => done()) : done()));
  }

  #readPage(pass: IndexPass, after: IndexedTombstone): void {
    if (this.isStopped) return;
    this.#index.list(after, TOMBSTONE_GC_BATCH_SIZE, (error, entries) => {
      if (this.isStopped) return;
      if (error !== null) {
        this.#warn(error);
        this.#passes.retry(after.time);
      }
      const due = entries.filter(({ time }) => time <= pass.until);
      const visit = (entry: IndexedTombstone, done: () => void): void =>
        this.#visit(pass, entry, (isRemoved) => {
          if (!isRemoved) this.#passes.retry(entry.time);
          done();
        });
      forEachLimited(due, Infinity, visit, () => {
        if (due.length === TOMBSTONE_GC_BATCH_SIZE) this.#readPage(pass, due.at(-1)!);
        else this.later(TOMBSTONE_GC_PERIOD_MS, () => this.#run());
      });
    });
  }

  /** Purges a due tombstone if this node coordinates that. Otherwise only the first visit reads the record. */
  #visit(pass: IndexPass, entry: IndexedTombstone, done: (isRemoved: boolean) => void): void {
    if (entry.time < pass.unseenFrom && !this.#isPurgeCoordinator(entry.key)) return done(false);
    this.#index.verify(entry, (isCurrent) => {
      if (!isCurrent || !this.#isPurgeCoordinator(entry.key)) return done(!isCurrent);
      this.collect(entry.key, (collected) => {
        if (collected) this.collected += 1;
        done(collected);
      });
    });
  }

  #isPurgeCoordinator(key: string): boolean {
    return this.deps.ring.replicasOf(key)[0] === this.deps.context.self.node && this.#reachesAllReplicas(key);
  }

  #reachesAllReplicas(key: string): boolean {
    const { context, ring } = this.deps;
    return ring.replicasOf(key).every((replica) => replica === context.self.node || context.links.reachable(replica));
  }

  #warn(error: Error): void {
    this.deps.context.log.warn({ error: error.message }, 'tombstones cannot be listed');
  }

  #inspectAll(key: string, others: readonly string[], done: (found: readonly Inspection[]) => void): void {
    const found: Inspection[] = [];
    const inspectAt = (peer: string, inspected: () => void): void => {
      requestFromPeer(this.deps.context, peer, { kind: 'inspect', key }, 'inspected', (reply) => {
        if (reply !== undefined) found.push(reply);
        inspected();
      });
    };
    forEachLimited(others, Infinity, inspectAt, () => {
      done(found);
    });
  }

  #removeAll(
    key: string,
    others: readonly string[],
    accepted: Ballot,
    before: Micros,
    done: (collected: boolean) => void,
  ): void {
    let left = others.length + 1;
    let removed = 0;
    const ended = (isRemoved: boolean): void => {
      left -= 1;
      if (isRemoved) removed += 1;
      if (left === 0) done(removed === others.length + 1);
    };
    for (const peer of others) {
      requestFromPeer(this.deps.context, peer, { kind: 'collect', key, accepted, before }, 'collected', (reply) => {
        ended(reply?.removed === true);
      });
    }
    this.deps.context.replica.collect(key, accepted, before, ended);
  }
}
