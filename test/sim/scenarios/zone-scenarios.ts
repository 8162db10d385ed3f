/** Scenarios for zones (docs/protocol.md rule 23). All three replicas of x start in what becomes zone a. */
import type { DirectedScenario } from './directed-scenario.js';

export const ZONE_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'zone adoption',
    title: 'a key whose replicas shared a zone survives the loss of that zone once placement is zone-aware',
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
    title: 'a migration to zone-aware placement waits for a failed zone, serves requests meanwhile and then completes',
    text: `
      nodes 7
      a: put x 1 via n1                     => ok linearizable
      slow-disk n7                          # keeps the first step running
      m: zones a,a,a,b,b,c,c via n1         # its prepare may wait for n7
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
  {
    name: 'lost zone',
    title: 'the nodes of a lost zone are removed one after the other',
    text: `
      nodes 6
      m: zones a,b,c,a,b,c via n1           => taken on
      run 5s
      cut accept:n1>n2 accept:n1>n5
      a: put x 1 via n1                     => ok linearizable
      crash n3 n6
      heal
      run 2s
      n: remove n3 via n1                   => taken on
      run 15s
      members                               => n1 voting, n2 voting, n3 down, n4 voting, n5 voting, n6 down
      run 9s
      members                               => n1 voting, n2 voting, n4 voting, n5 voting, n6 down
      o: remove n6 via n1                   => taken on
      run 5s
      members                               => n1 voting, n2 voting, n4 voting, n5 voting
      r: get x at ALL via n5                => 1 linearizable
    `,
  },
  {
    name: 'lost zone, removed at once',
    title: 'overlapping removals drop a lost zone',
    text: `
      nodes 6
      m: zones a,b,c,a,b,c via n1           => taken on
      run 5s
      a: put x 1 via n1                     => ok linearizable
      crash n1 n4
      run 2s
      n: remove n1 via n2                   => taken on
      o: remove n4 via n3                   => taken on
      run 27s
      members                               => n2 voting, n3 voting, n5 voting, n6 voting
      r: get x at ALL via n5                => 1 linearizable
    `,
  },
  {
    name: 'revoked vote',
    title: 'a node that was cut off during a removal recovers the ranges that it gained before it votes',
    text: `
      nodes 6
      m: zones a,b,c,a,b,c via n1           => taken on
      run 5s
      a: put x 1 via n1                     => ok linearizable
      crash n3
      cut n6>n1 n6>n2 n6>n4 n6>n5 n1>n6 n2>n6 n4>n6 n5>n6
      run 2s
      n: remove n3 via n1                   => taken on
      run 30s
      members                               => n1 voting, n2 voting, n4 voting, n5 voting, n6 voting
      b: put x 2 if a via n1                => ok linearizable
      heal
      run 9s
      crash n1 n4
      run 2s
      r: get x via n6                       => 2 linearizable
    `,
  },
  {
    name: 'two zones down',
    title: 'a removal keeps waiting while some keys have no majority',
    text: `
      nodes 6
      m: zones a,b,c,a,a,a via n1           => taken on
      run 5s
      a: put x 1 via n1                     => ok linearizable
      crash n2 n3
      run 2s
      n: remove n3 via n1                   => taken on
      run 25s
      members                               => n1 voting, n2 down, n3 down, n4 voting, n5 voting, n6 voting
      start n2
      run 9s
      r: get x at ALL via n1                => 1 linearizable
    `,
  },
  {
    name: 'lost large zone',
    title: 'a lost zone with half of all nodes is removed after its loss is accepted',
    text: `
      nodes 4
      m: zones a,b,c,c via n1               => taken on
      run 5s
      a: put x 1 via n1                     => ok linearizable
      crash n3 n4
      run 3s
      l: accept-loss n3,n4 via n1           => taken on
      run 1s
      n: remove n3 via n1                   => taken on
      run 3s
      o: remove n4 via n1                   => taken on
      run 3s
      members                               => n1 voting, n2 voting
      r: get x at ALL via n2                => 1 linearizable
    `,
  },
];
