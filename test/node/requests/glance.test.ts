import test from 'ava';
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import type { Grants } from '../../../src/core/rights.js';
import type { GetRequest } from '../../../src/core/request.js';
import { LimitedKv } from '../../../src/node/requests/client-admission.js';
import { GuardedKv } from '../../../src/node/users/guarded-kv.js';
import type { Caller } from '../../../src/ports/kv.js';
import { text } from '../../core/register/operations.js';
import { TestCluster } from '../test-cluster.js';
import { keeper } from '../users/kept-users.js';

const ALL: Grants = { read: [''], write: [''], admin: [] };

function readOf(key: string): GetRequest {
  return { kind: 'get', key, level: 'ONE', allowStale: false, timeoutMs: 5_000 };
}

test('the local read fast path respects expiry and skips keys that the node does not replicate', (t) => {
  const cluster = new TestCluster({ nodes: ['n1', 'n2', 'n3', 'n4'], policy: 'PC/EL' });
  const { node } = cluster.of('n1');
  const [own, others] = [cluster.key('n1'), cluster.key('n2', 'n3', 'n4')];
  cluster.mutated(cluster.put('n1', own, 'v', { ttlMs: 1_000 }));
  cluster.written('n2', others, 'v');
  t.is(text(node.glance(readOf(own))!.value), 'v');
  t.is(node.glance(readOf(others)), undefined);
  cluster.timeline.advance(1_100);
  t.is(node.glance(readOf(own))!.value, null);
});

test('the local read fast path requires read permission and is disabled by rate limiting', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const read = readOf(cluster.key('n1'));
  cluster.written('n1', read.key, 'v');
  const guarded = new GuardedKv(cluster.of('n1').node, keeper());
  const as = (grants: Grants | undefined): Caller => ({ client: '', connection: '', who: { name: 'ada', grants } });
  t.is(text(guarded.glance(read, as(ALL))!.value), 'v');
  t.is(guarded.glance(read, as({ ...ALL, read: ['other/'] })), undefined);
  t.is(guarded.glance(read, as(undefined)), undefined);
  t.truthy(new LimitedKv(guarded, systemClock).glance(read, as(ALL)));
  const limited = new LimitedKv(guarded, systemClock, { ratePerSecond: 1_000, burst: 1_000 });
  t.is(limited.glance(read, as(ALL)), undefined, 'the rate limiter must count every read');
});
