import test from 'ava';
import {
  L4_STRATEGIES,
  pickNode,
  type L4Candidate,
  type L4PickContext,
} from '../../../src/edge/balancer/l4-strategy.js';
import { fc } from '../../property-testing.js';

const node = (index: number, connections = 0): L4Candidate => ({ name: `n${index + 1}`, index, connections });
const draw = (given: Partial<L4PickContext> = {}): L4PickContext => ({
  lastIndex: -1,
  source: 'a',
  random: () => 0,
  ...given,
});

/** Candidate lists with gaps in their indexes, as when some nodes are down. */
const candidates = fc
  .uniqueArray(fc.nat(20), { minLength: 1, maxLength: 8 })
  .chain((places) =>
    fc.tuple(...places.sort((a, b) => a - b).map((index) => fc.nat(5).map((connections) => node(index, connections)))),
  );
const draws = fc.record({
  lastIndex: fc.integer({ min: -1, max: 20 }),
  source: fc.string(),
  random: fc.iterator(fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }), { minLength: Infinity }),
});
const drawOf = ({
  lastIndex,
  source,
  random,
}: {
  lastIndex: number;
  source: string;
  random: Iterator<number>;
}): L4PickContext => ({
  lastIndex,
  source,
  random: () => random.next().value as number,
});

for (const strategy of L4_STRATEGIES) {
  test(`${strategy} picks a candidate, or returns undefined if there are none`, async (t) => {
    t.is(pickNode(strategy, [], draw()), undefined);
    await fc.assert(fc.property(candidates, draws, (all, one) => all.includes(pickNode(strategy, all, drawOf(one))!)));
    t.pass();
  });
}

test('least-connections always picks a node with the fewest connections', async (t) => {
  await fc.assert(
    fc.property(candidates, draws, (all, one) => {
      const picked = pickNode('least-connections', all, drawOf(one))!;
      return all.every(({ connections }) => picked.connections <= connections);
    }),
  );
  t.pass();
});

test('power-of-two never picks the single busiest node', async (t) => {
  await fc.assert(
    fc.property(candidates, draws, (all, one) => {
      const max = Math.max(...all.map(({ connections }) => connections));
      const holders = all.filter(({ connections }) => connections === max);
      fc.pre(all.length > 1 && holders.length === 1);
      return pickNode('power-of-two', all, drawOf(one)) !== holders[0];
    }),
  );
  t.pass();
});

test('power-of-two can pick any node', (t) => {
  const all = [node(0), node(1), node(2)];
  const picked = [0, 0.4, 0.9].map((at) => pickNode('power-of-two', all, draw({ random: () => at }))!.index);
  t.deepEqual(picked, [0, 1, 2]);
});

for (const strategy of ['least-connections', 'round-robin'] as const) {
  test(`${strategy} distributes connections evenly over equal nodes`, async (t) => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 8 }), fc.integer({ min: 1, max: 5 }), (count, rounds) => {
        const given = new Array<number>(count).fill(0);
        let lastIndex = -1;
        for (let turn = 0; turn < count * rounds; turn += 1) {
          const all = given.map((connections, index) => node(index, connections));
          lastIndex = pickNode(strategy, all, draw({ lastIndex }))!.index;
          given[lastIndex]! += 1;
        }
        return given.every((connections) => connections === rounds);
      }),
    );
    t.pass();
  });
}

test('round-robin skips nodes that are down', (t) => {
  const all = [node(0), node(2)];
  t.is(pickNode('round-robin', all, draw({ lastIndex: 0 }))!.index, 2);
  t.is(pickNode('round-robin', all, draw({ lastIndex: 1 }))!.index, 2);
  t.is(pickNode('round-robin', all, draw({ lastIndex: 2 }))!.index, 0);
});

test('source-hash keeps each client on one node, and removing a node moves only the clients of that node', async (t) => {
  await fc.assert(
    fc.property(candidates, fc.string(), fc.nat(), draws, (all, source, out, other) => {
      const pick = (from: readonly L4Candidate[]): L4Candidate | undefined =>
        pickNode('source-hash', from, { ...drawOf(other), source });
      const before = pick(all)!;
      const gone = all[out % all.length]!;
      const after = pick(all.filter((one) => one !== gone));
      return pick(all) === before && (gone === before || after === before);
    }),
  );
  t.pass();
});

test('source-hash spreads hosts over the nodes', (t) => {
  const all = [node(0), node(1), node(2)];
  const counts = [0, 0, 0];
  for (let host = 0; host < 300; host += 1) {
    counts[pickNode('source-hash', all, draw({ source: `10.0.0.${host}` }))!.index]! += 1;
  }
  t.true(Math.min(...counts) > 50, counts.join(' '));
});
