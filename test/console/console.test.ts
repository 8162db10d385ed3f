import test, { type ExecutionContext } from 'ava';
import type { ConsoleView, LinkState } from '../../src/console/api.js';
import { Console } from '../../src/console/console.js';
import { parseControl } from '../../src/console/control-request.js';
import { LEVELS } from '../../src/core/level.js';
import { FakeClock } from '../client/fake-clock.js';
import { NODES, depsFor, ScriptedCluster } from './scripted-cluster.js';

function started(t: ExecutionContext, cluster = new ScriptedCluster()) {
  const clock = new FakeClock();
  const console = new Console(depsFor(cluster, clock));
  t.teardown(() => console.close());
  return { console, cluster, clock };
}

function linkStates({ links }: ConsoleView): Record<string, LinkState> {
  return Object.fromEntries(links.map(({ a, b, state }) => [`${a}-${b}`, state]));
}

function inForce({ faults }: ConsoleView): string[] {
  return faults
    .filter(({ toMs }) => toMs === undefined)
    .map(({ label }) => label)
    .sort();
}

test('a partition cuts only the links between its sides', async (t) => {
  const { console } = started(t);
  await console.control({ do: 'partition', apart: ['n1'] });
  t.deepEqual(linkStates(console.view()), { 'n1-n2': 'cut', 'n1-n3': 'cut', 'n2-n3': 'up' });
  t.like(console.view(), { sides: [['n1'], ['n2', 'n3']], apart: ['n1'] });
});

test('a partition can be changed and removed', async (t) => {
  const { console } = started(t);
  await console.control({ do: 'partition', apart: ['n1'] });
  await console.control({ do: 'partition', apart: ['n2', 'n3'] });
  t.deepEqual(console.view().apart, ['n2', 'n3']);
  await console.control({ do: 'partition', apart: [] });
  t.deepEqual(linkStates(console.view()), { 'n1-n2': 'up', 'n1-n3': 'up', 'n2-n3': 'up' });
});

test('putting every node on the same side of a partition cuts no link', async (t) => {
  const { console } = started(t);
  await console.control({ do: 'partition', apart: ['n1', 'n2', 'n3'] });
  t.deepEqual(console.view().apart, []);
});

test('faults injected outside the console are shown until they end', async (t) => {
  const { console, cluster } = started(t);
  cluster.injectFault('n2', 'n3', '100 KB/s');
  cluster.states.set('n1', 'paused');
  cluster.nodeFaults.set('n2', 'clock +1000 ms');
  const seen = await console.freshView();
  t.deepEqual(linkStates(seen), { 'n1-n2': 'up', 'n1-n3': 'up', 'n2-n3': 'hurt' });
  t.deepEqual(inForce(seen), ['n1 paused', 'n2 > n3 100 KB/s', 'n2: clock +1000 ms']);
  cluster.linkFaults = [];
  cluster.states.set('n1', 'up');
  cluster.nodeFaults.clear();
  t.deepEqual(inForce(await console.freshView()), []);
});

test('healing removes all faults, including those injected outside the console', async (t) => {
  const { console, cluster } = started(t);
  await console.control({ do: 'partition', apart: ['n1'] });
  await console.control({ do: 'pause', node: 'n2' });
  cluster.injectFault('n2', 'n3', '+20 ms');
  cluster.nodeFaults.set('n3', 'disk stands still');
  t.deepEqual(inForce(await console.freshView()), [
    'n1 | n2 n3',
    'n2 > n3 +20 ms',
    'n2 paused',
    'n3: disk stands still',
  ]);
  await console.control({ do: 'heal' });
  t.deepEqual(inForce(console.view()), []);
  t.like(console.view(), { apart: [], nodes: NODES.map((id) => ({ id, state: 'up' })) });
});

test('a failed fault injection is reported and not shown as active', async (t) => {
  const cluster = new ScriptedCluster();
  cluster.links!.cut = () => Promise.reject(new Error('no proxy'));
  const { console } = started(t, cluster);
  await t.throwsAsync(console.control({ do: 'cut', a: 'n1', b: 'n2' }), { message: 'no proxy' });
  t.deepEqual(inForce(console.view()), []);
});

