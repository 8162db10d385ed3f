/** `fulcrum chaos run`, `scenarios` and `sdk`: inject faults into temporary clusters and check the results. */
import { join } from 'node:path';
import { Option, type Command } from 'commander';
import { renderVerdicts } from '../../../chaos/check.js';
import type { ReportData } from '../../../chaos/report/report-data.js';
import { outcomeText, summaryOf } from '../../../chaos/report/report-page.js';
import { writeReport } from '../../../chaos/report/write-report.js';
import { ENGINES, supportedPolicies, type Engine } from '../../../chaos/run/engines.js';
import { runScenario } from '../../../chaos/run/run-scenario.js';
import { ACTION_USAGES } from '../../../chaos/scenario/actions.js';
import { scaleToDuration, type Scenario } from '../../../chaos/scenario/scenario.js';
import { findScenario, shippedScenarios } from '../../../chaos/scenario/load.js';
import { CALL_TIMEOUT_MS, compareClients, type ClientVariantResult } from '../../../chaos/sdk/compare.js';
import { ATTEMPT_TIMEOUT_MS, SLOW_NODE } from '../../../chaos/sdk/node-failure-cases.js';
import type { Policy } from '../../core/policy.js';
import { addJsonOption, parsePolicy, integerParser } from '../arguments.js';
import { example, commandAction } from '../program.js';
import { ChaosProgress } from '../terminal/chaos-progress.js';
import { EXIT, type ExitCode } from '../terminal/exit-codes.js';
import type { Output } from '../terminal/output.js';
import { shortPath, textTable } from '../terminal/text-table.js';

interface ChaosRunOptions {
  readonly policy?: Policy | undefined;
  readonly seconds?: number | undefined;
  readonly seed?: number | undefined;
  readonly report?: string | undefined;
  readonly toxiproxy?: 'installed' | 'embedded' | undefined;
  readonly engine?: Engine | undefined;
}

const SEED_DEFAULT = 7;
const REPORT_FOLDER_DEFAULT = 'fulcrum-chaos';

const SECONDS_MAX = 3_600;

const RUN_EXIT_CODES_HELP = `
This command overrides the general exit codes:
  0  all guarantees held
  1  a guarantee was violated
  2  usage error or unreadable scenario
  3  undecided: no fault took effect, nothing could be checked, or the search budget ran out`;

const SCENARIO_FILE_HELP = `
A scenario file has one directive per line (explanations on the right):
  title My own
  policy PC/EC PA/EL                      one run per policy; "each" runs all four
  workload register counters              register, counters, increments, deletes, sessions, latency, bank,
                                          large-values, expiry
  nodes 3
  zones eu us ap                          actions can name a zone in place of a node
  zone-latency 60ms eu:us=80ms            round trips between zones, or "typical"
  client app1 in eu                       a client that network actions can name
  seconds 60                              --seconds scales all times
  at 10s for 20s  partition n1 | n2 n3    without "for", lasts until "heal" or the end
  from 35s to 50s every 4s for 1s  pause n2
  at 55s  heal

Actions (see \`chaos partition --help\` for the partition syntax):
  ${ACTION_USAGES.join('\n  ')}`;

