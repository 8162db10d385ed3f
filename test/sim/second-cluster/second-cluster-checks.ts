/** Seeded simulations of nodes that found a second cluster (docs/protocol.md rule 31). Each throws on failure. */
import assert from 'node:assert/strict';
import { majority } from '../../../src/core/level.js';
import type { ConfigChange } from '../../../src/core/members/rebalance-plan.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { addressesOf } from '../../node/test-cluster.js';
import { NULL_OBSERVER } from '../checkers/observer.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import { Prng } from '../plan/prng.js';
import { planOfScenario } from '../scenarios/scenario-plan.js';

const MACHINES = ['n1', 'n2', 'n3', 'n4', 'n5'];
const WAIT_MS = 120_000;
/** Long enough for many refused calls. */
const CALLS_MS = 1_000;

class Cluster extends SimCluster {
  constructor(seed: number, founders: readonly string[]) {
    const plan = planOfScenario(seed % 2 === 0 ? 'PC/EC' : 'PA/EL', MACHINES, 3);
    const replicas = Math.min(3, founders.length);
    const network = { ...plan.network, refusesNonMembers: true };
    super({ ...plan, seed, network, replicas, initialMembers: founders }, NULL_OBSERVER);
    this.start(founders);
    this.untilServing(founders);
  }

  get stopped(): string[] {
    return MACHINES.filter((id) => this.node(id).isSecondCluster);
  }

  until(isDone: () => boolean): void {
    this.run(this.scheduler.nowMs + WAIT_MS, isDone);
    assert.ok(isDone(), `timed out: ${String(isDone)}`);
  }

  untilServing(ids: readonly string[]): void {
    this.until(() => ids.every((id) => this.node(id).isReady && ids.every((peer) => this.node(id).reaches(peer))));
  }

  wait(ms: number): void {
    this.run(this.scheduler.nowMs + ms);
  }

  start(ids: readonly string[]): void {
    for (const id of ids) this.node(id).start();
  }

  crash(ids: readonly string[]): void {
    for (const id of ids) this.node(id).crash();
  }

  /** Starts the nodes with empty disks, and with a cluster file that lists `listed`. */
  startEmpty(ids: readonly string[], listed: readonly string[]): void {
    this.crash(ids);
    for (const node of ids.map((id) => this.node(id))) {
      node.disk.replace(undefined);
      node.isSecondCluster = false;
      node.clusterFile = { ...node.clusterFile, nodes: listed, replicas: Math.min(3, listed.length) };
    }
    this.start(ids);
  }

  change(via: string, change: ConfigChange): void {
    let result = '';
    this.node(via).changeMembers(change, (refused) => (result = refused?.reason ?? 'ok'));
    this.until(() => result !== '');
    assert.equal(result, 'ok');
    const view = (id: string) => this.node(id).membershipView!;
    const isKnown = (id: string): boolean => view(id).layout.goal === null && view(id).layout.move === null;
    this.until(() => isKnown(via) && view(via).layout.nodes.every(isKnown));
    this.wait(100);
  }

  add(id: string, via = 'n1'): void {
    this.startEmpty([id], [...this.layout.nodes, id]);
    this.change(via, { kind: 'add', node: id, at: addressesOf([id])[id]! });
  }

  growTo(size: number): string[] {
    const members = MACHINES.slice(0, size);
    for (const id of members.filter((one) => !this.layout.nodes.includes(one))) {
      this.add(id);
      this.untilServing(this.layout.nodes);
    }
    return members;
  }

  /**
   * Founds a second cluster on n1 and adds the `joiners`. Then the `members` of the first cluster start on their own
   * disks, and the joiners call n1.
   */
  callFromSecondCluster(joiners: readonly string[], members: readonly string[], joinersCreatedAtMs?: number): void {
    const first = this.node('n1');
    this.crash(members);
    const [disk, createdAtMs] = [first.disk.copy(), first.createdAtMs];
    this.startEmpty(['n1'], ['n1']);
    this.untilServing(['n1']);
    for (const id of joiners) {
      this.startEmpty([id], [...first.membershipView!.layout.nodes, id]);
      this.change('n1', { kind: 'add', node: id, at: addressesOf([id])[id]! });
      this.untilServing(first.membershipView!.layout.nodes);
      if (joinersCreatedAtMs !== undefined) this.node(id).createdAtMs = joinersCreatedAtMs;
    }
    this.crash(['n1', ...joiners]);
    first.disk.replace(disk);
    first.disk.isOriginal = true;
    first.createdAtMs = createdAtMs;
    first.clusterFile = { ...first.clusterFile, nodes: members, replicas: Math.min(3, members.length) };
    this.start(members);
    this.untilServing(members);
    this.start(joiners);
    this.wait(CALLS_MS);
  }

