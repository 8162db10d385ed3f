/** Directed scenarios of nodes that are removed: one that runs ends, and whatever waits for a dead one goes on. */
import type { DirectedScenario } from './directed-scenario.js';

export const REMOVAL_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'left',
    title: 'a node that has left ends by itself, although the others tell it nothing any more',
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
    title: 'a node that dies for good while it learns can be removed',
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
    name: 'dead first',
    title: 'a dead node that is removed goes before the one whose leaving waits for it',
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