export function addScenarioCommands(chaos: Command): void {
  addJsonOption(
    chaos.command('run').argument('<scenario>', 'a name from `fulcrum chaos scenarios`, or a scenario file'),
  )
    .description('run a workload under faults on a temporary cluster and check for consistency violations')
    .option(
      '--policy <policy>',
      'consistency policy: PC/EC, PC/EL, PA/EC or PA/EL (default: every policy in the scenario)',
      parsePolicy,
    )
    .option(
      '--seconds <n>',
      'duration of the run; fault times are scaled to fit (default: from the scenario)',
      integerParser(5, SECONDS_MAX),
    )
    .option('--seed <n>', 'random seed for the workload and for bit flips (default: 7)', integerParser(0, 2 ** 31 - 1))
    .option('--report <folder>', 'output folder for reports (default: fulcrum-chaos)')
    .addOption(
      new Option(
        '--toxiproxy <which>',
        'Toxiproxy implementation (default: installed if available, otherwise embedded)',
      ).choices(['installed', 'embedded']),
    )
    .addOption(new Option('--engine <which>', 'database to test (default: fulcrum)').choices(ENGINES))
    .addHelpText('after', SCENARIO_FILE_HELP)
    .addHelpText('after', RUN_EXIT_CODES_HELP)
    .addHelpText(
      'after',
      example(
        'chaos run split-brain --policy PA/EL --seconds 30',
        `chaos run split-brain --engine ${ENGINES.at(-1)}`,
        'chaos run ./my.scenario --json',
      ),
    )
    .action(
      commandAction((scenario: string, options: ChaosRunOptions, output: Output) =>
        chaosRun(scenario, options, output),
      ),
    );
  addJsonOption(chaos.command('scenarios'))
    .description('list the built-in fault scenarios')
    .addHelpText('after', example('chaos scenarios'))
    .action(commandAction(listScenarios));
  addJsonOption(chaos.command('sdk'))
    .description('compare clients with and without circuit breakers and hedging while one node is faulty')
    .option('--seed <n>', 'random seed for the workload (default: 7)', integerParser(0, 2 ** 31 - 1))
    .addHelpText('after', RUN_EXIT_CODES_HELP)
    .addHelpText('after', example('chaos sdk', 'chaos sdk --json'))
    .action(commandAction(compareSdk));
}

interface SavedReport {
  readonly report: ReportData;
  readonly folder: string;
}

/** Runs a scenario under each of its policies, or under `--policy`. Tests can replace the runner with `run`. */
export async function chaosRun(
  name: string,
  options: ChaosRunOptions,
  output: Output,
  run: typeof runScenario = runScenario,
): Promise<ExitCode> {
  const written = await findScenario(name);
  const scenario = scaleToDuration(written, options.seconds ?? written.seconds);
  const { engine } = options;
  const policies = supportedPolicies(engine, options.policy === undefined ? scenario.policies : [options.policy]);
  const reported: SavedReport[] = [];
  for (const policy of policies) reported.push(await runOne(scenario, policy, options, output, run));
  const all = reported.map(({ report, folder }) => reportToJson(report, folder));
  output.result(
    policies.length === 1 ? all[0] : { runs: all },
    ...(policies.length === 1 ? [] : overview(reported, output)),
  );
  return exitCodeFor(reported.map(({ report }) => report));
}

async function runOne(
  scenario: Scenario,
  policy: Policy,
  options: ChaosRunOptions,
  output: Output,
  run: typeof runScenario,
): Promise<SavedReport> {
  const { seed = SEED_DEFAULT, toxiproxy, engine } = options;
  output.note(output.noteStyle.bold(`${scenario.title}, ${policy}, ${scenario.seconds} s, seed ${seed}`));
  const progress = new ChaosProgress(output, scenario.seconds);
  const result = await run(scenario, { engine, policy, seed, toxiproxy, watcher: progress }).finally(() =>
    progress.stop(),
  );
  const folder = join(
    options.report ?? REPORT_FOLDER_DEFAULT,
    `${scenario.name}-${policy.replace('/', '').toLowerCase()}-${seed}${engine === undefined ? '' : `-${engine}`}`,
  );
  const report = await writeReport(folder, result);
  if (!output.json) output.result(undefined, ...linesOf(report, renderVerdicts(result.result), folder, output));
  return { report, folder };
}

function linesOf(report: ReportData, verdicts: string, folder: string, { style }: Output): string[] {
  const problems = report.spans.filter(({ problem }) => problem !== null);
  return [
    '',
    verdicts.trimEnd(),
    '',
    summaryOf(report),
    ...report.spans.flatMap(({ effect }) => effect ?? []),
    ...problems.map(({ title, problem }) => style.warning(`${title}: ${problem}`)),
    (report.held ? style.good : style.bad)(outcomeText(report)),
    `Report: ${shortPath(join(folder, 'report.html'))}`,
    '',
  ];
}

