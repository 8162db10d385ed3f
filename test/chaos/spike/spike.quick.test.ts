import test from 'ava';
import { verdictOf } from '../../../chaos/checkers/verdict.js';
import { judgeSpike } from '../../../chaos/spike/spike-experiment.js';
import { runSpikeProcess } from '../../../chaos/spike/spike-process.js';
import { SpikeTimeline } from '../../../chaos/spike/spike-timeline.js';

const REFUSED = {
  capacityPerSecond: 100,
  offeredPerSecond: 300,
  failedAfter: 0,
  errors: { OVERLOADED: 9, TIMEOUT: 1 },
};
const CONSISTENT = { verdict: 'valid', verdicts: [] } as const;

test('definite failures during a spike pass', (t) => {
  t.deepEqual(judgeSpike(REFUSED, CONSISTENT), { verdict: 'valid', problems: [] });
});

test('an unknown outcome, an open breaker, a late failure or a violated guarantee fails a spike', (t) => {
  for (const code of ['OUTCOME_UNKNOWN', 'LEVEL_NOT_MET', 'CIRCUIT_OPEN'])
    t.is(judgeSpike({ ...REFUSED, errors: { [code]: 1 } }, CONSISTENT).verdict, 'invalid', code);
  t.is(judgeSpike({ ...REFUSED, failedAfter: 1 }, CONSISTENT).verdict, 'invalid');
  const verdicts = [verdictOf('lost-writes', 1, [{ key: 'k', explanation: 'A write was lost.', operations: [] }])];
  t.deepEqual(judgeSpike(REFUSED, { verdict: 'invalid', verdicts }), {
    verdict: 'invalid',
    problems: ['lost-writes: A write was lost.'],
  });
});

test('a spike is undecided if it stayed within the capacity, or if the checkers are undecided', (t) => {
  t.is(judgeSpike({ ...REFUSED, offeredPerSecond: 100 }, CONSISTENT).verdict, 'undecided');
  t.is(judgeSpike(REFUSED, { verdict: 'undecided', verdicts: [] }).verdict, 'undecided');
});

test('the timeline counts each event in its second, and reports each second once it is complete', (t) => {
  const reported: number[] = [];
  const timeline = new SpikeTimeline({ beforeMs: 1_000, spikeMs: 2_000 }, ({ length }) => reported.push(length));
  timeline.record(1_010, 'succeeded');
  timeline.record(990, 'offered');
  t.deepEqual(reported, []);
  timeline.record(3_500, 'failed', 'OVERLOADED');
  timeline.record(3_600, 'failed', 'OUTCOME_UNKNOWN');
  t.deepEqual(reported, [1, 2, 3]);
  t.deepEqual(
    timeline.finish().map((second) => Object.values(second).join(' ')),
    ['before 1 0 0 0', 'spike 0 1 0 0', 'spike 0 0 0 0', 'after 0 0 1 1'],
  );
  t.deepEqual(reported, [1, 2, 3, 4]);
});

test("the spike's process reports why it cannot start, and can be stopped", async (t) => {
  const run = (signal: AbortSignal): Promise<void> =>
    runSpikeProcess({ connection: { nodes: [] }, keyPrefix: 'spike/' }, () => t.fail(), signal);
  await t.throwsAsync(run(new AbortController().signal), { message: /at least one node/ });
  await t.throwsAsync(run(AbortSignal.abort()), { name: 'AbortError' });
});
