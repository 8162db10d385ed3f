/** Runs the steps of the capacity benchmark at each size, and prints each result as soon as it is known. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { currentLoad, machineFacts, type MachineFacts } from '../../chaos/measure/machine.js';
import { OrphanCleanup } from '../../cluster/processes/orphan-cleanup.js';
import type { BenchOptions } from '../arguments.js';
import { clusterLibraryOf } from '../compare/checkout.js';
import { buildEtcdGo } from '../compare/etcd-go.js';
import { thousands } from '../text/number-format.js';
import { copyCluster, readFill } from './data-folder.js';
import { capacityLine, verdictOf, type CapacityRow } from './results.js';
import {
  DEFAULT_VALUE_BYTES,
  INSERT_RATE,
  STEP_NAMES,
  type Figure,
  type StepMessage,
  type StepName,
  type StepPlan,
} from '../load/capacity-step.js';

const PROGRAM = fileURLToPath(new URL('./step-program.js', import.meta.url));
const SIZES = [200_000, 2_000_000];
const CALLS_PER_SECOND = 1_000;
const TIMEOUT_SECONDS = 900;
/** The steps that start from an empty cluster. */
const EMPTY_STEPS: readonly StepName[] = ['idle', 'steady'];

type CapacityOptions = Pick<
  BenchOptions,
  'sizes' | 'steps' | 'data' | 'timeout' | 'baseline' | 'seconds' | 'seed' | 'rate' | 'selection'
>;

interface Capacity {
  readonly machine: MachineFacts;
  readonly rows: readonly CapacityRow[];
}

export async function measureCapacity(options: CapacityOptions): Promise<Capacity> {
  if (process.platform !== 'linux') throw new Error('--capacity reads /proc, so it runs only on Linux.');
  // Report a wrong path before the long steps.
  if (options.baseline !== undefined) await clusterLibraryOf(options.baseline);
  const parent = resolve(options.data ?? tmpdir());
  mkdirSync(parent, { recursive: true });
  const temporary = mkdtempSync(join(parent, 'fulcrum-capacity-'));
  const cleanup = new OrphanCleanup(temporary);
  try {
    const machine = machineFacts(temporary, currentLoad());
    const rows: CapacityRow[] = [];
    for (const valueBytes of options.selection.valueBytes ?? [DEFAULT_VALUE_BYTES]) {
      const run = new CapacityRun(options, valueBytes, options.data === undefined ? temporary : parent, temporary);
      for (const size of [...(options.sizes ?? SIZES)].sort((a, b) => a - b)) await run.measure(size);
      rows.push(...run.rows);
    }
    return { machine, rows };
  } finally {
    await cleanup.finish();
  }
}

class CapacityRun {
  readonly rows: CapacityRow[] = [];

  constructor(
    private readonly options: CapacityOptions,
    private readonly valueBytes: number,
    private readonly root: string,
    private readonly temporary: string,
  ) {}