/** Returns the `--json` document: the report without the chart data. */
function reportToJson({ moments, groups: _, ...report }: ReportData, folder: string): object {
  return { ...report, moments: moments.length, folder };
}

function overview(reported: readonly SavedReport[], { style }: Output): string[] {
  const rows = reported.map(({ report: { policy, verdict, totals, convergedMs } }) => [
    policy,
    verdict,
    `${((totals.answered / Math.max(1, totals.calls)) * 100).toFixed(1)} %`,
    `${totals.p99Ms.toFixed(0)} ms`,
    convergedMs === null ? 'never' : `${(convergedMs / 1_000).toFixed(1)} s`,
  ]);
  return [textTable(['policy', 'verdict', 'answered', 'p99', 'converged'], rows, style)];
}

function exitCodeFor(reports: readonly ReportData[]): ExitCode {
  if (reports.some(({ verdict }) => verdict === 'invalid')) return EXIT.notFound;
  return reports.every(({ held }) => held) ? EXIT.done : EXIT.failed;
}

async function listScenarios(_options: object, output: Output): Promise<void> {
  const scenarios = await shippedScenarios();
  const rows = scenarios.map(({ name, title, policies, nodes, about }) => [
    name,
    `${title}: ${about}`,
    policies.length === 4 ? 'each' : policies.join(' '),
    String(nodes),
  ]);
  output.result(
    scenarios.map(({ steps, ...scenario }) => ({ ...scenario, steps: steps.length })),
    ...rows.map(
      ([name, about, policies, nodes]) =>
        `${output.style.bold(name!.padEnd(18))} ${about} (policy ${policies}, ${nodes} nodes)`,
    ),
  );
}

/** Measures the effect of circuit breakers and hedging while one node is faulty. */
async function compareSdk(options: { readonly seed?: number | undefined }, output: Output): Promise<ExitCode> {
  const { seed = SEED_DEFAULT } = options;
  const { sides, broken, undecided } = await compareClients({
    seed,
    onSituation: ({ name, about }) => output.note(output.noteStyle.dim(`  ${name}: ${about} …`)),
  });
  const problems = [...broken, ...undecided];
  const head = ['situation', 'client', 'calls', 'success', 'on time', 'p50', 'p99', 'retries', 'hedges', 'opened'];
  output.result(
    { callTimeoutMs: CALL_TIMEOUT_MS, attemptTimeoutMs: ATTEMPT_TIMEOUT_MS, sides, broken, undecided },
    textTable(head, sides.map(rowOf), output.style),
    '  Each client adds one feature to the row above. All three read and write the same keys at QUORUM, concurrently.',
    `  success: answered within ${CALL_TIMEOUT_MS} ms. on time: within the attempt timeout of ${ATTEMPT_TIMEOUT_MS} ms.`,
    breakerSummary(sides),
    problems.length === 0 ? output.style.good('  All guarantees held.') : output.style.bad(problems.join('\n')),
  );
  if (broken.length > 0) return EXIT.notFound;
  return undecided.length > 0 ? EXIT.failed : EXIT.done;
}

const CLIENT_LABELS: Readonly<Record<ClientVariantResult['resilience'], string>> = {
  off: 'retries',
  breakers: '+ breakers',
  on: '+ hedging',
};

const percent = (share: number): string => `${(share * 100).toFixed(1)} %`;

function rowOf(side: ClientVariantResult): string[] {
  return [
    side.situation,
    CLIENT_LABELS[side.resilience],
    String(side.calls),
    ...[side.success, side.onTime].map(percent),
    ...[side.p50Ms, side.p99Ms].map((ms) => `${ms.toFixed(ms < 10 ? 1 : 0)} ms`),
    ...[side.retries, side.hedges, side.breakersOpened].map(String),
  ];
}

function breakerSummary(sides: readonly ClientVariantResult[]): string {
  const onTime = (resilience: ClientVariantResult['resilience']): string =>
    percent(sides.find((side) => side.situation === SLOW_NODE.name && side.resilience === resilience)!.onTime);
  return `  With a slow node, ${onTime('off')} of a new client's calls were on time without circuit breakers, and ${onTime('breakers')} with them.`;
}
