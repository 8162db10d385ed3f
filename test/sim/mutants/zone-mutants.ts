/** Planted bugs in zone placement (docs/protocol.md rule 23). */
import type { Mutant } from './mutant.js';

export const ZONE_MUTANTS: readonly Mutant[] = [
  {
    name: 'a step that replaces several replicas of a key',
    file: 'core/members/placement-steps',
    find: 'changeOneReplica(replicasAt(current, end), replicasAt(target, end), to)',
    by: 'replicasAt(target, end)',
    and: [{ file: 'core/members/rebalance-plan', find: 'if (!hasVoters)', by: 'if (false)' }],
  },
  {
    name: 'a migration to zones that ends after its first step',
    file: 'core/members/rebalance-plan',
    find: '&& layout.targetPlacement === undefined',
    by: '',
  },
];
