/** Makes calls in simulated time, and records what happened to them. */
import type { Client } from '../../../src/client/client.js';
import type { FulcrumError } from '../../../src/core/errors.js';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import { increment, type SdkSimulation } from '../updates/sdk-simulation.js';

export type Workload = (client: Client, index: number) => Promise<unknown>;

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
  'counter commits': (client, index) => client.atomic().increment('stock').put(`order/${index}`, 1).commit(),
  gets: (client, index) => client.get(keyOf(index)),
  updates: (client, index) => client.update(`count/${index}`, increment),
  transactions: (client, index) =>
    client.transaction(async (tx) => {
      tx.put(`to/${index}`, (await tx.get(`from/${index}`)).found);
    }),
} satisfies Record<string, Workload>;

export type WorkloadName = keyof typeof WORKLOADS;

/** Stores the keys that these workloads expect. */
export async function prepare(client: Client, names: readonly WorkloadName[]): Promise<void> {
  if (!names.some((name) => ['overwrites', 'idempotent puts', 'pages', 'gets'].includes(name))) return;
  const rows = Array.from({ length: KEYS }, (_, index) => ({ key: keyOf(index), value: index }));
  await client.putMany(rows, { timeoutMs: 30_000 });
}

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
    readonly clients: readonly Client[],
    private readonly workload: Workload,
  ) {}

  get #nowMs(): number {
    return this.simulation.clock.monotonicMs();
  }

  async call(): Promise<Outcome> {
    const [index, startedMs] = [this.#calls++, this.#nowMs];
    this.simulation.spend('call');
    const code = await this.workload(this.clients[index % this.clients.length]!, index).then(
      () => 'ok',
      (error: unknown) => (error as FulcrumError).code,
    );
    if (code !== 'ok') this.simulation.spend('failure');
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

  /** Calls at each of the ascending times from now, whether or not earlier calls have ended. */
  async play(timesMs: readonly number[]): Promise<Outcome[]> {
    const [calls, startedMs] = [[] as Promise<Outcome>[], this.#nowMs];
    for (const atMs of timesMs) {
      const leftMs = startedMs + atMs - this.#nowMs;
      if (leftMs > 0) await this.simulation.sleep(Math.max(2, leftMs));
      calls.push(this.call());
    }
    return Promise.all(calls);
  }

  /** Calls evenly at each rate in turn. */
  openLoop(...steps: (readonly [perSecond: number, durationMs: number])[]): Promise<Outcome[]> {
    const timesMs: number[] = [];
    let fromMs = 0;
    for (const [perSecond, durationMs] of steps) {
      const count = Math.round((perSecond * durationMs) / 1_000);
      for (let index = 0; index < count; index += 1) timesMs.push(fromMs + (index * durationMs) / count);
      fromMs += durationMs;
    }
    return this.play(timesMs);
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

export function slowestMs(outcomes: readonly Outcome[]): number {
  return Math.round(outcomes.reduce((most, { startedMs, endedMs }) => Math.max(most, endedMs - startedMs), 0));
}

export function connectAll(simulation: SdkSimulation, count: number, options: ClientOptions = {}): Promise<Client[]> {
  return Promise.all(Array.from({ length: count }, () => simulation.connect(undefined, options)));
}

export async function lightLoad(simulation: SdkSimulation): Promise<Load> {
  const workload: Workload = (client, index) => {
    const key = `light/${index % 49}`;
    return index % 2 === 0 ? client.put(key, index) : client.get(key);
  };
  return new Load(simulation, [await simulation.connect()], workload);
}
