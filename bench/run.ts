/** Entry point of `npm run bench`. */
import { writeFile } from 'node:fs/promises';
import { CommanderError } from 'commander';
import { parseArguments, type BenchOptions } from './arguments.js';
import type { Comparison } from './compare/compare.js';
import { balancingLines, measureBalancing } from './measures/balancing.js';
import { baselineLines, measureBaseline } from './measures/baseline.js';
import { benchmark } from './benchmark.js';
import { changesLines, measureChanges } from './measures/changes.js';
import { edgeLines, measureEdge } from './measures/edge.js';
import { enduranceLines, measureEndurance } from './measures/endurance.js';
import { growthLines, measureGrowth } from './measures/growth.js';
import { lostDiskLines, measureLostDisk } from './measures/lost-disk.js';
import { bareLines, measureBare } from './measures/bare.js';
import { liveCostLines, measureLiveCost } from './measures/live-cost.js';
import { pagingSvg } from './report/paging-chart.js';
import { profileCases } from './measures/profile-cases.js';
import { largeValuesLines, measureLargeValues } from './large-values.js';
import { measureMoving, movingLines } from './measures/moving.js';
import { measurePeers, peersLines } from './measures/peers.js';
import { measureRedisDoors, redisDoorLines } from './measures/redis-doors.js';
import { measureSecurity, securityLines } from './measures/security.js';
import { measureStartup, startupLines } from './measures/startup.js';
import { markdownText, terminalText } from './report/tables.js';

const EXIT = { done: 0, failed: 1, usage: 2 } as const;

async function main(argv: readonly string[]): Promise<number> {
  let options: BenchOptions;
  try {
    options = parseArguments(argv);
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? EXIT.done : EXIT.usage;
  }
  try {
    return await chosen(options);
  } catch (error) {
    process.stderr.write(`error: ${error instanceof Error ? error.message : String(error)}\n`);
    return EXIT.failed;
  }
}

/** Modes that replace the default run, by option name. */
const SWITCHES: readonly [name: keyof BenchOptions, run: (options: BenchOptions) => Promise<number>][] = [
  ['liveCost', (options) => printing(options, measureLiveCost(options), liveCostLines)],
  ['changes', (options) => printing(options, measureChanges(options), changesLines)],
  ['security', (options) => printing(options, measureSecurity(options), securityLines)],
  ['edge', (options) => printing(options, measureEdge(options), edgeLines)],
  ['moving', (options) => printing(options, measureMoving(options), movingLines)],
  ['lostDisk', (options) => printing(options, measureLostDisk(options), lostDiskLines)],
  ['redis', (options) => printing(options, measureRedisDoors(options), redisDoorLines)],
  ['bare', (options) => printing(options, measureBare(options), bareLines)],
  ['startup', (options) => printing(options, measureStartup(options), startupLines)],
  ['largeValues', (options) => printing(options, measureLargeValues(options), largeValuesLines)],
  ['growth', growth],
  ['balancing', balancing],
  ['peers', peers],
];

async function chosen(options: BenchOptions): Promise<number> {
  for (const [name, run] of SWITCHES) if (options[name] !== undefined) return run(options);
  if (options.endurance !== undefined)
    return printing(options, measureEndurance(options.endurance, options), enduranceLines);
  if (options.baseline !== undefined) return baseline(options, options.baseline);
  return options.profile === undefined ? measured(options) : profiled(options, options.profile);
}

async function measured(options: BenchOptions): Promise<number> {
  const report = await benchmark(options);
  process.stdout.write(`${options.json ? JSON.stringify(report, null, 2) : terminalText(report)}\n`);
  if (options.markdown !== undefined) await writeFile(options.markdown, markdownText(report));
  if (options.chart !== undefined && report.paging !== null) await writeFile(options.chart, pagingSvg(report.paging));
  const reached = report.marks.every(({ verdict }) => verdict === 'pass');
  if (report.failures.length > 0) return EXIT.failed;
  return options.checkMarks && !reached ? EXIT.failed : EXIT.done;
}

async function balancing(options: BenchOptions): Promise<number> {
  const measured = await measureBalancing(options);
  const lines = balancingLines(measured);
  if (options.markdown !== undefined) await writeFile(options.markdown, `${lines.join('\n')}\n`);
  return printed(options, measured, lines);
}

async function peers(options: BenchOptions): Promise<number> {
  const measured = await measurePeers(options);
  return compared(options, measured, peersLines(measured), 'Fulcrum compared with other stores');
}

async function growth(options: BenchOptions): Promise<number> {
  const measured = await measureGrowth(options);
  return compared(options, measured, growthLines(measured), 'More keys, more nodes');
}

async function baseline(options: BenchOptions, folder: string): Promise<number> {
  const measured = await measureBaseline(folder, options);
  return compared(options, measured, baselineLines(measured), 'Fulcrum compared with another checkout');
}

async function compared(
  options: BenchOptions,
  measured: Comparison,
  lines: readonly string[],
  title: string,
): Promise<number> {
  if (options.markdown !== undefined) {
    await writeFile(options.markdown, [`# ${title}`, '', ...lines, ''].join('\n'));
  }
  printed(options, measured, lines);
  if (measured.failures.length > 0) return EXIT.failed;
  const reached = measured.marks.every(({ verdict }) => verdict === 'pass');
  return options.checkMarks && !reached ? EXIT.failed : EXIT.done;
}

async function profiled(options: BenchOptions, folder: string): Promise<number> {
  const profiles = await profileCases(options, folder);
  const text = options.json ? JSON.stringify(profiles, null, 2) : profiles.map(({ summary }) => summary).join('\n');
  process.stdout.write(`${text}\n`);
  return EXIT.done;
}

async function printing<T>(
  options: BenchOptions,
  measuring: Promise<T>,
  linesOf: (measured: T) => readonly string[],
): Promise<number> {
  const result = await measuring;
  return printed(options, result, linesOf(result));
}

function printed(options: BenchOptions, measured: unknown, lines: readonly string[]): number {
  process.stdout.write(`${options.json ? JSON.stringify(measured, null, 2) : lines.join('\n')}\n`);
  return EXIT.done;
}

process.exitCode = await main(process.argv.slice(2));
