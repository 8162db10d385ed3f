/** `npm run pacelc`: measures and checks every policy and level on a healthy, a slow and a partitioned network. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import Table from 'cli-table3';
import { FulcrumError } from '../../src/core/errors.js';
import { POLICIES, isPolicy } from '../../src/core/policy.js';
import { isEngine, supportedPolicies } from '../run/engines.js';
import { CONDITION_TITLES } from './matrix-dimensions.js';
import { chartOf } from './chart.js';
import { exitCodeOf } from './exit-code.js';
import { withMatrix } from './markdown.js';
import { measureMatrix, type Matrix } from './matrix.js';
import { matrixPage } from './page.js';
import { COLUMN_HEADERS, machineText, policyText, rowOf, summaryOf } from './tables.js';

const DOCS_FOLDER = join('docs', 'experiments');

const HELP = `Measures latency, availability, staleness and lost updates for every policy and consistency level: on a healthy
network, with 20 ms between nodes, and on both sides of a partition. Checks the guarantee in every receipt.

  npm run pacelc -- [--seconds 8] [--seed 7] [--burst 14000] [--policy PC/EC]... [--engine cassandra]
                    [--out fulcrum-chaos/pacelc] [--docs] [--json]

  --seconds   duration of each of the 36 measurements (default: 8, about ten minutes in total)
  --seed      random seed of the workload (default: 7)
  --burst     extra, untimed operations to check in each linearizable measurement (default: 14000)
  --policy    measure only this policy; repeatable
  --engine    cassandra: also measure Cassandra, under the policies that both stores support
  --out       directory for pacelc.html, .md, .svg and .json (pacelc-cassandra.* with --engine cassandra)
  --docs      also update docs/experiments/pacelc.md and its chart and JSON file
  --json      print JSON instead of a table

Exit codes: 0 all guarantees held, 1 a guarantee was violated, 2 usage error, 3 undecided.`;

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '8' },
    seed: { type: 'string', default: '7' },
    burst: { type: 'string', default: '14000' },
    policy: { type: 'string', multiple: true, default: [...POLICIES] },
    engine: { type: 'string', default: 'fulcrum' },
    out: { type: 'string', default: 'fulcrum-chaos/pacelc' },
    docs: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

async function main(): Promise<number> {
  const [seconds, seed, burst] = [values.seconds, values.seed, values.burst].map(Number) as [number, number, number];
  if (values.help) return printAndReturn(HELP, 0);
  const { policy, engine } = values;
  const isUsable = seconds >= 1 && seconds <= 600 && Number.isInteger(seed) && burst >= 0;
  if (!isUsable || !policy.every(isPolicy) || !isEngine(engine)) return printAndReturn(HELP, 2);
  const matrix = await measureMatrix({
    policies: supportedPolicies(engine, policy),
    engines: engine === 'fulcrum' ? [engine] : ['fulcrum', engine],
    seconds,
    seed,
    burst,
    onPhase: (phase, done, total, result) => {
      const title = `${policyText(phase)} ${phase.level}, ${CONDITION_TITLES[phase.condition]}`;
      if (result === undefined) process.stderr.write(`${String(done + 1).padStart(2)}/${total} ${title} …\n`);
      for (const problem of result?.problems ?? []) process.stderr.write(`      ${problem}\n`);
    },
  });
  await writeResultFiles(matrix);
  if (values.json) process.stdout.write(`${JSON.stringify(matrix, null, 2)}\n`);
  else print(matrix);
  return exitCodeOf(matrix);
}

async function writeResultFiles(matrix: Matrix): Promise<void> {
  const { secondsPerPhase, seed, engines } = matrix;
  const engine = engines.find((one) => one !== 'fulcrum');
  const name = engine === undefined ? 'pacelc' : `pacelc-${engine}`;
  const also = engine === undefined ? '' : ` --engine ${engine}`;
  const command = `npm run pacelc -- --seconds ${secondsPerPhase} --seed ${seed} --burst ${values.burst}${also}`;
  await mkdir(values.out, { recursive: true });
  await writeFile(join(values.out, `${name}.html`), matrixPage(matrix, command));
  await writeFile(join(values.out, `${name}.md`), withMatrix('', matrix, command).trimStart());
  const json = `${JSON.stringify(matrix, roundingReplacer, 1)}\n`;
  for (const folder of [values.out, ...(values.docs ? [DOCS_FOLDER] : [])]) {
    await writeFile(join(folder, `${name}.json`), json);
    if (engine === undefined) await writeFile(join(folder, `${name}.svg`), chartOf(matrix.cells));
  }
  if (!values.docs) return;
  const page = join(DOCS_FOLDER, 'pacelc.md');
  await writeFile(page, withMatrix(await readFile(page, 'utf8'), matrix, command));
}

function print(matrix: Matrix): void {
  const table = new Table({ head: [...COLUMN_HEADERS], style: { head: [], border: [], compact: true } });
  table.push(...matrix.cells.map(rowOf));
  process.stdout.write(`${table.toString()}\n${summaryOf(matrix)}\n${machineText(matrix)}\n`);
  process.stdout.write(`Report: ${values.out}\n`);
}

function roundingReplacer(_name: string, value: unknown): unknown {
  return typeof value === 'number' && !Number.isInteger(value) ? Number(value.toFixed(4)) : value;
}

function printAndReturn(text: string, code: number): number {
  (code === 0 ? process.stdout : process.stderr).write(`${text}\n`);
  return code;
}

process.exitCode = await main().catch((error: unknown) => {
  if (error instanceof FulcrumError) return printAndReturn(error.message, 2);
  throw error;
});
