import test from 'ava';
import { RetryBudget, type RetryBudgetOptions } from '../../../src/client/resilience/retry-budget.js';
import { fc } from '../../property-testing.js';

/** Counts the concurrent extra attempts that the budget allows. */
function extras(budget: RetryBudget, inFlight: number): number {
  let count = 0;
  while (budget.tryRetry(inFlight)) count += 1;
  return count;
}

/** Counts the sequential retries that the budget allows. */
function retries(budget: RetryBudget, cause: 'failure' | 'timeout'): number {
  let count = 0;
  for (; budget.tryRetry(1_000, cause); count += 1) budget.ended();
  return count;
}

test('a full retry budget allows 100 retries after failures, or 50 after timeouts', (t) => {
  t.is(retries(new RetryBudget(), 'failure'), 100);
  t.is(retries(new RetryBudget(), 'timeout'), 50);
});

test('five successes earn one more retry, and the retry budget never exceeds its initial size', (t) => {
  const budget = new RetryBudget();
  for (let success = 0; success < 50; success += 1) budget.succeeded();
  t.is(budget.tokens, 500);
  retries(budget, 'failure');
  for (let success = 0; success < 4; success += 1) budget.succeeded();
  t.false(budget.tryRetry(1_000));
  budget.succeeded();
  t.true(budget.tryRetry(1_000));
});

test('hedged requests use the same token budget as retries', (t) => {
  const budget = new RetryBudget({ tokens: 11 });
  t.true(budget.tryHedge(1_000));
  t.true(budget.tryRetry(1_000));
  t.false(budget.tryHedge(1_000));
  t.is(budget.tokens, 1);
});

for (const [inFlight, max] of [
  [0, 3],
  [1, 3],
  [15, 3],
  [19, 3],
  [20, 4],
  [24, 4],
  [400, 80],
] as const) {
  test(`${inFlight} calls in flight allow ${max} concurrent extra attempts`, (t) => {
    const budget = new RetryBudget();
    t.is(extras(budget, inFlight), max);
    t.is(budget.extra, max);
    budget.ended(2);
    t.is(extras(budget, inFlight), 2);
  });
}

test('a refused retry consumes no token', (t) => {
  const budget = new RetryBudget();
  extras(budget, 0);
  for (let time = 0; time < 10; time += 1) t.false(budget.tryRetry(0));
  t.is(budget.tokens, 485);
});

test('ending an attempt that was never started throws', (t) => {
  const budget = new RetryBudget();
  budget.tryRetry(10);
  t.throws(() => budget.ended(2), { message: /2 extra attempts ended, but only 1/ });
  t.is(budget.extra, 1);
});

test('invalid RetryBudget options are refused', (t) => {
  const refused: RetryBudgetOptions[] = [{ tokens: -1 }, { cost: NaN }, { share: 1.5 }, { least: 0.5 }];
  for (const options of refused) t.throws(() => new RetryBudget(options), { code: 'INVALID_ARGUMENT' });
});

const anyStep = fc.oneof(
  fc.record({ kind: fc.constantFrom('failure', 'timeout', 'hedge'), underWay: fc.nat(100) }),
  fc.record({ kind: fc.constantFrom('success', 'ended') }),
);

test('the budget never overspends its tokens or exceeds its concurrency limit', async (t) => {
  await fc.assert(
    fc.property(fc.array(anyStep, { maxLength: 200 }), (steps) => {
      const budget = new RetryBudget({ tokens: 60 });
      let spent = 0;
      let refunded = 0;
      for (const step of steps) {
        if (step.kind === 'ended') {
          if (budget.extra > 0) budget.ended();
        } else if (step.kind === 'success') {
          budget.succeeded();
          refunded += 1;
        } else if ('underWay' in step) {
          const { kind, underWay } = step;
          const isTaken = kind === 'hedge' ? budget.tryHedge(underWay) : budget.tryRetry(underWay, kind);
          if (isTaken) {
            spent += kind === 'timeout' ? 10 : 5;
            t.true(budget.extra <= Math.max(3, underWay * 0.2));
          }
        }
        t.true(spent <= 60 + refunded);
        t.true(budget.tokens >= 0 && budget.tokens <= 60);
      }
    }),
  );
});
