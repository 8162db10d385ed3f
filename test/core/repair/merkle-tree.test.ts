import test from 'ava';
import { NO_BALLOT, type Ballot } from '../../../src/core/register/ballot.js';
import {
  areValidTreeNodes,
  keyOfLeafIndexName,
  leafOfHash,
  leafPrefix,
  LEAF_COUNT,
  MerkleTree,
  leafIndexName,
  leafHashOf,
} from '../../../src/core/repair/merkle-tree.js';
import { crowdedBallot } from '../arbitraries.js';
import { ballotAt } from '../register/operations.js';
import { fc } from '../../property-testing.js';

function treeOf(records: Iterable<readonly [string, Ballot]>): MerkleTree {
  const tree = new MerkleTree();
  for (const [key, accepted] of records) tree.update(key, NO_BALLOT, accepted);
  return tree;
}

const anyChange = fc.tuple(
  fc.constantFrom('a', 'b', 'c', 'd'),
  fc.oneof({ weight: 4, arbitrary: crowdedBallot }, { weight: 1, arbitrary: fc.constant(NO_BALLOT) }),
);

test('an incrementally updated tree equals one built from the final keys', async (t) => {
  await fc.assert(
    fc.property(fc.array(anyChange, { maxLength: 40 }), (changes) => {
      const tree = new MerkleTree();
      const records = new Map<string, Ballot>();
      for (const [key, after] of changes) {
        tree.update(key, records.get(key) ?? NO_BALLOT, after);
        if (after === NO_BALLOT) records.delete(key);
        else records.set(key, after);
      }
      const rebuilt = treeOf(records);
      t.deepEqual(tree.root(), rebuilt.root());
      for (const key of records.keys()) {
        const parent = Math.floor(leafOfHash(leafHashOf(key)) / 16);
        t.deepEqual(tree.children(3, [parent]), rebuilt.children(3, [parent]));
      }
    }),
  );
});

test('the smallest change to a ballot changes the root digest', (t) => {
  const base = ballotAt(1_700_000_000_000_000, 'n1', 3);
  const others = [
    base,
    { ...base, time: base.time + 1 },
    { ...base, time: base.time + 2 ** 32 },
    { ...base, sub: 4 },
    { ...base, incarnation: '1'.repeat(16) },
    NO_BALLOT,
  ];
  t.is(
    new Set(
      others.map((ballot) =>
        treeOf([['k', ballot]])
          .root()
          .join(),
      ),
    ).size,
    others.length,
  );
});

test('swapping the ballots of two keys changes the digest', (t) => {
  const [one, two] = [ballotAt(1), ballotAt(2)];
  const before = treeOf([['a', one], ['b', two]]); // oxfmt-ignore
  const after = treeOf([['a', two], ['b', one]]); // oxfmt-ignore
  t.notDeepEqual(before.root(), after.root());
});

test("each 32-bit word of a Merkle digest is the sum of that word in the children's digests", (t) => {
  const tree = treeOf(Array.from({ length: 500 }, (_, index) => [`k${index}`, ballotAt(index + 1)] as const));
  const level1 = tree.children(0, [0]);
  const sum = [0, 0];
  for (let at = 0; at < level1.length; at += 1) sum[at % 2] = (sum[at % 2]! + level1[at]!) >>> 0;
  t.deepEqual([...tree.root()], sum);
});

test('keys spread evenly over the leaves even with a common prefix', (t) => {
  const leaves = new Uint16Array(LEAF_COUNT);
  const keys = 200_000;
  for (let i = 0; i < keys; i += 1) leaves[leafOfHash(leafHashOf(`user:profile:${i}`))]! += 1;
  // With a Poisson mean of 3 keys per leaf, about 1 leaf in 20 is empty and none has more than 20 keys.
  t.true(leaves.reduce((max, count) => Math.max(max, count), 0) < 20);
  const empty = leaves.reduce((count, keysOfLeaf) => count + (keysOfLeaf === 0 ? 1 : 0), 0) / LEAF_COUNT;
  t.true(empty > 0.03 && empty < 0.07, `${empty}`);
});

test("a leaf's index prefix matches exactly that leaf's keys", (t) => {
  for (let i = 0; i < 2_000; i += 1) {
    const key = `k${i}`;
    const name = leafIndexName(key);
    t.is(keyOfLeafIndexName(name), key);
    const leaf = leafOfHash(leafHashOf(key));
    for (const other of [leaf - 1, leaf, leaf + 1].filter((index) => index >= 0 && index < LEAF_COUNT)) {
      t.is(name.startsWith(leafPrefix(other)), other === leaf, `${name} in ${other}`);
    }
  }
});

test('out-of-range tree indexes from a peer are rejected', (t) => {
  t.true(areValidTreeNodes(0, [0]));
  t.true(areValidTreeNodes(3, [0, 4_095]));
  for (const [level, nodes] of [
    [4, [0]],
    [-1, [0]],
    [0.5, [0]],
    [0, [1]],
    [2, [256]],
    [2, [-1]],
    [2, [1.5]],
  ] as const)
    // oxfmt-ignore
    t.false(areValidTreeNodes(level, nodes), `${level} ${nodes.join()}`);
});
