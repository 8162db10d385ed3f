import test from 'ava';
import { BY_DIRECTED_SCENARIO, BY_SEED, SETTINGS_OF_SEED } from './detectors.js';
import { LOG_MUTANTS } from './log-mutants.js';
import { MUTANTS } from './mutants.js';
import { plant, withoutAssertions } from './mutant.js';
import { PLANTED_BUGS, RARE_BUGS } from './planted-bugs.js';
import { redefinitionsOf } from './redefinitions.js';
import { runPlanted } from './run-mutant.js';
import { SCAN_MUTANTS } from './scan-mutants.js';

test('every bug that the simulation must detect has a code patch that plants it', (t) => {
  const names = MUTANTS.map(({ name }) => name);
  t.is(new Set(names).size, names.length);
  for (const [bug, mutants] of Object.entries(PLANTED_BUGS)) {
    t.true(mutants.length > 0, bug);
    for (const name of mutants) t.true(names.includes(name), `${bug}: ${name}`);
  }
});

test('every mutant patch matches the compiled code', (t) => {
  for (const mutant of MUTANTS) t.not(redefinitionsOf(mutant).length, 0, mutant.name);
});

test('every planted bug that random runs rarely expose has a scripted scenario', (t) => {
  const rare = [
    ...RARE_BUGS.flatMap((bug) => PLANTED_BUGS[bug] ?? []),
    ...[...LOG_MUTANTS, ...SCAN_MUTANTS].map(({ name }) => name),
  ];
  t.deepEqual(
    rare.filter((name) => BY_DIRECTED_SCENARIO[name] === undefined),
    [],
  );
});

test('every planted bug has either a recorded scenario or a recorded seed', (t) => {
  t.deepEqual(
    [...Object.keys(BY_DIRECTED_SCENARIO), ...Object.keys(BY_SEED)].sort(),
    MUTANTS.map(({ name }) => name).sort(),
  );
});

test('every recorded seed has recorded node settings', (t) => {
  t.deepEqual(
    Object.values(BY_SEED).filter((seed) => SETTINGS_OF_SEED[seed] === undefined),
    [],
  );
});

test('a planted bug is removed after its run', async (t) => {
  const effort = { seeds: 0, seconds: 0, scenario: 'adopt' };
  const mutant = MUTANTS.find(({ name }) => name === 'adopting by version');
  t.like(await runPlanted(mutant, effort), { directed: ['adopt'] });
  t.deepEqual((await runPlanted(undefined, effort)).directed, []);
});

// Other test files run every scenario without a bug, so one detector of each kind is enough here.
for (const scenario of ['adopt', 'D10', 'enabling']) {
  test(`scenario "${scenario}" catches nothing without a planted bug`, async (t) => {
    const { directed } = await runPlanted(undefined, { seeds: 0, seconds: 0, scenario });
    t.deepEqual(directed, []);
  });
}

/** Two scenarios detect a node that accepts messages from an outdated membership: D30 for reads and D20 for writes. */
const CAUGHT = [...Object.entries(BY_DIRECTED_SCENARIO), ['the epoch not checked', 'D20'] as const];

test('each membership scenario (D8 and D17 to D30) and transaction scenario (S1 to S24) has a planted bug', (t) => {
  const scenarios = [
    'D8',
    ...Array.from({ length: 14 }, (_, index) => `D${17 + index}`),
    ...Array.from({ length: 24 }, (_, index) => `S${1 + index}`),
  ];
  t.deepEqual(
    scenarios.filter((one) => !CAUGHT.some(([, scenario]) => scenario === one)),
    [],
  );
});

for (const [name, scenario] of CAUGHT) {
  test(`scenario "${scenario}" catches the planted bug "${name}"`, async (t) => {
    const mutant = MUTANTS.find((candidate) => candidate.name === name);
    t.truthy(mutant);
    const { directed } = await runPlanted(withoutAssertions(mutant!), { seeds: 0, seconds: 0, scenario });
    t.deepEqual(directed, [scenario]);
  });
}

test('a patch must match exactly once, ignoring whitespace', (t) => {
  const mutant = { file: 'f', find: 'if (a) b();', by: 'c();' };
  t.is(plant(mutant, 'x; if (a)\n    b(); y;'), 'x; c(); y;');
  t.throws(() => plant(mutant, 'x;'), { message: /0 places/ });
  t.throws(() => plant(mutant, 'if (a) b(); if (a) b();'), { message: /2 places/ });
});
