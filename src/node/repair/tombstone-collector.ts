/**
 * Purges tombstones that every replica has and whose grace period has passed (docs/protocol.md rule 17). A key's first
 * replica coordinates the purge, and only while all replicas are reachable.
 */
import type { Ballot, Micros } from '../../core/register/ballot.js';
import { collectable, inspect } from '../../core/repair/tombstone-gc.js';
import { COLLECT_BATCH, COLLECT_PERIOD_MS } from '../../core/defaults.js';
import type { Inspection } from '../../core/repair/repair-message.js';
import type { Ring } from '../../core/ring.js';
import type { MetadataEntry, Store } from '../../ports/store.js';
import { PeriodicTask } from './periodic-task.js';
import { requestFromPeer } from './peer-request.js';
import { forEachLimited } from './for-each-limited.js';
import type { RecordStep } from '../replica/record-watcher.js';
import type { CoordinatorContext } from '../requests/coordinator-context.js';

interface TombstoneCollectorDeps {
  readonly context: CoordinatorContext;
  readonly ring: Ring;
  readonly store: Store;
  /** Minimum age of a tombstone before it may be purged. */
  readonly graceMs: number;
}

const NOTHING = new Uint8Array(0);

export class TombstoneCollector extends PeriodicTask<TombstoneCollectorDeps> {
  /** Number of tombstones that this node has purged from all replicas since startup. */
  collected = 0;

  protected begin(): void {
    this.later(COLLECT_PERIOD_MS, () => this.#run(''));
  }

  /** Updates the tombstone index, in the same commit as the record. */
  changed({ key, before, after }: RecordStep): void {
    const was = before.state?.hasValue === false;
    const is = after.state?.hasValue === false;
    if (was !== is) this.parts.context.replica.note({ space: 'tombstone', name: key, bytes: is ? NOTHING : null });
  }

  /**
   * Purges a tombstone, or a record with a Paxos promise but no value. `done` receives true if all replicas removed it.
   */
  collect(key: string, done: (collected: boolean) => void): void {
    if (this.isStopped) return done(false);
    const { context, ring, graceMs } = this.parts;
    const { replica, clock, self } = context;
    const homes = ring.homeReplicas(key);
    const before = clock.physicalMicros() - graceMs * 1_000;
    replica.durable(key, (record) => {
      const own = inspect(record);
      if (!homes.includes(self.node) || collectable([own], 1, before) === undefined) {
        done(false);
        return;
      }
      const others = homes.filter((home) => home !== self.node);
      this.#inspectAll(key, others, (found) => {
        const accepted = collectable([own, ...found], homes.length, before);
        if (accepted === undefined) done(false);
        else this.#removeAll(key, others, accepted, before, done);
      });
    });
  }

  #run(after: string): void {
    const { store, context } = this.parts;
    store.notes('tombstone', '', after, COLLECT_BATCH, (error, notes) => {
      if (this.isStopped) return;
      if (error !== null) context.log.warn({ error: error.message }, 'tombstones cannot be listed');
      const collect = ({ name }: MetadataEntry, done: () => void): void => {
        this.#collectIfFirst(name, done);
      };
      forEachLimited(notes, Infinity, collect, () => {
        if (this.isStopped) return;
        if (notes.length === COLLECT_BATCH) this.#run(notes.at(-1)!.name);
        else this.start();
      });
    });
  }

  #collectIfFirst(key: string, done: () => void): void {
    const { context, ring } = this.parts;
    const homes = ring.homeReplicas(key);
    const { node } = context.self;
    if (homes[0] !== node || !homes.every((home) => home === node || context.links.reachable(home))) {
      done();
      return;
    }
    this.collect(key, (collected) => {
      if (collected) this.collected += 1;
      done();
    });
  }

  #inspectAll(key: string, others: readonly string[], done: (found: readonly Inspection[]) => void): void {
    const found: Inspection[] = [];
    const inspectAt = (peer: string, inspected: () => void): void => {
      requestFromPeer(this.parts.context, peer, { kind: 'inspect', key }, 'inspected', (reply) => {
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
      requestFromPeer(this.parts.context, peer, { kind: 'collect', key, accepted, before }, 'collected', (reply) => {
        ended(reply?.removed === true);
      });
    }
    this.parts.context.replica.collect(key, accepted, before, ended);
  }
}
