/**
 * Compares per-connection load balancing through `fulcrum balance` (L4) with the SDK's key-aware routing (L7), first on
 * a healthy cluster and then with one node paused.
 */
import { waitUntil } from '../../cluster/processes/wait.js';
import { connect, type Client } from '../../src/index.js';
import type { BenchOptions } from '../arguments.js';
import { BenchCluster } from '../bench-cluster.js';
import { CommandProcess } from '../command-process.js';
import { KeySequence } from '../load/key-sequence.js';
import { totalCpuMicros, measure } from '../measure.js';
import { DEFAULT_VALUE_BYTES } from '../plan.js';
import { alignedTable, type Column } from '../text/aligned-table.js';
import { Progress } from '../text/progress.js';
import { micros, share, thousands } from '../text/number-format.js';
import { MultiClientLoad, type LoadCounts } from '../load/multi-client-load.js';

type Routing = 'L4' | 'L7';

interface BalancingRow extends LoadCounts {
  readonly way: Routing;
  /** The node that was paused during the measurement, or null. */
  readonly paused: string | null;
  readonly opsPerSecond: number;
  readonly p99Ms: number;
  /** CPU time of all processes, including the balancer, or null if unavailable. */
  readonly cpuMicrosPerCall: number | null;
  /** Client connections per node at the end of the measurement. */
  readonly connectionsByNode: Readonly<Record<string, number>>;
}

interface Balancing {
  readonly clients: number;
  readonly callsEach: number;
  readonly seconds: number;
  readonly pausedSeconds: number;
  readonly rows: readonly BalancingRow[];
}

type Options = Pick<BenchOptions, 'seconds' | 'keys' | 'seed' | 'nodes' | 'replicas' | 'policy'>;

const CLIENTS = 12;
const CALLS_EACH = 8;
/** Duration multiplier for runs with a paused node, so that clients have time to fail over. */
const PAUSED_FACTOR = 3;
/** Maximum warm-up time. A warm-up is never longer than its measurement. */
const WARMUP_MAX_MS = 2_000;
/** Duration multiplier for the discarded first run, during which the nodes compile their code. */
const FIRST_RUN_FACTOR = 6;
const RECOVERY_MS = 30_000;

export async function measureBalancing(options: Options): Promise<Balancing> {
  await using target = await BenchCluster.start(options);
  await target.load(DEFAULT_VALUE_BYTES, options.keys, options.seed);
  await using balancer = await CommandProcess.start('balance', '--cluster', target.cluster.file, '--drain', '1ms');
  const last = target.cluster.nodes.at(-1)!.id;
  const rows: BalancingRow[] = [];
  const progress = new Progress(5);
  // Discard the first run, which warms up the processes.
  const warmUp = { ...options, seconds: options.seconds * FIRST_RUN_FACTOR };
  await measureRouting('L4', null, { target, balancer, options: warmUp, progress });
  for (const paused of [null, last]) {
    for (const way of ['L4', 'L7'] as const) {
      await untilReady(target);
      rows.push(await measureRouting(way, paused, { target, balancer, options, progress }));
    }
  }
  progress.stop();
  const { seconds } = options;
  return { clients: CLIENTS, callsEach: CALLS_EACH, seconds, pausedSeconds: seconds * PAUSED_FACTOR, rows };
}

interface Bench {
  readonly target: BenchCluster;
  readonly balancer: CommandProcess;
  readonly options: Options;
  readonly progress: Progress;
}

async function measureRouting(way: Routing, paused: string | null, bench: Bench): Promise<BalancingRow> {
  const { target, balancer, options, progress } = bench;
  const title = paused === null ? way : `${way}, ${paused} paused`;
  progress.begins(title);
  const clients = await connectAll(way, target, balancer);
  const load = await loadBy(clients, target, options);
  const ids = target.cluster.nodes.map(({ id }) => id);
  let seen: Pick<BalancingRow, keyof LoadCounts | 'connectionsByNode'> | undefined;
  const window = {
    begin: async (): Promise<void> => {
      if (paused !== null) await target.cluster.pause(paused);
      load.begin(ids);
    },
    end: async (): Promise<void> => {
      seen = { ...load.end(), connectionsByNode: connectionsOf(clients, ids) };
      if (paused !== null) await target.cluster.resume(paused);
    },
  };
  const measured = await measure(load, {
    concurrency: load.concurrency,
    warmupMs: Math.min(WARMUP_MAX_MS, options.seconds * 1_000),
    measureMs: options.seconds * 1_000 * (paused === null ? 1 : PAUSED_FACTOR),
    processes: way === 'L4' ? [...target.processes, { name: 'balancer', pid: balancer.pid }] : target.processes,
    window,
  });
  await Promise.all(clients.map((client) => client.close()));
  progress.ended(title, measured);
  const { opsPerSecond, latencyMs } = measured;
  return { way, paused, opsPerSecond, p99Ms: latencyMs.p99, cpuMicrosPerCall: totalCpuMicros(measured.cpu), ...seen! };
}

