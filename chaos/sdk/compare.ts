/**
 * Compares the success rate and latency of two clients under the same faults and workload. Both retry, but only one
 * uses circuit breakers and hedging.
 */
import type { Client } from '../../src/client/client.js';
import type { ClientOptions } from '../../src/client/calls/options.js';
import { startChaosCluster, type ChaosCluster } from '../chaos-cluster.js';
import { undecidedIf, type CheckResult } from '../check.js';
import { pairOperations } from '../checkers/operation.js';
import type { HistoryEvent } from '../history.js';
import { historyTimeMs } from '../history-writer.js';
import { halfAndHalf, keysOf } from '../workloads.js';
import { Callers, groupOf } from '../run/callers.js';
import { isAnswered, latencyOf } from '../run/run-metrics.js';
import { judge, runProblem } from '../run/run-scenario.js';
import { StepPlayer } from '../run/step-player.js';
import { SITUATION_SECONDS, situations, type Situation } from './node-failure-cases.js';

export interface Side {
  readonly situation: string;
  readonly about: string;
  /** `on` enables circuit breakers and hedged reads and writes. */
  readonly resilience: 'on' | 'off';
  readonly calls: number;
  /** Share of calls that were answered within {@link CALL_TIMEOUT_MS}. */
  readonly success: number;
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

export const CALL_TIMEOUT_MS = 600;
const ATTEMPT_TIMEOUT_MS = 250;
/** Enough keys that each node is the preferred replica for about a third of them. */
const KEYS = 60;
const CALLERS = 6;
const PAUSE_MS = 5;

const SIDES: Readonly<Record<Side['resilience'], ClientOptions>> = {
  on: { hedge: { writes: true } },
  off: { hedge: false, breaker: false },
};

export async function compareClients(options: CompareOptions): Promise<Comparison> {
  const cluster = await startChaosCluster({ toxiproxy: options.toxiproxy });
  try {
    const sides: Side[] = [];
    const broken: string[] = [];
    const undecided: string[] = [];
    for (const situation of situations()) {
      options.onSituation?.(situation);
      const { rows, result } = await runSituation(cluster, situation, options.seed);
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
  const clients = { on: await countedClient(cluster, 'on'), off: await countedClient(cluster, 'off') };
  const startMs = historyTimeMs();
  const callers = new Callers({
    clients: new Map(Object.entries(clients).map(([name, { client }]) => [name, client])),
    workloads: Array.from({ length: CALLERS }, (_, at) => halfAndHalf('QUORUM', keys, String(at), CALL_TIMEOUT_MS)),
    seed,
    pauseMs: PAUSE_MS,
    into: history,
  });
  const player = new StepPlayer(cluster);
  try {
    await player.play(situation.steps, SITUATION_SECONDS * 1_000);
  } finally {
    await callers.stop();
  }
  const endMs = historyTimeMs();
  await cluster.heal();
  await Promise.all(Object.values(clients).map(({ client }) => client.close()));
  const operations = pairOperations(history).filter((one) => one.endMs >= startMs && one.endMs < endMs);
  const rows = (['on', 'off'] as const).map((resilience): Side => {
    const own = operations.filter(({ process }) => groupOf(process) === resilience);
    const latency = latencyOf(own);
    return {
      situation: situation.name,
      about: situation.about,
      resilience,
      calls: own.length,
      success: own.filter(isAnswered).length / Math.max(1, own.length),
      p50Ms: latency.percentileMs(50),
      p99Ms: latency.percentileMs(99),
      ...clients[resilience].counts,
    };
  });
  return { rows, result: undecidedIf(judge(history, cluster.nodes.length), runProblem(player.spans, operations)) };
}

async function countedClient(cluster: ChaosCluster, resilience: Side['resilience']): Promise<Counted> {
  const client = await cluster.connect({
    ...SIDES[resilience],
    attemptTimeoutMs: ATTEMPT_TIMEOUT_MS,
    name: resilience,
  });
  const counts = { retries: 0, hedges: 0, breakersOpened: 0 };
  client.onEvent((event) => {
    if (event.kind === 'retry') counts.retries += 1;
    if (event.kind === 'hedge') counts.hedges += 1;
    if (event.kind === 'breaker' && event.to.kind === 'open') counts.breakersOpened += 1;
  });
  return { client, counts };
}
