/** `npm run chaos:soak`: cycles through all scenarios and their policies for a fixed time, then prints a summary. */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import Table from 'cli-table3';
import { messageOf } from '../src/core/errors.js';
import type { Policy } from '../src/core/policy.js';
import { writeReport } from './report/write-report.js';
import { runScenario } from './run/run-scenario.js';
import { scaleToDuration, type Scenario } from './scenario/scenario.js';
import { shippedScenarios } from './scenario/load.js';

const HELP = `Cycles through all built-in scenarios and their policies for a fixed time.

  npm run chaos:soak -- [--minutes 30] [--seed 1] [--seconds 30] [--scenario NAME]... [--report fulcrum-chaos/soak] [--json]

  --minutes   stop starting new runs after this time (default: 30)
  --seed      seed of the first run, incremented for each later run (default: 1)
  --seconds   duration of each run (default: 30)
  --scenario  run only this scenario; repeatable
  --report    directory for the reports of invalid and undecided runs
  --json      print JSON instead of a table

Exit codes: 0 all guarantees held, 1 a guarantee was violated, 2 usage error, 3 a run failed or was undecided.`;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '30' },
    seed: { type: 'string', default: '1' },
    seconds: { type: 'string', default: '30' },
    scenario: { type: 'string', multiple: true, default: [] },
    report: { type: 'string', default: 'fulcrum-chaos/soak' },
    json: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

interface Round {
  readonly scenario: Scenario;
  readonly policy: Policy;
}

interface SummaryRow {
  readonly scenario: string;
  readonly policy: Policy;
  runs: number;
  held: number;
  broken: number;
  failed: number;
  operations: number;
}

async function main(): Promise<number> {
  const [minutes, seed, seconds] = [Number(values.minutes), Number(values.seed), Number(values.seconds)];
  if (values.help) return printAndReturn(HELP, 0);
  const rounds = await roundsOf(values.scenario);
  const fits = minutes > 0 && Number.isInteger(seed) && seconds >= 5 && rounds.length > 0;
  if (!fits) return printAndReturn(HELP, 2);
  const untilMs = performance.now() + minutes * 60_000;
  const lines = rounds.map(({ scenario, policy }): SummaryRow => {
    return { scenario: scenario.name, policy, runs: 0, held: 0, broken: 0, failed: 0, operations: 0 };
  });
  for (let number = 0; performance.now() < untilMs; number += 1) {
    const { scenario, policy } = rounds[number % rounds.length]!;
    const line = lines[number % rounds.length]!;
    await runOne({ policy, scenario: scaleToDuration(scenario, seconds) }, seed + number, line);
  }
  return summarize(lines.filter(({ runs }) => runs > 0));
}

/** Schedules every scenario once before repeating any under another policy, so that a short soak covers many. */
async function roundsOf(names: readonly string[]): Promise<Round[]> {
  const scenarios = (await shippedScenarios()).filter(({ name }) => names.length === 0 || names.includes(name));
  const max = Math.max(0, ...scenarios.map(({ policies }) => policies.length));
  return Array.from({ length: max }, (_, turn) => turn).flatMap((turn) =>
    scenarios.flatMap((scenario): Round[] => {
      const policy = scenario.policies[turn];
      return policy === undefined ? [] : [{ scenario, policy }];
    }),
  );
}

async function runOne({ scenario, policy }: Round, seed: number, line: SummaryRow): Promise<void> {
  const title = `${scenario.name} ${policy} seed ${seed}`;
  line.runs += 1;
  try {
    const run = await runScenario(scenario, { policy, seed });
    line.operations += run.result.operations;
    const { verdict } = run.result;
    if (verdict === 'valid') line.held += 1;
    else if (verdict === 'invalid') line.broken += 1;
    else line.failed += 1;
    process.stderr.write(`${title}: ${verdict}, ${run.result.operations} operations\n`);
    if (verdict === 'valid') return;
    const folder = join(values.report, `${scenario.name}-${policy.replace('/', '').toLowerCase()}-${seed}`);
    await writeReport(folder, run);
    process.stderr.write(`  report saved in ${folder}\n`);
  } catch (error) {
    line.failed += 1;
    process.stderr.write(`${title}: failed to run: ${messageOf(error)}\n`);
  }
}

function summarize(lines: readonly SummaryRow[]): number {
  const broken = lines.reduce((sum, line) => sum + line.broken, 0);
  const failed = lines.reduce((sum, line) => sum + line.failed, 0);
  const runs = lines.reduce((sum, line) => sum + line.runs, 0);
  const operations = lines.reduce((sum, line) => sum + line.operations, 0);
  if (values.json) process.stdout.write(`${JSON.stringify({ runs, broken, failed, operations, lines }, null, 2)}\n`);
  else {
    const head = ['scenario', 'policy', 'runs', 'held', 'broken', 'undecided or failed', 'operations'];
    const table = new Table({ head, style: { head: [], border: [], compact: true } });
    table.push(
      ...lines.map((line) => [
        line.scenario,
        line.policy,
        ...[line.runs, line.held, line.broken, line.failed, line.operations].map(String),
      ]),
    );
    const text =
      broken > 0 ? `${broken} violated a guarantee` : failed > 0 ? 'no violation found' : 'all guarantees held';
    process.stdout.write(`${table.toString()}\n${runs} runs, ${operations} operations: ${text}.\n`);
  }
  return broken > 0 ? 1 : failed > 0 ? 3 : 0;
}

function printAndReturn(text: string, code: number): number {
  (code === 0 ? process.stdout : process.stderr).write(`${text}\n`);
  return code;
}

process.exitCode = await main();