async function loadBy(
  clients: readonly Client[],
  target: BenchCluster,
  { keys, seed }: Options,
): Promise<MultiClientLoad> {
  const { space, values } = await target.load(DEFAULT_VALUE_BYTES, keys, seed);
  return new MultiClientLoad(clients, CALLS_EACH, { keys: new KeySequence(space, 'uniform', seed), values, seed });
}

/** Connects the clients sequentially, like processes that start at different times. */
async function connectAll(way: Routing, { cluster }: BenchCluster, { address }: CommandProcess): Promise<Client[]> {
  const clients: Client[] = [];
  for (let index = 0; index < CLIENTS; index += 1) {
    const client =
      way === 'L4' ? connect({ nodes: [address], discover: false }) : connect({ nodes: [...cluster.addresses] });
    clients.push(await client);
  }
  return clients;
}

function connectionsOf(clients: readonly Client[], ids: readonly string[]): Record<string, number> {
  const connected = clients.flatMap(({ cluster }) => cluster.nodes.filter((node) => node.connected));
  return Object.fromEntries(ids.map((id) => [id, connected.filter((node) => node.id === id).length]));
}

async function untilReady({ cluster }: BenchCluster): Promise<void> {
  const isReady = async (http: string): Promise<boolean> => {
    const response = await fetch(`http://${http}/readyz`).catch(() => undefined);
    await response?.text();
    return response?.status === 200;
  };
  const all = async (): Promise<boolean> =>
    (await Promise.all(cluster.nodes.map(({ http }) => isReady(http)))).every(Boolean);
  if (!(await waitUntil(all, RECOVERY_MS)))
    throw new Error(`the nodes did not all become ready within ${RECOVERY_MS} ms`);
}

/** Removes the paused node from the call counts. */
function withoutPaused(byNode: Readonly<Record<string, number>>, paused: string | null): Record<string, number> {
  return Object.fromEntries(Object.entries(byNode).filter(([node]) => node !== paused));
}

/** Returns the busiest node's call count divided by the mean. 1 is perfectly balanced. */
export function unevenness(byNode: Readonly<Record<string, number>>): number {
  const counts = Object.values(byNode);
  const all = counts.reduce((sum, count) => sum + count, 0);
  return all === 0 ? 1 : (Math.max(...counts) * counts.length) / all;
}

const FIGURES = [
  ...['ops/s', 'of L7', 'p99 ms', 'CPU µs/call', 'calls by node', 'max/mean'],
  ...['connections', 'failed', 'longest stall ms'],
];
const COLUMNS: readonly Column[] = [['', false], ...FIGURES.map((title) => [title, true] as const)];

/** Formats the setup and the results as Markdown. */
export function balancingLines({ clients, callsEach, seconds, pausedSeconds, rows }: Balancing): string[] {
  const cells = rows.map((row) => {
    const best = rows.find(({ way, paused }) => way === 'L7' && paused === row.paused) ?? row;
    return [
      row.paused === null ? row.way : `${row.way}, ${row.paused} paused`,
      thousands(row.opsPerSecond),
      share(row.opsPerSecond / best.opsPerSecond),
      row.p99Ms.toFixed(1),
      micros(row.cpuMicrosPerCall),
      shares(row.callsByNode),
      share(unevenness(withoutPaused(row.callsByNode, row.paused))),
      Object.values(row.connectionsByNode).join(' '),
      String(row.failed),
      row.longestStallMs.toFixed(0),
    ];
  });
  return [
    `${clients} clients with ${callsEach} calls in flight each, half gets at ONE, half puts at QUORUM: ${seconds} s with all nodes healthy,`,
    `then ${pausedSeconds} s with one node paused. L4: connections through fulcrum balance; L7: SDK routing.`,
    '',
    ...alignedTable(COLUMNS, cells),
  ];
}

function shares(byNode: Readonly<Record<string, number>>): string {
  const counts = Object.values(byNode);
  const all = Math.max(
    1,
    counts.reduce((sum, count) => sum + count, 0),
  );
  return counts.map((count) => `${Math.round((count / all) * 100)} %`).join(' ');
}
