import test from 'ava';
import { NO_BALLOT, successor, type Ballot } from '../../../src/core/register/ballot.js';
import {
  classifyOverwrite,
  type ConflictEvidence,
  type ConflictVerdict,
  type AcceptedState,
} from '../../../src/core/repair/conflicts.js';
import { applyOperations, lwwState } from '../../../src/core/register/mutation.js';
import { State } from '../../../src/core/register/state.js';
import { fc } from '../../property-testing.js';
import { PartitionModel, type Judgement, type ModelStep } from './conflict-model.js';
import { ballotAt, putOperation } from '../register/operations.js';

const UNKNOWN: ConflictEvidence = { settledUntil: 0, base: null, isLive: false };

function latency(time: number): AcceptedState {
  const operation = putOperation(time, `v${time}`, { form: 'lww' });
  return { ballot: operation.id, state: lwwState(operation) };
}

/** Applies a consensus put to a state. An LWW base state is adopted with the given maxOpTime. */
function consensus(
  ballot: Ballot,
  base: AcceptedState | null,
  opTime = ballot.time - 1,
  windowSize = 4,
): AcceptedState {
  const before = base?.state ?? State.absent(0);
  const adopted = before.blind ? before.with({ blind: false }) : before;
  const operations = [putOperation(opTime, `v${opTime}`)];
  const context = { ballot, owner: null, now: ballot.time, windowSize, lifetime: 1e9 };
  return { ballot, state: applyOperations(adopted, operations, context).state };
}

/** Returns the same state under a higher ballot, as a consensus round with no operations leaves it. */
function identity(ballot: Ballot, { state }: AcceptedState): AcceptedState {
  return { ballot, state: state.with({ blind: false }) };
}

const FAR = 1_000_000;
const old = latency(10);
/** Builds a write by the key's owner, with its earlier operations evicted from the deduplication history. */
const owned = consensus(successor(ballotAt(20)), consensus(ballotAt(20), null), 90, 1);
const takenOver = consensus(ballotAt(200), owned, 199, 1);
const table: readonly {
  what: string;
  loser: AcceptedState;
  winner: AcceptedState;
  evidence?: Partial<ConflictEvidence>;
  fate: ConflictVerdict;
}[] = [
  {
    what: 'the key was never written',
    loser: { ballot: ballotAt(5), state: State.absent(0) },
    winner: latency(10),
    fate: 'superseded',
  },
  { what: 'the same write is recommitted under a higher ballot', loser: old, winner: identity(ballotAt(20), old), fate: 'superseded' }, // oxfmt-ignore
  {
    what: 'the winner was applied on top of the loser',
    loser: old,
    winner: consensus(ballotAt(20), old),
    fate: 'superseded',
  },
  {
    what: "the losing write is recent but missing from the winner's operation history",
    loser: latency(30),
    winner: consensus(ballotAt(40), consensus(ballotAt(20), null)),
    fate: 'certain',
  },
  {
    what: "the losing write may have been evicted from the winner's operation history",
    loser: old,
    winner: consensus(ballotAt(40), consensus(ballotAt(30), consensus(ballotAt(20), null), 29, 1), 39, 1),
    fate: 'possible',
  },
  { what: "the LWW winner's coordinator held the loser", loser: old, winner: latency(FAR), evidence: { base: old.ballot }, fate: 'superseded' }, // oxfmt-ignore
  { what: "the LWW winner's coordinator held nothing", loser: old, winner: latency(FAR), evidence: { base: NO_BALLOT }, fate: 'certain' }, // oxfmt-ignore
  { what: "the LWW winner's coordinator held an older write", loser: latency(20), winner: latency(FAR), evidence: { base: old.ballot }, fate: 'certain' }, // oxfmt-ignore
  { what: "the LWW winner's coordinator held a later write", loser: old, winner: latency(FAR), evidence: { base: ballotAt(20) }, fate: 'possible' }, // oxfmt-ignore
  { what: 'the LWW winner arrived through repair', loser: old, winner: latency(FAR), fate: 'possible' },
  { what: 'the LWW winner is within clock skew of the loser', loser: old, winner: latency(100_010), evidence: { isLive: true, base: NO_BALLOT }, fate: 'superseded' }, // oxfmt-ignore
  { what: 'the LWW winner is clearly later than the loser', loser: old, winner: latency(100_011), evidence: { isLive: true, base: NO_BALLOT }, fate: 'certain' }, // oxfmt-ignore
  { what: 'the repair watermark covers the loser', loser: old, winner: latency(FAR), evidence: { settledUntil: 10 }, fate: 'superseded' }, // oxfmt-ignore
  { what: 'the loser is just above the repair watermark', loser: old, winner: latency(FAR), evidence: { settledUntil: 9 }, fate: 'possible' }, // oxfmt-ignore
  {
    what: "the LWW winner's coordinator held the losing write before it was recommitted",
    loser: identity(ballotAt(20), old),
    winner: latency(FAR),
    evidence: { base: old.ballot },
    fate: 'possible',
  },
  {
    what: 'two consensus writes with no LWW write between them',
    loser: consensus(ballotAt(20), null),
    winner: consensus(ballotAt(40), null),
    fate: 'superseded',
  },
  {
    what: 'the consensus winner adopted an LWW write later than the loser',
    loser: consensus(ballotAt(20), null),
    winner: consensus(ballotAt(40), latency(30)),
    fate: 'possible',
  },
  {
    what: 'the consensus loser built on an LWW write that the winner lacks',
    loser: consensus(ballotAt(35), latency(30)),
    winner: consensus(ballotAt(40), null),
    fate: 'possible',
  },
  {
    what: 'the loser is an adopted LWW write that the winner lacks',
    loser: identity(ballotAt(35), latency(30)),
    winner: consensus(ballotAt(40), null),
    fate: 'certain',
  },
  {
    what: 'the owner overwrote its own write',
    loser: consensus(ballotAt(20), null),
    winner: consensus(successor(successor(ballotAt(20))), consensus(successor(ballotAt(20)), null, 90, 1), 95, 1),
    fate: 'superseded',
  },
  { what: "an owner's write may have been evicted from the winner's operation history", loser: owned, winner: takenOver, fate: 'possible' }, // oxfmt-ignore
  { what: "the winner is based on the owner's write", loser: owned, winner: takenOver, evidence: { base: owned.ballot }, fate: 'superseded' }, // oxfmt-ignore
  { what: "the winner is based on the owner's next write", loser: owned, winner: takenOver, evidence: { base: successor(owned.ballot) }, fate: 'superseded' }, // oxfmt-ignore
  { what: "the winner is based on the owner's previous write", loser: owned, winner: takenOver, evidence: { base: ballotAt(20) }, fate: 'possible' }, // oxfmt-ignore
];

