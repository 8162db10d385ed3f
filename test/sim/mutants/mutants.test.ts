import { readFileSync } from 'node:fs';
import test from 'ava';
import { LOG_MUTANTS } from './log-mutants.js';
import { MUTANTS } from './mutants.js';
import { patchesOf, plant } from './mutant.js';
import { PLANTED_BUGS, RARE_BUGS } from './planted-bugs.js';
import { runMutant } from './run-mutant.js';
import { SCAN_MUTANTS } from './scan-mutants.js';
import { TRANSACTION_MUTANTS } from './transaction-mutants.js';

/**
 * Maps planted bugs to the scenario that must catch each one. `npm run sim:mutants` also covers the bugs not listed
 * here.
 */
const BY_DIRECTED_SCENARIO: { readonly [mutant: string]: string } = {
  'adopting by version': 'adopt',
  'fast read by version': 'D2',
  'an increment replayed with the latest result': 'increment replay',
  'an increment missing from the log': 'increment recovery',
  'a discarded owner write confirmed by an earlier one': 'discarded writes',
  'a discarded owner write confirmed by another chain': 'other chain',
  'a failed takeover reported as definite': 'failed takeover',
  'an unrelated newer state counted as a vote for a read repair': 'repair of a discarded write',
  'write order: a newer state left out of a round at ALL': 'backdated at ALL',
  'write order: an owner write under an old ballot': 'D31',
  'write order: an old value under a current ballot': 'D32',
  'write order: a new value under a backdated ballot': 'unexpected write',
  'a transaction run before transactions are enabled': 'enabling',
  'an empty disk taken for a new cluster': 'enabling',
  'transactions disabled by an accepted loss': 'enabling',
  'promise not synced': 'promise',
  'maxOpTime left out when adopting an LWW state': 'retry after an LWW overwrite',
  'maxOpTime left out of the floor': 'resent write after a purge',
  'owner path with the node but not its incarnation': 'incarnation',
  'reused incarnation: ballots compared without it': 'D10',
  'reused incarnation: not renewed when the clock moves backwards': 'D10',
  "a node's clock beyond its bound": 'D10',
  'a first write accepted locally before any peer': 'first write of an existing key',
  'a first write accepted over an existing state': 'first write of an existing key',
  'a first write sent before its promise is durable': 'first write before its promise',
  'a first write under an old ballot': 'first write after a partition',
  'a first write that ignores the floor': 'first write after a purge',
  'a first write accepted from another epoch': 'first write from an old epoch',
  'an operation id replaced although another attempt is listed': 'unreported attempt',
  'repair state adopted below the ballot floor': 'D5',
  'one version for a combined batch': 'batch',
  'every operation of a batch applied to the initial state': 'batch',
  'tombstones purged without raising the ballot floor': 'D3',
  'startup catch-up (rule 2d) skipped': 'D17',
  'repair by a node that does not vote': 'repair after possible data loss',
  'a policy written before the startup WAL check': 'policy during startup',
  'startup WAL check waits for only a majority': 'D18',
  'acknowledgements from before a restart accepted': 'D19',
  'a WAL shorter than its reported position is trusted': 'D29',
  'a WAL position reported before it is durable': 'reported WAL position',
  'the learner votes early': 'D8',
  'the epoch not checked': 'D30',
  'a membership configuration used before it is durable': 'D8',
  'a learner copies from only one voter': 'D25',
  'a local record copied instead of the committed one': 'D21',
  'pending promises not resolved before a copy': 'D22',
  'pending promises not resolved, and the epoch not checked': 'D27',
  'a replica dropped without the final catch-up': 'D24',
  'a learner keeps a stale record below the ballot floor': 'D23',
  'maxOpTime not copied to a learner': 'D28',
  'votes revoked although a key loses its majority': 'two zones down',
  'no catch-up after a range is streamed': 'purge after a stream',
  'recent changes trusted without comparing the remainders': 'old difference',
  'a node leaves without handing off its records': 'only copy',
  'ballot floor that ignores promised ballots': 'D4',
  'ballot floor ignored for a key with only a promise': 'D12',
  'absolute clock bound': 'D14e',
  'skew evidence ignored for a key written by a fast clock': 'D26',
  'a superseded session write reported as effective': 'session below',
  'policy strengthened without a barrier': 'barrier',
  'a write answered before its entry is durable': 'log ahead of its store',
  'a log replayed in the wrong order': 'log ahead of its store',
  'a WAL segment reused before its records are in the store': 'log ahead of its store',
  'a key filter saved without its newest keys': 'saved indexes',
  'a summary restored without the deltas in the log': 'saved indexes',
  'a digest accepted without comparing it': 'stale page',
  'a range read that asks no peer': 'stale page',
  'a range read that misses unflushed keys': 'unflushed write',
  'a cached key order that misses new keys': 'repeated scan',
  'a range read that lists a cached record before it is durable': 'repeated scan',
  'a range read that returns a minority value': 'minority value',
  'a scan that omits an expired value without a tombstone': 'renewal on a slow clock',
  'a value that expires during a round reported absent without a tombstone': 'expiry during a round',
  'a deleted range skipped although a key was created in it': 'created in span',
  'a deleted range confirmed by a restarted replica': 'span after restart',
  'a deleted range confirmed after its creation history overflowed': 'span after overflow',
  'a creation mark that includes keys that are not durable': 'span during creation',
  'a range read that ignores epochs': 'range from an old epoch',
  'a step that replaces several replicas of a key': 'zone adoption',
  'a migration to zones that ends after its first step': 'zone adoption',
  ...Object.fromEntries(TRANSACTION_MUTANTS.map(({ name, scenario }) => [name, scenario])),
};

