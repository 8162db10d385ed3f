/** Scenarios for zones (docs/protocol.md rule 23). All three replicas of x start in what becomes zone a. */
import type { DirectedScenario } from './directed-scenario.js';

export const ZONE_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'zone adoption',
    title: 'a key whose replicas shared a zone survives the loss of that zone after the adoption',
    text: `
      nodes 7
      a: put x 1 via n1                     => ok linearizable
      m: zones a,a,a,b,b,c,c via n1         => taken on
      b: put x 2 if a via n4                => ok linearizable
      run 10s
      crash n1 n2 n3
      run 2s
      r: get x via n4                       => 2 linearizable
      c: put x 3 if b via n6                => ok linearizable
    `,
  },
  {
    name: 'zone outage during adoption',
    title: 'an adoption waits for a failed zone, serves requests meanwhile and then completes',
    text: `
      nodes 7
      a: put x 1 via n1                     => ok linearizable
      slow-disk n7                          # keeps the first step running
      m: zones a,a,a,b,b,c,c via n1         => waiting
      run until epoch 4
      m                                     => taken on
      crash n6 n7
      working-disk n7
      run 3s
      b: put x 2 if a via n4                => ok linearizable
      start n6
      start n7
      run 20s
      crash n1 n2 n3
      run 2s
      r: get x via n7                       => 2 linearizable
    `,
  },
];
