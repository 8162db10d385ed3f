import test from 'ava';
import { compareBallots, type Ballot } from '../../../src/core/register/ballot.js';
import { BallotGenerator, HybridClock } from '../../../src/core/register/hlc.js';
import { BALLOT_STEP_MAX_MICROS } from '../../../src/core/register/register.js';
import { fc } from '../../property-testing.js';

const BOUND = 500;
const self = { node: 'n1', incarnation: '0'.repeat(16) };

function newMint(): BallotGenerator {
  let drawn = 0;
  return new BallotGenerator(self, BOUND, () => (drawn += 1).toString(16).padStart(16, '0'));
}

test('the hybrid clock follows the wall clock and never repeats a time', (t) => {
  const clock = new HybridClock(BOUND);
  t.is(clock.tick(1_000), 1_000);
  t.is(clock.tick(1_000), 1_001);
  t.is(clock.tick(990), 1_002);
  t.is(clock.tick(2_000), 2_000);
});

test('the hybrid clock never runs ahead of the wall clock by more than the maximum skew', (t) => {
  const clock = new HybridClock(BOUND);
  t.is(clock.tick(1_000), 1_000);
  t.is(clock.tick(501), 1_001);
  t.is(clock.tick(501), undefined);
  t.is(clock.tick(502), 1_002);
});

test('a restarted hybrid clock starts at the wall clock', (t) => {
  const clock = new HybridClock(BOUND);
  clock.tick(9_000);
  t.is(clock.restart(1_000), 1_000);
  t.is(clock.tick(1_000), 1_001);
});

test("a new ballot respects the clock, exceeds the key's known ballots and starts its counter at 0", (t) => {
  const mint = newMint();
  t.deepEqual(mint.mint('k', 1_000), { ...self, time: 1_000, sub: 0 });
  t.is(mint.mint('k', 2_000, 7_000).time, 7_001);
  t.is(mint.mint('k', 2_500, 7_000).time, 7_002);
  t.is(mint.mint('k', 8_000, 7_900).time, 8_000);
});

test('a future ballot on one key does not affect other keys', (t) => {
  const mint = newMint();
  mint.mint('fast', 1_000, 9_000_000);
  t.is(mint.mint('other', 1_001).time, 1_001);
  t.is(mint.mint('fast', 1_002).time, 1_002);
});

test("a ballot exceeds its operation's time but ignores far-future ballots until the clock reaches them", (t) => {
  const mint = newMint();
  mint.mint('k', 1_000, 9_000_000);
  mint.mint('k', 1_500, 1_700);
  t.is(mint.mint('k', 2_000, 2_300).time, 2_301);
  t.is(mint.mint('k', 9_000_001).time, 9_000_002);
});

test('after the wall clock jumps back by more than the maximum skew, ballots carry a new process id', (t) => {
  const mint = newMint();
  const before = mint.mint('k', 10_000);
  const after = mint.mint('k', 10_000 - BOUND - 1);
  t.is(before.incarnation, self.incarnation);
  t.not(after.incarnation, before.incarnation);
  t.is(after.time, 10_000 - BOUND - 1);
});

test('after a small backward clock jump, ballots keep their process id', (t) => {
  const mint = newMint();
  mint.mint('k', 10_000);
  const after = mint.mint('k', 10_000 - BOUND + 1);
  t.deepEqual(after, { ...self, time: 10_001, sub: 0 });
});

interface Call {
  readonly key: string;
  readonly physical: number;
  readonly above: number;
}

const anyCall: fc.Arbitrary<Call> = fc.record({
  key: fc.constantFrom('a', 'b'),
  physical: fc.oneof(fc.integer({ min: 1, max: 30 }), fc.integer({ min: 1, max: 5_000 })),
  above: fc.oneof(fc.constant(0), fc.integer({ min: 0, max: 40 }), fc.integer({ min: 0, max: 9_000 })),
});

function mintAll(calls: readonly Call[]): { call: Call; ballot: Ballot }[] {
  const mint = newMint();
  return calls.map((call) => {
    return { call, ballot: mint.mint(call.key, call.physical, call.above) };
  });
}

test('no ballot is generated twice for a key, under any clock behaviour', async (t) => {
  await fc.assert(
    fc.property(fc.array(anyCall, { maxLength: 60 }), (calls) => {
      const minted = mintAll(calls);
      for (const [i, a] of minted.entries())
        for (const b of minted.slice(0, i)) if (a.call.key === b.call.key) t.not(compareBallots(a.ballot, b.ballot), 0);
    }),
    { numRuns: 500 },
  );
});

test('a ballot always exceeds the requested minimum', async (t) => {
  await fc.assert(
    fc.property(fc.array(anyCall, { maxLength: 40 }), (calls) => {
      for (const { call, ballot } of mintAll(calls)) t.true(ballot.time > call.above && ballot.time >= call.physical);
    }),
  );
});

test('without a requested minimum, a ballot stays within the skew bound', async (t) => {
  const unforced = anyCall.map((call) => ({ ...call, above: 0 }));
  await fc.assert(
    fc.property(fc.array(unforced, { maxLength: 60 }), (calls) => {
      for (const { call, ballot } of mintAll(calls)) t.true(ballot.time <= call.physical + BOUND);
    }),
  );
});

test('pruning the record of used ballot times does not cause duplicate ballots', (t) => {
  const mint = newMint();
  const seen = new Set<string>();
  for (let i = 0; i < 5_000; i += 1) {
    const key = `k${i % 1_500}`;
    const { time, incarnation } = mint.mint(key, 1_000 + i * 3, 1_000 + i * 3 + (i % 7));
    const name = `${key} ${time} ${incarnation}`;
    t.false(seen.has(name));
    seen.add(name);
  }
});

test('a ballot only slightly exceeds the requested minimum, despite earlier future ballots', (t) => {
  const mint = new BallotGenerator(self, 500_000, () => 'f'.repeat(16));
  const seen = [90_000_000, 89_997_000, 89_997_001, 89_997_001];
  const minted = seen.map((above) => mint.mint('k', 1_000, above));
  for (const [index, { time }] of minted.entries()) {
    t.true(time > seen[index]!);
    t.true(time <= seen[index]! + BALLOT_STEP_MAX_MICROS, 'replicas would reject a larger step');
  }
  t.is(new Set(minted.map((ballot) => JSON.stringify(ballot))).size, seen.length, 'all ballots are distinct');
});