for (const { what, loser, winner, evidence, fate } of table) {
  test(`${what}: ${fate}`, (t) => {
    t.is(classifyOverwrite(loser, winner, { ...UNKNOWN, ...evidence }), fate);
  });
}

test('there is no conflict if the winner includes another attempt of the same operation', (t) => {
  const loser = consensus(ballotAt(20), null, 15);
  const again = consensus(ballotAt(40), latency(12), 15);
  t.is(classifyOverwrite(loser, again, UNKNOWN), 'superseded');
});

test('a losing attempt is a conflict if only that attempt built on an LWW write', (t) => {
  const loser = consensus(ballotAt(40), latency(30), 35);
  const again = consensus(ballotAt(50), consensus(ballotAt(20), null), 35);
  t.is(classifyOverwrite(loser, again, UNKNOWN), 'possible');
});

const REPLICAS = 3;
const anySome = fc.subarray([0, 1, 2], { minLength: 1 });
const anyMajority = fc.subarray([0, 1, 2], { minLength: 2 });
const anyStep: fc.Arbitrary<ModelStep> = fc.oneof(
  fc.record({ kind: fc.constant('lww' as const), coordinator: fc.nat(REPLICAS - 1), reaches: anySome }),
  fc.record({ kind: fc.constant('consensus' as const), prepares: anyMajority, reaches: anySome }),
  fc.record({ kind: fc.constant('identity' as const), prepares: anyMajority, reaches: anySome }),
  fc.record({ kind: fc.constant('owner' as const), coordinator: fc.nat(REPLICAS - 1), reaches: anySome }),
  fc.record({ kind: fc.constant('repair' as const), from: fc.nat(REPLICAS - 1), to: fc.nat(REPLICAS - 1) }),
);

/** A wrong verdict is a lost acknowledged write that is not listed, or an ordinary overwrite listed as certain. */
function isWrong({ fate, known, acknowledged }: Judgement): boolean {
  return fate === 'superseded' ? !known && acknowledged : fate === 'certain' && known;
}

function judgementsOf(steps: readonly ModelStep[], windowSize: number): Judgement[] {
  const model = new PartitionModel(REPLICAS, windowSize);
  for (const step of steps) model.run(step);
  return model.judgements();
}

test('conflict detection misses no lost acknowledged write in random schedules', async (t) => {
  let judged = 0;
  await fc.assert(
    fc.property(fc.array(anyStep, { maxLength: 30 }), fc.integer({ min: 1, max: 4 }), (steps, windowSize) => {
      const judgements = judgementsOf(steps, windowSize);
      judged += judgements.length;
      const wrong = judgements.find(isWrong);
      if (wrong !== undefined) throw new Error(`${wrong.what} was judged ${wrong.fate}`);
    }),
    { numRuns: 2_000 },
  );
  t.true(judged > 1_000, `${judged} judgements`);
});

const found: Readonly<Record<string, readonly ModelStep[]>> = {
  'recommitting an absent key, then an LWW write on another replica': [
    { kind: 'identity', prepares: [1, 2], reaches: [0, 2] },
    { kind: 'lww', coordinator: 1, reaches: [0] },
  ],
  'recommitting a value, then an LWW write by a replica that held the original ballot': [
    { kind: 'consensus', prepares: [0, 2], reaches: [1, 2] },
    { kind: 'identity', prepares: [0, 2], reaches: [0] },
    { kind: 'lww', coordinator: 1, reaches: [0, 2] },
  ],
  'recommitting a value after a newer LWW write that the next round adopts': [
    { kind: 'identity', prepares: [1, 2], reaches: [2] },
    { kind: 'lww', coordinator: 0, reaches: [0] },
    { kind: 'repair', from: 2, to: 1 },
    { kind: 'owner', coordinator: 1, reaches: [2] },
    { kind: 'identity', prepares: [1, 2], reaches: [1] },
    { kind: 'consensus', prepares: [0, 2], reaches: [1, 2] },
  ],
};

for (const [what, steps] of Object.entries(found)) {
  test(`conflict detection is correct for ${what}`, (t) => {
    const judgements = judgementsOf(steps, 1);
    t.true(judgements.length > 0);
    t.deepEqual(judgements.filter(isWrong), []);
  });
}
