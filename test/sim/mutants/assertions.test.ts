/** Plants bugs that a node must notice itself (docs/protocol.md, "Invariants that nodes check"). */
import test from 'ava';
import type { Invariant } from '../../../src/core/invariants.js';
import { ASSERTION_MUTANTS, OWNER_WRITE_KEEPS_BALLOT } from './assertion-mutants.js';
import { withoutAssertions } from './mutant.js';
import { MUTANTS } from './mutants.js';
import { runPlanted } from './run-mutant.js';

const TRIPPED_BY: Readonly<Record<Invariant, readonly [mutant: string, scenario: string]>> = {
  'accepted-never-decreases': ['an accept that ignores higher ballots', 'D6'],
  'promised-never-decreases': ['a prepare that ignores higher ballots', 'D6'],
  'max-op-time-never-decreases': ['ballot floor ignored for a key with only a promise', 'D12'],
  'accept-keeps-promise': ['repair that ignores promises', 'D14'],
  'accept-exceeds-floor': ['an accept at the ballot floor', 'D15'],
  'one-state-per-ballot': [OWNER_WRITE_KEEPS_BALLOT.name, 'log ahead of its store'],
  'state-has-ballot': ['a promise that drops the state', 'D1'],
  'purge-removes-only-tombstones': ['a tombstone collected with its intent', 'S8'],
  'floor-covers-purged-record': ['tombstones purged without raising the ballot floor', 'D3'],
  'floor-never-decreases': ["a peer's lower ballot floor adopted", 'lower floor'],
  'wal-appends-in-sequence': ['a WAL position skipped', 'D1'],
  'commit-is-in-wal': ['a write answered before its entry is durable', 'log ahead of its store'],
  'checkpoint-is-within-wal': ['a checkpoint ahead of the WAL', 'saved indexes'],
  'peer-position-never-decreases': ['a WAL shorter than its reported position is trusted', 'D29'],
  'epoch-never-decreases': ['an older membership configuration adopted', 'D8'],
  'epoch-is-durable-before-use': ['a membership configuration used before it is durable', 'D8'],
  'epoch-advances-by-one': ['a rebalance phase without a new epoch', 'D8'],
  'transactions-stay-enabled': ['transactions disabled by an accepted loss', 'enabling'],
  'step-changes-one-member': ['the replication factor changed in one step', 'D24'],
  'members-change-after-settling': ['a rebalance step finished after its bulk copy', 'D8'],
};

for (const [invariant, [name, scenario]] of Object.entries(TRIPPED_BY))
  test(`the planted bug "${name}" stops a node with ${invariant}`, async (t) => {
    const mutant = [...MUTANTS, ...ASSERTION_MUTANTS].find((candidate) => candidate.name === name);
    const { directed, assertions } = await runPlanted(mutant, { seeds: 0, seconds: 0, scenario });
    t.deepEqual({ directed, assertions }, { directed: [scenario], assertions: [invariant] });
  });

test('without the assertions, the simulation finds such a bug by itself', async (t) => {
  const [name, scenario] = TRIPPED_BY['floor-covers-purged-record'];
  const mutant = withoutAssertions(MUTANTS.find((candidate) => candidate.name === name)!);
  const { directed, assertions } = await runPlanted(mutant, { seeds: 0, seconds: 0, scenario });
  t.deepEqual({ directed, assertions }, { directed: [scenario], assertions: [] });
});

test('a violation fails a random run, although nodes may crash in it', async (t) => {
  const { seed, assertions } = await runPlanted(OWNER_WRITE_KEEPS_BALLOT, {
    seeds: 20,
    seconds: Infinity,
    scenario: 'none',
  });
  t.not(seed, undefined);
  t.deepEqual(assertions, ['one-state-per-ballot']);
});
