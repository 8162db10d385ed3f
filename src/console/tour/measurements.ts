/** Measurement, polling and formatting helpers for the tour steps. */
import { setTimeout as sleep } from 'node:timers/promises';
import { FulcrumError, retryableRefusal } from '../../core/errors.js';
import type { Level } from '../../core/level.js';
import type { Receipt } from '../../core/receipt.js';
import { percentile } from '../level-stats.js';
import { KEY_PREFIX, KEY_TTL_MS } from '../load-generator.js';
import { failureOf } from '../event-format.js';
import type { ReadOutcome } from '../ports.js';
import type { TourFact, TourState, TourCluster } from './step-types.js';

const POLL_MS = 50;
/** Polling timeout. Failure detection takes about a second, but much longer on a loaded machine. */
const TIMEOUT_MS = 30_000;
const LATENCY_SAMPLE_COUNT = 24;
/** Maximum number of keys to try when searching for one that is replicated on a given node. */
const KEYS_MAX = 64;

interface LevelLatencies {
  readonly putMs: number;
  readonly getMs: number;
  /** The distinct guarantees in the receipts. */
  readonly guarantees: readonly string[];
}

export function fact(text: string, figures: TourFact['figures'] = {}, isWarning = false): TourFact {
  return { text, figures, isWarning };
}

export function warning(text: string, figures: TourFact['figures'] = {}): TourFact {
  return fact(text, figures, true);
}

export async function measureCall<T>(
  { clock }: TourCluster,
  run: () => Promise<T>,
): Promise<{ readonly ms: number; readonly value: T }> {
  const before = clock.monotonicMs();
  const value = await run();
  return { ms: rounded(clock.monotonicMs() - before), value };
}

/** Measures median write and read latency at a level, sending sequential requests to the nodes in rotation. */
export async function measureLatencies(stage: TourCluster, level: Level): Promise<LevelLatencies> {
  const puts: number[] = [];
  const gets: number[] = [];
  const guarantees = new Set<string>();
  const record = (receipt: Receipt): unknown => guarantees.add(receipt.guarantee);
  for (let i = 0; i < LATENCY_SAMPLE_COUNT; i += 1) {
    const caller = stage.caller(stage.nodes[i % stage.nodes.length]!);
    const key = `${KEY_PREFIX}tour/${level}/${i % 6}`;
    const put = await measureCall(stage, () => caller.put(key, i, { level, ttlMs: KEY_TTL_MS }));
    const get = await measureCall(stage, () => caller.get(key, { level }));
    puts.push(put.ms);
    gets.push(get.ms);
    record(put.value.receipt);
    record(get.value.receipt);
  }
  return { putMs: medianOf(puts), getMs: medianOf(gets), guarantees: [...guarantees].sort() };
}

/** Polls until the condition holds. Rejects with a TIMEOUT error that quotes `what`. */
export async function pollUntil(stage: TourCluster, what: string, holds: () => Promise<boolean>): Promise<void> {
  const deadline = stage.clock.monotonicMs() + TIMEOUT_MS;
  while (!(await holds())) {
    if (stage.clock.monotonicMs() > deadline) {
      throw retryableRefusal('TIMEOUT', `The tour timed out after ${TIMEOUT_MS / 1_000} s waiting until ${what}.`);
    }
    await sleep(POLL_MS);
  }
}

/** Returns a tour key that is replicated on `node`, creating it on first use. */
export async function keyHeldBy(stage: TourCluster, node: string, state: TourState): Promise<string> {
  if (state.key !== undefined) return state.key;
  const run = Math.floor(stage.clock.monotonicMs() * 1_000).toString(36);
  for (let i = 0; i < KEYS_MAX; i += 1) {
    const key = `${KEY_PREFIX}tour/${run}-${i}`;
    const { receipt } = await stage.caller(node).put(key, 'initial value', { level: 'ALL', ttlMs: KEY_TTL_MS });
    if (!receipt.replicas.includes(node)) continue;
    state.key = key;
    return key;
  }
  throw retryableRefusal('NOT_FOUND', `None of the ${KEYS_MAX} keys tried has a replica on ${node}.`);
}

/** Waits until a read at ALL succeeds on every node and returns the same version. */
export async function untilConverged(stage: TourCluster, key: string): Promise<ReadOutcome[]> {
  let reads: ReadOutcome[] = [];
  await pollUntil(stage, 'all nodes can reach each other', async () => {
    const asked = await Promise.all(
      stage.nodes.map((node) => resultOrError(stage.caller(node).get(key, { level: 'ALL' }))),
    );
    reads = asked.flatMap((one) => (one instanceof FulcrumError ? [] : [one]));
    return reads.length === stage.nodes.length && new Set(reads.map(({ version }) => version)).size === 1;
  });
  return reads;
}

export async function resultOrError<T>(call: Promise<T>): Promise<T | FulcrumError> {
  return call.catch(failureOf);
}

export function timeText(ms: number): string {
  return ms >= 1_000 ? `${(ms / 1_000).toFixed(1)} s` : `${ms >= 10 ? ms.toFixed(0) : ms.toFixed(1)} ms`;
}

export function quoted(value: unknown): string {
  return typeof value === 'string' ? `“${value}”` : value === undefined ? 'nothing' : JSON.stringify(value);
}

function medianOf(values: readonly number[]): number {
  return (
    percentile(
      [...values].sort((a, b) => a - b),
      0.5,
    ) ?? 0
  );
}

function rounded(ms: number): number {
  return Math.round(ms * 100) / 100;
}
