import test from 'ava';
import { majority } from '../../src/core/level.js';
import { isLeaving, Ring } from '../../src/core/placement/ring.js';
import { fc } from '../property-testing.js';

const keys = Array.from({ length: 5_000 }, (_, index) => `user:${index}`);
const names = (count: number): string[] => Array.from({ length: count }, (_, index) => `n${index + 1}`);

const shapes = [
  { nodes: 1, replicas: 3, expected: 1 },
  { nodes: 2, replicas: 3, expected: 2 },
  { nodes: 3, replicas: 3, expected: 3 },
  { nodes: 5, replicas: 3, expected: 3 },
  { nodes: 9, replicas: 5, expected: 5 },
];
for (const { nodes, replicas, expected } of shapes) {
  test(`with ${nodes} nodes and replication factor ${replicas}, a key has ${expected} distinct replicas`, (t) => {
    const ring = new Ring({ nodes: names(nodes), replicas });
    for (const key of keys) {
      const replicas = ring.replicasOf(key);
      t.is(new Set(replicas).size, expected);
      t.is(replicas.length, expected);
      t.is(ring.primary(key), replicas[0]!);
    }
  });
}

test('after an accepted data loss, the quorum is the old majority or, if fewer remain, all survivors', (t) => {
  for (let nodes = 2; nodes <= 9; nodes += 1) {
    for (let lost = 1; lost < nodes; lost += 1) {
      const ring = new Ring({ nodes: names(nodes), replicas: nodes, lost: names(lost) });
      const { replicas, learners } = ring.arcOf('key');
      const left = replicas.filter((replica) => ring.isMember(replica));
      t.deepEqual([left.length, learners.toSorted()], [nodes - lost, names(lost)]);
      t.is(majority(replicas.length), Math.min(left.length, majority(nodes)), `${lost} of ${nodes}`);
    }
  }
});

test('the order in which nodes are listed does not matter', async (t) => {
  await fc.assert(
    fc.property(fc.shuffledSubarray(names(5), { minLength: 5 }), fc.string({ minLength: 1 }), (nodes, key) => {
      const [a, b] = [new Ring({ nodes, replicas: 3 }), new Ring({ nodes: names(5), replicas: 3 })];
      t.deepEqual(a.replicasOf(key), b.replicasOf(key));
    }),
  );
});

test('keys with the same replicas share one array', (t) => {
  const ring = new Ring({ nodes: names(5), replicas: 3 });
  const lists = new Set(keys.map((key) => ring.replicasOf(key)));
  t.is(lists.size, new Set([...lists].map((replicas) => replicas.join(' '))).size);
});

test('every node is the primary for between a third of and three times the mean number of keys', (t) => {
  for (const count of [3, 5, 8]) {
    const ring = new Ring({ nodes: names(count), replicas: 3 });
    const owned = new Map<string, number>(names(count).map((node) => [node, 0]));
    for (const key of keys) owned.set(ring.primary(key), owned.get(ring.primary(key))! + 1);
    const mean = keys.length / count;
    for (const [node, share] of owned) t.true(share > mean / 3 && share < mean * 3, `${node} of ${count}: ${share}`);
  }
});

test('more virtual nodes spread the keys more evenly', (t) => {
  const spread = (virtualNodes: number): number => {
    const ring = new Ring({ nodes: names(5), replicas: 3, virtualNodes });
    const owned = names(5).map((node) => keys.filter((key) => ring.primary(key) === node).length);
    return Math.max(...owned) - Math.min(...owned);
  };
  t.true(spread(256) < spread(1));
});

for (const count of [3, 4, 5, 8]) {
  test(`adding a node to ${count} moves keys only to the new node`, (t) => {
    const before = new Ring({ nodes: names(count), replicas: 3 });
    const after = new Ring({ nodes: names(count + 1), replicas: 3 });
    const added = `n${count + 1}`;
    let taken = 0;
    for (const key of keys) {
      const replicas = after.replicasOf(key);
      const others = replicas.filter((node) => node !== added);
      t.deepEqual(others, before.replicasOf(key).slice(0, others.length), key);
      if (replicas.includes(added)) taken += 1;
    }
    const fair = (3 / (count + 1)) * keys.length;
    t.true(taken > 0 && taken < fair * 2, `${taken} of ${keys.length}`);
  });
}

test('a node listed twice counts once', (t) => {
  const ring = new Ring({ nodes: ['n1', 'n1', 'n2'], replicas: 3 });
  t.deepEqual([...ring.replicasOf('k')].sort(), ['n1', 'n2']);
});

test("outgoing replicas vote during a rebalance's bulk copy but not during its final catch-up", (t) => {
  const nodes = ['n1', 'n2', 'n3', 'n4'];
  const from = { nodes, replicas: 3 };
  const to = { nodes: nodes.slice(1), replicas: 3 };
  const [before, copying, settling, after] = [
    new Ring(from),
    new Ring({ ...from, move: { to, isSettling: false } }),
    new Ring({ ...from, move: { to, isSettling: true } }),
    new Ring(to),
  ];
  for (const key of keys) {
    const [old, next] = [before.replicasOf(key), after.replicasOf(key)];
    t.deepEqual(copying.replicasOf(key), old);
    t.deepEqual(
      settling.replicasOf(key).filter((replica) => settling.isMember(replica)),
      old.filter((replica) => next.includes(replica)),
    );
    t.is(settling.replicasOf(key).length, 3, 'majorities stay as they were');
    t.is(isLeaving(settling.arcOf(key), 'n1'), old.includes('n1'));
    t.deepEqual(
      settling.arcOf(key).learners,
      next.filter((replica) => !old.includes(replica)),
    );
  }
});

test("the nodes' shares of the key space sum to the replication factor", (t) => {
  const ring = new Ring({ nodes: ['n1', 'n2', 'n3', 'n4', 'n5'], replicas: 3 });
  const sum = ring.nodes.reduce((shares, node) => shares + ring.shareOf(node), 0);
  t.true(Math.abs(sum - 3) < 1e-9, String(sum));
});

test('a moved key is detected even if other keys keep its old replica set', (t) => {
  const ring = new Ring({ nodes: names(4), replicas: 3 });
  const before = new Map(keys.map((key) => [key, ring.replicasOf(key)]));
  ring.setMembership({ nodes: names(5), replicas: 3 });
  const moved = keys.filter((key) => !ring.isAt(key, before.get(key)!));
  const lists = new Set(ring.replicaSets);
  t.true(
    moved.some((key) => lists.has(before.get(key)!)),
    'some other key still has these home replicas',
  );
  for (const key of keys) t.is(moved.includes(key), ring.replicasOf(key).join() !== before.get(key)!.join());
});
