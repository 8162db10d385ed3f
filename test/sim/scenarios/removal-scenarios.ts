/** Scenarios for decommissioning live and dead nodes. */
import type { DirectedScenario } from './directed-scenario.js';

export const REMOVAL_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'exit after decommission',
    title: 'a decommissioned node exits although its peers no longer contact it',
    text: `
      nodes 4
      z: put x 0 at ALL via n1              => ok linearizable
      m: remove n3 via n1                   => taken on
      run 5s
      machines                              => n1 voting, n2 voting, n3 down, n4 voting
    `,
  },
  {
    name: 'dead learner',
    title: 'a learner that dies permanently can be removed',
    text: `
      nodes 4
      z: put x 0 at ALL via n1              => ok linearizable
      crash n3
      empty-disk n3
      start n3 meanwhile
      run until epoch 2
      crash n3
      m: remove n3 via n1                   => taken on
      run 9s
      members                               => n1 voting, n2 voting, n4 voting
      r: get x at ALL via n1                => 0 linearizable
    `,
  },
  {
    name: 'dead node blocks decommission',
    title: 'removing a dead node unblocks an earlier decommission that was waiting for it',
    text: `
      nodes 5
      z: put x 0 at ALL via n1              => ok linearizable
      crash n3
      m: remove n2 via n1                   => taken on
      run 3s
      n: remove n3 via n1                   => taken on
      run 9s
      members                               => n1 voting, n4 voting, n5 voting
      r: get x at ALL via n1                => 0 linearizable
    `,
  },
];
