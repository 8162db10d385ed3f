/** Checks the overload properties of docs/operations/load.md with generated traffic. */
import test, { type ExecutionContext } from 'ava';
import { TOTAL_TIMEOUT_MS } from '../../../src/core/defaults.js';
import { ClientQueue } from '../../../src/node/admission/client-queue.js';
import { Prng } from '../plan/prng.js';
import { CostlySimulation } from './costly-simulation.js';
import {
  codesOf,
  connectAll,
  lightLoad,
  Load,
  prepare,
  slowestMs,
  WORKLOADS,
  type Outcome,
  type Workload,
  type WorkloadName,
} from './spike.js';
import { drawTraffic, timesOf, titleOf, workloadOf, type Traffic } from './traffic.js';

const LONGEST_TIMEOUT_MS = 30_000;
/** The calls in flight of the plain queue, and of the measurement of capacity. */
const FIXED_LIMIT = 256;

export function simulate(
  title: string,
  body: (t: ExecutionContext, simulation: CostlySimulation) => Promise<void>,
  ...settings: ConstructorParameters<typeof CostlySimulation>
): void {
  test.serial(title, (t) => {
    const simulation = new CostlySimulation(...settings);
    return simulation.run(() => body(t, simulation));
  });
}

/** Asserts that some calls succeeded, some were refused, and nothing else happened. */
export function checkRefusals(t: ExecutionContext, calls: readonly Outcome[]): void {
  const outcomes = codesOf(calls).map((code) => (code === 'OVERLOADED' || code === 'TIMEOUT' ? 'refused' : code));
  t.deepEqual([...new Set(outcomes)].sort(), ['ok', 'refused']);
}

/** The oracle: a first-in, first-out queue with a fixed limit, which refuses nothing. */
function plainQueue(onServed: (ms: number) => void, nowMs: () => number): (workload: Workload) => Workload {
  const waiting: (() => void)[] = [];
  let inFlight = 0;
  return (workload) => async (client, index) => {
    if (inFlight < FIXED_LIMIT) inFlight += 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    const sentMs = nowMs();
    try {
      return await workload(client, index);
    } finally {
      onServed(nowMs() - sentMs);
      if (waiting.length === 0) inFlight -= 1;
      waiting.shift()?.();
    }
  };
}

function oracleOf(traffic: Traffic, onServed: (ms: number) => void, nowMs: () => number): Workload {
  const writes = plainQueue(onServed, nowMs);
  if (traffic.readsApart !== true) return writes(workloadOf(traffic));
  const reads = plainQueue(onServed, nowMs);
  return workloadOf(traffic, (kind) => (kind === 'gets' || kind === 'pages' ? reads : writes)(WORKLOADS[kind]));
}

/** @param onServed - if given, the calls pass the oracle's queue, and this receives their time in flight */
async function onNewCluster<T>(
  traffic: Traffic,
  timeoutMs: number,
  body: (load: Load, simulation: CostlySimulation) => Promise<T>,
  onServed?: (ms: number) => void,
): Promise<T> {
  const simulation = new CostlySimulation(traffic.seed);
  let result!: T;
  await simulation.run(async () => {
    const clients = await connectAll(simulation, traffic.clients, { timeoutMs });
    await prepare(clients[0]!, traffic.kinds);
    simulation.sdkSlowdown = traffic.sdkSlowdown;
    simulation.fastNode = traffic.fastNode;
    const workload = onServed ? oracleOf(traffic, onServed, () => simulation.clock.monotonicMs()) : workloadOf(traffic);
    result = await body(new Load(simulation, clients, workload), simulation);
  });
  return result;
}

type Offer = (load: Load, simulation: CostlySimulation) => Promise<Outcome[]>;

/** Lets every node start every request at once while `body` runs. */
export async function withoutNodeLimits<T>(body: () => Promise<T>): Promise<T> {
  const original = Object.getOwnPropertyDescriptor(ClientQueue.prototype, 'mayStart')!;
  ClientQueue.prototype.mayStart = () => true;
  try {
    return await body();
  } finally {
    Object.defineProperty(ClientQueue.prototype, 'mayStart', original);
  }
}

/**
 * Property 1. The timeout is the time of the oracle's slowest call plus the documented reserve, and allows for a
 * throughput that is a tenth lower, and for the documented unevenness of many clients in a saturated process. The 90th percentile of the time
 * in flight stands for the slowest kind of call.
 */
