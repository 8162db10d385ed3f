/** Scenarios for increments (rule 26). */
import type { DirectedScenario } from './directed-scenario.js';

export const INCREMENT_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'increment replay',
    title: 'a retried increment returns its first result after the counter has changed',
    text: `
      z: put x 5 at ALL via n1              => ok linearizable
      a: increment x 2 via n1               => 7 linearizable
      b: increment x -9 min 0 via n1        => CONDITION_FAILED
      c: increment x 10 via n2              => 17 linearizable
      a again via n3                        => 7 linearizable replayed
      b again via n3                        => CONDITION_FAILED
      r: get x at ALL via n2                => 17 linearizable
    `,
  },
  {
    name: 'increment recovery',
    title: 'increments on the owner path survive a crash of every replica',
    text: `
      z: put x 5 at ALL via n1              => ok linearizable
      a: increment x 2 at ALL via n1        => 7 linearizable
      b: increment x 2 at ALL via n1        => 9 linearizable
      crash n1
      crash n2
      crash n3
      start n1
      start n2
      start n3
      run 3s
      r: get x via n2                       => 9 linearizable
    `,
  },
];
