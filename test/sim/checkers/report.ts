/** Prints the report for a run that violated an invariant. */
import type { Plan } from '../plan/plan.js';
import { runPlan } from '../run-plan.js';
import { shrink } from '../plan/shrink.js';
import type { Violation } from './violation.js';

type Print = (line: string) => void;

/** A long transcript is truncated to its first and last lines. */
const HEAD_LINES = 200;
const TAIL_LINES = 200;

/** Minimizes a failing simulation and prints its event log. `flags` are the `npm run sim` flags that reproduce it. */
export function reportFailure(plan: Plan, violation: Violation, flags: readonly string[], print: Print): void {
  print(`\nseed ${plan.seed} violated "${violation.invariant}":\n${violation.message}\n`);
  const shrunk = shrink(plan, violation);
  print(`Minimized the failing simulation in ${shrunk.runs} runs: ${describePlan(shrunk.plan)}\n`);
  printTranscript(shrunk.plan, print);
  print(`\nReplay: npm run sim -- --seed ${[plan.seed, ...flags].join(' ')} --replay`);
}

/**
 * Runs a simulation and prints its event log. A failing one is minimized first, unless `fullHistory` is set. Returns
 * true if all invariants held.
 */
export function replay(plan: Plan, flags: readonly string[], fullHistory: boolean, print: Print): boolean {
  const { violation } = runPlan(plan);
  if (violation === undefined || fullHistory) {
    print(describePlan(plan));
    printTranscript(plan, print);
  } else reportFailure(plan, violation, flags, print);
  return violation === undefined;
}

function printTranscript(plan: Plan, print: Print): void {
  const { transcript, violation } = runPlan(plan, { trace: true });
  const [head, tail] = [transcript.slice(0, HEAD_LINES), transcript.slice(HEAD_LINES)];
  for (const line of head) print(line);
  if (tail.length > TAIL_LINES) print(`           … ${tail.length - TAIL_LINES} lines left out …`);
  for (const line of tail.slice(-TAIL_LINES)) print(line);
  print(
    violation === undefined
      ? 'No invariant was broken.'
      : `           ==> "${violation.invariant}": ${violation.message}`,
  );
}

function describePlan({ nodes, replicas, policy, clients, faults, scheduler, network }: Plan): string {
  const operations = clients.map(({ name, operations: count }) => `${name}:${count}`).join(' ');
  return (
    `${nodes.length} nodes, ${replicas} replicas, ${policy}, ${scheduler.kind} scheduler, operations ${operations}, ` +
    `${faults.length} faults, drop ${network.drop}, duplicate ${network.duplicate}`
  );
}
