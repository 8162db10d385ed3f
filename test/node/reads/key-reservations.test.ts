import test from 'ava';
import { TestCluster } from '../test-cluster.js';

for (const isEarly of [true, false]) {
  test(`a waiting read that arrives ${isEarly ? 'before' : 'after'} the holder's write equals a plain read`, (t) => {
    const cluster = new TestCluster();
    const key = cluster.key('n1');
    const { version } = cluster.written('n1', key, 'old');
    // Any node can take the request, as behind a load balancer.
    cluster.value(cluster.get('n2', key, { reservation: { client: 'a', action: 'acquire' } }));
    const request = { reservation: { client: 'b', action: 'acquire' } } as const;
    const early = isEarly ? cluster.get('n3', key, request) : undefined;
    cluster.timeline.advance(50);
    const framesBefore = cluster.network.traffic.length;
    const write = cluster.put('n1', key, 'new', {
      expect: version,
      ttlMs: 60_000,
      reservation: { client: 'a', action: 'release' },
    });
    const read = cluster.value(early ?? cluster.get('n1', key, request));
    t.true(cluster.mutated(write).contended);
    t.is(
      cluster.network.traffic.slice(framesBefore).some(({ frame }) => ['read', 'compare'].includes(frame.kind)),
      !isEarly,
    );
    const plain = cluster.value(cluster.get('n1', key));
    for (const field of ['value', 'version', 'accepted', 'expiresAt'] as const) t.deepEqual(read[field], plain[field]);
    t.is(read.receipt.guarantee, plain.receipt.guarantee);
  });
}

test("a read that is answered from the holder's write lists the unreachable replicas", (t) => {
  const cluster = new TestCluster({ policy: 'PA/EC' });
  const key = cluster.key('n1');
  const { version } = cluster.written('n1', key, 'old');
  cluster.network.isolate('n3');
  cluster.value(cluster.get('n1', key, { reservation: { client: 'a', action: 'acquire' } }));
  const read = cluster.get('n1', key, { reservation: { client: 'b', action: 'acquire' } });
  cluster.timeline.advance(50);
  cluster.put('n1', key, 'new', { expect: version, reservation: { client: 'a', action: 'release' } });
  t.deepEqual(cluster.value(read).receipt.missing, ['n3']);
});
