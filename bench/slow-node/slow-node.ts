/** Measures the latency of a fixed rate of calls while one of three nodes has a fault. Each step gets a new cluster. */
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Histogram } from '../../chaos/measure/histogram.js';
import { currentLoad, machineFacts, type MachineFacts } from '../../chaos/measure/machine.js';
import type { SpikeCounts, SpikePlan } from '../../chaos/measure/spike.js';
import { messageOf } from '../../src/core/errors.js';
import type { BenchOptions } from '../arguments.js';
import { FULCRUM } from '../compare/checkout.js';
import { buildEtcdGo } from '../compare/etcd-go.js';
import { FAULT_NAMES, type FaultName } from '../load/fault-names.js';
import { Progress } from '../text/progress.js';
import { startEtcd, type Role } from './etcd-store.js';
import { FAULTS, type FaultyNode } from './faults.js';
import { startFulcrum } from './fulcrum-store.js';
import { SlowDisk } from './slow-disk.js';
import type { Defer, RunningStore } from './store.js';

const DEFAULT_RATE = 300;
/** Shorter than the delays of the faults, so that etcd can replace a slow leader. Its own default is 1 s. */
const DEFAULT_ELECTION_MS = 50;
/** A few seconds at the measured rate would leave much of Fulcrum's code uncompiled. */
const WARMUP_RATE_MULTIPLE = 5;
/** The time at the measured rate before a lasting fault begins, or before the step of a sudden one. */
const LEAD_MS = 1_000;
/** The time from the start of a lasting fault to its step. */
export const SETTLE_MS = 3_000;
/** The share of its step after which a sudden fault strikes. */
const STRIKE_SHARE = 0.2;

type SlowNodeOptions = Pick<
  BenchOptions,
  'seconds' | 'warmup' | 'keys' | 'seed' | 'rate' | 'faults' | 'stores' | 'etcdElectionMs'
>;

interface Step {
  readonly fault: FaultName;
  readonly store: string;
  /** The role of etcd's faulty member. Null for Fulcrum, and without a fault. */
  readonly role: Role | null;
}

interface Outcome {
  readonly calls: number;
  readonly failed: number;
  /** Of the calls that succeeded. Null if none did. */
  readonly latencyMs: Readonly<Record<'p50' | 'p99' | 'max', number>> | null;
  /** All failures by code, including those of the calls between the warm-up and the step. */
  readonly errors: Readonly<Record<string, number>>;
}

export type SlowNodeRow = Step & Outcome;

export interface SlowNode {
  readonly machine: MachineFacts;
  readonly rate: number;
  readonly seconds: number;
  readonly etcd: { readonly version: string; readonly electionMs: number } | undefined;
  readonly rows: readonly SlowNodeRow[];
  /** The reasons why this machine cannot apply a fault. */
  readonly skipped: readonly string[];
  /** The reasons why other rows are missing. */
  readonly failures: readonly string[];
}

export async function measureSlowNode(options: SlowNodeOptions, build = buildEtcdGo): Promise<SlowNode> {
  const { stores: wanted = [FULCRUM, 'etcd'], faults: chosen = FAULT_NAMES, seconds } = options;
  const { rate = DEFAULT_RATE, etcdElectionMs = DEFAULT_ELECTION_MS } = options;
  const [wantsEtcd, wantsDisk] = [wanted.includes('etcd'), chosen.includes('slow-disk')];
  const program = wantsEtcd || wantsDisk ? build() : { reason: 'it is not needed' };
  const failures =
    wantsEtcd && 'reason' in program ? [`etcd: ${program.reason}. Pass --stores fulcrum to leave etcd out.`] : [];
  const skipped = wantsDisk ? await slowDiskProblems(program) : [];
  const steps = stepsOf(
    chosen.filter((fault) => fault !== 'slow-disk' || skipped.length === 0),
    wanted.filter((name) => name === FULCRUM || 'version' in program),
  );
  const machine = machineFacts(tmpdir(), currentLoad());
  const rows: SlowNodeRow[] = [];
  const progress = new Progress(steps.length);
  for (const step of steps) {
    const title = `${subjectOf(step)}, ${step.fault}`;
    progress.begins(title);
    try {
      const outcome = await withCleanup((defer) => measureStep(step, { ...options, rate, etcdElectionMs }, defer));
      rows.push({ ...step, ...outcome });
      progress.ended(title, { opsPerSecond: (outcome.calls - outcome.failed) / seconds });
    } catch (error) {
      failures.push(`${title}: ${messageOf(error)}`);
      progress.ended(title, { opsPerSecond: 0 });
    }
  }
  progress.stop();
  const etcd = wantsEtcd && 'version' in program ? { ...program, electionMs: etcdElectionMs } : undefined;
  return { machine, rate, seconds, etcd, rows, skipped, failures };
}

