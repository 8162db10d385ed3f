import test, { type ExecutionContext } from 'ava';
import { hashText } from '../../../src/core/util/hash.js';
import {
  withChange,
  withNextPhase,
  withRemovalFirst,
  type Layout,
  type LayoutChange,
} from '../../../src/core/members/rebalance-plan.js';
import { withInitialPlacement } from '../../../src/core/members/placement-steps.js';
import { zoneStatuses } from '../../../src/core/members/zone-survival.js';
import { groupAfterRebalance, Ring, type Membership } from '../../../src/core/placement/ring.js';
import { Prng } from '../../sim/plan/prng.js';

const KEYS = Array.from({ length: 5_000 }, (_, index) => `key/${index}`);
const at = { address: 'h:1', clients: 'h:1', http: 'h:2' };
const ids = (count: number) => Array.from({ length: count }, (_, index) => `n${index + 1}`);
const zonesOf = (count: number, zones: number) =>
  Object.fromEntries(ids(count).map((id, index) => [id, `z${index % zones}`]));
const layoutOf = (members: Membership): Layout => ({
  ...withInitialPlacement(members),
  addresses: {},
  goal: null,
  move: null,
});
const plain = (count: number, replicas = 3) => layoutOf({ nodes: ids(count), replicas });
const zoned = (count: number, zones = 3, replicas = 3) =>
  layoutOf({ nodes: ids(count), replicas, zones: zonesOf(count, zones) });

function requested(layout: Layout, change: LayoutChange): Layout {
  const next = withChange(layout, change);
  if (typeof next === 'string') throw new Error(next);
  return next;
}

/** Runs one phase, and checks that it changes at most one replica of any key. */
function advanced(t: ExecutionContext, layout: Layout): Layout {
  const next = withNextPhase(layout);
  if (next.move?.isSettling !== true) return next;
  const ring = new Ring(next);
  const wrong = ring.arcs.filter(
    ({ replicas, learners }) => learners.length > 1 || replicas.filter((id) => !ring.isMember(id)).length > 1,
  );
  t.deepEqual(wrong, []);
  return next;
}

function finished(t: ExecutionContext, from: Layout): Layout {
  let layout = from;
  while (layout.goal !== null || layout.move !== null) layout = advanced(t, layout);
  t.is(layout.targetPlacement, undefined);
  return layout;
}

function assertPlacement(t: ExecutionContext, layout: Layout): void {
  const ring = new Ring(layout);
  const zones = layout.zones!;
  const about = JSON.stringify({ zones, replicas: layout.replicas });
  const sizes = [...new Set(Object.values(zones))].map((zone) => ring.nodes.filter((id) => zones[id] === zone).length);
  const isEven = new Set(sizes).size === 1;
  const sets = ring.userReplicaSets;
  t.true(
    sets.every((replicas) => new Set(replicas.filter((id) => ring.isMember(id))).size === ring.replicas),
    about,
  );
  const crowding = Math.max(
    ...sets.flatMap((replicas) => replicas.map((a) => replicas.filter((b) => zones[a] === zones[b]).length)),
  );
  if (isEven || sizes.length >= ring.replicas) t.is(crowding, Math.ceil(ring.replicas / sizes.length), about);
  const fair = ring.replicas / ring.nodes.length;
  if (isEven)
    t.deepEqual(
      ring.nodes.filter((id) => Math.abs(ring.shareOf(id) / fair - 1) > 0.1),
      [],
      about,
    );
  t.true(layout.placement!.length <= 3 * ring.nodes.length, about);
}

/** Returns the number of replicas that are copied per key. */
function copied(from: Layout, to: Layout): number {
  const [before, after] = [new Ring(from), new Ring(to)];
  return (
    KEYS.flatMap((key) => after.replicasOf(key).filter((id) => !before.replicasOf(key).includes(id))).length /
    KEYS.length
  );
}

test('a cluster without zones has the same replicas and fallback nodes as in release 0.1.0', (t) => {
  const digests = [1, 3, 5, 9, 30].map((count) => {
    const ring = new Ring(plain(count));
    return hashText(JSON.stringify(KEYS.map((key) => [ring.replicasOf(key), ring.fallbacks(key, () => true, 2)])));
  });
  t.deepEqual(digests, [306492885, 3449333628, 2476464436, 240734015, 1762928752]);
});

test('the placement of a new cluster is fixed, and independent of the order of its nodes', (t) => {
  const expected = [
    { nodes: [0, 1, 2], ends: [1_431_655_764] },
    { nodes: [3, 4, 5], ends: [2_863_311_529] },
    { nodes: [6, 7, 8], ends: [4_294_967_295] },
  ];
  t.deepEqual(zoned(9).placement, expected);
  t.deepEqual(layoutOf({ nodes: ids(9).reverse(), replicas: 3, zones: zonesOf(9, 3) }).placement, expected);
  t.is(
    hashText(JSON.stringify([zoned(7), zoned(11, 4), zoned(23, 3, 5)].map(({ placement }) => placement))),
    3251977471,
  );
});

test('new clusters of any shape are balanced and spread over their zones', (t) => {
  for (const [count, zones] of [
    [3, 3],
    [4, 1],
    [4, 2],
    [7, 3],
    [8, 4],
    [15, 5],
    [29, 29],
    [30, 3],
  ] as const)
    for (const replicas of [1, 2, 3, 5, 9]) assertPlacement(t, zoned(count, zones, replicas));
});

