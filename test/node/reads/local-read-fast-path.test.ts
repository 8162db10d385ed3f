import test from 'ava';
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import type { Grants } from '../../../src/core/access/permissions.js';
import type { GetRequest } from '../../../src/core/requests/request.js';
import { RateLimitedKv } from '../../../src/node/admission/client-admission.js';
import { AuthorizedKv } from '../../../src/node/users/authorized-kv.js';
import type { Caller } from '../../../src/ports/kv.js';
import { text } from '../../core/register/operations.js';
import { TestCluster } from '../test-cluster.js';
import { createRegistry } from '../users/user-registry-fixture.js';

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
  t.is(text(node.tryLocalRead(readOf(own))!.value), 'v');
  t.is(node.tryLocalRead(readOf(others)), undefined);
  cluster.timeline.advance(1_100);
  t.is(node.tryLocalRead(readOf(own))!.value, null);
});

test('the local read fast path requires read permission and is disabled by rate limiting', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const read = readOf(cluster.key('n1'));
  cluster.written('n1', read.key, 'v');
  const guarded = new AuthorizedKv(cluster.of('n1').node, createRegistry());
  const as = (grants: Grants | undefined): Caller => ({ client: '', connection: '', who: { name: 'ada', grants } });
  t.is(text(guarded.tryLocalRead(read, as(ALL))!.value), 'v');
  t.is(guarded.tryLocalRead(read, as({ ...ALL, read: ['other/'] })), undefined);
  t.is(guarded.tryLocalRead(read, as(undefined)), undefined);
  t.truthy(new RateLimitedKv(guarded, systemClock).tryLocalRead(read, as(ALL)));
  const limited = new RateLimitedKv(guarded, systemClock, { ratePerSecond: 1_000, burst: 1_000 });
  t.is(limited.tryLocalRead(read, as(ALL)), undefined, 'the rate limiter must count every read');
});

test('the local read fast path measures its latency once per event loop iteration', (t) => {
  const cluster = new TestCluster({ policy: 'PC/EL' });
  const { node, clock } = cluster.of('n1');
  const read = readOf(cluster.key('n1'));
  cluster.written('n1', read.key, 'v');
  let nowMs = clock.monotonicMs();
  const microsWithClockStep = (stepMs: number): number => {
    clock.monotonicMs = () => (nowMs += stepMs);
    return node.tryLocalRead(read)!.serverMicros;
  };
  const first = microsWithClockStep(0.125);
  t.true(first >= 125);
  t.is(microsWithClockStep(0.25), first);
  cluster.timeline.turn();
  t.is(microsWithClockStep(0.25), 2 * first);
  t.true(node.stats().requests.find(({ operation, level }) => operation === 'get' && level === 'ONE')!.secondsSum > 0);
});
