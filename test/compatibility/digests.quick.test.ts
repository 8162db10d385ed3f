/** Nodes of different releases compare these digests. The expected values were computed by release 0.4.0. */
import test from 'ava';
import { NO_BALLOT } from '../../src/core/register/ballot.js';
import { MerkleTree } from '../../src/core/repair/merkle-tree.js';
import { digestOf } from '../../src/core/scan/range-digest.js';
import type { RangeRow } from '../../src/core/scan/range-rows.js';

const ROWS = ['a', 'even', 'é😀 odd'].map((key, sub): RangeRow => ({
  key,
  accepted: { time: 1_790_000_000_000_123 + sub, node: 'n1', incarnation: `0123456789abcde${sub % 2}`, sub },
  status: sub === 1 ? 'expired' : 'live',
  content: null,
}));

test('Merkle leaves and their digests are those of earlier releases', (t) => {
  const tree = new MerkleTree();
  for (const { key, accepted } of ROWS) tree.update(key, NO_BALLOT, accepted);
  t.deepEqual(
    tree.leafSums(),
    [32078, -1234140504, 334784398, 57164, -1476466144, 1466145819, 62722, -1374512921, 487673607],
  );
});

test('the digest of a range is that of earlier releases', (t) => {
  t.deepEqual([...digestOf(ROWS)], [3167389135, 939132988]);
});
