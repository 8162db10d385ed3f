/** Scenarios for full disks (docs/protocol.md rule 29). */
import type { DirectedScenario } from './directed-scenario.js';

export const FULL_DISK_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'all disks full',
    title: 'full replicas refuse a new value definitely, serve reads and deletes, and resume',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      space full n1 n2 n3
      run 1s
      a: put x 1 via n1                     => OVERLOADED
      r: get x via n2                       => 0 linearizable
      d: delete x via n2                    => ok linearizable
      space ok n1 n2 n3
      run 1s
      b: put x 2 via n1                     => ok linearizable
    `,
  },
  {
    name: 'one disk full',
    title: 'a full replica leaves a new value to the others, and never counts as holding it',
    text: `
      space full n3
      run 1s
      a: put x 1 via n1                     => ok linearizable
      disks                                 => n1 1, n2 1, n3 none
      cut accept:n1>n2
      b: put y 1 via n1                     => waiting
    `,
  },
  {
    name: 'recovery on a full disk',
    title: 'a node that has lost its data uses its reserve to recover',
    text: `
      a: put x 1 at ALL via n1              => ok linearizable
      crash n3
      empty-disk n3
      space full n3
      start n3
      run 5s
      members                               => n1 voting, n2 voting, n3 voting
      disks                                 => n1 1, n2 1, n3 1, one ballot
    `,
  },
];
