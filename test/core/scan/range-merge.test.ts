import test from 'ava';
import { requiredReplicas } from '../../../src/core/level.js';
import { digestOf, sameDigest } from '../../../src/core/scan/range-digest.js';
import { mergeListings } from '../../../src/core/scan/range-merge.js';
import type { RangeRow } from '../../../src/core/scan/range-rows.js';
import { ballotAt, stateOf } from '../../conformance/records.js';
import { fc } from '../../property-testing.js';

const NODES = ['n1', 'n2', 'n3', 'n4'];
/** In UTF-8 order, which differs from JavaScript's for the last two. */
const KEYS = ['a', 'a\0', 'b', '\uffff', '😀'];
const CONTENTS = [0, 1, 2, 3].map((time) => stateOf({ value: Uint8Array.of(time) }));

const replicasOf = (key: string): string[] => NODES.filter((_, index) => index !== KEYS.indexOf(key) % 4).reverse();

/** Ballot 2 is a tombstone; the others have a value. */
function rowOf(key: string, time: number, isExpired = false, sends = false): RangeRow {
  const status = time === 2 ? 'deleted' : isExpired ? 'expired' : 'live';
  return { key, accepted: ballotAt(time), status, content: sends && status === 'live' ? CONTENTS[time]! : null };
}

const held = fc.option(fc.tuple(fc.integer({ min: 1, max: 3 }), fc.constantFrom(false, false, true), fc.boolean()));
const replica = fc.record({
  records: fc.array(held, { minLength: KEYS.length, maxLength: KEYS.length }),
  examined: fc.integer({ min: 1, max: 2 * KEYS.length }),
});

test('merged listings match a key-by-key model', async (t) => {
  const levels = fc.constantFrom('ONE' as const, 'QUORUM' as const, 'ALL' as const);
  const replicas = fc.array(replica, { minLength: 1, maxLength: NODES.length });
  await fc.assert(
    fc.property(replicas, levels, fc.boolean(), (drawn, level, reverse) => {
      const order = reverse ? [...KEYS].reverse() : KEYS;
      const listings = drawn.map(({ records, examined }, index) => ({
        node: NODES[index]!,
        rows: order.slice(0, examined).flatMap((key, at) => (records[at] ? [rowOf(key, ...records[at])] : [])),
        through: order[examined - 1] ?? null,
      }));
      const common = Math.min(...drawn.map(({ examined }) => examined));
      const rows = order.slice(0, common).flatMap((key) => {
        const replicas = replicasOf(key);
        const asked = listings.filter(({ node }) => replicas.includes(node));
        const found = asked.flatMap((one) => one.rows.filter((row) => row.key === key).map((row) => ({ ...one, row })));
        const highest = Math.max(...found.map(({ row }) => row.accepted.time));
        const best = found.filter(({ row }) => row.accepted.time === highest);
        if (best.length === 0) return [];
        const mask = (nodes: typeof asked): number =>
          nodes.reduce((sum, { node }) => sum + 2 ** replicas.indexOf(node), 0);
        const { row } = best[0]!;
        const agrees = best.length >= requiredReplicas(level, 3) && best.every((one) => one.row.status === row.status);
        const content = best.find((one) => one.row.content !== null)?.row.content ?? null;
        const status = agrees ? row.status : 'differs';
        return [{ row, replicas, status, content, holding: mask(best), answered: mask(asked) }];
      });
      const merged = mergeListings(listings, { range: { from: '', to: '', reverse }, level, replicasOf });
      t.deepEqual<unknown, unknown>(merged, { rows, through: order[common - 1] ?? null });
    }),
    { numRuns: 500 },
  );
});

test('a digest depends on every key, ballot and expiry, but not on which replica sends the values', (t) => {
  const [a, b] = [rowOf('a', 1), rowOf('b', 3)];
  const changes = [{ sub: 1 }, { incarnation: 'f'.repeat(16) }, { time: a.accepted.time + 2 ** 32 }];
  const variants = [
    [],
    [a],
    [a, b],
    [b, a],
    [rowOf('a', 3), rowOf('b', 1)],
    [rowOf('a\0', 1), b],
    [rowOf('a', 1, true), b],
    [rowOf('a', 1, true), rowOf('b', 3, true)],
    ...changes.map((change) => [{ ...a, accepted: { ...a.accepted, ...change } }, b]),
  ];
  t.is(new Set(variants.map((rows) => digestOf(rows).join())).size, variants.length);
  t.true(sameDigest(digestOf([a, b]), digestOf([rowOf('a', 1, false, true), b])));
});

test('listings that share their rows merge like listings with copies of them', (t) => {
  const rows = KEYS.map((key, at) => rowOf(key, 1 + (at % 3), at === 3, at < 2));
  for (const level of ['ONE', 'QUORUM', 'ALL'] as const) {
    for (let count = 2; count <= NODES.length; count += 1) {
      const rules = { range: { from: '', to: '', reverse: false }, level, replicasOf };
      const shared = NODES.slice(0, count).map((node) => ({ node, rows, through: node === 'n4' ? 'b' : null }));
      const copied = shared.map((listing) => ({ ...listing, rows: [...rows] }));
      t.deepEqual(mergeListings(shared, rules), mergeListings(copied, rules));
    }
  }
});