  async measure(size: number): Promise<void> {
    const steps = STEP_NAMES.filter((step) => this.options.steps?.includes(step) ?? true);
    const needsData = steps.some((step) => step !== 'etcd' && !EMPTY_STEPS.includes(step));
    if (steps.includes('insert') || (needsData && this.#stored(size) === 0)) await this.#fill(size);
    for (const step of steps.filter((one) => one !== 'insert')) {
      if (step === 'etcd') await this.#compareWithEtcd(size);
      else if (EMPTY_STEPS.includes(step)) await this.#run(step, size, size);
      else if (this.#stored(size) > 0) await this.#run(step, size, this.#stored(size));
      else this.#add({ keys: size, step, name: 'No keys were inserted.', verdict: 'skipped' });
    }
    await rm(this.#backup, { recursive: true, force: true });
  }

  async #fill(size: number): Promise<void> {
    const folder = this.#folder(size);
    const smaller = readdirSync(this.root)
      .map((name) => Number(/^keys-(\d+)/.exec(name)?.[1]))
      .filter((other) => other < size && this.#stored(other) === other);
    if (!existsSync(folder) && smaller.length > 0)
      renameSync(copyCluster(this.#folder(Math.max(...smaller)), join(this.temporary, 'grown')), folder);
    if (this.#stored(size) < size) await this.#run('insert', size, size);
    else
      for (const one of readFill(folder).figures)
        this.#report(size, 'insert', { ...one, name: `${one.name} (earlier run)` });
    const smallest = Math.min(...smaller);
    const value = this.#insertRate(size) / this.#insertRate(smallest);
    const name = `inserts, relative to ${thousands(smallest)} keys`;
    if (!Number.isNaN(value)) this.#report(size, 'insert', { name, value, atLeast: 0.5 });
  }

  async #compareWithEtcd(size: number): Promise<void> {
    const built = buildEtcdGo();
    if ('reason' in built) return this.#add({ keys: size, step: 'etcd', name: built.reason, verdict: 'skipped' });
    await this.#run('etcd', size, size);
    const theirs = this.rows.find(({ keys, step, name }) => keys === size && step === 'etcd' && name === INSERT_RATE);
    const value = this.#insertRate(size) / (theirs?.value ?? NaN);
    const name = `inserts, Fulcrum / etcd ${built.version}`;
    if (!Number.isNaN(value)) this.#report(size, 'etcd', { name, value, atLeast: 1 });
  }

  /** `keys` is less than `size` if the inserts ran out of time. */
  async #run(step: StepName, size: number, keys: number): Promise<void> {
    const { seconds, seed, baseline, rate = CALLS_PER_SECOND, timeout = TIMEOUT_SECONDS } = this.options;
    const scratch = join(this.temporary, `${step}-${size}`);
    const timeoutMs = Math.round(timeout * 1_000);
    const plan: StepPlan = {
      step,
      keys,
      valueBytes: this.valueBytes,
      data: this.#folder(size),
      scratch,
      backup: this.#backup,
      rate,
      seconds,
      timeoutMs,
      seed,
      baseline,
    };
    const fail = (name: string): void => this.#add({ keys, step, name, verdict: 'failed' });
    process.stderr.write(
      `starting ${step} with ${thousands(keys)} keys, ${process.uptime().toFixed(0)} s into the run\n`,
    );
    const child = fork(PROGRAM, [JSON.stringify(plan)], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      serialization: 'advanced',
      timeout: timeoutMs,
      killSignal: 'SIGKILL',
    });
    child.on('message', (message: StepMessage) => {
      if ('figure' in message) this.#report(keys, step, message.figure);
      else fail(message.failure);
    });
    await once(child, 'close');
    if (child.killed) fail(`The step did not finish within ${timeout} s (--timeout).`);
    else if (child.exitCode !== 0) fail(`The step's process ended with ${child.signalCode ?? child.exitCode}.`);
    await rm(scratch, { recursive: true, force: true, maxRetries: 10 });
  }

  get #backup(): string {
    return join(this.temporary, 'saved');
  }

  #folder(size: number): string {
    return join(
      this.root,
      this.valueBytes === DEFAULT_VALUE_BYTES ? `keys-${size}` : `keys-${size}-of-${this.valueBytes}`,
    );
  }

  #stored(size: number): number {
    return readFill(this.#folder(size)).keys;
  }

  /** Returns NaN unless the folder of this size is completely filled. */
  #insertRate(size: number): number {
    const { keys, figures } = readFill(this.#folder(size));
    return keys === size ? (figures.find(({ name }) => name === INSERT_RATE)?.value ?? NaN) : NaN;
  }

  #report(keys: number, step: StepName, figure: Figure): void {
    this.#add({ keys, step, ...figure, verdict: verdictOf(figure) });
  }

  #add(result: Omit<CapacityRow, 'valueBytes'>): void {
    const row = { ...result, valueBytes: this.valueBytes };
    this.rows.push(row);
    process.stderr.write(`${capacityLine(row)}\n`);
  }
}
