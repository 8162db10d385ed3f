/** Measures each workload's capacity, and then the outcomes of offering a multiple of it. */
import { tmpdir } from 'node:os';
import { currentLoad, machineFacts, type MachineFacts } from '../../chaos/measure/machine.js';
import {
  CAPACITY_CALLERS,
  RECOVERY_MS,
  spikeRates,
  summarizeSpike,
  type SpikeSummary,
} from '../../chaos/measure/spike.js';
import { messageOf } from '../../src/core/errors.js';
import type { BenchOptions } from '../arguments.js';
import { FULCRUM } from '../compare/checkout.js';
import { buildEtcdGo } from '../compare/etcd-go.js';
import { OVERLOAD_NAMES, OVERLOAD_WORKLOADS, type OverloadName } from '../load/overload-workloads.js';
import { Progress } from '../text/progress.js';
import type { Generator, OverloadedStore } from './generator.js';
import { startEtcd, startFulcrum } from './stores.js';

const MULTIPLES = [2, 5];
const CLIENTS = [1, 8, 32];
const LIGHT_RATE = 20;
/** More generator processes would mostly take CPU time from the servers. */
const PROCESSES_MAX = 4;
const CLIENTS_PER_PROCESS = 4;
/** Far more than the calls of one step. */
const SERIALS_PER_STEP = 1e9;

type OverloadOptions = Pick<
  BenchOptions,
  'seconds' | 'warmup' | 'keys' | 'seed' | 'multiples' | 'clients' | 'processes' | 'overloaded'
>;

export interface OverloadRow extends SpikeSummary {
  readonly store: string;
  readonly workload: OverloadName;
  readonly capacityPerSecond: number;
  readonly multiple: number;
  readonly clients: number;
  readonly processes: number;
  /** The event loop utilization of the busiest generator, or null for etcd's. */
  readonly utilization: number | null;
  readonly goodputShare: number;
  readonly light: Pick<SpikeSummary, 'p99Ms' | 'errors'>;
}

export interface Overload {
  readonly machine: MachineFacts;
  readonly seconds: number;
  readonly etcdVersion: string | undefined;
  readonly rows: readonly OverloadRow[];
  /** The reasons why rows are missing. */
  readonly failures: readonly string[];
}

export async function measureOverload(options: OverloadOptions): Promise<Overload> {
  const { stores: wanted = [FULCRUM, 'etcd'], workloads = OVERLOAD_NAMES } = options.overloaded ?? {};
  const { multiples = MULTIPLES, clients = CLIENTS, seconds } = options;
  const etcd = wanted.includes('etcd') ? buildEtcdGo() : { version: undefined };
  const failures = 'reason' in etcd ? [`etcd: ${etcd.reason}. Pass --stores fulcrum to leave etcd out.`] : [];
  const stores = wanted.filter((name) => name === FULCRUM || 'version' in etcd);
  const machine = machineFacts(tmpdir(), currentLoad());
  const rows: OverloadRow[] = [];
  const progress = new Progress(workloads.length * stores.length * (1 + (1 + multiples.length) * clients.length));
  for (const workload of workloads) {
    for (const name of stores) {
      try {
        await using store = await (name === FULCRUM ? startFulcrum : startEtcd)(options);
        const run = new WorkloadRun(store, { store: name, workload }, { ...options, multiples, clients }, progress);
        for await (const row of run.rows()) rows.push(row);
      } catch (error) {
        failures.push(`${name} ${workload}: ${messageOf(error)}`);
      }
    }
  }
  progress.stop();
  return { machine, seconds, etcdVersion: 'version' in etcd ? etcd.version : undefined, rows, failures };
}

async function closedLoop(generators: readonly Generator[], seconds: number): ReturnType<Generator['closedLoop']> {
  const callers = Math.ceil(CAPACITY_CALLERS / generators.length);
  const parts = await Promise.all(generators.map((one) => one.closedLoop(callers, seconds * 1_000)));
  return { opsPerSecond: parts.reduce((sum, { opsPerSecond }) => sum + opsPerSecond, 0) };
}

