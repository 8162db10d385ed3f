import { existsSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import { stutter } from '../../../chaos/faults/node-faults.js';
import { startChaosCluster, type ChaosCluster } from '../../../chaos/index.js';
import { processState } from '../../../cluster/processes/process-state.js';
import { isAlive, runningStutter, stutterFile, type ProcessIdentity } from '../../../cluster/processes/run-file.js';
import { until } from '../../until.js';

async function started(t: ExecutionContext): Promise<ChaosCluster> {
  const cluster = await startChaosCluster({ nodes: 1, toxiproxy: 'embedded' });
  t.teardown(() => cluster.stop());
  return cluster;
}

/** Makes n1 stutter with long pauses, and returns the signalling process during one of them. */
async function duringPause(cluster: ChaosCluster): Promise<ProcessIdentity> {
  const { pid, folder } = cluster.nodes[0]!;
  await cluster.stutter('n1', { runMs: 1, periodMs: 10_000 });
  await until(() => processState(pid) === 'stopped');
  return runningStutter(folder)!;
}

test.serial('a stuttering node is paused and resumed in turn, counts as running, and serves calls', async (t) => {
  const cluster = await started(t);
  const { pid } = cluster.nodes[0]!;
  const db = await cluster.connect({ timeoutMs: 30_000 });
  const fault = stutter(cluster, 'n1', { runMs: 100 });
  await cluster.inject(fault);
  for (const state of ['stopped', 'running', 'stopped', 'running']) {
    await until(() => processState(pid) === state);
    t.is(cluster.processes.state('n1'), 'running');
  }
  await db.put('key', 'value');
  await fault.heal();
  t.is(await fault.probe(), 'n1 does not stutter');
  t.is(processState(pid), 'running');
});

test.serial('every other process action ends a stutter, and only pause leaves the node stopped', async (t) => {
  const cluster = await started(t);
  const cases = [
    ['heal', () => cluster.heal(), 'running'],
    ['pause', () => cluster.pause('n1'), 'stopped'],
    ['resume', () => cluster.resume('n1'), 'running'],
    ['restart', () => cluster.restart('n1'), 'gone'],
    ['kill', () => cluster.kill('n1').then(() => cluster.heal()), 'gone'],
    ['stop', () => cluster.stop(), 'gone'],
  ] as const;
  for (const [name, end, state] of cases) {
    const { pid, folder } = cluster.nodes[0]!;
    const signaller = await duringPause(cluster);
    await end();
    t.deepEqual([isAlive(signaller), existsSync(stutterFile(folder)), processState(pid)], [false, false, state], name);
  }
});

test.serial('a stutter replaces the previous one, and heal resumes a node whose signaller was killed', async (t) => {
  const cluster = await started(t);
  const first = await duringPause(cluster);
  const second = await duringPause(cluster);
  t.false(isAlive(first));
  process.kill(second.pid, 'SIGKILL');
  await until(() => !isAlive(second));
  await cluster.heal();
  t.is(processState(cluster.nodes[0]!.pid), 'running');
});

test.serial('a stutter ends by itself when its node dies, and invalid ones are refused', async (t) => {
  const cluster = await started(t);
  const { pid, folder } = cluster.nodes[0]!;
  const code = 'INVALID_ARGUMENT';
  for (const options of [{ runMs: 200 }, { runMs: 0 }, { periodMs: NaN }, { periodMs: 10_001 }, { run: 5 }])
    await t.throwsAsync(cluster.stutter('n1', options), { code });
  await t.throwsAsync(cluster.stutter('n7'), { code, message: /n7/ });
  await cluster.stutter('n1');
  process.kill(pid, 'SIGKILL');
  await until(() => runningStutter(folder) === undefined && !cluster.nodes[0]!.running);
  await t.throwsAsync(cluster.stutter('n1'), { code, message: /not running/ });
});
