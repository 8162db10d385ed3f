import test from 'ava';
import {
  BoundedStaleness,
  splitIntoOneWayDelays,
  staleWindowMs,
  StalenessCalibration,
  type Delay,
} from '../../../src/core/live/bounded-staleness.js';
import { PeerLatencySamples, type NodeDelay } from '../../../src/core/live/peer-latency-samples.js';
import { seeded } from '../../client/resilience/seeded-random.js';

const DRAWS = 20_000;
/** Five standard deviations of a proportion estimated from this many draws. */
const SLACK = 5 * Math.sqrt(0.25 / DRAWS);
const LEVELS_HEARD = [
  ['ONE', 1],
  ['QUORUM', 2],
  ['ALL', 3],
] as const;

/** Builds the request delay of each replica. Replies take no time. */
function there(...times: number[]): Delay[] {
  return times.map((time) => ({ there: time, back: 0 }));
}

const prompt = there(0, 0, 0);

test('with exponential delays, the probability of a stale read decays exponentially', (t) => {
  const { unit } = seeded(7);
  const rate = 1 / 10;
  const exponential = (): number => -Math.log(1 - unit()) / rate;
  // The reading replica, the writer and a third replica.
  const model = new BoundedStaleness(
    Array.from({ length: DRAWS }, () => ({
      required: 1,
      writes: there(exponential(), 0, exponential()),
      reads: prompt,
    })),
  );
  for (const ms of [0, 1, 5, 10, 30]) t.true(Math.abs(model.chance('ONE', ms) - Math.exp(-rate * ms)) < SLACK, `${ms}`);
});

test('a write that was acknowledged by a majority is never missed by a majority', (t) => {
  const { unit } = seeded(3);
  const delays = (): Delay[] => Array.from({ length: 3 }, () => ({ there: unit() * 50, back: unit() * 50 }));
  const draws = Array.from({ length: 2_000 }, () => ({ required: 2, writes: delays(), reads: delays() }));
  const model = new BoundedStaleness(draws);
  t.is(model.chance('QUORUM', 0), 0);
  t.is(model.chance('ALL', 0), 0);
  t.true(model.chance('ONE', 0) > 0);
});

test('the predicted probability of a stale read matches a direct simulation', (t) => {
  const { unit } = seeded(5);
  const delays = (): Delay[] => Array.from({ length: 3 }, () => ({ there: unit() * 20, back: unit() * 20 }));
  const draws = Array.from({ length: 500 }, () => ({ required: 1, writes: delays(), reads: delays() }));
  const model = new BoundedStaleness(draws);
  for (const [level, heard] of LEVELS_HEARD)
    for (const ms of [0, 2, 7]) {
      // Simulate the write and the read step by step, as in Bailis et al., "Probabilistically Bounded Staleness".
      const stale = draws.filter(({ writes, reads }) => {
        const acknowledged = Math.min(...writes.map((one) => one.there + one.back));
        const begun = acknowledged + ms;
        const order = [1, 2].sort((a, b) => reads[a]!.there + reads[a]!.back - reads[b]!.there - reads[b]!.back);
        return [0, ...order].slice(0, heard).every((index) => writes[index]!.there > begun + reads[index]!.there);
      });
      t.is(model.chance(level, ms), stale.length / draws.length, `${level} ${ms}`);
    }
});

test('random sampling of delays agrees with enumerating all combinations', (t) => {
  const { unit } = seeded(11);
  const book = new PeerLatencySamples(unit);
  const replicas = ['n1', 'n2'];
  const delay = (node: string, time: number): NodeDelay => ({ node, there: time, back: 0 });
  const [arrivals, asked] = [
    [1, 5, 9],
    [0, 4],
  ];
  // The writer, n2, has its own write immediately.
  for (const time of arrivals) book.addWrite('n2', { required: 1, delays: [delay('n1', time), delay('n2', 0)] });
  for (const time of asked) book.addRead([delay('n1', 0), delay('n2', time)]);
  const model = book.model('n2', replicas, 0)!;
  // A read at ONE on n1 misses a write that is still in flight.
  for (const [ms, share] of [
    [0, 1],
    [1, 2 / 3],
    [6, 1 / 3],
    [9, 0],
  ] as const)
    t.true(Math.abs(model.chance('ONE', ms) - share) < 5 * Math.sqrt(0.25 / 400), `${ms}`);
  // The read always includes the writer.
  t.is(model.chance('QUORUM', 0), 0);
});

