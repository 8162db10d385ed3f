import test from 'ava';
import { requiredReplicas } from '../../../src/core/level.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { ReplicaChooser } from '../../../src/node/scan/replica-choice.js';
import { fc } from '../../property-testing.js';

const NODES = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'];

for (const [size, replicas] of [
  [1, 1],
  [3, 3],
  [4, 3],
  [6, 3],
  [5, 5],
] as const) {
  test(`the peers chosen for a scan cover every replica set, and none is redundant (${size} nodes, ${replicas} replicas)`, async (t) => {
    const nodes = NODES.slice(0, size);
    const ring = new Ring({ nodes, replicas });
    const chooser = new ReplicaChooser(ring);
    const levels = fc.constantFrom('ONE' as const, 'QUORUM' as const, 'ALL' as const);
    const count = (replicas: readonly string[], among: readonly string[]): number =>
      replicas.filter((node) => among.includes(node)).length;
    await fc.assert(
      fc.property(fc.shuffledSubarray(nodes, { minLength: 1 }), levels, fc.boolean(), (usable, level, asksAll) => {
        const covers = (among: readonly string[]): boolean =>
          ring.userReplicaSets.every((replicaIds) => count(replicaIds, among) >= requiredReplicas(level, replicas));
        const choice = chooser.choose(usable, level, asksAll);
        const { asked, spares, missing } = choice;
        t.is(chooser.choose([...usable], level, asksAll), choice);
        t.is(asked[0], usable[0]);
        t.deepEqual([...asked, ...spares, ...missing].sort(), nodes);
        t.is(choice.short === undefined, covers(usable));
        t.is(covers(asked), covers(usable));
        t.is(choice.isMirrored, size === replicas);
        if (asksAll) t.deepEqual(asked, usable);
        else for (const peer of asked.slice(1)) t.false(covers(asked.filter((node) => node !== peer)));
      }),
      { numRuns: 60 },
    );
  });
}
