/**
 * Compares the success rate and latency of three clients under the same faults and workload. Each client has one
 * feature more than the one before: retries, then circuit breakers, then hedging.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../src/client/client.js';
import type { ClientOptions } from '../../src/client/calls/options.js';
import { startChaosCluster, type ChaosCluster } from '../chaos-cluster.js';
import { undecidedIf, type CheckResult } from '../check.js';
import { pairOperations, type Operation } from '../checkers/operation.js';
import type { HistoryEvent } from '../history.js';
import { halfAndHalf, keysOf } from '../workloads.js';
import { Callers, groupOf } from '../run/callers.js';
import { isAnswered, latencyOf } from '../run/run-metrics.js';
import { judge, workloadProblem } from '../run/run-scenario.js';
import { ATTEMPT_TIMEOUT_MS, SITUATIONS, type Situation } from './node-failure-cases.js';

export interface Side {
  readonly situation: string;
  readonly about: string;
  /** `off` only retries, `breakers` adds circuit breakers, and `on` also hedges reads and writes. */
  readonly resilience: 'off' | 'breakers' | 'on';
  readonly calls: number;
  /** Share of calls that were answered within {@link CALL_TIMEOUT_MS}. */
  readonly success: number;
  /** Share of calls that were answered within {@link ATTEMPT_TIMEOUT_MS}. */
  readonly onTime: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly retries: number;
  readonly hedges: number;
  readonly breakersOpened: number;
}

interface Comparison {
  readonly sides: readonly Side[];
  /** Descriptions of guarantee violations. This must be empty under any fault. */
  readonly broken: readonly string[];
  /** The failure scenarios for which the consistency check was inconclusive, each with the reason. */
  readonly undecided: readonly string[];
}

interface CompareOptions {
  readonly seed: number;
  readonly toxiproxy?: 'installed' | 'embedded' | undefined;
  readonly onSituation?: ((situation: Situation) => void) | undefined;
}

export const CALL_TIMEOUT_MS = 2_000;
/** Enough keys that each node is the preferred replica for about a third of them. */
const KEYS = 60;
const CALLERS = 12;
/** Keeps the load light, so that the fault sets the latency and the processor does not. */
const PAUSE_MS = 60;
/** A fixed hedge delay, because a run is too short to learn the p99 latency that the SDK uses by default. */
const HEDGE_MS = 100;

const SIDES: ReadonlyMap<Side['resilience'], ClientOptions> = new Map([
  ['off', { breaker: false, hedge: false }],
  ['breakers', { hedge: false }],
  ['on', { hedge: { writes: true, samplesMin: 1, minMs: HEDGE_MS, maxMs: HEDGE_MS } }],
]);

export async function compareClients(options: CompareOptions): Promise<Comparison> {
  const cluster = await startChaosCluster({ toxiproxy: options.toxiproxy });
  try {
    const sides: Side[] = [];
    const broken: string[] = [];
    const undecided: string[] = [];
    for (const situation of SITUATIONS) {
      options.onSituation?.(situation);
      const { rows, result } = await runSituation(cluster, situation, options.seed);
      if (situation.inject !== undefined && situation !== SITUATIONS.at(-1)) await cluster.heal();
      sides.push(...rows);
      if (result.verdict === 'undecided')
        undecided.push(`${situation.name}: ${result.reason ?? 'The search budget ran out.'}`);
      for (const { checker, violations } of result.verdicts) {
        broken.push(
          ...violations.slice(0, 3).map(({ explanation }) => `${situation.name}: ${checker}: ${explanation}`),
        );
      }
    }
    return { sides, broken, undecided };
  } finally {
    await cluster.stop();
  }
}

interface Counted {
  readonly resilience: Side['resilience'];
  readonly client: Client;
  readonly counts: { retries: number; hedges: number; breakersOpened: number };
}

async function runSituation(
  cluster: ChaosCluster,
  situation: Situation,
  seed: number,
): Promise<{ readonly rows: Side[]; readonly result: CheckResult }> {
  const history: HistoryEvent[] = [];
  const keys = keysOf(situation.name.replace(' ', '-'), KEYS);
  const clients = await Promise.all([...SIDES.keys()].map((resilience) => countedClient(cluster, resilience)));
  const callers = new Callers({
    clients: new Map(clients.map(({ resilience, client }) => [resilience, client])),
    workloads: Array.from({ length: CALLERS }, (_, at) => halfAndHalf('QUORUM', keys, String(at), CALL_TIMEOUT_MS)),
    seed,
    pauseMs: PAUSE_MS,
    into: history,
  });
  try {
    await situation.inject?.(cluster);
    await sleep(situation.seconds * 1_000);
  } finally {
    await callers.stop();
  }
  await Promise.all(clients.map(({ client }) => client.close()));
  const operations = pairOperations(history);
  return {
    rows: clients.map((client) => sideOf(situation, client, operations)),
    result: undecidedIf(judge(history, cluster.nodes.length), workloadProblem(operations)),
  };
}

function sideOf({ name, about }: Situation, { resilience, counts }: Counted, operations: readonly Operation[]): Side {
  const own = operations.filter(({ process }) => groupOf(process) === resilience);
  const answered = own.filter(isAnswered);
  const onTime = answered.filter(({ startMs, endMs }) => endMs - startMs < ATTEMPT_TIMEOUT_MS);
  const latency = latencyOf(own);
  return {
    situation: name,
    about,
    resilience,
    calls: own.length,
    success: answered.length / Math.max(1, own.length),
    onTime: onTime.length / Math.max(1, own.length),
    p50Ms: latency.percentileMs(50),
    p99Ms: latency.percentileMs(99),
    ...counts,
  };
}

async function countedClient(cluster: ChaosCluster, resilience: Side['resilience']): Promise<Counted> {
  const client = await cluster.connect({
    ...SIDES.get(resilience),
    attemptTimeoutMs: ATTEMPT_TIMEOUT_MS,
    name: resilience,
  });
  const counts = { retries: 0, hedges: 0, breakersOpened: 0 };
  client.onEvent((event) => {
    if (event.kind === 'retry') counts.retries += 1;
    if (event.kind === 'hedge') counts.hedges += 1;
    if (event.kind === 'breaker' && event.to.kind === 'open') counts.breakersOpened += 1;
  });
  return { resilience, client, counts };
}
