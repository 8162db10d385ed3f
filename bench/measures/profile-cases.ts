/** Runs benchmark cases with a CPU profiler in every process and summarizes the profiles. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { waitFor } from '../../cluster/processes/wait.js';
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { caseOperations } from './case-operations.js';
import { CpuProfiler, type CpuProfile } from '../profile/cpu-profiler.js';
import { KeySequence } from '../load/key-sequence.js';
import { measure, type MeasuredProcess } from '../measure.js';
import { planOf, type Case, type Selection } from '../plan.js';
import { PROFILE_FOLDER_VARIABLE, PROFILE_SIGNAL, profileFile } from '../profile/profile-files.js';
import { summarize, summaryText, type ProfileSummary } from '../profile/profile-summary.js';
import type { WorkloadName } from '../load/workloads.js';

interface CaseProfile extends Case {
  /** Throughput including the profiler's overhead. */
  readonly opsPerSecond: number;
  readonly errors: Readonly<Record<string, number>>;
  readonly processes: readonly (ProfileSummary & { readonly name: string; readonly file: string })[];
  /** The text summary, which is also written to the output folder. */
  readonly summary: string;
}

/** The workloads profiled by default. */
const PROFILED: readonly WorkloadName[] = ['get-one', 'put-quorum'];
const WRITE_TIMEOUT_MS = 30_000;
const PRELOAD = new URL('../profile/node-profiler.js', import.meta.url);

/** Profiles each case on a new cluster. Writes a summary, and one .cpuprofile per process for Chrome DevTools. */
export async function profileCases(options: BenchOptions, folder: string): Promise<CaseProfile[]> {
  const profiles: CaseProfile[] = [];
  for (const { cases } of planOf(profiledSelection(options.selection)).groups) {
    for (const one of cases) {
      process.stderr.write(`profiling ${titleOf(one)}\n`);
      profiles.push(await profileCase(one, options, resolve(folder)));
    }
  }
  return profiles;
}

function profiledSelection(selection: Selection): Selection {
  return selection.full ? selection : { ...selection, workloads: selection.workloads ?? PROFILED };
}

async function profileCase(one: Case, options: BenchOptions, folder: string): Promise<CaseProfile> {
  const name = `${one.workload}-${one.distribution}-${one.valueBytes}-${one.concurrency}`;
  const into = join(folder, name);
  await mkdir(into, { recursive: true });
  await using target = await startProfiled(options, into);
  const { space, values } = await target.load(one.valueBytes, options.keys, options.seed);
  const keys = new KeySequence(space, one.distribution, options.seed);
  const operations = await caseOperations(target, one, { keys, values, seed: options.seed });
  const { processes } = target;
  const recording = new Recording(processes.slice(1), into);
  const measureMs = options.seconds * 1_000;
  const window = { begin: () => recording.begin(), end: () => recording.end() };
  const plan = { concurrency: one.concurrency, warmupMs: measureMs, measureMs, processes, window };
  const { opsPerSecond, errors } = await measure(operations, plan);
  const summaries = recording.profiles.map(({ process, file, profile }) => ({
    name: process,
    file,
    ...summarize(profile),
  }));
  const failed = Object.entries(errors).map(([code, count]) => `, ! ${code} ${count}`);
  const title = `${titleOf(one)}, ${Math.round(opsPerSecond)} ops/s while profiled${failed.join('')}`;
  const texts = summaries.map((summary) => summaryText(summary.name, summary));
  const summary = [title, '', ...texts].join('\n');
  await writeFile(join(folder, `${name}.txt`), summary);
  return { ...one, opsPerSecond, errors, processes: summaries, summary };
}

function titleOf({ workload, distribution, valueBytes, concurrency }: Case): string {
  return `${workload}, ${distribution} keys, ${valueBytes} B, ${concurrency} in flight`;
}

/** Starts a cluster whose nodes preload the profiler through the inherited NODE_OPTIONS. */
async function startProfiled(options: BenchOptions, folder: string): Promise<BenchCluster> {
  const { NODE_OPTIONS: before } = process.env;
  process.env['NODE_OPTIONS'] = `${before ?? ''} --import ${PRELOAD.href}`.trim();
  process.env[PROFILE_FOLDER_VARIABLE] = folder;
  try {
    return await BenchCluster.start(options);
  } finally {
    if (before === undefined) delete process.env['NODE_OPTIONS'];
    else process.env['NODE_OPTIONS'] = before;
    // oxlint-disable-next-line typescript/no-dynamic-delete -- only delete unsets an environment variable
    delete process.env[PROFILE_FOLDER_VARIABLE];
  }
}

interface RecordedProfile {
  readonly process: string;
  readonly file: string;
  readonly profile: CpuProfile;
}

/** Profiles the client and all nodes over the same interval. */
class Recording {
  readonly profiles: RecordedProfile[] = [];
  readonly #nodes: readonly MeasuredProcess[];
  readonly #folder: string;
  readonly #own = new CpuProfiler();

  constructor(nodes: readonly MeasuredProcess[], folder: string) {
    this.#nodes = nodes;
    this.#folder = folder;
  }

  async begin(): Promise<void> {
    for (const { pid } of this.#nodes) process.kill(pid, PROFILE_SIGNAL);
    this.#own.start();
  }

  async end(): Promise<void> {
    for (const { pid } of this.#nodes) process.kill(pid, PROFILE_SIGNAL);
    const own = await this.#own.stop();
    const file = join(this.#folder, profileFile(process.pid));
    await writeFile(file, JSON.stringify(own));
    this.profiles.push({ process: 'client', file, profile: own });
    for (const node of this.#nodes) this.profiles.push(await this.#written(node));
  }

  async #written({ name, pid }: MeasuredProcess): Promise<RecordedProfile> {
    const file = join(this.#folder, profileFile(pid));
    const profile = await waitForFile(file);
    return { process: name, file, profile };
  }
}

/** Waits for a node's profile. The node renames the file into place, so it is never read partially written. */
async function waitForFile(file: string): Promise<CpuProfile> {
  const text = await waitFor(() => readFile(file, 'utf8').catch(() => undefined), WRITE_TIMEOUT_MS);
  if (text !== undefined) return JSON.parse(text) as CpuProfile;
  throw new Error(`No profile appeared at ${file} within ${WRITE_TIMEOUT_MS} ms. Is the node still running?`);
}
