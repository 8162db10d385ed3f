import test from 'ava';
import { DelayOutlier } from '../../../src/core/peers/delay-outlier.js';
import { LinkDistances } from '../../../src/core/peers/link-distances.js';
import { coordinatorOrder } from '../../../src/core/peers/slow-node.js';
import { fc } from '../../property-testing.js';

type Round = Record<string, number | undefined>;

/** Returns a function that judges one round of ended delays every 100 ms. */
function rounds(): (round: Round, count?: number) => string | undefined {
  const outlier = new DelayOutlier();
  let nowMs = 0;
  return (round, count = 1) => {
    const delays = new Map(
      Object.entries({ a: 1, b: 1, c: 1, ...round }).map(([id, ms]: [string, number | undefined]) => [
        id,
        ms === undefined ? undefined : { longestMs: ms, silentMs: 0, excusedMs: 0 },
      ]),
    );
    return Array.from({ length: count }, () => outlier.judge(delays, (nowMs += 100))).at(-1);
  };
}

test('nodes whose delays stay within a factor of three of each other are never suspected', async (t) => {
  const factor = fc.double({ min: 1, max: 3, noNaN: true });
  const round = fc.tuple(fc.integer({ min: 0, max: 5_000 }), factor, factor, factor);
  await t.notThrowsAsync(
    fc.assert(
      fc.property(fc.array(round, { maxLength: 60 }), (all) => {
        const judge = rounds();
        return all.every(([ms, a, b, c]) => judge({ a: a * ms, b: b * ms, c: c * ms }) === undefined);
      }),
    ),
  );
});

test('one silence is slowness, but a delay must recur', (t) => {
  const prompt = { longestMs: 1, silentMs: 0, excusedMs: 0 };
  const afterSilence = (silentMs: number): string | undefined =>
    new DelayOutlier().judge(new Map(Object.entries({ a: { ...prompt, silentMs }, b: prompt, c: prompt })), 0);
  t.deepEqual([afterSilence(140), afterSilence(150)], [undefined, 'a']);
  t.is(rounds()({ a: 900 }, 2), undefined);
  t.is(rounds()({ a: 900 }, 3), 'a');
  t.is(rounds()({ a: 20 }, 7), undefined);
  t.is(rounds()({ a: 20 }, 8), 'a');
});

test('a node returns after a second on time, and after twice as long with each relapse', (t) => {
  const judge = rounds();
  for (const probation of [10, 20, 40, 80]) {
    t.is(judge({ a: 200 }, 3), 'a');
    t.is(judge({}, probation - 1), 'a');
    t.is(judge({}), undefined);
  }
  judge({}, 600);
  t.is(judge({ a: 200 }, 3), 'a');
  t.is(judge({}, 10), undefined);
});

test('one pause of another node does not clear a slow node', (t) => {
  const judge = rounds();
  judge({ a: 100 }, 30);
  t.is(judge({ a: 100, b: 90 }), 'a');
  t.is(judge({ a: 100 }, 30), 'a');
});

test('a suspected node that disconnects has its probation when it is back, and yields to another slow node', (t) => {
  const judge = rounds();
  judge({ a: 200, d: 1 }, 3);
  t.is(judge({ a: undefined, d: 1 }, 100), 'a');
  t.is(judge({ a: undefined, d: 200 }, 3), 'd');
  t.is(judge({ a: undefined, d: 1 }, 10), 'a');
  t.is(judge({ d: 1 }, 9), 'a');
  t.is(judge({ d: 1 }), undefined);
});

test('without a third node to compare with, none is suspected', (t) => {
  t.is(rounds()({ a: 5_000, c: undefined }, 10), undefined);
});

test("a node's distance is its lowest round trip ever, but that of another zone follows the zone's nearest node", (t) => {
  const distances = new LinkDistances();
  const zones = { a: 'eu', b: 'us', c: 'us', d: 'ap' };
  for (const node of ['a', 'b', 'c', 'd']) distances.add(node, 2);
  for (let count = 0; count < 10; count += 1)
    for (const [node, ms] of Object.entries({ a: 200, b: 200, c: 80, d: 180 })) distances.add(node, ms);
  t.deepEqual(
    ['a', 'b', 'c', 'd'].map((node) => distances.explainedMs(node, zones, 'eu')),
    [3, 120, 120, 270],
  );
  t.is(distances.explainedMs('d'), 3);
  t.is(distances.explainedMs('unknown'), Infinity);
});

test('the slow node coordinates last, unless it is half of the replicas', (t) => {
  t.deepEqual(coordinatorOrder(['a', 'b', 'c'], 'a'), ['b', 'c', 'a']);
  t.deepEqual(coordinatorOrder(['a', 'b', 'c'], 'd'), ['a', 'b', 'c']);
  t.deepEqual(coordinatorOrder(['a', 'b'], 'a'), ['a', 'b']);
});
