/** Test helpers: clients pinned to one node, and retry loops for transient errors. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { LocalCluster } from '../../../cluster/index.js';
import { until } from '../../until.js';
import { connect, FulcrumError, type Client, type Level } from '../../../src/index.js';

/** Connects a client that sends every request to the node at `address`. */
export function connectToNode(t: { teardown: (run: () => Promise<void>) => void }, address: string): Promise<Client> {
  return connect({ nodes: [address], discover: false }).then((client) => {
    t.teardown(() => client.close());
    return client;
  });
}

export function connectToEachNode(
  t: { teardown: (run: () => Promise<void>) => void },
  cluster: LocalCluster,
): Promise<Client[]> {
  return Promise.all(cluster.addresses.map((address) => connectToNode(t, address)));
}

/** Delay between retries. An immediate retry would fail again while a node is starting or a link is down. */
export const PAUSE_MS = 50;

const TRANSIENT_CODES: readonly string[] = [
  'UNAVAILABLE',
  'TIMEOUT',
  'OUTCOME_UNKNOWN',
  'OVERLOADED',
  'CIRCUIT_OPEN',
  'CLOCK_SKEW',
  'LEVEL_NOT_MET',
];

/** Retries a call on transient errors, up to the hang timeout of `until`. The call must be idempotent. */
export async function untilAnswered<T>(call: () => Promise<T>): Promise<T> {
  let transient: FulcrumError | undefined;
  const attempt = async (): Promise<{ answer: T } | { error: unknown } | undefined> => {
    try {
      return { answer: await call() };
    } catch (error) {
      if (!(error instanceof FulcrumError) || !TRANSIENT_CODES.includes(error.code)) return { error };
      transient = error;
      return sleep(PAUSE_MS, undefined);
    }
  };
  const outcome = await until(attempt).catch(() => ({
    error: new Error(`The call was never answered: ${transient?.message}`, { cause: transient }),
  }));
  if ('error' in outcome) throw outcome.error;
  return outcome.answer;
}

/** Writes all entries, retrying any that fail (for example on an overloaded machine). */
export async function putAll(
  client: Client,
  entries: readonly { readonly key: string; readonly value: unknown }[],
  level?: Level,
): Promise<void> {
  let left = entries;
  await until(async () => {
    const stored = await client.putMany(left, { level, timeoutMs: 30_000, allSettled: true });
    const failed = new Set(stored.filter(({ ok }) => !ok).map(({ key }) => key));
    left = left.filter(({ key }) => failed.has(key));
    return left.length === 0;
  }, 'every entry is stored');
}

interface Received {
  readonly receipt: { readonly missing: readonly string[]; readonly hinted: number };
}

/**
 * Retries a call until its response reports at least `count` unreachable replicas. Nodes take time to detect a
 * partition.
 */
export function untilMissing<T extends Received>(count: number, call: () => Promise<T>): Promise<T> {
  return until<T>(async () => {
    const answer = await call().catch((error: unknown) => {
      if (!(error instanceof FulcrumError)) throw error;
    });
    return answer !== undefined && answer.receipt.missing.length >= count && answer;
  }, `a receipt reports ${count} missing replicas`);
}

export async function refusal(call: Promise<unknown>): Promise<FulcrumError> {
  try {
    await call;
  } catch (error) {
    if (error instanceof FulcrumError) return error;
    throw error;
  }
  throw new Error('the call succeeded');
}