test('while the console has a subscriber, it generates load and reports statistics for every consistency level', async (t) => {
  const { console, clock } = started(t);
  const leave = console.listen({ view: () => undefined, second: () => undefined });
  await clock.pass(1_000);
  for (const { answered, p50 } of Object.values(console.view().levels)) t.true(answered > 0 && p50 !== undefined);
  leave();
  await clock.pass(2_000);
  t.is(console.history().length, 1);
});

test('the console shows the current consistency policy and updates it after a change', async (t) => {
  const { console, cluster } = started(t);
  await console.control({ do: 'policy', policy: 'PA/EL' });
  t.is(cluster.policyNow, 'PA/EL');
  t.like(console.view().cluster, { policy: 'PA/EL', settling: false });
  t.is(console.view().faults.at(-1)?.label, 'policy → PA/EL');
});

test('a policy change made outside the console is marked on the charts', async (t) => {
  const { console, cluster } = started(t);
  await console.freshView();
  cluster.policyNow = 'PA/EC';
  await console.freshView();
  const { faults } = await console.freshView();
  t.deepEqual(
    faults.map(({ kind, label, toMs }) => [kind, label, toMs !== undefined]),
    [['policy', 'policy → PA/EC', true]],
  );
});

test('the demo load uses each key at one consistency level only', async (t) => {
  const cluster = new ScriptedCluster();
  const { console, clock } = started(t, cluster);
  console.listen({ view: () => undefined, second: () => undefined });
  await clock.pass(1_000);
  t.is(new Set(cluster.requests.map(({ level }) => level)).size, 3);
  const keys = new Set(cluster.requests.map(({ key }) => key));
  t.is(new Set(cluster.requests.map(({ key, level }) => `${key} ${level}`)).size, keys.size);
});

test('a standalone console sends no request and refuses the tour until the demo load is on', async (t) => {
  const cluster = new ScriptedCluster();
  const clock = new FakeClock();
  const console = new Console({ ...depsFor(cluster, clock), isStandalone: true });
  t.teardown(() => console.close());
  console.listen({ view: () => undefined, second: () => undefined });
  await t.throwsAsync(console.control({ do: 'tour', step: 0, page: 'p' }), { message: /Turn on the demo load/ });
  await clock.pass(1_000);
  t.deepEqual(cluster.requests, []);
  const { load } = console.view();
  await console.control({ do: 'load', settings: { ...load, running: true } });
  await clock.pass(1_000);
  for (const prefix of ['console/load/', 'console/canary/'])
    t.true(cluster.requests.some(({ key }) => key.startsWith(prefix)));
  await console.control({ do: 'load', settings: load });
  const sent = cluster.requests.length;
  await clock.pass(1_000);
  t.is(cluster.requests.length, sent);
});

function startedWithZones(t: ExecutionContext) {
  const cluster = new ScriptedCluster();
  cluster.nodes = cluster.nodes.map((node) => ({ ...node, zone: node.id === 'n3' ? 'us' : 'eu' }));
  const { console } = started(t, cluster);
  return { cluster, console, control: async (body: object) => console.control(parseControl(body, NODES)) };
}

test('a process fault on a zone affects only those of its nodes that it applies to', async (t) => {
  const { cluster, console, control } = startedWithZones(t);
  await control({ do: 'kill', node: 'n1' });
  await control({ do: 'kill', zone: 'eu' });
  t.deepEqual(inForce(console.view()), ['eu down']);
  await control({ do: 'restart', node: 'n2' });
  await control({ do: 'restart', zone: 'eu' });
  t.deepEqual(cluster.asked, ['down n1', 'down n2', 'up n2', 'up n1']);
  await t.throwsAsync(control({ do: 'kill', zone: 'ap' }), { message: /no zone "ap". Use one of eu, us/ });
  await t.throwsAsync(control({ do: 'cut', zone: 'eu', otherZone: 'eu' }), { code: 'INVALID_ARGUMENT' });
});

test('a link fault on a zone leaves the links inside it alone', async (t) => {
  const { console, control } = startedWithZones(t);
  await control({ do: 'slow', zone: 'eu', ms: 50 });
  t.deepEqual(linkStates(console.view()), { 'n1-n2': 'up', 'n1-n3': 'hurt', 'n2-n3': 'hurt' });
  t.deepEqual(console.view().zones[0], { name: 'eu', nodes: ['n1', 'n2'], slowMs: 50 });
  await control({ do: 'cut', zone: 'eu', otherZone: 'us' });
  t.deepEqual(inForce(console.view()), ['eu | us']);
  await control({ do: 'mend', zone: 'eu', otherZone: 'us' });
  t.deepEqual(inForce(console.view()), []);
});

