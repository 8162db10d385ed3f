import { setImmediate } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { Console } from '../../src/console/console.js';
import { parseControl } from '../../src/console/control-request.js';
import { depsFor, NODES, ScriptedCluster } from './scripted-cluster.js';

const SECOND = { phase: 'spike', offered: 30, succeeded: 10, refused: 20, unknown: 0 } as const;

async function duringSpike(t: ExecutionContext) {
  const cluster = new ScriptedCluster();
  const console = new Console(depsFor(cluster));
  t.teardown(() => console.close());
  const closePage = console.listen({ view: () => undefined, second: () => undefined });
  await console.control(parseControl({ do: 'spike' }, NODES));
  return { console, cluster, closePage, spike: cluster.spikes[0]! };
}

test('a spike shows its progress, blocks only a second spike, and keeps its figures when it ends', async (t) => {
  const { console, cluster, spike } = await duringSpike(t);
  spike.onProgress({ capacityPerSecond: 10, timeline: [SECOND] });
  await t.throwsAsync(console.control({ do: 'spike' }), { code: 'INVALID_ARGUMENT', message: /already running/ });
  await console.control({ do: 'pause', node: 'n1' });
  t.deepEqual(console.view().spike, { isRunning: true, capacityPerSecond: 10, timeline: [SECOND] });
  spike.resolve();
  await setImmediate();
  t.deepEqual(console.view().spike, { isRunning: false, capacityPerSecond: 10, timeline: [SECOND] });
  await console.control({ do: 'spike' });
  t.is(cluster.spikes.length, 2);
});

test('a spike that fails shows the reason', async (t) => {
  const { console, spike } = await duringSpike(t);
  spike.reject(new Error('No put succeeded.'));
  await setImmediate();
  t.like(console.view().spike, { isRunning: false, problem: 'No put succeeded.' });
});

test('turning off the demo load stops a spike and refuses the next', async (t) => {
  const { console, spike } = await duringSpike(t);
  await console.control({ do: 'load', settings: { ...console.view().load, running: false } });
  t.true(spike.signal.aborted);
  await t.throwsAsync(console.control({ do: 'spike' }), { message: /Turn on the demo load first/ });
});

test('closing the last page stops a spike, whose end does not affect the next', async (t) => {
  const { console, spike, closePage } = await duringSpike(t);
  closePage();
  t.true(spike.signal.aborted);
  await console.control({ do: 'spike' });
  spike.reject(new Error('aborted'));
  await setImmediate();
  t.deepEqual(console.view().spike, { isRunning: true, timeline: [] });
});
