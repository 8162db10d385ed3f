/** Entry point of `npm run bench`. */
import { writeFile } from 'node:fs/promises';
import { CommanderError } from 'commander';
import { parseArguments, type BenchOptions } from './arguments.js';
import { measureCapacity } from './capacity/capacity.js';
import { capacityTable } from './capacity/results.js';
import type { Comparison } from './compare/compare.js';
import { balancingLines, measureBalancing } from './measures/balancing.js';
import { baselineLines, measureBaseline } from './measures/baseline.js';
import { cpuPerCallLines, measureCpuPerCall } from './measures/cpu-per-call.js';
import { benchmark } from './default-run.js';
import { measureOverload } from './overload/overload.js';
import { overloadLines } from './overload/overload-table.js';
import { profileCases } from './measures/profile-cases.js';
import { hotKeyLines, measureHotKey } from './hot-key/hot-key.js';
import { measureRebalancing, rebalancingLines } from './measures/rebalancing.js';
import { measurePeers } from './measures/peers.js';
import { peersLines } from './report/peer-tables.js';
import { measureRedisEndpoints, redisEndpointLines } from './measures/redis-endpoints.js';
import { measureSdkCalls, sdkCallLines } from './measures/sdk-calls.js';
import { measureSecurity, securityLines } from './measures/security.js';
import { measureSlowNode } from './slow-node/slow-node.js';
import { slowNodeLines } from './slow-node/slow-node-table.js';
import { markdownText, terminalText } from './report/tables.js';
import { machineLine } from './text/number-format.js';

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
    return await runSelectedMode(options);
  } catch (error) {
    process.stderr.write(`error: ${error instanceof Error ? error.message : String(error)}\n`);
    return EXIT.failed;
  }
}

/** Maps each command-line option that selects a special benchmark to the function that runs it. */
const SWITCHES: readonly [name: keyof BenchOptions, run: (options: BenchOptions) => Promise<number>][] = [
  ['security', (options) => awaitAndPrint(options, measureSecurity(options), securityLines)],
  ['moving', (options) => awaitAndPrint(options, measureRebalancing(options), rebalancingLines)],
  ['redis', (options) => awaitAndPrint(options, measureRedisEndpoints(options), redisEndpointLines)],
  ['hotKey', (options) => awaitAndPrint(options, measureHotKey(options), hotKeyLines)],
  ['sdkCalls', (options) => awaitAndPrint(options, measureSdkCalls(options), sdkCallLines)],
  ['cpu', (options) => awaitAndPrint(options, measureCpuPerCall(options), cpuPerCallLines)],
  ['balancing', balancing],
  ['peers', peers],
  ['overload', (options) => reportRows(options, measureOverload(options), overloadLines)],
  ['slowNode', (options) => reportRows(options, measureSlowNode(options), slowNodeLines)],
  ['capacity', capacity],
];

async function runSelectedMode(options: BenchOptions): Promise<number> {
  for (const [name, run] of SWITCHES) if (options[name] !== undefined) return run(options);
  if (options.baseline !== undefined) return baseline(options, options.baseline);
  return options.profile === undefined ? measured(options) : runProfile(options, options.profile);
}

async function measured(options: BenchOptions): Promise<number> {
  const report = await benchmark(options);
  process.stdout.write(`${options.json ? JSON.stringify(report, null, 2) : terminalText(report)}\n`);
  if (options.markdown !== undefined) await writeFile(options.markdown, markdownText(report));
  const reached = report.marks.every(({ verdict }) => verdict === 'pass');
  if (report.failures.length > 0) return EXIT.failed;
  return options.checkMarks && !reached ? EXIT.failed : EXIT.done;
}

async function balancing(options: BenchOptions): Promise<number> {
  const measured = await measureBalancing(options);
  const lines = balancingLines(measured);
  if (options.markdown !== undefined) await writeFile(options.markdown, `${lines.join('\n')}\n`);
  return printResult(options, measured, lines);
}

async function peers(options: BenchOptions): Promise<number> {
  const measured = await measurePeers(options);
  return reportComparison(options, measured, peersLines(measured), 'Fulcrum compared with other stores');
}

async function reportRows<T extends { readonly failures: readonly string[] }>(
  options: BenchOptions,
  measuring: Promise<T>,
  linesOf: (measured: T) => readonly string[],
): Promise<number> {
  const measured = await measuring;
  const lines = linesOf(measured);
  printResult(options, measured, lines);
  if (options.markdown !== undefined) await writeFile(options.markdown, `${lines.join('\n')}\n`);
  return measured.failures.length > 0 ? EXIT.failed : EXIT.done;
}

async function capacity(options: BenchOptions): Promise<number> {
  const measured = await measureCapacity(options);
  const lines = [machineLine(measured.machine), '', ...capacityTable(measured.rows)];
  printResult(options, measured, lines);
  if (options.markdown !== undefined) await writeFile(options.markdown, `${lines.join('\n')}\n`);
  const failing = options.checkMarks ? ['failed', 'miss', 'skipped'] : ['failed'];
  return measured.rows.some(({ verdict }) => failing.includes(verdict)) ? EXIT.failed : EXIT.done;
}

async function baseline(options: BenchOptions, folder: string): Promise<number> {
  const measured = await measureBaseline(folder, options);
  return reportComparison(options, measured, baselineLines(measured), 'Fulcrum compared with another checkout');
}

async function reportComparison(
  options: BenchOptions,
  measured: Comparison,
  lines: readonly string[],
  title: string,
): Promise<number> {
  if (options.markdown !== undefined) {
    await writeFile(options.markdown, [`# ${title}`, '', ...lines, ''].join('\n'));
  }
  printResult(options, measured, lines);
  if (measured.failures.length > 0) return EXIT.failed;
  const reached = measured.marks.every(({ verdict }) => verdict === 'pass');
  return options.checkMarks && !reached ? EXIT.failed : EXIT.done;
}

async function runProfile(options: BenchOptions, folder: string): Promise<number> {
  const profiles = await profileCases(options, folder);
  const text = options.json ? JSON.stringify(profiles, null, 2) : profiles.map(({ summary }) => summary).join('\n');
  process.stdout.write(`${text}\n`);
  return EXIT.done;
}

async function awaitAndPrint<T>(
  options: BenchOptions,
  measuring: Promise<T>,
  linesOf: (measured: T) => readonly string[],
): Promise<number> {
  const result = await measuring;
  return printResult(options, result, linesOf(result));
}

function printResult(options: BenchOptions, measured: unknown, lines: readonly string[]): number {
  process.stdout.write(`${options.json ? JSON.stringify(measured, null, 2) : lines.join('\n')}\n`);
  return EXIT.done;
}

process.exitCode = await main(process.argv.slice(2));
