import test from 'ava';
import { versionOf } from '../../bench/compare/peer.js';
import { PEERS } from '../../bench/compare/peers.js';
import { measurePeers, peersLines } from '../../bench/measures/peers.js';

const OPTIONS = { seconds: 0.1, rounds: 1, warmup: 0, keys: 20, seed: 1 };
const missing = PEERS.filter((peer) => versionOf(peer) === undefined).map(({ program }) => program);
const withPeers = missing.length === 0 ? test : test.skip;

withPeers('Fulcrum, Redis, etcd and NATS are all measured without errors', async (t) => {
  const compared = await measurePeers(OPTIONS);
  t.deepEqual([...compared.skipped, ...compared.failures], []);
  t.deepEqual(Object.keys(compared.versions), ['Redis', 'etcd', 'NATS']);
  t.is(compared.rows.length, 2 * (3 + 2 + 2 + 2));
  for (const row of compared.rows) {
    t.true(row.opsPerSecond > 0 && row.p50Ms > 0);
    t.deepEqual(row.errors, {});
  }
  t.true(compared.marks.every(({ ratio }) => ratio !== null));
});

test('a store that is not installed is reported as skipped, and its targets as not measured', async (t) => {
  const compared = await measurePeers(OPTIONS, [{ ...PEERS[0]!, program: 'no-such-server' }]);
  t.true(compared.marks.every(({ verdict }) => verdict === 'not measured'));
  t.regex(peersLines(compared).join('\n'), /^- SKIPPED: Redis: no-such-server is not installed/m);
});