/** The steps of one workload on one cluster. */
class WorkloadRun {
  readonly #generators: Generator[] = [];
  #steps = 0;

  constructor(
    private readonly store: OverloadedStore,
    private readonly subject: Pick<OverloadRow, 'store' | 'workload'>,
    private readonly options: OverloadOptions & Required<Pick<OverloadOptions, 'multiples' | 'clients'>>,
    private readonly progress: Progress,
  ) {}

  async *rows(): AsyncGenerator<OverloadRow> {
    const { store, subject, options, progress } = this;
    const name = `${subject.store} ${subject.workload}`;
    progress.begins(`${name}, warm-up`);
    if (OVERLOAD_WORKLOADS[subject.workload].needsKeys) await store.preload();
    progress.ended(`${name}, warm-up`, await closedLoop(await this.#connect(1, 1), options.warmup));
    const light = store.startGenerator();
    for (const clients of options.clients) {
      const title = `${name}, ${clients} client${clients === 1 ? '' : 's'}`;
      const wanted = options.processes ?? Math.min(PROCESSES_MAX, Math.ceil(clients / CLIENTS_PER_PROCESS));
      const processes = store.isSingleThreaded ? Math.min(clients, wanted) : 1;
      // Each client count has its own capacity, because more clients send smaller batches.
      progress.begins(`${title}, capacity`);
      const generators = await this.#connect(clients, processes);
      await closedLoop(generators, options.warmup / 2);
      const capacity = await closedLoop(generators, options.seconds);
      progress.ended(`${title}, capacity`, capacity);
      if (capacity.opsPerSecond === 0) throw new Error('no call succeeded while the capacity was measured');
      for (const multiple of options.multiples) {
        progress.begins(`${title}, ${multiple} times capacity`);
        const row = await this.#measureSpike(capacity.opsPerSecond, { multiple, clients, processes }, light);
        progress.ended(`${title}, ${multiple} times capacity`, { opsPerSecond: row.goodputPerSecond });
        yield row;
      }
    }
  }

  async #measureSpike(
    capacityPerSecond: number,
    shape: Pick<OverloadRow, 'multiple' | 'clients' | 'processes'>,
    light: Generator,
  ): Promise<OverloadRow> {
    const spikeMs = this.options.seconds * 1_000;
    const times = { beforeMs: Math.min(1_000, spikeMs), spikeMs, afterMs: RECOVERY_MS + Math.min(2_000, spikeMs) };
    const rates = spikeRates(capacityPerSecond / shape.processes, shape.multiple);
    const [generators] = await Promise.all([
      this.#connect(shape.clients, shape.processes),
      light.connect({ workload: 'light', clients: 1, serials: { first: 0, stride: 1 } }),
    ]);
    const [lightCounts, ...counts] = await Promise.all([
      light.spike({ ...times, baseRate: LIGHT_RATE, spikeRate: LIGHT_RATE }),
      ...generators.map((one) => one.spike({ ...times, ...rates })),
    ]);
    const [heavy, { p99Ms, errors }] = [summarizeSpike(counts, spikeMs), summarizeSpike([lightCounts], spikeMs)];
    const utilizations = counts.flatMap(({ utilization }) => utilization ?? []);
    return {
      ...{ ...this.subject, capacityPerSecond, ...shape, ...heavy },
      failedAfter: heavy.failedAfter + lightCounts.failedAfter,
      utilization: utilizations.length === 0 ? null : Math.max(...utilizations),
      goodputShare: heavy.goodputPerSecond / capacityPerSecond,
      light: { p99Ms, errors },
    };
  }

  /** Spreads new clients over the first `processes` generators. The others close their clients. */
  async #connect(clients: number, processes: number): Promise<Generator[]> {
    while (this.#generators.length < processes) this.#generators.push(this.store.startGenerator());
    const first = this.#steps++ * SERIALS_PER_STEP;
    await Promise.all(
      this.#generators.map((generator, index) =>
        generator.connect({
          workload: this.subject.workload,
          clients: index < processes ? Math.ceil((clients - index) / processes) : 0,
          serials: { first: first + index, stride: processes },
        }),
      ),
    );
    return this.#generators.slice(0, processes);
  }
}
