/**
 * Directed simulations of how a cluster comes to have transactions (docs/protocol.md rule T13). Each throws on failure.
 */
import assert from 'node:assert/strict';
import type { ConfigChange } from '../../../src/core/members/rebalance-plan.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import { slotKey } from '../../../src/core/transaction/slot.js';
import { transactionOf } from '../../../src/core/register/transaction.js';
import { decodeMetadata, METADATA_ENTRIES_MAX } from '../../../src/node/replica/persistent-metadata.js';
import { addressesOf } from '../../node/test-cluster.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import { planOfScenario } from '../scenarios/scenario-plan.js';
import { NULL_OBSERVER } from '../checkers/observer.js';

const MEMBERS = ['n1', 'n2', 'n3'];
const ENABLE = { kind: 'enable-transactions' } as const;
const WAIT_MS = 30_000;

/** Three members and the spare machine n4. */
class Cluster extends SimCluster {
  #commits = 0;

  constructor(seed: number) {
    const plan = planOfScenario('PC/EC', MEMBERS, 3);
    super({ ...plan, seed, nodes: [...MEMBERS, 'n4'], initialMembers: MEMBERS, codecs: true }, NULL_OBSERVER);
    this.restart(MEMBERS);
  }

  until(isDone: () => boolean): void {
    this.run(this.scheduler.nowMs + WAIT_MS, isDone);
    assert.ok(isDone(), `timed out: ${String(isDone)}`);
  }

  restart(ids: readonly string[], disk: 'kept' | 'wiped' = 'kept'): void {
    for (const id of ids) this.node(id).crash();
    if (disk === 'wiped') for (const id of ids) this.node(id).disk.replace(undefined);
    for (const id of ids) this.node(id).start();
    this.until(() => this.allReachEachOther());
  }

  join(): void {
    this.node('n4').start();
    assert.equal(this.change('n1', { kind: 'add', node: 'n4', at: addressesOf(['n4'])['n4']! }), 'ok');
    this.until(() => this.layout.nodes.includes('n4') && this.isAtRest && this.allReachEachOther());
  }

  change(via: string, change: ConfigChange): string {
    let result = '';
    this.node(via).changeMembers(change, (refused) => (result = refused?.reason ?? 'ok'));
    this.until(() => result !== '');
    return result;
  }

  /** Sends a transaction to each of these nodes at once. Returns their distinct results: `ok` or an error message. */
  commit(...ids: string[]): string {
    const results: string[] = [];
    for (const node of ids.map((id) => this.node(id))) {
      const key = slotKey((this.#commits += 1));
      const write = { value: Uint8Array.of(1), encoding: 'bytes', ttlMs: 0 } as const;
      const items = ['a', 'b'].map((name) => ({ key: `${name}${this.#commits}`, expect: null, write }));
      const operation = makeOperation(node.mint(key)!, 'consensus', transactionOf('commit', items));
      node.execute(
        { kind: 'mutate', key, level: 'QUORUM', operation, idempotencyKey: null, timeoutMs: 5_000 },
        (reply) => results.push(reply.kind === 'error' ? reply.error.message : 'ok'),
      );
    }
    this.until(() => results.length === ids.length);
    return [...new Set(results)].join();
  }

  /** The nodes whose disks say that transactions are enabled. */
  get enabled(): string {
    const isEnabled = (id: string): boolean =>
      decodeMetadata(this.node(id).disk.metadata('meta', METADATA_ENTRIES_MAX), 'PC/EC').membershipConfig
        .transactions === true;
    return this.machines
      .map(({ name }) => name)
      .filter(isEnabled)
      .join();
  }
}

export const ENABLING_CHECKS: Readonly<Record<string, (seed: number) => void>> = {
  'concurrent first transactions enable transactions once': (seed) => {
    const cluster = new Cluster(seed);
    assert.equal(cluster.enabled, '');
    assert.equal(cluster.commit(...MEMBERS, ...MEMBERS), 'ok');
    assert.equal(cluster.enabled, 'n1,n2,n3');
    assert.equal(cluster.membershipView.epoch, 2);
  },

  'the first transaction succeeds after restarts, a lost disk and a join': (seed) => {
    const cluster = new Cluster(seed);
    cluster.restart(MEMBERS);
    cluster.restart(['n2'], 'wiped');
    cluster.join();
    assert.equal(cluster.commit('n4'), 'ok');
  },

  'every status exchange and every disk has the mark without which release 0.6.0 refuses transactions': (seed) => {
    const cluster = new Cluster(seed);
    const marks = new Set<true | undefined>();
    cluster.network.options.rewrite = (_from, _to, frame) => {
      for (const one of frame.kind === 'repair' ? frame.messages : [])
        if (one.kind === 'membership') marks.add(one.isNewCluster);
      return frame;
    };
    cluster.restart(['n2'], 'wiped');
    cluster.join();
    assert.deepEqual([...marks], [true]);
    for (const { disk } of cluster.machines)
      assert.ok(disk.metadata('meta', METADATA_ENTRIES_MAX).some(({ name }) => name === 'new'));
  },

  'only the majority side of a partition can run the first transaction': (seed) => {
    const cluster = new Cluster(seed);
    for (const way of ['n1>n3', 'n3>n1', 'n2>n3', 'n3>n2']) cluster.network.cut(way, false);
    assert.match(cluster.commit('n3'), /no majority/);
    cluster.until(() => !cluster.node('n1').reaches('n3') && !cluster.node('n2').reaches('n3'));
    assert.equal(cluster.commit('n1', 'n2'), 'ok');
    assert.equal(cluster.enabled, 'n1,n2');
    cluster.network.healAll();
    cluster.until(() => cluster.allReachEachOther());
    assert.equal(cluster.commit('n3'), 'ok');
  },

  'transactions stay enabled through a lost disk, an accepted loss and a join': (seed) => {
    const cluster = new Cluster(seed);
    assert.equal(cluster.change('n2', ENABLE), 'ok');
    cluster.restart(['n1'], 'wiped');
    for (const id of ['n2', 'n3']) cluster.node(id).crash();
    cluster.run(cluster.scheduler.nowMs + 1_000);
    assert.equal(cluster.change('n1', { kind: 'accept-loss', lost: ['n2', 'n3'] }), 'ok');
    cluster.restart(['n2', 'n3'], 'wiped');
    cluster.join();
    assert.equal(cluster.enabled, 'n1,n2,n3,n4');
    assert.equal(cluster.commit('n4'), 'ok');
  },
};