test('a staleness model exists only for a writer and replica set with measured delays', (t) => {
  const book = new PeerLatencySamples(seeded(1).unit);
  const delays = ['n1', 'n2'].map((node) => ({ node, there: 1, back: 1 }));
  t.is(book.model('n1', ['n1', 'n2'], 0), undefined);
  book.addWrite('n1', { required: 1, delays });
  t.is(book.model('n1', ['n1', 'n2'], 0), undefined);
  book.addRead(delays);
  t.truthy(book.model('n1', ['n1', 'n2'], 0));
  t.is(book.model('n2', ['n1', 'n2'], 0), undefined);
  t.is(book.model('n1', ['n1', 'n3'], 0), undefined);
});

test('a cached staleness model is rebuilt periodically from new measurements', (t) => {
  const book = new PeerLatencySamples(seeded(1).unit);
  const timed = (ms: number): void =>
    book.addWrite('n2', {
      required: 1,
      delays: [
        { node: 'n1', there: ms, back: 0 },
        { node: 'n2', there: 0, back: 0 },
      ],
    });
  book.addRead(['n1', 'n2'].map((node) => ({ node, there: 0, back: 0 })));
  timed(0);
  t.is(book.model('n2', ['n1', 'n2'], 0)?.chance('ONE', 10), 0);
  for (let index = 0; index < 1_000; index += 1) timed(50);
  t.is(book.model('n2', ['n1', 'n2'], 100)?.chance('ONE', 10), 0);
  t.is(book.model('n2', ['n1', 'n2'], 10_000)?.chance('ONE', 10), 1);
});

test("a read's own network delay shortens the stale period", (t) => {
  t.is(staleWindowMs({ required: 1, writes: there(10, 0, 10), reads: there(4, 0, 0) }, 1), 6);
});

test('a replica that misses a write stays stale, and a failed read does not count as stale', (t) => {
  const lost = { required: 1, writes: there(Infinity, 0, Infinity) };
  t.is(new BoundedStaleness([{ ...lost, reads: prompt }]).chance('ONE', 1e9), 1);
  t.is(staleWindowMs({ ...lost, reads: there(0, Infinity, Infinity) }, 2), 0);
});

test('a write that was never acknowledged makes nothing stale', (t) => {
  t.is(staleWindowMs({ required: 2, writes: there(Infinity, 0, Infinity), reads: prompt }, 1), 0);
});

test('delayOf assigns half a round trip to the request and the rest to the reply', (t) => {
  t.deepEqual(splitIntoOneWayDelays(10, 4), { there: 2, back: 8 });
  t.deepEqual(splitIntoOneWayDelays(1, 4), { there: 0.5, back: 0.5 });
});

test('an accurate prediction has zero calibration error', (t) => {
  const calibration = new StalenessCalibration();
  for (let index = 0; index < 4; index += 1) {
    calibration.add(0.5, 0.5, index % 2 === 0);
    calibration.add(Infinity, 0, false);
  }
  const { reads, predicted, measured, calibrationError } = calibration.estimate('ONE');
  t.deepEqual(
    { reads, predicted, measured, calibrationError },
    { reads: 8, predicted: 0.25, measured: 0.25, calibrationError: 0 },
  );
});

test('opposite errors in different age buckets do not cancel out', (t) => {
  const calibration = new StalenessCalibration();
  calibration.add(0.5, 0, true);
  calibration.add(100, 1, false);
  const other = new StalenessCalibration();
  other.merge(calibration);
  t.like(other.estimate('ONE'), { reads: 2, predicted: 0.5, measured: 0.5, calibrationError: 1 });
  other.clear();
  t.deepEqual(other.estimate('ONE'), { level: 'ONE', reads: 0 });
});

function samplesWithWriteDelay(ms: number) {
  const counter = { draws: 0 };
  const samples = new PeerLatencySamples(() => {
    counter.draws += 1;
    return 0;
  });
  const replicas = ['n1', 'n2', 'n3'];
  const delays = replicas.map((node) => ({ node, there: node === 'n2' ? 0 : ms, back: 0 }));
  samples.addWrite('n2', { required: 1, delays });
  samples.addRead(replicas.map((node) => ({ node, there: 0, back: 0 })));
  const chance = (msAgo: number, order = replicas) => samples.staleChance('ONE', { writer: 'n2', msAgo }, order, 0);
  return { counter, chance };
}

test('a read that starts after the slowest measured write arrived needs no model', (t) => {
  const { counter, chance } = samplesWithWriteDelay(50);
  t.is(chance(50), 0);
  t.is(chance(50, ['n1', 'n4']), undefined);
  t.is(counter.draws, 0);
  t.is(chance(49), 1);
  t.is(samplesWithWriteDelay(Infinity).chance(1e9), 1);
});

test('keys with the same replicas in a different order share a model', (t) => {
  const { counter, chance } = samplesWithWriteDelay(50);
  chance(1);
  const { draws } = counter;
  t.is(chance(1, ['n1', 'n3', 'n2']), 1);
  t.is(counter.draws, draws);
  t.is(chance(1, ['n2', 'n1', 'n3']), 0);
});
