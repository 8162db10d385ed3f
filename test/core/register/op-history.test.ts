import test from 'ava';
import { HISTORY_LIFETIME_MS } from '../../../src/core/defaults.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { applyOperations, recordedEntries } from '../../../src/core/register/mutation.js';
import { areSortedEntries, encodeEntries, OpHistory } from '../../../src/core/register/op-history.js';
import { makeOperation, type Mutation, type Operation } from '../../../src/core/register/operation.js';
import { OUTCOME_BYTES } from '../../../src/core/register/outcome-entry.js';
import { State } from '../../../src/core/register/state.js';
import { Prng } from '../../sim/plan/prng.js';

const NOW = 1_700_000_000_000_000;
const MUTATIONS: readonly Mutation[] = [
  { kind: 'increment', by: -3, min: -7, max: 7, ttlMs: 0, expect: null },
  { kind: 'increment', by: 2, min: -7, max: 7, ttlMs: 0, expect: null },
  { kind: 'put', value: Uint8Array.of(1), encoding: 'msgpack', ttlMs: 0, expect: 'absent' },
  { kind: 'delete', expect: null },
];

/** Returns batches of 40 operations in any order, with duplicates and equal times. */
function drawBatches(random: Prng): Operation[][] {
  const operations = Array.from({ length: 40 }, (_, n) => {
    const id = { time: NOW - random.below(60), node: 'c', incarnation: n.toString(16).padStart(16, '0'), sub: 0 };
    return makeOperation(id, 'consensus', random.pick(MUTATIONS));
  });
  return Array.from({ length: 30 }, () => Array.from({ length: 1 + random.below(8) }, () => random.pick(operations)));
}

function contextOf(round: number, windowSize: number) {
  const ballot = { time: NOW + round, node: 'n1', incarnation: '1'.repeat(16), sub: 0 };
  return { ballot, owner: null, now: NOW, windowSize, lifetime: 30e6 };
}

test('a short window with a history gives the same outcomes as a long window', (t) => {
  for (let seed = 1; seed <= 200; seed += 1) {
    const random = new Prng(seed, 'history');
    let [short, long] = [State.absent(0), State.absent(0)];
    let history = OpHistory.ofWindow(NO_BALLOT, short);
    for (const [round, batch] of drawBatches(random).entries()) {
      const actual = applyOperations(short, batch, { ...contextOf(round, 1 + (seed % 4)), history });
      const expected = applyOperations(long, batch, contextOf(round, 100));
      t.deepEqual(actual.outcomes, expected.outcomes, `seed ${seed}`);
      [short, long] = [actual.state, expected.state];
      const entries = recordedEntries(batch, actual.outcomes);
      if (random.chance(0.5)) history.addEncoded(encodeEntries(entries));
      else for (const entry of entries) history.add(entry);
      t.true(areSortedEntries(history.bytes));
      if (random.chance(0.2)) history = new OpHistory(NO_BALLOT, history.floor, history.bytes);
    }
  }
});

test('a trimmed history stays within its limit, and no operation is applied twice', (t) => {
  for (let seed = 1; seed <= 200; seed += 1) {
    const entriesMax = seed % 20;
    const [history, applied] = [OpHistory.ofWindow(NO_BALLOT, State.absent(0)), new Array<string>()];
    let state = State.absent(0);
    for (const [round, batch] of drawBatches(new Prng(seed, 'trimmed')).entries()) {
      const result = applyOperations(state, batch, { ...contextOf(round, 2), history });
      state = result.state;
      for (const entry of recordedEntries(batch, result.outcomes)) {
        history.add(entry);
        applied.push(entry.opIncarnation);
      }
      history.trim(NOW + HISTORY_LIFETIME_MS * 1_000 - 60 + round, entriesMax);
      t.true(history.bytes.length <= entriesMax * OUTCOME_BYTES);
    }
    t.is(new Set(applied).size, applied.length, `seed ${seed}`);
  }
});
