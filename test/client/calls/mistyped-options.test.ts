import test from 'ava';
import { bandwidth, latency, resets } from '../../../chaos/faults/link-faults.js';
import { check, clockSkew, recordHistory, startChaosCluster } from '../../../chaos/index.js';
import { startCluster } from '../../../cluster/index.js';
import { connect, connectAdmin, systemClock, watchCluster } from '../../../src/index.js';
import * as resilience from '../../../src/client/resilience/index.js';
import { connected } from '../client-fixture.js';

/** Bypasses the type checker, like a JavaScript caller. */
const MISTYPED = { ttl: 5_000 } as object;

interface Call {
  readonly name: string;
  readonly call: () => unknown;
}

async function refused(t: { is: (a: unknown, b: unknown, message?: string) => boolean }, { name, call }: Call) {
  const error: unknown = await Promise.resolve()
    .then(call)
    .catch((reason: unknown) => reason);
  t.is((error as { code?: string } | undefined)?.code, 'INVALID_ARGUMENT', name);
  t.is(/has no option "ttl"/.test((error as Error).message), true, `${name}: ${(error as Error).message}`);
}

test('a mistyped option is refused by every call of a client, before anything is sent', async (t) => {
  const { client, cluster } = await connected({ nearCache: {} });
  const session = client.session();
  const calls: Record<string, () => unknown> = {
    get: () => client.get('k', MISTYPED),
    put: () => client.put('k', 1, MISTYPED),
    compareAndSet: () => client.compareAndSet('k', 1, { ...MISTYPED, expect: 'absent' }),
    create: () => client.create('k', 1, MISTYPED),
    delete: () => client.delete('k', MISTYPED),
    update: () => client.update('k', () => 1, MISTYPED),
    getMany: () => client.getMany(['k'], MISTYPED),
    putMany: () => client.putMany([{ key: 'k', value: 1 }], MISTYPED),
    scan: () => client.scan(MISTYPED).next(),
    page: () => client.page(MISTYPED),
    resolve: () => client.resolve('k', 'name', MISTYPED),
    session: () => client.session(MISTYPED),
    'nearCache.get': () => client.nearCache!.get('k', MISTYPED),
    'session.get': () => session.get('k', MISTYPED),
    'session.put': () => session.put('k', 1, MISTYPED),
    'session.compareAndSet': () => session.compareAndSet('k', 1, { ...MISTYPED, expect: 'absent' }),
    'session.create': () => session.create('k', 1, MISTYPED),
    'session.delete': () => session.delete('k', MISTYPED),
  };
  for (const [name, call] of Object.entries(calls)) await refused(t, { name, call });
  t.deepEqual(cluster.received, []);
});

test('a mistyped option is refused by all other functions that take options', async (t) => {
  const nodes = ['127.0.0.1:1'];
  const target = {} as Parameters<typeof latency>[0];
  const link = { ...MISTYPED, from: 'n1', to: 'n2' };
  const calls: Record<string, () => unknown> = {
    connect: () => connect({ nodes, ...MISTYPED }),
    'connect: throttle': () => connect({ nodes, throttle: { ratePerSecond: 1, ...MISTYPED } }),
    'connect: hedge': () => connect({ nodes, hedge: MISTYPED }),
    'connect: breaker': () => connect({ nodes, breaker: MISTYPED }),
    'connect: retryBudget': () => connect({ nodes, retryBudget: MISTYPED }),
    'connect: nearCache': () => connect({ nodes, nearCache: MISTYPED }),
    'connect: tls': () => connect({ nodes, tls: { ca: '', cert: '', key: '', ...MISTYPED } }),
    connectAdmin: () => connectAdmin({ nodes, ...MISTYPED }),
    'admin.conflicts': async () => (await connectAdmin({ nodes })).conflicts(MISTYPED),
    'admin.changePolicy': async () => (await connectAdmin({ nodes })).changePolicy('PC/EC', MISTYPED),
    watchCluster: () => watchCluster({ nodes, ...MISTYPED }),
    startCluster: () => startCluster(MISTYPED),
    startChaosCluster: () => startChaosCluster(MISTYPED),
    latency: () => latency(target, { ...link, ms: 1 }),
    bandwidth: () => bandwidth(target, { ...link, kbPerSecond: 1 }),
    resets: () => resets(target, link),
    clockSkew: () => clockSkew(target, 'n1', MISTYPED),
    check: () => check([], MISTYPED),
    recordHistory: () => recordHistory(undefined as never, MISTYPED),
    CircuitBreaker: () => new resilience.CircuitBreaker(MISTYPED),
    TokenBucket: () => new resilience.TokenBucket({ ratePerSecond: 1, ...MISTYPED }),
    Throttle: () => new resilience.Throttle({ ratePerSecond: 1, ...MISTYPED }, systemClock),
    'throttle.take': () => new resilience.Throttle({ ratePerSecond: 1 }, systemClock).take(MISTYPED),
    RetryBudget: () => new resilience.RetryBudget(MISTYPED),
    HedgeDelay: () => new resilience.HedgeDelay(MISTYPED),
    LatencyDigest: () => new resilience.LatencyDigest(MISTYPED),
    LoadScore: () => new resilience.LoadScore(MISTYPED),
  };
  for (const [name, call] of Object.entries(calls)) await refused(t, { name, call });
});
