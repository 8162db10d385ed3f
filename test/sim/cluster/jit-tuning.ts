import { setFlagsFromString } from 'node:v8';

/** The bytecode that a function executes between V8's checks for optimizing it. Node 20's default is 67,584. */
const INTERRUPT_BUDGET_BYTES = 1_000_000;

/**
 * Makes V8 optimize only the hottest functions. A simulation spreads its time over thousands of functions, and with the
 * default budget the optimizing compiler's threads use almost half of all CPU time.
 */
export function delayOptimization(): void {
  // Later versions of V8 have different flags, and print an error for an unknown one.
  if (process.versions.node.startsWith('20.')) setFlagsFromString(`--interrupt-budget=${INTERRUPT_BUDGET_BYTES}`);
}
