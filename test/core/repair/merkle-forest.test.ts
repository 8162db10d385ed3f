import test from 'ava';
import { NO_BALLOT, type Ballot } from '../../../src/core/register/ballot.js';
import { compareKeys } from '../../../src/core/scan/key-range.js';
import { MerkleForest } from '../../../src/core/repair/merkle-forest.js';
import { Ring, sharedArcFilter } from '../../../src/core/placement/ring.js';
import { MerkleTree } from '../../../src/core/repair/merkle-tree.js';
import { crowdedBallot } from '../arbitraries.js';
import { arcOf } from '../arcs.js';
import { ballotAt } from '../register/operations.js';
import { fc } from '../../property-testing.js';

const REPLICAS = arcOf(['n1', 'n2', 'n3']);
const { group: GROUP } = REPLICAS;

function complete(records: Iterable<readonly [string, Ballot]>): MerkleForest {
  const forest = new MerkleForest('n1');
  forest.setArcs([REPLICAS]);
  forest.scanEnded();
  for (const [key, accepted] of records) forest.wrote(key, REPLICAS, NO_BALLOT, accepted);
  return forest;
}

const KEYS = ['a', 'b', 'c', '\uffee', '\u{1f600}'];
const anyStep = fc.oneof(
  { weight: 3, arbitrary: fc.tuple(fc.constantFrom(...KEYS), fc.oneof(crowdedBallot, fc.constant(NO_BALLOT))) },
  { weight: 1, arbitrary: fc.constant('scan' as const) },
);

test('a startup scan with concurrent writes adds every key once, with its newest ballot', async (t) => {
  await fc.assert(
    fc.property(fc.dictionary(fc.constantFrom(...KEYS), crowdedBallot), fc.array(anyStep), (stored, steps) => {
      const records = new Map<string, Ballot>(Object.entries(stored));
      const forest = new MerkleForest('n1');
      forest.setArcs([REPLICAS]);
      let scanned = '';
      const scan = (): boolean => {
        const next = [...records.keys()].sort(compareKeys).find((key) => compareKeys(key, scanned) > 0);
        if (next === undefined) return false;
        scanned = next;
        forest.scanned(next, REPLICAS, records.get(next)!);
        return true;
      };
      for (const step of steps) {
        if (step === 'scan') scan();
        else {
          const [key, after] = step;
          forest.wrote(key, REPLICAS, records.get(key) ?? NO_BALLOT, after);
          if (after === NO_BALLOT) records.delete(key);
          else records.set(key, after);
        }
      }
      while (scan());
      forest.scanEnded();
      const expected = complete(records);
      t.deepEqual(
        forest.answer({ kind: 'roots', groups: [GROUP] }),
        expected.answer({ kind: 'roots', groups: [GROUP] }),
      );
    }),
  );
});

test('no digests are returned while the trees are being built', (t) => {
  const forest = new MerkleForest('n1');
  forest.wrote('a', REPLICAS, NO_BALLOT, ballotAt(1));
  t.is(forest.answer({ kind: 'roots', groups: [GROUP] }), undefined);
  forest.scanEnded();
  t.deepEqual(forest.answer({ kind: 'roots', groups: [GROUP] }), forest.tree(GROUP)!.root());
});

test('keys that the node does not replicate are in none of its trees', (t) => {
  const forest = new MerkleForest('n1');
  forest.wrote('a', arcOf(['n2', 'n3', 'n4']), NO_BALLOT, ballotAt(1));
  t.is(forest.tree('n2 n3 n4'), undefined);
  t.deepEqual(forest.groupsOf(sharedArcFilter('n1', 'n2')), []);
});

test('Merkle trees ignore replica order, and are shared only with peers in the same replica set', (t) => {
  const forest = complete([]);
  const lists = [['n1', 'n2', 'n3'], ['n3', 'n1', 'n2'], ['n1', 'n3', 'n4']]; // oxfmt-ignore
  for (const [index, replicas] of lists.entries()) forest.wrote(`k${index}`, arcOf(replicas), NO_BALLOT, ballotAt(1));
  t.deepEqual(forest.groupsOf(sharedArcFilter('n1', 'n2')), ['n1 n2 n3']);
  t.deepEqual(forest.groupsOf(sharedArcFilter('n1', 'n3')), ['n1 n2 n3', 'n1 n3 n4']);
  const both = new MerkleTree();
  for (const key of ['k0', 'k1']) both.update(key, NO_BALLOT, ballotAt(1));
  t.deepEqual(forest.tree('n1 n2 n3')!.root(), both.root());
});

test('no digests are returned for unknown trees or out-of-range indexes', (t) => {
  const forest = complete([]);
  forest.setArcs([REPLICAS]);
  t.deepEqual(forest.answer({ kind: 'roots', groups: [GROUP] }), new Uint32Array(2));
  t.deepEqual(forest.answer({ kind: 'children', group: GROUP, level: 0, nodes: [0] }), new Uint32Array(32));
  t.is(forest.answer({ kind: 'children', group: GROUP, level: 9, nodes: [0] }), undefined);
  t.is(forest.answer({ kind: 'roots', groups: [GROUP, 'x y'] }), undefined);
  t.is(forest.answer({ kind: 'children', group: 'x y', level: 0, nodes: [0] }), undefined);
});

test('Merkle trees merged after a rebalance equal rebuilt ones, and unexpected replica sets are rejected', (t) => {
  const before = { nodes: ['n1', 'n2', 'n3'], replicas: 3 };
  const after = { nodes: ['n1', 'n2', 'n3', 'n4'], replicas: 3 };
  const keys = Array.from({ length: 200 }, (_, index) => `key-${index}`);
  const plantedBy = (self: string, ring: Ring): MerkleForest => {
    const forest = new MerkleForest(self);
    forest.setArcs(ring.arcs);
    forest.scanEnded();
    for (const key of keys) forest.wrote(key, ring.arcOf(key), NO_BALLOT, ballotAt(1));
    return forest;
  };
  const moved = new Ring(after);
  for (const self of after.nodes) {
    const forest = plantedBy(self, new Ring({ ...before, move: { to: after, isSettling: true } }));
    t.false(forest.merge(new Ring({ nodes: ['n1', 'n2', 'n3', 'n5'], replicas: 3 }).arcs));
    t.true(forest.merge(moved.arcs));
    const [groups, expected] = [forest.groupsOf(() => true), plantedBy(self, moved)];
    t.deepEqual(
      groups,
      expected.groupsOf(() => true),
    );
    t.deepEqual(forest.answer({ kind: 'roots', groups }), expected.answer({ kind: 'roots', groups }));
  }
});

test('a learner has a tree for its incoming keys and keeps it as a voter', (t) => {
  const forest = new MerkleForest('n4');
  const moving = { replicas: ['n1', 'n2', 'n3 (leaving)'], learners: ['n4'], group: 'n1 n2 n3 > n1 n2 n4' };
  forest.setArcs([moving]);
  forest.scanEnded();
  forest.wrote('a', moving, NO_BALLOT, ballotAt(1));
  const root = forest.tree(moving.group)!.root();
  t.deepEqual(forest.groupsOf(sharedArcFilter('n4', 'n1')), []);
  t.deepEqual(
    forest.groupsOf(({ learners }) => learners.includes('n4')),
    [moving.group],
  );
  forest.setArcs([{ ...moving, replicas: ['n1', 'n2', 'n4'], learners: [] }]);
  t.deepEqual(forest.tree(moving.group)!.root(), root);
  forest.setArcs([arcOf(['n1', 'n2', 'n3'])]);
  t.is(forest.tree(moving.group), undefined);
});
