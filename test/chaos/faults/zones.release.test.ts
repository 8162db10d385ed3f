import test from 'ava';
import { probeLink } from '../../../chaos/faults/connectivity-probe.js';
import { confirmed } from '../../../chaos/faults/fault.js';
import { kill, pause } from '../../../chaos/faults/node-faults.js';
import * as chaos from '../../../chaos/index.js';
import { ClusterProxies } from '../../../chaos/toxiproxy/cluster-proxies.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { untilAnswered } from '../../integration/calls/client-helpers.js';

/** Allows for timers that fire slightly early. */
const TOLERANCE_MS = 5;

let cluster: chaos.ChaosCluster;
test.before(async () => {
  cluster = await chaos.startChaosCluster({ zones: ['eu', 'us', 'ap'], zoneLatency: '30ms,eu:us=61ms' });
});
test.after.always(() => cluster.stop());

async function takesAtLeast(from: string, to: string, ms: number): Promise<boolean> {
  const { asked } = await probeLink(cluster, from, to, { timeoutMs: 60_000 });
  return Number(asked?.roundTripMs) >= ms - TOLERANCE_MS;
}

/** The round-trip delay that the proxies add from one node or client to each node. */
async function delaysFrom(from: string): Promise<Record<string, number>> {
  const proxies = await new ClusterProxies(cluster.toxiproxy.url, cluster.name).list();
  return Object.fromEntries(
    proxies
      .filter((proxy) => proxy.from === from)
      .map(({ to, toxics }) => [to, toxics.reduce((sum, { attributes }) => sum + attributes['latency']!, 0)]),
  );
}

const states = (): string => cluster.nodes.map(({ id }) => cluster.processes.state(id)).join(' ');

test.serial('latency between zones is not a fault: it adds to injected delay and remains after healing', async (t) => {
  t.deepEqual(await cluster.toxics(), []);
  await cluster.latency('eu', 'us', 100);
  t.true(await takesAtLeast('n1', 'n2', 161));
  await cluster.latency('eu', 'us', 0);
  await cluster.partition('eu > us');
  await cluster.kill('us');
  await cluster.heal();
  t.deepEqual(await delaysFrom('n1'), { n2: 61, n3: 30 });
  t.true(await takesAtLeast('n1', 'n2', 61));
});

test.serial('clients are in the first zone unless they choose one', async (t) => {
  await cluster.connect({ name: 'app', zone: 'us' });
  t.deepEqual(await delaysFrom('clients'), { n1: 0, n2: 61, n3: 30 });
  t.deepEqual(await delaysFrom('app'), { n1: 61, n2: 0, n3: 30 });
  const far = await cluster.connect({ zone: 'us', nodes: cluster.addresses.slice(0, 1), discover: false });
  const startMs = performance.now();
  await untilAnswered(() => far.get('k', { level: 'ONE' }));
  t.true(performance.now() - startMs >= 61 - TOLERANCE_MS);
  await t.throwsAsync(cluster.connect({ name: 'app', zone: 'ap' }), { message: /already in zone us/ });
  await t.throwsAsync(cluster.connect({ zone: 'sa' }), { message: /no zone "sa", only eu, us, ap/ });
});

test.serial('a client reads at ONE from the replica in its zone', async (t) => {
  const keys = Array.from({ length: 20 }, (_, index) => `key/${index}`);
  for (const [options, node] of [
    [{}, 'n1'],
    [{ name: 'reader', zone: 'us' }, 'n2'],
    [{ zone: 'ap' }, 'n3'],
  ] as const) {
    const client = await cluster.connect({ ...options, hedge: false });
    const coordinatorOf = async (key: string) =>
      (await untilAnswered(() => client.get(key, { level: 'ONE' }))).receipt.coordinator;
    // A slow node is avoided for a while, so repeat until one round is undisturbed.
    let used: string[] = [];
    await waitUntil(async () => {
      used = [...new Set(await Promise.all(keys.map(coordinatorOf)))];
      return used.join() === node;
    }, 60_000);
    t.deepEqual(used, [node]);
  }
});

test.serial('an added node gets the latency of its zone', async (t) => {
  await cluster.add({ zone: 'us' });
  t.deepEqual(await delaysFrom('n4'), { n1: 61, n2: 0, n3: 30 });
  t.like(await delaysFrom('app'), { n4: 0 });
  t.true(await takesAtLeast('clients', 'n4', 61));
});

test.serial('process methods act on every node of a zone', async (t) => {
  await cluster.pause('us');
  t.is(states(), 'running paused running paused');
  await cluster.resume('us');
  t.is(states(), 'running running running running');
  await cluster.kill('us');
  t.is(states(), 'running down running down');
  await t.throwsAsync(cluster.pause('us'), { message: /Zone us is not running/ });
  await cluster.restart('us');
  t.is(states(), 'running running running running');
  await t.throwsAsync(cluster.kill('sa'), { code: 'INVALID_ARGUMENT', message: /the zones are eu, us, ap/ });
});

test.serial('every node fault can name a zone', async (t) => {
  const faults: ((cluster: chaos.ChaosCluster, name: string) => chaos.Fault)[] = [
    (target, name) => chaos.clockSkew(target, name, { offsetMs: 100 }),
    (target, name) => chaos.slowDisk(target, name, 5),
    chaos.stalledDisk,
    pause,
    chaos.powerCut,
    kill,
    chaos.loseDisk,
  ];
  for (const make of faults) {
    const fault = make(cluster, 'us');
    await confirmed(fault);
    const problems = await Promise.all(cluster.nodes.map(({ id }) => make(cluster, id).probe()));
    t.deepEqual(
      problems.map((problem) => problem === undefined),
      [false, true, false, true],
      fault.description,
    );
    await fault.heal();
    t.is(states(), 'running running running running');
  }
  t.regex(chaos.rollbackDisk(cluster, 'us').description, /^zone us: disk of n2 .*, disk of n4 /);
});
