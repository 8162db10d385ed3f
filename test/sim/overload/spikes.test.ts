/** Cases of overload that the generated traffic of contract.test.ts does not produce. */
import type { Client } from '../../../src/client/client.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { addressesOf } from '../../node/test-cluster.js';
import { checkRefusals, checkRestart, simulate } from './contract.js';
import { codesOf, connectAll, lightLoad, Load, slowestMs, WORKLOADS } from './spike.js';

simulate('a burst of updates that does not fit its timeout completes as many as it can', async (t, simulation) => {
  const load = new Load(simulation, await connectAll(simulation, 1, { timeoutMs: 2_500 }), WORKLOADS.updates);
  const capacity = await load.capacity();
  const calls = await Promise.all(Array.from({ length: 12_000 }, () => load.call()));
  checkRefusals(t, calls);
  t.true(calls.filter(({ code }) => code === 'ok').length > 0.6 * 2.5 * capacity);
});

simulate('refusals end with a slowdown, although the refused callers come back at once', async (t, simulation) => {
  const load = new Load(simulation, await connectAll(simulation, 1, { timeoutMs: 3_000 }), WORKLOADS.inserts);
  const endMs = simulation.clock.monotonicMs() + 4_500;
  const calls = load.closedLoop(2_000, 8_000);
  await simulation.sleep(1_000);
  simulation.slowdown = 3;
  await simulation.sleep(3_500);
  simulation.slowdown = 1;
  checkRefusals(t, await calls);
  t.deepEqual(codesOf((await calls).filter(({ startedMs }) => startedMs > endMs + 500)), ['ok']);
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

simulate(
  'a client keeps its lock behind its own compare-and-sets, and resolves writes',
  async (t, simulation) => {
    const [client] = (await connectAll(simulation, 1)) as [Client];
    const rows = Array.from({ length: 1_500 }, (_, index) => ({ key: `row/${index}`, value: 0 }));
    const stored = await client.putMany(rows);
    await client.put('earlier', 1, { opId: 'earlier' });
    const lock = await client.lock('lock', { ttlMs: 1_500 });
    simulation.slowdown = 4;
    const calls = new Load(simulation, [client], (_, index) =>
      client.compareAndSet(`row/${index}`, 1, { expect: stored[index]!.result.version, timeoutMs: 10_000 }),
    ).openLoop([1_500_000, 1]);
    t.like(await client.resolve('earlier', 'earlier'), { outcome: 'applied' });
    t.deepEqual(codesOf(await calls), ['ok']);
    t.false(lock.signal.aborted);
    await lock.release();
  },
  2,
);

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
    t.true(slowestMs(lightCalls) < 500);
    await simulation.sleep(1_500);
    t.is(node.queueingDelayMs, 0);
  },
  1,
  // The slowest light call depends on the exact schedule, which these two would change.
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
    checkRefusals(t, await calls);
    t.deepEqual(codesOf(await lightCalls), ['ok']);
    await simulation.until(() => isScrubbed && cluster.isAtRest && cluster.layout.nodes.includes('n4'));
  },
  1,
  { nodes: ['n1', 'n2', 'n3', 'n4'], initialMembers: ['n1', 'n2', 'n3'] },
);

simulate('a burst that fits a timeout of 200 ms is not refused', async (t, simulation) => {
  const load = new Load(simulation, await connectAll(simulation, 1, { timeoutMs: 200 }), WORKLOADS.inserts);
  simulation.slowdown = simulation.sdkSlowdown = 0.05;
  await load.call();
  const calls = await load.play(new Array<number>(1_000).fill(0));
  t.log(slowestMs(calls));
  t.deepEqual(codesOf(calls), ['ok']);
});
