/**
 * Compares QUORUM puts and gets with an I/O-only cluster that uses the same transport, log files and record size, and
 * with echo requests. This separates the cost of the store's logic from the cost of its I/O.
 */
import { encodeRecord } from '../../src/adapters/disk/record-codec.js';
import { OP_WINDOW_SIZE, OPERATION_LIFETIME_MS } from '../../src/core/defaults.js';
import { applyOperations } from '../../src/core/register/mutation.js';
import { makeOperation } from '../../src/core/register/operation.js';
import { State } from '../../src/core/register/state.js';
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { clientOperations, echoOperations } from '../load/operations.js';
import { BareCluster } from '../bare/bare-cluster.js';
import type { Operations } from '../../chaos/measure/closed-loop.js';
import { KeySequence } from '../load/key-sequence.js';
import { preload } from '../load/preload.js';
import { TARGET_CASE, TARGETS } from '../targets.js';
import { measure, type Measurement, type MeasuredProcess } from '../measure.js';
import { Progress } from '../text/progress.js';
import { micros, share, thousands } from '../text/number-format.js';
import { workloadNamed, type WorkloadName } from '../load/workloads.js';

interface Bare {
  /** Bytes that the I/O-only cluster writes per put. It matches the estimated size of a real node's stored record. */
  readonly recordBytes: number;
  readonly echoOpsPerSecond: number;
  readonly rows: readonly BareRow[];
}

interface BareRow {
  readonly workload: WorkloadName;
  /** Target throughput, as a fraction of the throughput of no-op echo requests. */
  readonly mark: number;
  readonly store: Measurement;
  readonly bare: Measurement;
}

type Options = Pick<BenchOptions, 'seconds' | 'keys' | 'seed'>;
type Compared = 'put-quorum' | 'get-quorum';

const LIFETIME = OPERATION_LIFETIME_MS * 1_000;
/** Number of measurements for the progress bar: two of echo requests, plus two workloads on each of two clusters. */
const MEASURES = 6;

export async function measureBare(options: Options): Promise<Bare> {
  await using store = await BenchCluster.start({ nodes: 3, replicas: 3, policy: 'PC/EC' });
  const { space, values } = await store.load(TARGET_CASE.valueBytes, options.keys, options.seed);
  const material = () => ({ keys: new KeySequence(space, 'uniform', options.seed), values, seed: options.seed });
  const progress = new Progress(MEASURES);
  const run = async (
    title: string,
    operations: Operations,
    processes: readonly MeasuredProcess[],
  ): Promise<Measurement> => {
    progress.begins(title);
    const measureMs = options.seconds * 1_000;
    const { concurrency } = TARGET_CASE;
    const measured = await measure(operations, { concurrency, warmupMs: measureMs, measureMs, processes });
    progress.ended(title, measured);
    return measured;
  };
  const runStore = (workload: Compared): Promise<Measurement> =>
    run(workload, clientOperations(store.client, workloadNamed(workload), material()), store.processes);
  const echo = (): Promise<Measurement> => run('echo', echoOperations(store.echo, material()), store.processes);

  const before = await echo();
  const put = await runStore('put-quorum');
  const get = await runStore('get-quorum');
  const putsOfAKey = 1 + (put.opsPerSecond * options.seconds * 1.5) / space.count;
  const recordBytes = recordBytesAfter(Math.round(putsOfAKey), TARGET_CASE.valueBytes);
  await using cluster = await BareCluster.start(recordBytes);
  await preload(space, (key) => cluster.put(key, values.next()));
  const bare = (workload: Compared): Promise<Measurement> =>
    run(`bare ${workload}`, bareOperations(cluster, workload, material()), cluster.processes);
  const rows = [rowOf('put-quorum', put, await bare('put-quorum')), rowOf('get-quorum', get, await bare('get-quorum'))];
  const after = await echo();
  progress.stop();
  return { recordBytes, echoOpsPerSecond: (before.opsPerSecond + after.opsPerSecond) / 2, rows };
}

function rowOf(workload: Compared, store: Measurement, bare: Measurement): BareRow {
  return { workload, mark: TARGETS.find((mark) => mark.workload === workload)!.least, store, bare };
}

export function bareLines({ recordBytes, echoOpsPerSecond, rows }: Bare): string[] {
  const line = (name: string, { opsPerSecond, cpu }: Measurement): string => {
    const [client, ...nodes] = cpu.map(({ cpuMicrosPerOperation }) => micros(cpuMicrosPerOperation));
    const speed = `${thousands(opsPerSecond).padStart(9)} ops/s, ${share(opsPerSecond / echoOpsPerSecond)} of the echo`;
    return `  ${name.padEnd(6)} ${speed}; client ${client}, nodes ${nodes.join(' ')} µs of CPU time`;
  };
  return [
    `Echo ceiling: ${thousands(echoOpsPerSecond)} ops/s. A record of ${recordBytes} bytes is written for each value of ${TARGET_CASE.valueBytes}.`,
    ...rows.flatMap(({ workload, mark, store, bare }) => [
      '',
      `${workload}, ${TARGET_CASE.concurrency} in flight (target: ${mark} of the echo)`,
      line('store', store),
      line('bare', bare),
    ]),
  ];
}

function bareOperations(
  bare: BareCluster,
  workload: Compared,
  { keys, values }: Parameters<typeof echoOperations>[1],
): Operations {
  const start = workload === 'put-quorum' ? () => bare.put(keys.next(), values.next()) : () => bare.read(keys.next());
  const isRight = (result: unknown): boolean => {
    const { value } = result as { value?: Uint8Array };
    return workload === 'put-quorum' || value?.length === values.bytes;
  };
  return { start, isRight };
}

/** Returns the encoded size of a key's record after `puts` recent writes. */
export function recordBytesAfter(puts: number, valueBytes: number): number {
  const process = { node: 'n1', incarnation: '0123456789abcdef' };
  const mutation = {
    kind: 'put',
    value: new Uint8Array(valueBytes),
    encoding: 'bytes',
    ttlMs: 0,
    expect: null,
  } as const;
  let state = State.absent(0);
  let accepted = { ...process, time: 1, sub: 0 };
  for (let time = 1; time <= Math.max(1, Math.min(puts, OP_WINDOW_SIZE)); time += 1) {
    accepted = { ...accepted, sub: time };
    const id = { node: 'client', incarnation: 'fedcba9876543210', time, sub: 0 };
    const context = { ballot: accepted, owner: process, now: time, windowSize: OP_WINDOW_SIZE, lifetime: LIFETIME };
    state = applyOperations(state, [makeOperation(id, 'consensus', mutation)], context).state;
  }
  return encodeRecord({ promised: accepted, accepted, state, maxOpTime: state.opTimeMax }).length;
}