test('every bug that the simulation must detect has a code patch that plants it', (t) => {
  const names = MUTANTS.map(({ name }) => name);
  t.is(new Set(names).size, names.length);
  for (const [bug, mutants] of Object.entries(PLANTED_BUGS)) {
    t.true(mutants.length > 0, bug);
    for (const name of mutants) t.true(names.includes(name), `${bug}: ${name}`);
  }
});

test('every mutant patch matches the compiled code', (t) => {
  for (const mutant of MUTANTS) {
    for (const patch of patchesOf(mutant)) {
      const code = readFileSync(new URL(`../../../src/${patch.file}.js`, import.meta.url), 'utf8');
      t.notThrows(() => plant(patch, code), mutant.name);
    }
  }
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

test('every scripted scenario passes without a planted bug', async (t) => {
  const { directed } = await runMutant(undefined, { seeds: 0, seconds: 0 });
  t.deepEqual(directed, []);
});

/** Two scenarios detect a node that accepts messages from an outdated membership: D30 for reads and D20 for writes. */
const CAUGHT = [...Object.entries(BY_DIRECTED_SCENARIO), ['the epoch not checked', 'D20'] as const];

test('each membership scenario (D8 and D17 to D30) and transaction scenario (S1 to S11) has a planted bug', (t) => {
  const scenarios = [
    'D8',
    ...Array.from({ length: 14 }, (_, index) => `D${17 + index}`),
    ...Array.from({ length: 11 }, (_, index) => `S${1 + index}`),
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
    const { directed } = await runMutant(mutant, { seeds: 0, seconds: 0, scenario });
    t.deepEqual(directed, [scenario]);
  });
}

test('a patch must match exactly once, ignoring whitespace', (t) => {
  const mutant = { file: 'f', find: 'if (a) b();', by: 'c();' };
  t.is(plant(mutant, 'x; if (a)\n    b(); y;'), 'x; c(); y;');
  t.throws(() => plant(mutant, 'x;'), { message: /0 places/ });
  t.throws(() => plant(mutant, 'if (a) b(); if (a) b();'), { message: /2 places/ });
});
