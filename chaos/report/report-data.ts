/** Builds the JSON report of a run. The history is stored separately. */
import type { Outcome, Verdict } from '../checkers/verdict.js';
import { describe } from '../checkers/operation.js';
import type { Engine } from '../run/engines.js';
import type { RunMetrics } from '../run/run-metrics.js';
import type { RunResult } from '../run/run-scenario.js';
import type { Scenario } from '../scenario/scenario.js';

export interface ReportSpan {
  readonly title: string;
  /** When the fault began, in seconds from the start of the workload. */
  readonly fromS: number;
  readonly toS: number;
  /** When the probe confirmed the fault; null if it did not, or if the action has no probe. */
  readonly confirmedS: number | null;
  readonly problem: string | null;
  /** What the fault did, if it says so. */
  readonly effect?: string | undefined;
}

interface ReportVerdict {
  readonly checker: string;
  readonly verdict: Outcome;
  readonly checkedOperations: number;
  readonly violations: number;
  /** Descriptions of the first few violations, with the operations involved. */
  readonly explanations: readonly string[];
}

/** A run's settings, measurements and verdicts. */
export interface ReportData extends RunMetrics, Pick<Scenario, 'title' | 'about' | 'nodes' | 'replicas' | 'seconds'> {
  readonly scenario: string;
  readonly engine: Engine;
  readonly policy: string;
  readonly seed: number;
  readonly toxiproxy: string;
  /** True if the verdict is `valid`. */
  readonly held: boolean;
  readonly verdict: Outcome;
  /** Why the verdict is `undecided`, for example because no fault took effect. */
  readonly reason?: string | undefined;
  readonly operations: number;
  /** Milliseconds from healing until all replicas converged, or null if they did not. */
  readonly convergedMs: number | null;
  readonly verdicts: readonly ReportVerdict[];
  readonly spans: readonly ReportSpan[];
  /** Number of faults that could not be injected, confirmed or healed. */
  readonly unseenFaults: number;
}

const EXPLANATIONS_MAX = 3;

export function reportOf(run: RunResult): ReportData {
  const { scenario, engine, policy, seed, toxiproxy, result, measured, settledMs } = run;
  const { name, title, about, nodes, replicas, seconds } = scenario;
  const spans = spansOf(run);
  return {
    scenario: name,
    title,
    about,
    engine,
    policy,
    nodes,
    replicas,
    seconds,
    seed,
    toxiproxy,
    held: result.verdict === 'valid',
    verdict: result.verdict,
    reason: result.reason,
    operations: result.operations,
    convergedMs: settledMs === undefined ? null : Math.round(settledMs),
    verdicts: result.verdicts.map(verdictOf),
    spans,
    unseenFaults: spans.filter(({ problem }) => problem !== null).length,
    ...roundMetrics(measured),
  };
}

function spansOf({ spans, startMs }: RunResult): ReportSpan[] {
  const seconds = (ms: number): number => Math.round(ms - startMs) / 1_000;
  return spans.map(({ title, fromMs, toMs, confirmedMs, problem, effect }) => ({
    title,
    fromS: seconds(fromMs),
    toS: seconds(toMs ?? fromMs),
    confirmedS: confirmedMs === undefined ? null : seconds(confirmedMs),
    problem: problem ?? null,
    effect,
  }));
}

function verdictOf({ checker, verdict, checkedOperations, violations, undecidedKeys }: Verdict): ReportVerdict {
  const explained = violations.slice(0, EXPLANATIONS_MAX).map(({ key, explanation, operations }) => {
    const shown = operations.slice(0, 6).map(describe);
    return `key ${JSON.stringify(key)}: ${explanation}${shown.length > 0 ? ` (${shown.join('; ')})` : ''}`;
  });
  const undecided =
    undecidedKeys.length === 0 ? [] : [`search budget exceeded for keys: ${undecidedKeys.slice(0, 5).join(', ')}`];
  return {
    checker,
    verdict,
    checkedOperations,
    violations: violations.length,
    explanations: [...explained, ...undecided],
  };
}

function roundMetrics({ totals, groups, moments }: RunMetrics): RunMetrics {
  const round = <T>(value: T): T => (typeof value === 'number' ? ((Math.round(value * 1_000) / 1_000) as T) : value);
  const all = <T extends object>(record: T): T =>
    Object.fromEntries(Object.entries(record).map(([name, value]) => [name, round(value as unknown)])) as T;
  return {
    totals: all(totals),
    groups,
    moments: moments.map((moment) => ({ ...all(moment), availability: all(moment.availability) })),
  };
}
