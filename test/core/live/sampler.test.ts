import test from 'ava';
import { RequestSampler, samplesPerSecond } from '../../../src/core/live/request-sampler.js';
import { seeded } from '../../client/resilience/seeded-random.js';

function taken(sampler: RequestSampler, requests: number): number {
  return Array.from({ length: requests }, () => sampler.takes()).filter(Boolean).length;
}

test('about the configured fraction of requests is sampled', (t) => {
  const count = taken(new RequestSampler(0.01, () => Infinity, seeded(1).unit), 100_000);
  // Allow the sample count to deviate by five standard deviations.
  t.true(Math.abs(count - 1_000) < 5 * Math.sqrt(1_000), `${count}`);
});

test('a fraction of 0 samples no request and 1 samples all', (t) => {
  t.is(taken(new RequestSampler(0, () => 100, seeded(1).unit), 1_000), 0);
  t.is(taken(new RequestSampler(1, () => 1_000, seeded(1).unit), 1_000), 1_000);
});

test('sampling stops at the per-second cap', (t) => {
  const sampler = new RequestSampler(1, () => 10, seeded(1).unit);
  t.is(taken(sampler, 1_000), 10);
  sampler.second();
  t.is(taken(sampler, 10_000), 10);
});

test('under load, samples are spread over the whole second', (t) => {
  const sampler = new RequestSampler(1, () => 10, seeded(1).unit);
  let inSecondHalf = 0;
  for (let second = 0; second < 100; second += 1) {
    taken(sampler, 500);
    inSecondHalf += taken(sampler, 500);
    sampler.second();
  }
  t.true(inSecondHalf > 300, `${inSecondHalf}`);
});

test('the per-node sampling cap shrinks with cluster size but stays positive', (t) => {
  let nodes = 1;
  const sampler = new RequestSampler(1, () => samplesPerSecond(nodes), seeded(1).unit);
  const takenAmong = (count: number): number => {
    nodes = count;
    // An idle second restores the configured share.
    sampler.second();
    sampler.second();
    return taken(sampler, 1_000);
  };
  t.deepEqual([1, 3, 5, 9, 64].map(takenAmong), [10, 10, 6, 4, 1]);
});