test('every node is the primary of an equal share of the keys', (t) => {
  for (const layout of [zoned(9), finished(t, requested(plain(9), { kind: 'zones', zones: zonesOf(9, 3) }))]) {
    const ring = new Ring(layout);
    for (const id of ring.nodes) t.true(Math.abs(9 * ring.shareWhere(([primary]) => primary === id) - 1) < 0.1, id);
  }
});

test('migrating to zones changes one replica per step and ends with disjoint replica sets', (t) => {
  for (const count of [3, 6, 9, 30]) {
    const layout = finished(t, requested(plain(count), { kind: 'zones', zones: zonesOf(count, 3) }));
    assertPlacement(t, layout);
    t.is(layout.placement!.length, count / 3);
    t.deepEqual(requested(layout, { kind: 'zones', zones: zonesOf(count, 3) }), layout);
  }
});

test('a join copies only the share of the new node, and even growth keeps the replica sets disjoint', (t) => {
  let layout = zoned(3);
  for (const [node, zone] of Object.entries(zonesOf(15, 3)).slice(3)) {
    const grown = finished(t, requested(layout, { kind: 'add', node, at, zone }));
    t.true(copied(layout, grown) < 1.1 * new Ring(grown).shareOf(node));
    layout = grown;
  }
  t.is(layout.placement!.length, 5);
});

test('with more zones than replicas, a join copies less than twice the share of the new node', (t) => {
  const grown = finished(t, requested(zoned(15, 5), { kind: 'add', node: 'n16', at, zone: 'z0' }));
  t.true(copied(zoned(15, 5), grown) < 2 * new Ring(grown).shareOf('n16'));
});

test('overlapping random changes end in the requested membership with a valid placement', (t) => {
  for (let seed = 1; seed <= 15; seed += 1) {
    const random = new Prng(seed, 'changes');
    const [count, zones] = [random.pick([6, 8, 12]), random.pick([2, 3, 4])];
    let layout = requested(plain(count), { kind: 'zones', zones: zonesOf(count, zones) });
    let wanted = layout.goal!;
    for (let change = 0; change < 5; change += 1) {
      for (let phases = random.below(8); phases > 0; phases -= 1) layout = advanced(t, layout);
      const [node, zone] = [random.pick(wanted.nodes), `z${random.below(zones)}`];
      const next = random.pick<LayoutChange>([
        { kind: 'add', node: `m${change}`, at, zone },
        { kind: 'zones', zones: { [node]: zone } },
        { kind: 'replicas', replicas: random.pick([3, 4, 5]) },
        ...(wanted.nodes.length > 5 ? [{ kind: 'remove', node } as const] : []),
      ]);
      layout = requested(layout, next);
      if (next.kind === 'remove' && random.chance(0.5)) layout = withRemovalFirst(layout, node, []);
      wanted = layout.goal ?? layout;
    }
    layout = finished(t, layout);
    t.deepEqual([layout.zones, layout.replicas], [wanted.zones, wanted.replicas]);
    assertPlacement(t, layout);
  }
});

test('moving a node back to its previous zone cancels the running rebalance step', (t) => {
  const moving = withNextPhase(requested(zoned(9), { kind: 'zones', zones: { n1: 'z1' } }));
  t.deepEqual(requested(moving, { kind: 'zones', zones: { n1: 'z0' } }), zoned(9));
});

test('impossible zone changes are refused with the reason', (t) => {
  const refusals: [Layout, LayoutChange, RegExp][] = [
    [plain(3), { kind: 'zones', zones: { n1: 'a' } }, /also name one for n2, n3/],
    [layoutOf({ nodes: ['n1', 'constructor'], replicas: 2 }), { kind: 'zones', zones: { n1: 'a' } }, /for constructor/],
    [zoned(3), { kind: 'zones', zones: { n9: 'a' } }, /not a cluster member: n9/],
    [plain(6, 2), { kind: 'zones', zones: zonesOf(6, 3) }, /assigning zones .* at least 3/],
    [zoned(3), { kind: 'add', node: 'n4', at }, /n4 needs one/],
    [plain(3), { kind: 'add', node: 'n4', at, zone: 'a' }, /has no zones/],
  ];
  for (const [layout, change, reason] of refusals) t.regex(withChange(layout, change) as string, reason);
});

test('placements that use the same replica sets for different keys have different signatures', (t) => {
  const before = zoned(6);
  const after = { ...before, placement: before.placement!.map((set) => ({ ...set, ends: [set.ends[0]! - 1_000] })) };
  t.not(new Ring(before).signature(groupAfterRebalance), new Ring(after).signature(groupAfterRebalance));
  t.is(
    new Ring({ ...before, move: { to: after, isSettling: true } }).signature(groupAfterRebalance),
    new Ring(after).signature(groupAfterRebalance),
  );
});

test('a zone is critical if its loss leaves some keys, or the cluster, without a majority', (t) => {
  const critical = (layout: Layout, available = layout.nodes) =>
    zoneStatuses(layout, available).flatMap(({ zone, survivesLoss, keysWithoutMajority }) =>
      survivesLoss ? [] : `${zone} ${keysWithoutMajority.toFixed(2)}`,
    );
  t.deepEqual(critical(zoned(9)), []);
  t.deepEqual(critical(zoned(9, 3, 5)), []);
  t.deepEqual(critical(zoned(9), ids(9).slice(1)), ['z1 0.33', 'z2 0.33']);
  t.deepEqual(critical(zoned(4, 2)), ['z0 0.50', 'z1 0.50']);
  t.deepEqual(critical(zoned(4, 3)), ['z0 0.00']);
});
