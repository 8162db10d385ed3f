/** Read latency over slow links, in virtual time. */
import test from 'ava';
import { TestCluster } from '../test-cluster.js';

const ZONED = { zones: { n1: 'a', n2: 'b', n3: 'c' } };

for (const [nearMs, farMs, options] of [
  [80, 180, ZONED],
  [300, 500, ZONED],
  [100, 200, {}],
] as const) {
  test(`with replicas ${nearMs} and ${farMs} ms away, a read takes one round trip to the replicas that it needs`, (t) => {
    const cluster = new TestCluster(options);
    const keys = Array.from({ length: 12 }, (_, index) => `key/${index}`);
    // Values with a TTL are read individually, and the others in batches.
    for (const [index, key] of keys.entries())
      cluster.mutated(cluster.put('n1', key, 'v', { level: 'ALL', ttlMs: (index % 2) * 3_600_000 }));
    cluster.network.delayMs = ({ from, to }) => ([from, to].includes('n2') ? farMs : nearMs) / 2;
    cluster.timeline.advance(20_000);
    for (const [level, roundTripMs] of [
      ['QUORUM', nearMs],
      ['ALL', farMs],
    ] as const) {
      for (const key of keys) {
        const startMs = cluster.timeline.nowMs;
        cluster.value(cluster.get('n1', key, { level }));
        t.is(cluster.timeline.nowMs - startMs, roundTripMs, `${level} ${key}`);
      }
    }
  });
}
