import test from 'ava';
import { LoadScore } from '../../../src/client/resilience/load-score.js';
import { fc } from '../../property-testing.js';

function heard(latencyMs: number, nowMs: number): LoadScore {
  const load = new LoadScore();
  load.started();
  load.answered(latencyMs, nowMs);
  return load;
}

test('an unused node has the best load score, then the worst while its first request is unanswered', (t) => {
  const load = new LoadScore();
  t.is(load.score(0), 0);
  load.started();
  const busy = heard(60_000, 0);
  for (let request = 0; request < 1_000; request += 1) busy.started();
  t.true(load.score(0) > busy.score(0));
  load.abandoned();
  t.is(load.score(0), 0);
});

test('the score grows with the number of requests in flight', (t) => {
  const load = heard(10, 0);
  t.is(load.score(0), 10);
  load.started();
  t.is(load.score(0), 20);
  load.started();
  t.is(load.score(0), 30);
  t.is(load.inFlight, 2);
});

test('a latency peak applies immediately and decays to 37% in ten seconds', (t) => {
  const load = heard(1, 0);
  load.started();
  load.answered(100, 0);
  t.is(load.score(0), 100);
  load.started();
  load.answered(0, 10_000);
  t.true(Math.abs(load.score(10_000) - 100 / Math.E) < 0.01, `${load.score(10_000)}`);
});

test('a fast reply just after a latency peak barely lowers the load score', (t) => {
  const load = heard(100, 0);
  load.started();
  load.answered(1, 10);
  t.true(load.score(10) > 99);
});

test('an idle node’s score decays only while it has no request in flight', (t) => {
  const load = heard(1_000, 0);
  t.true(load.score(60_000) < 3);
  load.started();
  t.is(load.score(60_000), 2_000);
  load.answered(2, 60_002);
  t.true(load.score(60_002) < 5);
});

test('the score does not decay if the clock goes backwards', (t) => {
  const load = heard(50, 10_000);
  t.is(load.score(0), 50);
  load.started();
  load.answered(1, 0);
  t.is(load.score(10_000), 50);
});

test('a latency of 0 still gives a positive score', (t) => {
  const load = heard(0, 0);
  load.started();
  t.true(load.score(0) > 0);
});

test('ending a request that was not started throws', (t) => {
  t.throws(() => new LoadScore().abandoned(), { message: /none is in flight/ });
  t.throws(() => heard(1, 0).answered(1, 0), { message: /none is in flight/ });
});

test('the latency estimate stays between the lowest and highest recorded latency', async (t) => {
  const anyAnswer = fc.record({ latencyMs: fc.integer({ min: 1, max: 1_000 }), passMs: fc.nat(20_000) });
  await fc.assert(
    fc.property(fc.array(anyAnswer, { minLength: 1, maxLength: 50 }), (answers) => {
      const load = new LoadScore();
      let nowMs = 0;
      for (const { latencyMs, passMs } of answers) {
        nowMs += passMs;
        load.started();
        load.answered(latencyMs, nowMs);
        t.true(load.score(nowMs) >= latencyMs, 'the estimate is never below the latest latency');
      }
      const latencies = answers.map(({ latencyMs }) => latencyMs);
      t.true(load.score(nowMs) <= Math.max(...latencies) && load.score(nowMs) >= Math.min(...latencies));
    }),
  );
});
