/** Runs an untimed burst of concurrent calls, to check linearizability on many operations under contention. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../src/client/client.js';
import { isConsensus } from '../../src/core/policy.js';
import type { HistoryEvent } from '../history.js';
import { Callers } from '../run/callers.js';
import { makeWorkloadKeys, evenReadWriteWorkload } from '../workloads.js';
import { isOnSide, type Phase } from './matrix-dimensions.js';

interface BurstOptions {
  readonly clients: ReadonlyMap<string, Client>;
  readonly seed: number;
  /** Number of linearizable results to collect. */
  readonly wanted: number;
}

interface Burst {
  readonly keys: readonly string[];
  readonly history: HistoryEvent[];
}

const KEY_COUNT = 96;
/** Concurrent callers per node. */
const CALLERS_PER_NODE = 80;
const CALL_TIMEOUT_MS = 5_000;
/** The burst stops after this time even if it has collected too few results. */
const TIME_MAX_MS = 30_000;
const POLL_MS = 50;

export function claimsLinearizable({ engine, policy, level }: Phase): boolean {
  // Cassandra is linearizable only at QUORUM, because its reads at consistency level ALL do not use Paxos.
  return isConsensus(policy, level) && (engine === 'fulcrum' || level === 'QUORUM');
}

export async function runBurst(phase: Phase, { clients, seed, wanted }: BurstOptions): Promise<Burst> {
  const keys = makeWorkloadKeys(`burst-${phase.level}-${phase.condition}`, KEY_COUNT);
  const history: HistoryEvent[] = [];
  const callers = new Callers({
    // During a partition, skip the minority's clients: they get no linearizable results, and their writes with unknown
    // outcomes would make the linearizability check too slow.
    clients: new Map([...clients].filter(([name]) => phase.condition !== 'partition' || isOnSide('majority', name))),
    workloads: Array.from({ length: wanted === 0 ? 0 : CALLERS_PER_NODE }, (_, number) =>
      evenReadWriteWorkload(phase.level, keys, String(number), CALL_TIMEOUT_MS),
    ),
    seed,
    pauseMs: 0,
    into: history,
  });
  const untilMs = performance.now() + TIME_MAX_MS;
  let seen = 0;
  for (let read = 0; seen < wanted && performance.now() < untilMs;) {
    await sleep(POLL_MS);
    for (; read < history.length; read += 1) if (history[read]!.receipt?.guarantee === 'linearizable') seen += 1;
    // Stop early if no linearizable result arrived within one call timeout.
    if (seen === 0 && untilMs - performance.now() < TIME_MAX_MS - CALL_TIMEOUT_MS) break;
  }
  await callers.stop();
  return { keys, history };
}
