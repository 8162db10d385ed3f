/** `npm run sim:mutants`: checks that the simulation detects every planted bug. */
import { parseArgs } from 'node:util';
import type { Caught } from './detect-mutant.js';
import { MUTANTS } from './mutants.js';
import { runMutant } from './run-mutant.js';

const HELP = `Plants one bug at a time and reports which scenarios and which seed catch it.

Options:
  --seeds N    maximum seeds per bug (default: 20000)
  --seconds N  maximum seconds spent on seeds per bug (default: 120)
  --only TEXT  plant only bugs whose name contains TEXT
  --json       print one JSON object per bug

Example:
  npm run sim:mutants -- --only floor

Exits with code 1 if any bug is not caught.`;

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '20000' },
    seconds: { type: 'string', default: '120' },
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
if (!values.json)
  print(
    '| planted bug | directed scenarios | seeds until caught | seconds | violated invariant | assertions in the node |\n|---|---|---|---|---|---|',
  );
let missed = 0;
for (const mutant of chosen) {
  const caught = await runMutant(mutant, effort);
  const isCaught = caught.directed.length > 0 || caught.seed !== undefined;
  if (!isCaught) missed += 1;
  print(values.json ? JSON.stringify({ name: mutant.name, ...caught }) : row(mutant.name, caught));
}
if (!values.json) print(`\n${chosen.length - missed} of ${chosen.length} planted bugs were caught`);
process.exitCode = missed === 0 ? 0 : 1;

function row(name: string, { directed, seed, seeds, seconds, invariant, assertions }: Caught): string {
  const bySeed = seed === undefined ? `not in ${seeds}` : String(seed);
  const verdict = directed.length === 0 && seed === undefined ? '**NOT CAUGHT**' : (invariant ?? '');
  return `| ${name} | ${directed.join(', ')} | ${bySeed} | ${seconds.toFixed(1)} | ${verdict} | ${assertions.join(', ')} |`;
}
