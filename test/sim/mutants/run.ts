/** `npm run sim:mutants`: checks that the simulation detects every planted bug. */
import { parseArgs } from 'node:util';
import type { Caught, SearchLimits } from './detect-mutant.js';
import { BY_DIRECTED_SCENARIO, BY_SEED, SETTINGS_OF_SEED } from './detectors.js';
import type { Mutant } from './mutant.js';
import { MUTANTS } from './mutants.js';
import { runMutant } from './run-mutant.js';

const HELP = `Plants one bug at a time and runs the scenario or seed that test/sim/mutants/detectors.ts records for it.
If there is none, or it does not catch the bug, searches all scenarios and consecutive seeds.

Options:
  --search     always search, to report every scenario and the first seed that catch each bug
  --seeds N    maximum seeds in a search (default: 20000)
  --seconds N  maximum seconds spent on seeds in a search (default: 120)
  --only TEXT  plant only bugs whose name contains TEXT
  --json       print one JSON object per bug

Example:
  npm run sim:mutants -- --only floor --search

Exits with code 1 if any bug is not caught.`;

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '20000' },
    seconds: { type: 'string', default: '120' },
    search: { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
    help: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});
const effort = { seeds: Number(values.seeds), seconds: Number(values.seconds) };
const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};
if (values.help) {
  print(HELP);
  process.exit(0);
}

const { directed: failing } = await runMutant(undefined, { seeds: 0, seconds: 0 });
if (failing.length > 0)
  throw new Error(
    `these scenarios fail without a planted bug, so every bug would appear caught. Fix them first: ${failing.join(', ')}`,
  );

const chosen = MUTANTS.filter(({ name }) => name.includes(values.only));
for (const seed of new Set(chosen.flatMap(({ name }) => BY_SEED[name] ?? []))) {
  if (isCaught(await runMutant(undefined, onlySeed(seed))))
    throw new Error(`seed ${seed} fails without a planted bug. Fix it first: npm run sim -- --seed ${seed} --replay`);
}

if (!values.json)
  print(
    '| planted bug | directed scenarios | seed | seconds | violated invariant | assertions in the node |\n|---|---|---|---|---|---|',
  );
let missed = 0;
for (const mutant of chosen) {
  const caught = await detect(mutant);
  if (!isCaught(caught)) missed += 1;
  print(values.json ? JSON.stringify({ name: mutant.name, ...caught }) : row(mutant.name, caught));
}
if (!values.json) print(`\n${chosen.length - missed} of ${chosen.length} planted bugs were caught`);
process.exitCode = missed === 0 ? 0 : 1;

async function detect(mutant: Mutant): Promise<Caught> {
  const recorded = values.search ? undefined : recordedDetectorOf(mutant);
  const caught = recorded && (await runMutant(mutant, recorded));
  return caught !== undefined && isCaught(caught) ? caught : runMutant(mutant, effort);
}

function recordedDetectorOf({ name }: Mutant): SearchLimits | undefined {
  const [scenario, seed] = [BY_DIRECTED_SCENARIO[name], BY_SEED[name]];
  if (scenario !== undefined) return { scenario, seeds: 0, seconds: 0 };
  return seed === undefined ? undefined : onlySeed(seed);
}

function onlySeed(seed: number): SearchLimits {
  return { scenario: null, firstSeed: seed, seeds: 1, seconds: Infinity, pinned: SETTINGS_OF_SEED[seed] };
}

function isCaught({ directed, seed }: Caught): boolean {
  return directed.length > 0 || seed !== undefined;
}

function row(name: string, caught: Caught): string {
  const { directed, seed, seeds, seconds, invariant, assertions } = caught;
  const bySeed = seed ?? (seeds === 0 ? '' : `not in ${seeds}`);
  const verdict = isCaught(caught) ? (invariant ?? '') : '**NOT CAUGHT**';
  return `| ${name} | ${directed.join(', ')} | ${bySeed} | ${seconds.toFixed(1)} | ${verdict} | ${assertions.join(', ')} |`;
}
