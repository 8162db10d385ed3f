import test from 'ava';
import { leafOfHash, leafHashOf } from '../../../src/core/repair/merkle-tree.js';
import { TestCluster } from '../test-cluster.js';

/** As many keys of one Merkle leaf as a store of 2,000,000 keys has. */
const KEYS: string[] = [];
for (let count = 0; KEYS.length < 30; count += 1) if (leafOfHash(leafHashOf(`k${count}`)) === 7) KEYS.push(`k${count}`);

/** Lets n3 miss writes to some keys and receive later ones to others. Reports how anti-entropy then repairs it. */
function repair(missed: number, later: number): { stale: string[]; longestListing: number } {
  const cluster = new TestCluster({ forwardsWrites: false });
  const { network, timeline } = cluster;
  for (const key of KEYS.slice(1)) cluster.written('n1', key, 'before', 'ALL');
  network.passes = ({ to }) => to !== 'n3';
  for (const key of KEYS.slice(0, missed)) cluster.written('n1', key, 'missed');
  network.passes = () => true;
  for (const key of KEYS.slice(missed, missed + later)) cluster.written('n1', key, 'later', 'ALL');
  timeline.advance(30_000);
  const ballot = (node: string, key: string): string =>
    JSON.stringify(cluster.of(node).store.records.get(key)?.accepted);
  const replies = network.log.flatMap(({ frame }) => (frame.kind === 'repaired' ? frame.replies : []));
  const lengths = replies.map((reply) => (reply.kind === 'keys' || reply.kind === 'recent' ? reply.keys.length : 0));
  return { stale: KEYS.filter((key) => ballot('n1', key) !== ballot('n3', key)), longestListing: Math.max(...lengths) };
}

test('repairing a missed write reads only the last change of each replica, not the whole leaf', (t) => {
  t.deepEqual(repair(1, 0), { stale: [], longestListing: 2 });
});

test('a difference is found however many later writes its leaf received', (t) => {
  for (const missed of [1, 2, 9])
    for (const later of [1, 3, 8, 20]) t.deepEqual(repair(missed, later).stale, [], `${missed}, then ${later}`);
  t.is(repair(1, 20).longestListing, KEYS.length);
});
