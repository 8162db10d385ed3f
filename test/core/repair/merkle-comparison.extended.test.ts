import test from 'ava';
import { NO_BALLOT, type Ballot } from '../../../src/core/register/ballot.js';
import {
  compareLeaf,
  type KeyBallot,
  MerkleComparison,
  type MerkleComparisonOptions,
} from '../../../src/core/repair/merkle-comparison.js';
import { sharedArcFilter } from '../../../src/core/placement/ring.js';
import { arcOf } from '../arcs.js';
import { MerkleForest } from '../../../src/core/repair/merkle-forest.js';
import { leafOfHash, leafHashOf } from '../../../src/core/repair/merkle-tree.js';
import { ballotAt } from '../register/operations.js';
import { fc } from '../../property-testing.js';

const REPLICAS = ['n1', 'n2', 'n3'];

class Side {
  readonly forest: MerkleForest;
  readonly records = new Map<string, Ballot>();

  constructor(self: string) {
    this.forest = new MerkleForest(self);
    this.forest.setArcs([arcOf(REPLICAS)]);
    this.forest.scanEnded();
  }

  write(key: string, accepted: Ballot, replicas: readonly string[] = REPLICAS): void {
    this.forest.wrote(key, arcOf(replicas), this.records.get(key) ?? NO_BALLOT, accepted);
    this.records.set(key, accepted);
  }

  /** Mimics the store's leaf index. */
  leaves(wanted: readonly number[]): KeyBallot[] {
    const leaves = new Set(wanted);
    return Array.from(this.records, ([key, accepted]) => ({ key, accepted })).filter(({ key }) =>
      leaves.has(leafOfHash(leafHashOf(key))),
    );
  }
}

interface Found {
  readonly push: string[];
  readonly pull: string[];
  readonly comparison: MerkleComparison;
  /** The approximate size of the digests and ballots exchanged in both directions. */
  readonly bytes: number;
  readonly keysListed: number;
  readonly exchanges: number;
  readonly digestsCompared: number;
  readonly progress: number[];
  /** The number of Merkle leaves in each key listing request. */
  readonly lists: number[];
}

function compare(ours: Side, theirs: Side, peer: string, options?: MerkleComparisonOptions): Found {
  const comparison = new MerkleComparison(ours.forest, sharedArcFilter('n1', peer), options);
  const lists: number[] = [];
  const found = { push: [] as string[], pull: [] as string[], progress: [] as number[] };
  let bytes = 0;
  let keysListed = 0;
  let [exchanges, digestsCompared] = [0, 0];
  let step = comparison.begin();
  while (step.do !== 'finish') {
    found.progress.push(comparison.progress);
    if (step.do === 'fail') throw new Error(step.reason);
    if (step.do === 'ask') {
      const digests = theirs.forest.answer(step.request)!;
      exchanges += 1;
      digestsCompared += digests.length / 2;
      bytes += digests.byteLength + (step.request.kind === 'children' ? step.request.nodes.length * 4 : 64);
      step = comparison.onDigests(digests);
    } else {
      const [mine, other] = [ours.leaves(step.leaves), theirs.leaves(step.leaves)];
      keysListed += other.length;
      bytes += other.reduce((sum, { key }) => sum + key.length + 32, step.leaves.length * 4);
      const { push, pull } = compareLeaf(mine, other, Infinity);
      found.push.push(...push.map(({ key }) => key));
      found.pull.push(...pull.map(({ key }) => key));
      lists.push(step.leaves.length);
      step = comparison.onListed(Math.max(mine.length, other.length));
    }
  }
  return { ...found, comparison, bytes, keysListed, lists, exchanges, digestsCompared };
}

function pairOf(keys: number): [Side, Side] {
  const [ours, theirs] = [new Side('n1'), new Side('n2')];
  for (let i = 0; i < keys; i += 1) {
    const [key, accepted] = [`user:${i}`, ballotAt(1_000_000 + i)];
    ours.write(key, accepted);
    theirs.write(key, accepted);
  }
  return [ours, theirs];
}

