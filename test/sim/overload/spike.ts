/** Offers a simulated cluster a multiple of its capacity, beside a light client, and reports what happened. */
import type { ExecutionContext } from 'ava';
import type { Client } from '../../../src/client/client.js';
import type { FulcrumError } from '../../../src/core/errors.js';
import type { SdkSimulation } from '../updates/sdk-simulation.js';
import type { CostlySimulation } from './costly-simulation.js';

type Workload = (client: Client, index: number) => Promise<unknown>;

const KEYS = 2_000;
const LARGE = new Uint8Array(8 * 1024);
const keyOf = (index: number): string => `k/${String((index * 7) % KEYS).padStart(4, '0')}`;

export const WORKLOADS = {
  inserts: (client, index) => client.put(`new/${index}`, index),
  overwrites: (client, index) => client.put(keyOf(index), index),
  'idempotent puts': (client, index) => client.put(keyOf(index), index, { opId: `op/${index}` }),
  commits: (client, index) => client.atomic().put(`a/${index}`, 1).put(`b/${index}`, 1).commit(),
  pages: (client, index) => client.page({ prefix: keyOf(index).slice(0, -2), limit: 50 }),
  '8 KiB values': (client, index) => client.put(`large/${index % KEYS}`, LARGE),
} satisfies Record<string, Workload>;

export interface Outcome {
  readonly startedMs: number;
  readonly endedMs: number;
  /** `ok`, or the error's code. */
  readonly code: string;
}

export class Load {
  #calls = 0;

  constructor(
    private readonly simulation: SdkSimulation,
    private readonly clients: readonly Client[],
    private readonly workload: Workload,
  ) {}

  get #nowMs(): number {
    return this.simulation.clock.monotonicMs();
  }

  async call(): Promise<Outcome> {
    const [index, startedMs] = [this.#calls++, this.#nowMs];
    const code = await this.workload(this.clients[index % this.clients.length]!, index).then(
      () => 'ok',
      (error: unknown) => (error as FulcrumError).code,
    );
    return { startedMs, endedMs: this.#nowMs, code };
  }

  /** Each caller waits for its reply before it calls again. */
  async closedLoop(callers: number, durationMs: number): Promise<Outcome[]> {
    const [outcomes, endMs] = [[] as Outcome[], this.#nowMs + durationMs];
    const caller = async (): Promise<void> => {
      while (this.#nowMs < endMs) outcomes.push(await this.call());
    };
    await Promise.all(Array.from({ length: callers }, caller));
    return outcomes;
  }

  /** Calls at each rate in turn, whether or not earlier calls have ended. */
  async openLoop(...steps: (readonly [perSecond: number, durationMs: number])[]): Promise<Outcome[]> {
    const calls: Promise<Outcome>[] = [];
    let due = 0;
    for (const [perSecond, durationMs] of steps)
      for (let ms = 0; ms < durationMs; ms += 5) {
        for (due += perSecond / 200; due >= 1; due -= 1) calls.push(this.call());
        await this.simulation.sleep(5);
      }
    return Promise.all(calls);
  }

  async capacity(): Promise<number> {
    const startedMs = this.#nowMs;
    const { length } = await this.closedLoop(256, 1_000);
    return (1_000 * length) / (this.#nowMs - startedMs);
  }
}

export function codesOf(outcomes: readonly Outcome[]): string[] {
  return [...new Set(outcomes.map(({ code }) => code))].sort();
}

export function p99Ms(outcomes: readonly Outcome[]): number {
  const timesMs = outcomes.filter(({ code }) => code === 'ok').map(({ startedMs, endedMs }) => endedMs - startedMs);
  return Math.round(timesMs.sort((a, b) => a - b)[Math.floor(0.99 * (timesMs.length - 1))]!);
}

export function connectAll(simulation: SdkSimulation, count: number): Promise<Client[]> {
  return Promise.all(Array.from({ length: count }, () => simulation.connect()));
}

export async function lightLoad(simulation: SdkSimulation): Promise<Load> {
  const workload: Workload = (client, index) => {
    const key = `light/${index % 49}`;
    return index % 2 === 0 ? client.put(key, index) : client.get(key);
  };
  return new Load(simulation, [await simulation.connect()], workload);
}

export interface Spike {
  readonly workload: keyof typeof WORKLOADS;
  readonly times: number;
  readonly clients: number;
  readonly durationMs?: number;
}

export function titleOf({ workload, times, clients }: Spike): string {
  return `${workload} at ${times} times capacity from ${clients} clients are served or refused in time`;
}

export async function checkSpike(t: ExecutionContext, simulation: SdkSimulation, spike: Spike): Promise<void> {
  const { workload, times, durationMs = 4_000 } = spike;
  const clients = await connectAll(simulation, spike.clients);
  if (['overwrites', 'idempotent puts', 'pages'].includes(workload))
    await clients[0]!.putMany(Array.from({ length: KEYS }, (_, index) => ({ key: keyOf(index), value: index })));
  const [heavy, light] = [new Load(simulation, clients, WORKLOADS[workload]), await lightLoad(simulation)];
  const capacity = await heavy.capacity();
  const endMs = simulation.clock.monotonicMs() + durationMs;
  const [calls, lightCalls] = await Promise.all([
    heavy.openLoop([times * capacity, durationMs], [capacity / 2, 1_500]),
    light.openLoop([20, durationMs]),
  ]);
  const served = calls.filter(
    ({ code, endedMs }) => code === 'ok' && endedMs > endMs - durationMs / 2 && endedMs <= endMs,
  );
  const goodput = served.length / (durationMs / 2_000) / capacity;
  t.log({ capacity: Math.round(capacity), goodput, p99Ms: p99Ms(calls), lightP99Ms: p99Ms(lightCalls) });
  t.deepEqual(codesOf(calls), ['OVERLOADED', 'ok']);
  t.deepEqual(codesOf(lightCalls), ['ok']);
  t.deepEqual(codesOf(calls.filter(({ endedMs }) => endedMs > endMs + 1_000)), ['ok']);
  t.true(goodput >= 0.8);
  // The simulated nodes are several times slower than real ones, whose latency the benchmark measures.
  t.true(p99Ms(calls) < 1_500);
  t.true(p99Ms(lightCalls) < 800);
}

/** Restarts all nodes under a load of many times what they can serve while they are cold. */
export async function checkRestart(
  t: ExecutionContext,
  simulation: CostlySimulation,
  { workload, clients }: Pick<Spike, 'workload' | 'clients'>,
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
