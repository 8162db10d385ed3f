/** Spreads the work of V8's optimizing compiler over a node's first half minute. */
import { setFlagsFromString } from 'node:v8';

/** V8's default for how much bytecode a function runs between checks for optimization. */
const DEFAULT_BUDGET = 66 * 1024;
const FIRST_FACTOR = 16;
const HALVING_MS = 8_000;

/**
 * A node that starts under load would otherwise optimize all its code at once. That takes as much CPU time as serving
 * the requests, just while its caches are empty and its keys need prepare rounds.
 *
 * Like `letHeapGrow`, this must run after the program has loaded, and resets its flag on exit.
 */
export function optimizeGradually(): void {
  // Only the V8 of Node.js 20 has this flag.
  if (!process.versions.node.startsWith('20.')) return;
  const step = (factor: number): void => {
    setFlagsFromString(`--interrupt-budget=${factor * DEFAULT_BUDGET}`);
    if (factor > 1) setTimeout(step, HALVING_MS, factor / 2).unref();
  };
  step(FIRST_FACTOR);
  process.prependOnceListener('exit', () => step(1));
}