  put(via: string, key: string, byte: number): void {
    const mutation = { kind: 'put', value: Uint8Array.of(byte), encoding: 'bytes', ttlMs: 0, expect: null } as const;
    const operation = makeOperation(this.node(via).mint(key)!, 'consensus', mutation);
    const request = { kind: 'mutate', key, level: 'ALL', operation, idempotencyKey: null, timeoutMs: 5_000 } as const;
    assert.equal(this.#call(via, request).kind, 'mutated');
  }

  get(via: string, key: string): number | undefined {
    const reply = this.#call(via, { kind: 'get', key, level: 'QUORUM', allowStale: false, timeoutMs: 5_000 });
    assert.ok(reply.kind === 'value', JSON.stringify(reply));
    return reply.value?.[0];
  }

  #call(via: string, request: Request): Reply {
    let reply: Reply | undefined;
    this.node(via).execute(request, (received) => (reply = received));
    this.until(() => reply !== undefined);
    return reply!;
  }
}

export const SECOND_CLUSTER_CHECKS: Readonly<Record<string, (seed?: number) => void>> = {
  'a node that founds a second cluster stops, keeps its writes and leaves the first cluster intact': (seed = 1) => {
    const random = new Prng(seed, 'second cluster');
    const cluster = new Cluster(seed, ['n1']);
    cluster.put('n1', 'stock', 1);
    let members = cluster.growTo([3, 2, 5, 4][seed % 4]!);
    if (members.length > 3 && random.chance(0.5)) {
      cluster.change('n2', { kind: 'remove', node: 'n1' });
      members = members.slice(1);
    }
    for (let round = 0; round < 2; round += 1) {
      const lost = random.pick(members);
      const peers = members.filter((id) => id !== lost);
      const arePeersDown = random.chance(0.6);
      if (arePeersDown) cluster.crash(peers);
      cluster.startEmpty([lost], [lost]);
      const caller = random.pick(peers);
      if (arePeersDown) {
        cluster.untilServing([lost]);
        if (random.chance(0.5)) cluster.node(lost).changeMembers({ kind: 'enable-transactions' }, () => undefined);
        cluster.wait(100);
        cluster.put(lost, 'stock', 2);
        cluster.start([caller]);
      }
      cluster.until(() => cluster.stopped.length > 0);
      assert.deepEqual(cluster.stopped, [lost]);
      if (arePeersDown) {
        cluster.crash([caller]);
        cluster.start([lost]);
        cluster.untilServing([lost]);
        assert.equal(cluster.get(lost, 'stock'), 2);
      }
      cluster.start(peers);
      cluster.startEmpty([lost], members);
      // Two replicas have no majority without the lost one.
      if (members.length === 2) return cluster.until(() => cluster.node(lost).phase === 'in doubt');
      cluster.untilServing(members);
      assert.deepEqual(cluster.stopped, []);
      for (const id of members) assert.equal(cluster.get(id, 'stock'), 1);
    }
  },

  'a second cluster stops whatever the epochs of the two clusters are': (seed = 1) => {
    const random = new Prng(seed, 'second cluster');
    const members = MACHINES.slice(0, 2 + (seed % 4));
    const cluster = new Cluster(seed, members);
    cluster.put('n1', 'stock', 1);
    if (seed % 3 === 0) cluster.change('n1', { kind: 'enable-transactions' });
    const lost = random.pick(members);
    const peers = members.filter((id) => id !== lost);
    cluster.crash(peers);
    cluster.startEmpty([lost], [lost]);
    cluster.untilServing([lost]);
    if (seed % 2 === 0) cluster.change(lost, { kind: 'enable-transactions' });
    cluster.start([random.pick(peers)]);
    cluster.until(() => cluster.stopped.length > 0);
    assert.deepEqual(cluster.stopped, [lost]);
  },

  'a second cluster that has grown does not stop the first': (seed = 1) => {
    const cluster = new Cluster(seed, ['n1']);
    cluster.put('n1', 'stock', 1);
    cluster.callFromSecondCluster(['n4', 'n5'].slice(seed % 2), ['n1']);
    assert.deepEqual(cluster.stopped, []);
    assert.equal(cluster.get('n1', 'stock'), 1);
  },

  'a second cluster with slow clocks does not stop a cluster that has other members': (seed = 1) => {
    const members = ['n1', 'n2'];
    const cluster = new Cluster(seed, members);
    cluster.put('n1', 'stock', 1);
    cluster.callFromSecondCluster(['n3', 'n4', 'n5'], members, 0);
    assert.deepEqual(cluster.stopped, []);
    assert.equal(cluster.get('n1', 'stock'), 1);
  },

  'a cluster that has shrunk is not stopped by its former members': (seed = 1) => {
    const removed = ['n3', 'n4', 'n5'];
    const cluster = new Cluster(seed, removed);
    for (const id of ['n1', 'n2']) {
      cluster.add(id, 'n3');
      cluster.untilServing(cluster.layout.nodes);
    }
    const returning = cluster.node(removed[seed % 3]!);
    const before = returning.disk.copy();
    for (const node of removed) cluster.change('n1', { kind: 'remove', node });
    cluster.crash(removed);
    returning.disk.replace(before);
    returning.start();
    cluster.wait(CALLS_MS);
    assert.deepEqual(cluster.stopped, []);
  },

  'a node that has waited to join since before a cluster was founded does not stop it': (seed = 1) => {
    const cluster = new Cluster(seed, ['n1']);
    cluster.crash(['n1']);
    cluster.startEmpty(['n2'], MACHINES.slice(0, 2 + (seed % 4)));
    cluster.wait(CALLS_MS);
    cluster.startEmpty(['n1'], ['n1']);
    cluster.wait(CALLS_MS);
    assert.deepEqual(cluster.stopped, []);
  },

  'nodes that found a second cluster together lose their majority': (seed = 1) => {
    const founders = ['n1', 'n2'];
    const cluster = new Cluster(seed, founders);
    cluster.growTo(4 + (seed % 2));
    cluster.startEmpty(founders, founders);
    cluster.until(() => cluster.stopped.length > 0);
    cluster.until(() => founders.every((id) => !cluster.node(id).isReady));
  },

  'leftover nodes stop no cluster that most of its members have re-created': (seed = 1) => {
    const size = 3 + (seed % 3);
    const founders = MACHINES.slice(0, majority(size));
    const cluster = new Cluster(seed, seed % 2 === 0 ? founders : ['n1']);
    cluster.growTo(size);
    cluster.startEmpty(founders, founders);
    cluster.wait(CALLS_MS);
    cluster.untilServing(founders);
    cluster.put('n1', 'stock', 1);
    cluster.wait(CALLS_MS);
    assert.deepEqual(cluster.stopped, []);
  },

  'a node that waits to join, or was joining an earlier cluster, stops no cluster': (seed = 1) => {
    const cluster = new Cluster(seed, ['n1']);
    cluster.startEmpty(['n2'], ['n1', 'n2']);
    cluster.wait(CALLS_MS);
    cluster.node('n1').changeMembers({ kind: 'add', node: 'n2', at: addressesOf(['n2'])['n2']! }, () => undefined);
    cluster.until(() => cluster.node('n2').membershipView!.layout.move !== null);
    cluster.startEmpty(['n1'], ['n1']);
    cluster.wait(CALLS_MS);
    assert.deepEqual(cluster.node('n2').membershipView!.layout.nodes, ['n1']);
    assert.deepEqual(cluster.stopped, []);
  },

  'a node that missed its removal stops no cluster, even while a member recovers its disk': (seed = 1) => {
    const cluster = new Cluster(seed, ['n1']);
    const members = cluster.growTo(4).slice(0, 3);
    cluster.crash(['n4']);
    cluster.change('n1', { kind: 'remove', node: 'n4' });
    cluster.start(['n4']);
    cluster.wait(CALLS_MS);
    cluster.startEmpty([members[seed % 3]!], members);
    cluster.untilServing(members);
    assert.deepEqual(cluster.stopped, []);
  },

  'a leftover node with a higher epoch stops no cluster that has changed': (seed = 1) => {
    const cluster = new Cluster(seed, ['n1']);
    cluster.crash(cluster.growTo(4));
    cluster.startEmpty(['n1'], ['n1']);
    cluster.untilServing(['n1']);
    cluster.startEmpty(['n2'], ['n1', 'n2']);
    cluster.change('n1', { kind: 'add', node: 'n2', at: addressesOf(['n2'])['n2']! });
    cluster.start(['n4']);
    cluster.wait(CALLS_MS);
    assert.deepEqual(cluster.stopped, []);
  },

  'a member that missed a join is not stopped by the new member': (seed = 1) => {
    const cluster = new Cluster(seed, ['n1', 'n2', 'n3']);
    for (const way of ['n1>n2', 'n2>n1', 'n1>n3', 'n3>n1']) cluster.network.cut(way, false);
    cluster.wait((seed % 3) * 1_000);
    // A join completes without n1 only after its vote has been revoked, so the call is scripted.
    const members = [...MACHINES, 'n6', 'n7'];
    cluster.node('n1').calledByNonMember({ node: 'n4', members, createdAtMs: 0 });
    cluster.wait(6_000);
    assert.deepEqual(cluster.stopped, []);
  },
};
