/** Scenarios in which a majority of the replicas permanently lose their data (docs/protocol.md rule 18i). */
import type { DirectedScenario } from './directed-scenario.js';

export const LOSS_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'two of three lost',
    title: 'after two of three disks are lost, the survivor serves requests only once an operator accepts the loss',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut accept:n1>n2 repair:n1>n2 repair:n3>n2 repair:n2>n1 repair:n2>n3
      a: put x 1 via n1                     => ok linearizable
      crash n2 n3
      empty-disk n2
      empty-disk n3
      heal
      start n2 n3
      run 3s
      members                               => n1 voting, n2 in doubt, n3 in doubt
      r: get x within 500ms via n1          => UNAVAILABLE
      l: accept-loss n2 via n1              => these nodes are unreachable or not voting: n3. Wait for them to recover, or declare them lost too
      m: accept-loss n2,n3 via n1           => taken on
      s: get x via n1                       => 1 linearizable
      run 3s
      members                               => n1 voting, n2 voting, n3 voting
      disks                                 => n1 1, n2 1, n3 1, one ballot
      crash n1
      t: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'three of five lost',
    title: 'after three of five disks are lost, a write held by only one survivor is recovered',
    text: `
      nodes 5
      replicas 5
      z: put x 0 at ALL via n1              => ok linearizable
      cut accept:n1>n2 accept:n1>n3
      a: put x 1 via n1                     => ok linearizable
      crash n3 n4 n5
      empty-disk n3
      empty-disk n4
      empty-disk n5
      heal
      start n3 n4 n5
      run 3s
      members                               => n1 voting, n2 voting, n3 in doubt, n4 in doubt, n5 in doubt
      disks                                 => n1 1, n2 0, n3 none, n4 none, n5 none
      m: accept-loss n3,n4,n5 via n2        => taken on
      s: get x via n2                       => 1 linearizable
      run 9s
      members                               => n1 voting, n2 voting, n3 voting, n4 voting, n5 voting
      disks                                 => n1 1, n2 1, n3 1, n4 1, n5 1, one ballot
    `,
  },
  {
    name: 'no copy left',
    title: 'a key that lost every copy is absent and writable after the loss is accepted',
    text: `
      nodes 5
      z: put x 0 at ALL via n1              => ok linearizable
      crash n1 n2 n3
      empty-disk n1
      empty-disk n2
      empty-disk n3
      start n1 n2 n3
      run 3s
      members                               => n1 in doubt, n2 in doubt, n3 in doubt, n4 voting, n5 voting
      m: accept-loss n1,n2,n3 via n4        => taken on
      run 5s
      members                               => n1 voting, n2 voting, n3 voting, n4 voting, n5 voting
      r: get x via n4                       => absent linearizable
      a: put x 1 at ALL via n4              => ok linearizable
    `,
  },
  {
    name: 'possible loss on every node',
    title: 'if every node may have lost data, the node that is not declared lost becomes authoritative',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      copy-disk n1
      a: put x 1 at ALL via n1              => ok linearizable
      run 200ms
      crash n1 n2
      old-disk n1
      start n1
      run 3s
      members                               => n1 in doubt, n2 down, n3 voting
      crash n1 n3
      empty-disk n2
      empty-disk n3
      start n1 n2 n3
      run 3s
      members                               => n1 in doubt, n2 in doubt, n3 in doubt
      m: accept-loss n2,n3 via n1           => taken on
      run 3s
      members                               => n1 voting, n2 voting, n3 voting
      r: get x at ALL via n2                => 0 linearizable
    `,
  },
  {
    name: 'lost nodes return',
    title: 'nodes declared lost that return intact catch up and keep the writes that only they hold',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      l: accept-loss n2,n3 via n1           => cannot declare a live voter lost: n2, n3
      crash n3
      run 2s
      m: accept-loss n3 via n1              => every key still has a majority without these nodes: restart or remove them instead
      start n3
      cut n1>n2 n2>n1 n1>n3 n3>n1
      a: put x 1 via n2                     => ok linearizable
      run 6s
      n: accept-loss n2,n3 via n1           => taken on
      r: get x via n1                       => 0 linearizable # accepting a loss risks this stale read
      heal
      run 5s
      members                               => n1 voting, n2 voting, n3 voting
      s: get x at ALL via n1                => 1 linearizable
    `,
  },
  {
    name: 'permanently dead nodes',
    title: 'permanently dead nodes can be removed once their loss is accepted',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      crash n2 n3
      run 2s
      m: accept-loss n2,n3 via n1           => taken on
      a: put x 1 via n1                     => ok linearizable
      n: remove n2 via n1                   => taken on
      run 2s
      o: remove n3 via n1                   => taken on
      run 2s
      members                               => n1 voting
      r: get x at ALL via n1                => 1 linearizable
    `,
  },
];
