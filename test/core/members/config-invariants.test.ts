import test from 'ava';
import type { Invariant } from '../../../src/core/invariants.js';
import { assertConfigChange, type ConfigCause } from '../../../src/core/members/config-invariants.js';
import {
  initialConfigOf,
  withLearner,
  withMemberChange,
  withNextStep,
  withLossAccepted,
  withTransactions,
  withVoter,
  withVotesRestored,
  withVotesRevoked,
  type MembershipConfig,
} from '../../../src/core/members/membership-config.js';
import type { Layout, LayoutChange } from '../../../src/core/members/rebalance-plan.js';
import { fc } from '../../property-testing.js';

const AT = { address: 'host:1', clients: 'host:1', http: 'host:2' };
const NODES = ['n1', 'n2', 'n3', 'n4'];
const LAYOUT: Layout = {
  nodes: NODES,
  replicas: 3,
  addresses: Object.fromEntries(NODES.map((node) => [node, AT])),
  goal: null,
  move: null,
};
const ignore = (): void => undefined;

function config(epoch: number, layout: Partial<Layout> = {}): MembershipConfig {
  return { epoch, learner: null, logs: {}, layout: { ...LAYOUT, ...layout } };
}

function moving(nodes: readonly string[], replicas = 3): Partial<Layout> {
  return { move: { to: { nodes, replicas }, isSettling: false } };
}

const FEWER = NODES.slice(1);
const PLACEMENT = [{ nodes: [0, 1, 2], ends: [1] }];

const VIOLATIONS: readonly (readonly [Invariant, string, MembershipConfig, MembershipConfig, ConfigCause?])[] = [
  ['epoch-never-decreases', 'a lower epoch', config(5), config(4), 'accept-loss'],
  ['epoch-advances-by-one', 'a change in the same epoch', config(5), config(5)],
  ['epoch-advances-by-one', 'a skipped epoch', config(5), config(7)],
  ['transactions-stay-enabled', 'a lost flag', { ...config(5), transactions: true }, config(99), 'accept-loss'],
  ['step-changes-one-member', 'a step that swaps two nodes', config(5), config(6, moving([...FEWER, 'n5']))],
  ['step-changes-one-member', 'a step that drops two replicas', config(5), config(6, moving(NODES, 1))],
  ['members-change-after-settling', 'a removal without a step', config(5), config(6, { nodes: FEWER })],
  ['members-change-after-settling', 'a removal during the copy', config(5, moving(FEWER)), config(6, { nodes: FEWER })],
  ['members-change-after-settling', 'a placement without a step', config(5), config(6, { placement: PLACEMENT })],
];

for (const [invariant, change, before, after, cause = 'compare-and-set'] of VIOLATIONS)
  test(`${change} violates ${invariant}`, (t) => {
    t.like(
      t.throws(() => assertConfigChange(ignore, cause, before, after)),
      { invariant },
    );
  });

test('a node continues a step that another node planned, even an oversized one', (t) => {
  const copying = config(5, moving(NODES, 1));
  const settling = withNextStep(copying)!;
  t.notThrows(() => assertConfigChange(ignore, 'compare-and-set', copying, settling));
  t.notThrows(() => assertConfigChange(ignore, 'compare-and-set', settling, withNextStep(settling)!));
});

type Transition = (config: MembershipConfig) => MembershipConfig | string | undefined;

const anyNode = fc.constantFrom(...NODES, 'n5', 'n6');
const ZONES = { n1: 'a', n2: 'b', n3: 'c', n4: 'a', n5: 'b', n6: 'c' };
const anyChange = fc.oneof(
  fc
    .tuple(anyNode, fc.constantFrom('a', undefined))
    .map(([node, zone]): LayoutChange => ({ kind: 'add', node, at: AT, zone })),
  anyNode.map((node): LayoutChange => ({ kind: 'remove', node })),
  fc.integer({ min: 1, max: 5 }).map((replicas): LayoutChange => ({ kind: 'replicas', replicas })),
);
const voter = (node: string) => ({ node, log: 'a'.repeat(16) });
const anyTransition = fc.oneof(
  { weight: 8, arbitrary: fc.constant<Transition>(withNextStep) },
  {
    weight: 4,
    arbitrary: fc.tuple(anyChange, fc.boolean()).map(
      ([change, isUp]): Transition =>
        (from) =>
          withMemberChange(from, LAYOUT, change, () => isUp),
    ),
  },
  fc.constantFrom<Transition>(withTransactions, withVotesRestored),
  anyNode.map(
    (node): Transition =>
      (from) =>
        withLearner(from, voter(node)),
  ),
  fc.constant<Transition>((from) => withVoter(from, from.learner ?? voter('n1'))),
  fc.uniqueArray(anyNode, { maxLength: 2 }).map(
    (down): Transition =>
      (from) =>
        withVotesRevoked(from, down),
  ),
);

test('no sequence of membership changes violates an invariant', async (t) => {
  const holds = fc.property(
    fc.boolean(),
    fc.array(anyTransition, { size: 'medium', maxLength: 25 }),
    (isZoned, all) => {
      let before = initialConfigOf({ ...LAYOUT, zones: isZoned ? ZONES : undefined });
      for (const transition of all) {
        assertConfigChange(ignore, 'accept-loss', before, withLossAccepted(before, ['n2'], voter('n1'), 7));
        const after = transition(before);
        if (typeof after !== 'object' || after === before) continue;
        assertConfigChange(ignore, 'compare-and-set', before, after);
        before = after;
      }
    },
  );
  await t.notThrowsAsync(fc.assert(holds, { numRuns: 30 }));
});