async function checkFits(t: ExecutionContext, traffic: Traffic, offer: Offer, overMs: number): Promise<void> {
  const inFlightMs: number[] = [];
  const plain = await withoutNodeLimits(() =>
    onNewCluster(traffic, LONGEST_TIMEOUT_MS, offer, (ms) => inFlightMs.push(ms)),
  );
  t.deepEqual(codesOf(plain), ['ok']);
  const reserveMs = 2 * ninetiethPercentileOf(inFlightMs) + 500;
  const allowance = traffic.clients > 8 && traffic.sdkSlowdown > 1 ? 1.4 : 1.1;
  const timeoutMs = Math.round(allowance * slowestMs(plain) + 0.1 * overMs + reserveMs);
  const calls = await onNewCluster(traffic, timeoutMs, offer);
  t.log({
    calls: calls.length,
    failed: countOf(calls, (code) => code !== 'ok'),
    timeoutMs,
    plainMs: slowestMs(plain),
    ms: slowestMs(calls),
  });
  t.deepEqual(codesOf(calls), ['ok']);
}

/** Property 1 on nodes that are limited by their CPU time. */
export function testWorkThatFits(seed: number, changes: Partial<Traffic> = {}): void {
  const [traffic, random] = [{ ...drawTraffic(seed), ...changes }, new Prng(seed, 'fitting')];
  const backlogMs = random.pick([800, 2_000, 3_500]);
  const overMs = random.pick([0, 100, 500, 1_000, 2_000, 5_000]);
  const [isPool, slowdown] = [random.chance(0.2), random.pick([1, 1, 3, 8])];
  const arrivals = isPool ? 'from a fixed pool' : `${traffic.shape} over ${overMs} ms`;
  test.serial(
    `${titleOf(traffic)}, ${arrivals}, on nodes ${slowdown} times slower at first, all succeed`,
    async (t) => {
      const perMs =
        (await onNewCluster(traffic, LONGEST_TIMEOUT_MS, (load) => load.capacity())) / 1_000 / Math.sqrt(slowdown);
      const offer: Offer = (load, simulation) => {
        void simulation.warmUp(slowdown, 4_000);
        if (isPool) return load.closedLoop(Math.round(perMs * backlogMs), 1.5 * backlogMs);
        return load.play(timesOf(traffic, perMs * (backlogMs + overMs), overMs));
      };
      await checkFits(t, traffic, offer, overMs);
    },
  );
}

/** Each makes the nodes slow without making them busy, so that fewer requests in flight would not be faster. */
export const DELAYS = {
  'wait for their cores': (simulation, ms) => {
    simulation.slowdown = 0.15;
    simulation.coreWaitMs = ms;
  },
  'wait for their disks': (simulation, ms) => {
    simulation.slowdown = 0.4;
    for (const { disk } of simulation.cluster.nodes) disk.speed.writeMs = 3 * ms;
  },
  'have uneven round trips': (simulation, ms) => {
    const random = new Prng(ms, 'jitter');
    simulation.slowdown = 0.4;
    simulation.cluster.network.options.distanceMs = (from, to) =>
      from === to ? 0.5 : ms * (0.6 + 1.4 * random.unit());
    return simulation.sleep(15_000);
  },
} satisfies Record<string, (simulation: CostlySimulation, ms: number) => Promise<void> | void>;

/** Property 1 on nodes that are limited by their latency. */
export function testSlowNodes(seed: number, delay: keyof typeof DELAYS, delayMs: number): void {
  const traffic = { ...drawTraffic(seed), sdkSlowdown: 0.15 };
  test.serial(
    `${titleOf(traffic)}, ${traffic.shape}, on nodes that ${delay} (${delayMs} ms), all succeed`,
    async (t) => {
      const count = 3 * (await onNewCluster(traffic, LONGEST_TIMEOUT_MS, (load) => load.capacity()));
      const offer: Offer = async (load, simulation) => {
        await DELAYS[delay](simulation, delayMs);
        return load.play(timesOf(traffic, count, 3_000));
      };
      await checkFits(t, traffic, offer, 3_000);
    },
  );
}

