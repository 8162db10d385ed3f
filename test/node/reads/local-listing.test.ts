import test from 'ava';
import { SWEEP_PERIOD_MS } from '../../../src/core/defaults.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { TestCluster } from '../test-cluster.js';

const TTL_MS = SWEEP_PERIOD_MS / 4;

function listed(cluster: TestCluster): Extract<Reply, { kind: 'keys' }> {
  const reply = cluster.reply(
    cluster.ask('n1', { kind: 'list', from: '', to: '', reverse: false, limit: 10, timeoutMs: 100 }),
  );
  if (reply.kind !== 'keys') throw new Error(`the request to list keys was answered with ${reply.kind}`);
  return reply;
}

test('listing keys reports an expired key as deleted before its cleanup, unless it was rewritten', (t) => {
  const cluster = new TestCluster();
  // The sweeper has just run.
  cluster.timeline.advance(SWEEP_PERIOD_MS);
  for (const key of ['a', 'b', 'c'])
    cluster.mutated(cluster.put('n1', key, 'v', { level: 'ALL', ttlMs: key === 'c' ? 100 * TTL_MS : TTL_MS }));
  cluster.written('n1', 'b', 'again', 'ALL');
  cluster.written('n1', 'd', 'v', 'ALL');
  t.deepEqual(listed(cluster).keys, ['a', 'b', 'c', 'd']);
  cluster.timeline.advance(2 * TTL_MS);
  t.truthy(cluster.of('n1').store.records.get('a')?.state?.value, 'the record has not been swept');
  const { keys, deleted } = listed(cluster);
  t.deepEqual(keys, ['b', 'c', 'd']);
  t.deepEqual(
    deleted.map(({ key }) => key),
    ['a'],
  );
});
