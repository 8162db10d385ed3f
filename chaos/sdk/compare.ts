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
import { evenReadWriteWorkload, makeWorkloadKeys } from '../workloads.js';
import { Callers, clientGroupOf } from '../run/callers.js';
import { isAnswered, latencyOf } from '../run/run-metrics.js';
import { runAllCheckers, workloadProblem } from '../run/run-scenario.js';
import { ATTEMPT_TIMEOUT_MS, FAILURE_CASES, type FailureCase } from './node-failure-cases.js';

export interface ClientVariantResult {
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
  readonly sides: readonly ClientVariantResult[];
  /** Descriptions of guarantee violations. This must be empty under any fault. */
  readonly broken: readonly string[];
  /** The failure scenarios for which the consistency check was inconclusive, each with the reason. */
  readonly undecided: readonly string[];
}

interface CompareOptions {
  readonly seed: number;
  readonly toxiproxy?: 'installed' | 'embedded' | undefined;
  readonly onSituation?: ((situation: FailureCase) => void) | undefined;
}

export const CALL_TIMEOUT_MS = 2_000;
/** Enough keys that each node is the preferred replica for about a third of them. */
const KEY_COUNT = 60;
const CALLERS_PER_CLIENT = 12;
/**
 * Mean pause between calls. The load must be light, so that the measured latency comes from the fault and not from CPU
 * contention.
 */
const PAUSE_MS = 60;
/** A fixed hedge delay, because a run is too short to learn the p99 latency that the SDK uses by default. */
const HEDGE_MS = 100;

const CLIENT_VARIANTS: ReadonlyMap<ClientVariantResult['resilience'], ClientOptions> = new Map([
  ['off', { breaker: false, hedge: false }],
  ['breakers', { hedge: false }],
  ['on', { hedge: { writes: true, samplesMin: 1, minMs: HEDGE_MS, maxMs: HEDGE_MS } }],
]);

export async function compareClients(options: CompareOptions): Promise<Comparison> {
  const cluster = await startChaosCluster({ toxiproxy: options.toxiproxy });
  try {
    const sides: ClientVariantResult[] = [];
    const broken: string[] = [];
    const undecided: string[] = [];
    for (const situation of FAILURE_CASES) {
      options.onSituation?.(situation);
      const { rows, result } = await runFailureCase(cluster, situation, options.seed);
      if (situation.inject !== undefined && situation !== FAILURE_CASES.at(-1)) await cluster.heal();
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

interface InstrumentedClient {
  readonly resilience: ClientVariantResult['resilience'];
  readonly client: Client;
  readonly counts: { retries: number; hedges: number; breakersOpened: number };
}

async function runFailureCase(
  cluster: ChaosCluster,
  situation: FailureCase,
  seed: number,
): Promise<{ readonly rows: ClientVariantResult[]; readonly result: CheckResult }> {
  const history: HistoryEvent[] = [];
  const keys = makeWorkloadKeys(situation.name.replace(' ', '-'), KEY_COUNT);
  const clients = await Promise.all(
    [...CLIENT_VARIANTS.keys()].map((resilience) => connectInstrumented(cluster, resilience)),
  );
  const callers = new Callers({
    clients: new Map(clients.map(({ resilience, client }) => [resilience, client])),
    workloads: Array.from({ length: CALLERS_PER_CLIENT }, (_, at) =>
      evenReadWriteWorkload('QUORUM', keys, String(at), CALL_TIMEOUT_MS),
    ),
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
    rows: clients.map((client) => summarizeVariant(situation, client, operations)),
    result: undecidedIf(runAllCheckers(history, cluster.nodes.length), workloadProblem(operations)),
  };
}

function summarizeVariant(
  { name, about }: FailureCase,
  { resilience, counts }: InstrumentedClient,
  operations: readonly Operation[],
): ClientVariantResult {
  const own = operations.filter(({ process }) => clientGroupOf(process) === resilience);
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

async function connectInstrumented(
  cluster: ChaosCluster,
  resilience: ClientVariantResult['resilience'],
): Promise<InstrumentedClient> {
  const client = await cluster.connect({
    ...CLIENT_VARIANTS.get(resilience),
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