/** Properties 2 and 4. */
export function testLastingOverload(seed: number, changes: Partial<Traffic> = {}): void {
  const [traffic, random] = [{ ...drawTraffic(seed), ...changes }, new Prng(seed, 'lasting')];
  const [times, timeoutMs] = [random.pick([1.4, 2, 2, 5]), random.pick([1_500, 1_500, TOTAL_TIMEOUT_MS])];
  // Long enough for the wait to reach the timeout.
  const durationMs = Math.max(4_000, (1.6 * timeoutMs * times) / (times - 1));
  const title = `${titleOf(traffic)}, ${traffic.shape} at ${times} times capacity, with a timeout of ${timeoutMs} ms`;
  test.serial(`${title}, are served or refused`, (t) =>
    onNewCluster(traffic, timeoutMs, async (load, simulation) => {
      const [capacity, light] = [await load.capacity(), await lightLoad(simulation)];
      const lock = await load.clients[0]!.lock('lock', { ttlMs: 3_000 });
      const endMs = simulation.clock.monotonicMs() + durationMs;
      // Half of the capacity is a steady load, which goes on after the overload.
      const [excess, steady, lightCalls] = await Promise.all([
        load.play(timesOf(traffic, ((times - 0.5) * capacity * durationMs) / 1_000, durationMs)),
        load.openLoop([capacity / 2, durationMs + 2_000]),
        light.openLoop([20, durationMs]),
      ]);
      const calls = [...excess, ...steady];
      const secondHalf = calls.filter(({ endedMs }) => endedMs > endMs - durationMs / 2 && endedMs <= endMs);
      const goodput = countOf(secondHalf, (code) => code === 'ok') / (durationMs / 2_000) / capacity;
      t.log({ goodput, lightMs: slowestMs(lightCalls), unknown: countOf(calls, (code) => code === 'OUTCOME_UNKNOWN') });
      checkRefusals(t, calls);
      t.true(goodput >= 0.8);
      t.deepEqual(codesOf(calls.filter(({ startedMs }) => startedMs > endMs + 1_000)), ['ok']);
      t.deepEqual(codesOf(lightCalls), ['ok']);
      t.true(slowestMs(lightCalls) < 1_000);
      t.false(lock.signal.aborted);
    }),
  );
}

/** Property 2 on nodes that are suddenly twice as slow for a while, again and again, as when their stores compact. */
export function testSlowdowns(seed: number): void {
  const traffic = drawTraffic(seed);
  test.serial(`${titleOf(traffic)}, on overloaded nodes that slow down, leave no outcome unknown`, (t) =>
    onNewCluster(traffic, 1_500, async (load, simulation) => {
      const calls = load.play(timesOf(traffic, 1.5 * 6 * (await load.capacity()), 6_000));
      for (const slowdown of [1, 2, 1, 2, 1, 2, 1, 2]) {
        simulation.slowdown = slowdown;
        await simulation.sleep(slowdown === 1 ? 1_200 : 600);
      }
      t.log({ unknown: countOf(await calls, (code) => code === 'OUTCOME_UNKNOWN') });
      checkRefusals(t, await calls);
    }),
  );
}

function ninetiethPercentileOf(values: number[]): number {
  return values.sort((a, b) => a - b)[Math.floor(0.9 * values.length)]!;
}

function countOf(calls: readonly Outcome[], matches: (code: string) => boolean): number {
  return calls.filter(({ code }) => matches(code)).length;
}

/** Restarts all nodes under a load of many times what they can serve while they are cold. */
export async function checkRestart(
  t: ExecutionContext,
  simulation: CostlySimulation,
  { workload, clients }: { workload: WorkloadName; clients: number },
  { perSecond = 3_000, outageMs = 0 } = {},
): Promise<void> {
  const load = new Load(simulation, await connectAll(simulation, clients), WORKLOADS[workload]);
  const names = ['n1', 'n2', 'n3'];
  await Promise.all(names.map((name) => simulation.stop(name)));
  simulation.slowdown = 8;
  const calls = load.openLoop([perSecond, 5_000]);
  if (outageMs > 0) await simulation.sleep(outageMs);
  await Promise.all(names.map((name) => simulation.start(name)));
  const codes = codesOf(await calls);
  t.true(codes.includes('ok'));
  t.false(codes.includes('OUTCOME_UNKNOWN') || codes.includes('CIRCUIT_OPEN'), codes.join());
}