export function subjectOf({ store, role }: Step): string {
  return role === null ? store : `${store} ${role}`;
}

export function stepsOf(faults: readonly FaultName[], stores: readonly string[]): Step[] {
  return faults.flatMap((fault) =>
    stores.flatMap((store) => {
      const roles = store === FULCRUM || fault === 'healthy' ? [null] : (['follower', 'leader'] as const);
      return roles.map((role) => ({ fault, store, role }));
    }),
  );
}

async function slowDiskProblems(program: ReturnType<typeof buildEtcdGo>): Promise<string[]> {
  const needs = 'slow-disk needs Go, and FUSE with root or fusermount3';
  if ('reason' in program) return [`${needs}: ${program.reason}`];
  try {
    await (await SlowDisk.mount())[Symbol.asyncDispose]();
    return [];
  } catch (error) {
    return [`${needs}: ${messageOf(error)}`];
  }
}

async function withCleanup<Result>(run: (defer: Defer) => Promise<Result>): Promise<Result> {
  const stops: Parameters<Defer>[0][] = [];
  const stopAll = async (): Promise<void> => {
    try {
      await stops.pop()?.();
    } finally {
      if (stops.length > 0) await stopAll();
    }
  };
  try {
    return await run((stop) => stops.push(stop));
  } finally {
    await stopAll();
  }
}

async function measureStep(
  { fault, store: name, role }: Step,
  { keys, seed, rate, seconds, warmup, etcdElectionMs }: SlowNodeOptions & { rate: number; etcdElectionMs: number },
  defer: Defer,
): Promise<Outcome> {
  const disk = fault === 'slow-disk' ? await SlowDisk.mount() : undefined;
  if (disk !== undefined) defer(() => disk[Symbol.asyncDispose]());
  const setup = { keys, seed, disk, hasProxies: fault === 'slow-links' };
  const store = await (name === FULCRUM
    ? startFulcrum(setup, defer)
    : startEtcd({ ...setup, role: role ?? 'leader', electionMs: etcdElectionMs }, defer));
  if (warmup > 0) await store.offer(steadyPlan(rate * WARMUP_RATE_MULTIPLE, 0, warmup * 1_000));
  await store.assignRole?.();
  const counts = await offerWithFault(store, disk, fault, rate, seconds * 1_000);
  if ((await disk?.delaySyncs(0)) === 0) throw new Error('the node made no sync on the slow disk');
  return outcomeOf(counts);
}

/** A spike at the base rate is one continuous load, of which only the calls after `beforeMs` are measured. */
function steadyPlan(rate: number, beforeMs: number, measuredMs: number): SpikePlan {
  return { baseRate: rate, spikeRate: rate, beforeMs: Math.max(1, beforeMs), spikeMs: measuredMs, afterMs: 1 };
}

async function offerWithFault(
  store: RunningStore,
  disk: SlowDisk | undefined,
  name: FaultName,
  rate: number,
  stepMs: number,
): Promise<SpikeCounts> {
  const fault = FAULTS[name];
  const node: FaultyNode = {
    signal: (signal) => signalUnlessGone(store.faultyPid, signal),
    delaySyncs: (ms) => disk!.delaySyncs(ms),
    delayLinks: (toxic) => store.delayLinks(toxic),
  };
  const [faultAtMs, stepAtMs] = fault.isSudden
    ? [LEAD_MS + stepMs * STRIKE_SHARE, LEAD_MS]
    : [LEAD_MS, LEAD_MS + SETTLE_MS];
  const end = new AbortController();
  try {
    const [counts] = await Promise.all([
      store.offer(steadyPlan(rate, stepAtMs, stepMs)),
      sleep(faultAtMs, undefined, { signal: end.signal }).then(async () => {
        // An election since the warm-up may have changed the role.
        await store.assignRole?.();
        if (!end.signal.aborted) await fault.begin(node, end.signal);
      }),
    ]);
    // Throws if the node has crashed, which would be another fault than the row's.
    if (name !== 'killed') process.kill(store.faultyPid, 0);
    return counts;
  } finally {
    end.abort();
  }
}

/** Runs in timers, where an exception would end the benchmark. */
function signalUnlessGone(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

export function outcomeOf({
  offered,
  latenciesMs,
  errors,
}: Pick<SpikeCounts, 'offered' | 'latenciesMs' | 'errors'>): Outcome {
  const latency = new Histogram();
  for (const ms of latenciesMs) latency.record(ms);
  const latencyMs = { p50: latency.percentileMs(50), p99: latency.percentileMs(99), max: latency.maxMs };
  return { calls: offered, failed: offered - latency.count, latencyMs: latency.count === 0 ? null : latencyMs, errors };
}
