/** The shape of a pattern's demonstration, and the helpers that several demonstrations use. */
import { waitUntil } from '../../../cluster/processes/wait.js';
import { percentile } from '../../console/level-stats.js';
import type { TourFact } from '../../console/tour/step-types.js';
import { retryableRefusal } from '../../core/errors.js';

export interface Pattern {
  /** The argument of `fulcrum tour`. */
  readonly name: string;
  readonly title: string;
  /** Explains the pattern and the experiment. */
  readonly lead: string;
  /** The page and section that tell how to use the pattern. */
  readonly manual: string;
  /** Starts a cluster, yields each step once it is measured, and stops the cluster. */
  run(): AsyncIterable<PatternStep>;
}

export interface PatternStep {
  readonly title: string;
  readonly facts: readonly TourFact[];
}

/** Long enough for a busy machine, so that a call fails only where the demonstration intends it. */
export const TIMEOUT_MS = 30_000;

export async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  if (await waitUntil(holds, TIMEOUT_MS)) return;
  throw retryableRefusal('TIMEOUT', `The tour timed out after ${TIMEOUT_MS / 1_000} s waiting until ${what}.`);
}

export async function timed<T>(run: () => Promise<T>): Promise<{ readonly ms: number; readonly result: T }> {
  const startedMs = performance.now();
  const result = await run();
  return { ms: performance.now() - startedMs, result };
}

export function medianMs(calls: readonly { readonly ms: number }[]): number {
  const sorted = calls.map(({ ms }) => ms).sort((a, b) => a - b);
  return percentile(sorted, 0.5) ?? 0;
}