test('equal replicas cost one exchange of one digest', (t) => {
  const [ours, theirs] = pairOf(1_000);
  const { comparison, bytes, push, pull, exchanges, digestsCompared } = compare(ours, theirs, 'n2');
  t.deepEqual([push, pull], [[], []]);
  t.is(exchanges, 1);
  t.is(digestsCompared, 1);
  t.is(comparison.progress, 1);
  t.true(bytes < 100);
});

test('one differing key in a million is found by exchanging 65 digests and one leaf, in under two kilobytes', (t) => {
  const [ours, theirs] = [new Side('n1'), new Side('n2')];
  const [arc, differing] = [arcOf(REPLICAS), leafOfHash(leafHashOf('user:123456'))];
  for (let i = 0; i < 1_000_000; i += 1) {
    const [key, accepted] = [`user:${i}`, ballotAt(1_000_000 + i)];
    // Only one leaf may be listed, so the other keys need no record.
    const isListed = leafOfHash(leafHashOf(key)) === differing;
    for (const side of [ours, theirs])
      if (isListed) side.write(key, accepted);
      else side.forest.wrote(key, arc, NO_BALLOT, accepted);
  }
  theirs.write('user:123456', ballotAt(9_000_000));
  const { bytes, push, pull, keysListed, exchanges, digestsCompared, lists } = compare(ours, theirs, 'n2');
  t.deepEqual([push, pull], [[], ['user:123456']]);
  t.is(exchanges, 5);
  t.is(digestsCompared, 1 + 4 * 16);
  t.deepEqual(lists, [1]);
  t.log(`${exchanges} exchanges, ${keysListed} keys listed, ${bytes} bytes`);
  t.true(keysListed < 50 && bytes < 2_048, `${keysListed} keys, ${bytes} bytes`);
});

test('random differences between random replicas are found exactly', async (t) => {
  const anySide = fc.dictionary(fc.constantFrom(...Array.from('abcdefghijkl')), fc.integer({ min: 1, max: 4 }));
  const anyOptions = fc.record({ nodesPerAsk: fc.integer({ min: 1, max: 5 }), leavesPerList: fc.integer({ min: 1, max: 3 }), leavesPerListMax: fc.integer({ min: 1, max: 9 }), keysPerList: fc.integer({ min: 1, max: 9 }) }); // oxfmt-ignore
  await fc.assert(
    fc.property(anySide, anySide, anyOptions, (mine, other, options) => {
      const [ours, theirs] = [new Side('n1'), new Side('n2')];
      for (const [key, time] of Object.entries(mine)) ours.write(key, ballotAt(time));
      for (const [key, time] of Object.entries(other)) theirs.write(key, ballotAt(time));
      // Both replicas have the tree, even if one stores no keys.
      for (const side of [ours, theirs]) side.write('everywhere', ballotAt(1));
      const { push, pull, comparison } = compare(ours, theirs, 'n2', options);
      const keys = [...new Set([...Object.keys(mine), ...Object.keys(other)])];
      t.deepEqual(push.sort(), keys.filter((key) => (mine[key] ?? 0) > (other[key] ?? 0)).sort());
      t.deepEqual(pull.sort(), keys.filter((key) => (other[key] ?? 0) > (mine[key] ?? 0)).sort());
      t.is(comparison.progress, 1);
    }),
    { numRuns: 40 },
  );
});

test('completely different replicas are compared in bounded requests, with monotonic progress', (t) => {
  const [ours, theirs] = [new Side('n1'), new Side('n2')];
  for (let i = 0; i < 3_000; i += 1) ours.write(`k${i}`, ballotAt(i + 1));
  theirs.write('k0', ballotAt(1));
  const { push, progress, comparison } = compare(ours, theirs, 'n2');
  t.is(push.length, 2_999);
  t.deepEqual(
    progress,
    [...progress].sort((a, b) => a - b),
  );
  t.true(progress.some((share) => share > 0.3 && share < 0.7));
  t.is(comparison.progress, 1);
});

