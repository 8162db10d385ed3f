/** Plans the removal of several dead nodes (docs/protocol.md rule 18j). */
import test from 'ava';
import { hasMajoritiesWithout } from '../../../src/core/members/data-loss-estimate.js';
import {
  initialConfigOf,
  lostNodesIn,
  withMemberChange,
  withNextStep,
  withVotesRevoked,
  type MembershipConfig,
} from '../../../src/core/members/membership-config.js';
import { addressesOf } from '../../node/test-cluster.js';

/** Each letter is a node's zone. The nodes of zone x are dead. */
function clusterOf(shape: string, replicas: number, hasZones = true) {
  const zones = Object.fromEntries(shape.split('').map((zone, index) => [`n${index}`, zone]));
  const nodes = Object.keys(zones);
  const cluster = { nodes, replicas, addresses: addressesOf(nodes), ...(hasZones && { zones }) };
  const dead = nodes.filter((node) => zones[node] === 'x');
  const remove = (config: MembershipConfig, node: string): MembershipConfig => {
    const layout = { ...cluster, goal: null, move: null };
    const next = withMemberChange(config, layout, { kind: 'remove', node }, (id) => !dead.includes(id));
    if (typeof next === 'string') throw new Error(next);
    return next.layout!.move === null ? withNextStep(next)! : next;
  };
  return { initial: initialConfigOf(cluster), dead, remove };
}

for (const [shape, replicas, hasZones] of [
  ['abxabxabx', 3, true],
  ['abcxabcx', 3, true],
  ['aaabxx', 3, true],
  ['aabbbcdxxx', 3, true],
  ['abxabxabx', 5, true],
  ['aaaaaxx', 5, false],
] as const) {
  test(`${shape} with ${replicas} replicas: every key keeps a majority while the dead nodes are removed`, (t) => {
    const { initial, dead, remove } = clusterOf(shape, replicas, hasZones);
    let config = withVotesRevoked(remove(initial, dead[0]!), dead)!;
    t.deepEqual(lostNodesIn(config), dead);
    for (const node of dead) {
      for (let next: MembershipConfig | undefined = remove(config, node); next; next = withNextStep(next)) {
        config = next;
        t.true(hasMajoritiesWithout(config.layout!, dead));
      }
      t.false(config.layout!.nodes.includes(node));
    }
    t.deepEqual(lostNodesIn(config), [], 'new nodes can reuse the ids');
  });
}

test('no vote is revoked to remove a live node, a single dead node, or the majority of a key', (t) => {
  for (const [shape, node, hasZones] of [
    ['abxabx', 'n0', true],
    ['abxabc', 'n2', true],
    ['aaxaax', 'n2', false],
  ] as const) {
    const { initial, dead, remove } = clusterOf(shape, 3, hasZones);
    t.is(withVotesRevoked(remove(initial, node), dead), undefined, shape);
  }
});
