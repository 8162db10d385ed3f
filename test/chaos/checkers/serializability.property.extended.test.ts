import test from 'ava';
import { check, renderVerdicts } from '../../../chaos/check.js';
import { Seeded } from '../support/seeded.js';
import { hasSerialOrder, serialHistory, withChangedResult } from '../support/transaction-histories.js';

test('the checkers agree with an exhaustive search on small histories', (t) => {
  const counts = { valid: 0, invalid: 0 };
  for (let seed = 1; seed <= 1_000; seed += 1) {
    const random = new Seeded(seed);
    const shape = { calls: 9, keys: 2 + (seed % 3), values: random.pick([1, 2, 50]), overlap: 1 + random.below(4) };
    const history = withChangedResult(random, serialHistory(random, { ...shape, unknown: 0.3, checked: 0.35 }));
    const expected = hasSerialOrder(history) ? 'valid' : 'invalid';
    const result = check(history);
    if (result.reason !== undefined) continue;
    counts[expected] += 1;
    if (result.verdict !== expected) t.fail(`seed ${seed} should be ${expected}:\n${renderVerdicts(result)}`);
  }
  t.true(counts.valid > 200 && counts.invalid > 200, JSON.stringify(counts));
});

for (const [name, shape] of Object.entries({
  'checked writes of repeated values': { keys: 12, values: 5, overlap: 6, unknown: 0.1, checked: 1 },
  'unchecked writes of distinct values': { keys: 8, values: 1e9, overlap: 8, unknown: 0.02, checked: 0 },
  'mixed writes to many keys': { keys: 100, values: 100, overlap: 16, unknown: 0.02, checked: 0.7 },
})) {
  test(`long histories with ${name} are valid`, (t) => {
    const result = check(serialHistory(new Seeded(1), { ...shape, calls: 2_000 }));
    t.is(result.verdict, 'valid', renderVerdicts(result));
  });
}

test('one stale snapshot is found in a long history', (t) => {
  const shape = { calls: 2_000, keys: 12, values: 5, overlap: 6, unknown: 0.1, checked: 1 };
  const history = serialHistory(new Seeded(1), shape);
  const { process } = history.find(({ kind, time }) => kind === 'snapshot' && time > 1_500)!;
  const late = history.filter((one) => one.process === process).map((one) => ({ ...one, time: one.time + 400 }));
  t.like(check([...history, ...late]).verdicts[1], { checker: 'serializability', verdict: 'invalid' });
});