test('the number of leaves per list request adapts to the key density', (t) => {
  const [ours, theirs] = [new Side('n1'), new Side('n2')];
  for (let i = 0; i < 2_000; i += 1) ours.write(`k${i}`, ballotAt(i + 1));
  theirs.write('k0', ballotAt(1));
  const listsOf = (keysPerList: number): number[] => {
    const { push, lists } = compare(ours, theirs, 'n2', { leavesPerList: 16, keysPerList, leavesPerListMax: 128 });
    t.is(push.length, 1_999);
    return lists;
  };
  // With so few keys, almost every non-empty leaf holds exactly one.
  const growing = listsOf(512);
  t.deepEqual([growing[0], growing.filter((leaves) => leaves > 128)], [16, []]);
  t.true(Math.max(...growing) > 32, growing.join());
  const [first, ...others] = listsOf(8);
  t.is(first, 16);
  t.true(Math.max(...others) <= 8);
});

test('each shared Merkle tree is compared, and one exchange identifies those that differ', (t) => {
  const lists = [['n1', 'n2', 'n3'], ['n1', 'n2', 'n4'], ['n1', 'n3', 'n4']]; // oxfmt-ignore
  const [ours, theirs] = [new Side('n1'), new Side('n2')];
  lists.forEach((replicas, index) => {
    ours.write(`k${index}`, ballotAt(1), replicas);
    if (replicas.includes('n2')) theirs.write(`k${index}`, ballotAt(1), replicas);
  });
  ours.write('k1', ballotAt(2), lists[1]);
  const { push, digestsCompared } = compare(ours, theirs, 'n2');
  t.deepEqual(push, ['k1']);
  t.is(digestsCompared, 2 + 4 * 16);
});

test('an unexpected or short digest reply fails the comparison', (t) => {
  const [ours] = pairOf(10);
  const comparison = new MerkleComparison(ours.forest, sharedArcFilter('n1', 'n2'));
  t.is(comparison.onDigests(new Uint32Array(2)).do, 'fail');
  comparison.begin();
  t.is(comparison.onDigests(new Uint32Array(4)).do, 'fail');
});

test('a comparison finishes immediately if the nodes share no keys', (t) => {
  t.is(new MerkleComparison(new Side('n1').forest, sharedArcFilter('n1', 'n4')).begin().do, 'finish');
});

const at = (time: number): Ballot => (time === 0 ? NO_BALLOT : ballotAt(time));
const young = [
  { what: 'both old, ours higher', ours: 5, theirs: 4, verdict: 'push' },
  { what: 'both old, theirs higher', ours: 4, theirs: 5, verdict: 'pull' },
  { what: 'ours old, theirs missing', ours: 4, theirs: 0, verdict: 'push' },
  { what: 'ours missing, theirs old', ours: 0, theirs: 4, verdict: 'pull' },
  { what: 'ours in flight', ours: 10, theirs: 4, verdict: 'young' },
  { what: 'ours missing, theirs in flight', ours: 0, theirs: 10, verdict: 'young' },
  { what: 'both young', ours: 10, theirs: 11, verdict: 'young' },
  {
    what: 'ours old, theirs in flight',
    ours: 4,
    theirs: 10,
    verdict: 'pull',
  },
  { what: 'equal ballots', ours: 10, theirs: 10, verdict: 'equal' },
] as const;
for (const { what, ours, theirs, verdict } of young) {
  test(`comparing a key (${what}): ${verdict}`, (t) => {
    const list = (time: number): KeyBallot[] => (time === 0 ? [] : [{ key: 'k', accepted: at(time) }]);
    const result = compareLeaf(list(ours), list(theirs), 10);
    t.is(result.push.length, verdict === 'push' ? 1 : 0);
    t.is(result.pull.length, verdict === 'pull' ? 1 : 0);
  });
}