test('a policy change names the nodes that it did not reach, and the view shows the disagreement', async (t) => {
  const { console, cluster } = started(t);
  cluster.stalePolicies.set('n1', 'PC/EC');
  await console.control({ do: 'policy', policy: 'PA/EC' });
  t.like(console.view().cluster, { policyDiffers: true, nodesByPolicy: { 'PC/EC': ['n1'], 'PA/EC': ['n2', 'n3'] } });
  t.regex(console.view().recent[0]!.text, /^policy changed to PA\/EC: Not reached: n1\./);
  cluster.stalePolicies.clear();
  t.false((await console.freshView()).cluster.policyDiffers);
});

test('the facts about a cluster become unknown when it stops answering', async (t) => {
  const { console, cluster } = started(t);
  t.like(await console.freshView(), { cluster: { policy: 'PC/EC', replicas: 3 }, conflictCount: 0 });
  cluster.operator.policy = () => Promise.reject(new Error('no answer'));
  cluster.operator.conflicts = () => Promise.reject(new Error('no answer'));
  t.like(await console.freshView(), {
    cluster: { policy: null, replicas: null },
    conflictCount: null,
    promises: { QUORUM: { guarantee: null } },
  });
});

test('a link is lost only if one of its nodes says so', async (t) => {
  const { console, cluster } = started(t);
  cluster.observer.observe = async () => [
    { id: 'n1', pid: null, state: 'up', peers: ['n2', 'n3'].map((id) => ({ id, reachable: id === 'n2' })) },
    { id: 'n2', pid: null, state: 'silent', peers: [] },
    { id: 'n3', pid: null, state: 'silent', peers: [] },
  ];
  t.deepEqual(linkStates(await console.freshView()), { 'n1-n2': 'unknown', 'n1-n3': 'lost', 'n2-n3': 'unknown' });
});

test('the view names a slow node and its cause, and keeps it up', async (t) => {
  const { console, cluster } = started(t);
  cluster.slowNode = { node: 'n2', cause: 'disk' };
  await console.control({ do: 'heal' });
  const { slowNode, nodes } = console.view();
  t.like(slowNode, { node: 'n2', cause: 'disk' });
  t.regex(slowNode!.text, /^n2 is slow \(disk\).*Calls at ALL wait for it/);
  t.like(nodes, [{ isSlow: false }, { isSlow: true, state: 'up' }, { isSlow: false }]);
  cluster.slowNode = undefined;
  t.is(console.view().slowNode, undefined);
});

test('a node or zone stutters until it is resumed', async (t) => {
  const { console, control } = startedWithZones(t);
  const stuttering = (): string[] => console.view().nodes.flatMap(({ id, isStuttering }) => (isStuttering ? id : []));
  await control({ do: 'stutter', zone: 'eu' });
  await control({ do: 'stutter', node: 'n3' });
  t.deepEqual(stuttering(), NODES);
  await console.control({ do: 'resume', zone: 'eu' });
  t.deepEqual(stuttering(), ['n3']);
});

test('the demo load sends only requests at ONE to a slow node, until the node recovers', async (t) => {
  const { console, cluster, clock } = started(t);
  console.listen({ view: () => undefined, second: () => undefined });
  const levelsAt = async (id: string): Promise<string[]> => {
    await clock.pass(1_000);
    cluster.requests.length = 0;
    await clock.pass(1_000);
    const load = cluster.requests.filter(({ node, key }) => node === id && key.startsWith('console/load/'));
    return LEVELS.filter((level) => load.some((request) => request.level === level));
  };
  cluster.slowNode = { node: 'n2', cause: 'network' };
  t.deepEqual(await levelsAt('n2'), ['ONE']);
  t.deepEqual(await levelsAt('n3'), ['ONE', 'QUORUM', 'ALL']);
  cluster.slowNode = undefined;
  t.deepEqual(await levelsAt('n2'), ['ONE', 'QUORUM', 'ALL']);
});
