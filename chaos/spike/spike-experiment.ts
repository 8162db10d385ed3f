/** Sends a spike to a new cluster, and checks that the cluster refused the excess and recovered. */
import { startCluster } from '../../cluster/index.js';
import type { CheckResult } from '../check.js';
import type { Outcome } from '../checkers/verdict.js';
import type { HistoryEvent } from '../history.js';
import type { SpikeSummary } from '../measure/spike.js';
import { Callers } from '../run/callers.js';
import { runAllCheckers } from '../run/run-scenario.js';
import { evenReadWriteWorkload, makeWorkloadKeys } from '../workloads.js';
import { offerSpike, type SpikeLoadOptions, type SpikeProgress } from './spike-load.js';
import { INDEFINITE_CODES } from './spike-timeline.js';

const NODES = 3;
const RECORDED = { keys: 20, pauseMs: 100, timeoutMs: 5_000 };
const VIOLATIONS_SHOWN = 3;

interface SpikeVerdict {
  readonly verdict: Outcome;
  /** Why the verdict is not `valid`. */
  readonly problems: readonly string[];
}

export async function runSpikeExperiment(
  options: Omit<SpikeLoadOptions, 'keyPrefix'> & { readonly clients: number },
): Promise<SpikeProgress & SpikeSummary & SpikeVerdict> {
  // The cluster has no proxies, because they would reach their capacity before the nodes.
  const cluster = await startCluster({ nodes: NODES, policy: 'PC/EC' });
  try {
    const clients = await Promise.all(Array.from({ length: options.clients }, () => cluster.connect()));
    const history: HistoryEvent[] = [];
    // The recorded calls share the spike's clients, so that the checkers also see refused calls.
    const callers = new Callers({
      clients: new Map(clients.map((client, index) => [`c${index}`, client])),
      workloads: [evenReadWriteWorkload('QUORUM', makeWorkloadKeys('checked', RECORDED.keys), '', RECORDED.timeoutMs)],
      seed: 1,
      pauseMs: RECORDED.pauseMs,
      into: history,
    });
    let measured: SpikeProgress & SpikeSummary;
    try {
      measured = await offerSpike(clients, { ...options, keyPrefix: 'spike/' });
    } finally {
      await callers.stop();
    }
    return { ...judgeSpike(measured, runAllCheckers(history, NODES)), ...measured };
  } finally {
    await cluster.stop();
  }
}

export function judgeSpike(
  measured: Pick<SpikeProgress & SpikeSummary, 'capacityPerSecond' | 'offeredPerSecond' | 'errors' | 'failedAfter'>,
  checked: Pick<CheckResult, 'verdict' | 'verdicts' | 'reason'>,
): SpikeVerdict {
  const forbidden: (readonly [count: number | undefined, what: string])[] = [
    ...[...INDEFINITE_CODES, 'CIRCUIT_OPEN'].map(
      (code) => [measured.errors[code], `Calls that failed with ${code}`] as const,
    ),
    [measured.failedAfter, 'Failed calls that started later than one second after the spike'],
  ];
  const problems = [
    ...forbidden.flatMap(([count = 0, what]) => (count > 0 ? `${what}: ${count}.` : [])),
    ...checked.verdicts.flatMap(({ checker, violations }) =>
      violations.slice(0, VIOLATIONS_SHOWN).map(({ explanation }) => `${checker}: ${explanation}`),
    ),
  ];
  if (problems.length > 0) return { verdict: 'invalid', problems };
  if (measured.offeredPerSecond <= measured.capacityPerSecond)
    return { verdict: 'undecided', problems: ['The offered load did not exceed the capacity. Use an idle machine.'] };
  if (checked.verdict === 'valid') return { verdict: 'valid', problems };
  return { verdict: checked.verdict, problems: [checked.reason ?? 'The search budget ran out.'] };
}
