/** Overload in simulated time, with a cost for each request (docs/internals/architecture.md, "Overload"). */
import test, { type ExecutionContext } from 'ava';
import type { Client } from '../../../src/client/client.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { addressesOf } from '../../node/test-cluster.js';
import { CostlySimulation } from './costly-simulation.js';
import {
  checkRestart,
  checkSpike,
  codesOf,
  connectAll,
  lightLoad,
  Load,
  p99Ms,
  titleOf,
  WORKLOADS,
  type Spike,
} from './spike.js';

function simulate(
  title: string,
  body: (t: ExecutionContext, simulation: CostlySimulation) => Promise<void>,
  ...settings: ConstructorParameters<typeof CostlySimulation>
): void {
  test.serial(title, (t) => {
    const simulation = new CostlySimulation(...settings);
    return simulation.run(() => body(t, simulation));
  });
}

const SAMPLE: readonly Spike[] = [
  { workload: 'inserts', times: 2, clients: 8 },
  { workload: 'commits', times: 5, clients: 32, durationMs: 3_000 },
];
for (const spike of SAMPLE) simulate(titleOf(spike), (t, simulation) => checkSpike(t, simulation, spike));

simulate('a burst that fits its timeout succeeds whole', async (t, simulation) => {
  const load = new Load(simulation, await connectAll(simulation, 2), WORKLOADS.commits);
  const calls = await Promise.all(Array.from({ length: 1_200 }, () => load.call()));
  t.deepEqual(codesOf(calls), ['ok']);
  t.true(p99Ms(calls) > 3_000, 'the burst needs most of the timeout');
});

simulate('a burst that does not fit its timeout leaves no outcome unknown', async (t, simulation) => {
  const load = new Load(simulation, await connectAll(simulation, 2), WORKLOADS.commits);
  const codes = codesOf(await Promise.all(Array.from({ length: 4_000 }, () => load.call())));
  t.deepEqual(
    codes.filter((code) => code !== 'OVERLOADED'),
    ['TIMEOUT', 'ok'],
  );
});

simulate('callers that wait for their replies are never refused, however many they are', async (t, simulation) => {
  const load = new Load(simulation, await connectAll(simulation, 2), WORKLOADS.commits);
  const calls = await load.closedLoop(600, 3_000);
  t.deepEqual(codesOf(calls), ['ok']);
  t.true(p99Ms(calls) > 1_500, 'the calls wait in a queue');
});

simulate('a spike on nodes that have all just restarted leaves no outcome unknown', (t, simulation) =>
  checkRestart(t, simulation, { workload: 'idempotent puts', clients: 32 }, { perSecond: 2_500 }),
);

simulate('a load that restarted nodes can serve once they are warm is not shed', async (t, simulation) => {
  const load = new Load(simulation, await connectAll(simulation, 1), WORKLOADS.inserts);
  for (const name of ['n1', 'n2', 'n3']) {
    await simulation.stop(name);
    await simulation.start(name);
    await simulation.sleep(1_500);
  }
  simulation.slowdown = 8;
  const calls = load.openLoop([700, 3_000]);
  await simulation.sleep(1_500);
  simulation.slowdown = 1;
  t.deepEqual(codesOf(await calls), ['ok']);
});

simulate('the writes that waited through an outage leave no outcome unknown', (t, simulation) =>
  checkRestart(t, simulation, { workload: 'inserts', clients: 8 }, { perSecond: 6_000, outageMs: 3_300 }),
);

simulate('a client keeps its lock and resolves writes during its own spike', async (t, simulation) => {
  const [client] = (await connectAll(simulation, 1)) as [Client];
  await client.put('earlier', 1, { opId: 'earlier' });
  const lock = await client.lock('lock', { ttlMs: 1_500 });
  const calls = new Load(simulation, [client], WORKLOADS.commits).openLoop([1_500, 3_000]);
  await simulation.sleep(1_500);
  t.like(await client.resolve('earlier', 'earlier'), { outcome: 'applied' });
  t.deepEqual(codesOf(await calls), ['OVERLOADED', 'ok']);
  t.false(lock.signal.aborted);
  await lock.release();
});

simulate(
  'a node protects a light client from callers that never slow down',
  async (t, simulation) => {
    const node = simulation.cluster.node('n1');
    const put = (_: Client, index: number): Promise<void> =>
      new Promise((resolve, reject) => {
        const key = `new/${index}`;
        const mutation = { kind: 'put', value: Uint8Array.of(1), encoding: 'bytes', ttlMs: 0, expect: null } as const;
        const operation = makeOperation(node.mint(key)!, 'consensus', mutation);
        const request = { kind: 'mutate', key, level: null, operation, idempotencyKey: null, timeoutMs: 950 } as const;
        const done = (reply: Reply): void =>
          reply.kind === 'error' ? reject(new FulcrumError(reply.error)) : resolve();
        simulation.arrive(node, () =>
          node.execute(request, done, { client: 'plain', connection: `plain ${index % 4}` }),
        );
      });
    const [heavy, light] = [new Load(simulation, [], put), await lightLoad(simulation)];
    const capacity = await heavy.capacity();
    const spike = Promise.all([heavy.openLoop([5 * capacity, 3_000]), light.openLoop([20, 3_000])]);
    await simulation.sleep(2_000);
    t.true(node.queueingDelayMs > 20, 'the metric shows the queue');
    const [calls, lightCalls] = await spike;
    t.deepEqual(codesOf(calls), ['OVERLOADED', 'ok']);
    t.true(calls.filter(({ code }) => code === 'ok').length > 0.8 * 3 * capacity);
    t.deepEqual(codesOf(lightCalls), ['ok']);
    t.true(p99Ms(lightCalls) < 500);
    await simulation.sleep(1_500);
    t.is(node.queueingDelayMs, 0);
  },
  1,
  // The 99th percentile of only 60 light calls depends on the exact schedule, which these two would change.
  { counterfactualShare: 0, scrubPeriodMs: undefined },
);

simulate(
  'a join and a scrub finish beside a spike, which still leaves no outcome unknown',
  async (t, simulation) => {
    const { cluster } = simulation;
    const load = new Load(simulation, await connectAll(simulation, 4), WORKLOADS['idempotent puts']);
    await load.closedLoop(64, 1_000);
    const [calls, lightCalls] = [load.openLoop([2_000, 3_000]), (await lightLoad(simulation)).openLoop([20, 3_000])];
    let isScrubbed = false;
    cluster.node('n2').scrub((step) => (isScrubbed ||= step.phase === 'done'));
    cluster
      .node('n1')
      .changeMembers({ kind: 'add', node: 'n4', at: addressesOf(['n4'])['n4']! }, (refused) =>
        t.is(refused, undefined),
      );
    cluster.node('n4').start();
    t.deepEqual(codesOf(await calls), ['OVERLOADED', 'ok']);
    t.deepEqual(codesOf(await lightCalls), ['ok']);
    await simulation.until(() => isScrubbed && cluster.isAtRest && cluster.layout.nodes.includes('n4'));
  },
  1,
  { nodes: ['n1', 'n2', 'n3', 'n4'], initialMembers: ['n1', 'n2', 'n3'] },
);
