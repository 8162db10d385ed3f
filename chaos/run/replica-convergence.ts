/** Reads each replica separately and waits for the replicas to converge. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Ring } from '../../src/core/placement/ring.js';
import type { Client } from '../../src/client/client.js';
import { checkConvergence, type ReplicaDump, type ReplicaRecord } from '../checkers/convergence.js';
import type { HistoryEvent } from '../history.js';
import { HistoryWriter, historyTimeMs, toHistoryValue } from '../history-writer.js';
import { latestReport } from '../../src/client/admin/members.js';
import type { Admin } from '../../src/client/admin/admin.js';

interface ReplicaReader {
  /** One client pinned to each node, by node id. */
  readonly clients: ReadonlyMap<string, Client>;
  readonly replicas: number;
  /** Supplies the placement table. Required for a cluster with zones. */
  readonly admin?: Admin | undefined;
  readonly keys: readonly string[];
  /** Nodes that are allowed to catch up late. Their records are not compared with those of the other replicas. */
  readonly late?: readonly string[] | undefined;
}

export interface ConvergenceResult {
  readonly dumps: readonly ReplicaDump[];
  readonly replicasOf: (key: string) => readonly string[];
  /** Time until the replicas converged, or undefined on timeout. */
  readonly tookMs: number | undefined;
}

const POLL_MS = 250;
const READ_TIMEOUT_MS = 5_000;

/** Waits up to `timeoutMs` for all replicas of every key to be identical. */
export async function awaitConvergence(reader: ReplicaReader, timeoutMs: number): Promise<ConvergenceResult> {
  const members = latestReport((await reader.admin?.status()) ?? [])?.members;
  const ring = new Ring(
    members?.placement ? members : { nodes: [...reader.clients.keys()], replicas: reader.replicas },
  );
  const { late = [] } = reader;
  const replicasOf = (key: string): readonly string[] => ring.replicasOf(key).filter((node) => !late.includes(node));
  const startMs = historyTimeMs();
  for (;;) {
    const dumps = await Promise.all(
      [...reader.clients].map(([node, client]) =>
        dumpReplica(
          node,
          client,
          reader.keys.filter((key) => replicasOf(key).includes(node)),
        ),
      ),
    );
    const tookMs = historyTimeMs() - startMs;
    if (checkConvergence(dumps, replicasOf).verdict === 'valid') return { dumps, replicasOf, tookMs };
    if (tookMs > timeoutMs) return { dumps, replicasOf, tookMs: undefined };
    await sleep(POLL_MS);
  }
}

/**
 * Reads a node's own records at consistency level ONE, ignoring answers from other replicas. Cassandra does not report
 * which replica answered, so its answers are assumed to be local.
 */
async function dumpReplica(node: string, client: Client, keys: readonly string[]): Promise<ReplicaDump> {
  const options = { level: 'ONE', allowStale: true, timeoutMs: READ_TIMEOUT_MS } as const;
  const entries = await client.getMany(keys, { ...options, allSettled: true });
  const records = new Map<string, ReplicaRecord>();
  for (const { key, ok, result } of entries) {
    if (!ok || !['', node].includes(result.receipt.replicas.join())) continue;
    const { version, found, value } = result;
    // Use the version in place of the Paxos ballot, because repair can raise a record's ballot without changing its
    // value.
    if (version !== undefined)
      records.set(key, { ballot: version, version, digest: found ? toHistoryValue(value) : null });
  }
  return { node, records };
}

/**
 * Triggers read repair by reading from all replicas. Cassandra needs this for missed writes that hinted handoff did not
 * cover.
 */
export async function repair(keys: readonly string[], client: Client): Promise<void> {
  await client.getMany(keys, { level: 'ALL', timeoutMs: READ_TIMEOUT_MS, allSettled: true });
}

/** Records a `final` read of every key. Call this after healing. */
export async function recordFinalReads(
  keys: readonly string[],
  client: Client,
  history: HistoryEvent[],
): Promise<void> {
  const writer = new HistoryWriter(history, 'final.reader');
  for (const key of keys) {
    const begun = writer.begin(key, 'get', { final: true });
    await client.get(key, { level: 'QUORUM' }).then(begun.succeeded, begun.failed);
  }
}
