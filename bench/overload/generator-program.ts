/** Child process that sends load to Fulcrum. It answers each message with one, and exits with its parent. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Operations } from '../../chaos/measure/closed-loop.js';
import { runSpike } from '../../chaos/measure/spike.js';
import { connect, type Client } from '../../src/index.js';
import { sdkCalls } from '../compare/checkout.js';
import { StoreLoad } from '../compare/store-load.js';
import { OVERLOAD_WORKLOADS } from '../load/overload-workloads.js';
import { measure } from '../measure.js';
import type { DataSet, Generator } from './generator.js';

const { nodes, keys, seed } = JSON.parse(process.argv[2]!) as DataSet & { nodes: string[] };
let clients: Client[] = [];
let operations: Operations;

async function utilizationDuring(delayMs: number, durationMs: number): Promise<number> {
  await sleep(delayMs);
  const before = performance.eventLoopUtilization();
  await sleep(durationMs);
  return performance.eventLoopUtilization(before).utilization;
}

const generator: Generator = {
  connect: async ({ workload, clients: count, serials }) => {
    await Promise.all(clients.map((client) => client.close()));
    clients = await Promise.all(Array.from({ length: count }, () => connect({ nodes })));
    let turn = 0;
    const calls = sdkCalls(() => clients[turn++ % count]!);
    const chosen = workload === 'light' ? undefined : OVERLOAD_WORKLOADS[workload];
    const load = new StoreLoad(calls, keys, seed + serials.first, { serials, largeValueBytes: chosen?.valueBytes });
    operations = chosen === undefined ? load.lightMix() : load.operations(chosen.call);
  },
  closedLoop: async (concurrency, measureMs) => {
    const { opsPerSecond } = await measure(operations, { concurrency, measureMs, warmupMs: 0, processes: [] });
    return { opsPerSecond };
  },
  spike: async (plan) => {
    const utilization = utilizationDuring(plan.beforeMs, plan.spikeMs);
    return { ...(await runSpike(operations, plan)), utilization: await utilization };
  },
};

process.on('message', ({ method, args }: { method: keyof Generator; args: unknown[] }) => {
  (generator[method] as (...args: unknown[]) => Promise<unknown>)(...args).then(
    (result) => process.send!({ result }),
    (error: unknown) => process.send!({ failed: String(error) }),
  );
});
process.on('disconnect', () => process.exit());
