/** Scenarios in which both sides of a partition use a key and the last writer must win (docs/protocol.md rule 24). */
import type { DirectedScenario } from './directed-scenario.js';

export const WRITE_ORDER_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'D31',
    title: "a delete by the key's owner wins over an earlier write on the minority side",
    text: `
      policy PA/EC
      z: put x 0 at ALL via n1              => ok linearizable
      cut n1>n3 n3>n1 n2>n3 n3>n2
      run 2s
      a: put x 1 via n3                     => ok eventual
      run 1s
      b: delete x if z via n1               => ok linearizable
      heal
      run 3s
      r: get x at ALL via n3                => absent linearizable
    `,
  },
  {
    name: 'D32',
    title: 'failed conditions do not make an old value win over a write on the minority side',
    text: `
      policy PA/EC
      z: put x 0 at ALL via n1              => ok linearizable
      cut n1>n3 n3>n1 n2>n3 n3>n2
      run 2s
      a: put x 1 via n3                     => ok eventual
      b: put x 2 if absent via n1           => CONDITION_FAILED # owner path
      c: put x 3 if absent via n2           => CONDITION_FAILED # slow path
      heal
      run 3s
      r: get x at ALL via n3                => 1 quorum
    `,
  },
  {
    name: 'backdated at ALL',
    title: 'a failed condition at ALL brings a newer write from one replica to the others',
    text: `
      policy PA/EL
      z: put x 0 at ALL via n1              => ok quorum
      cut accept:n3>n1 accept:n3>n2 repair:n3>n1 repair:n3>n2 repair:n1>n3 repair:n2>n3
      a: put x 1 at ONE via n3              => ok eventual
      disks                                 => n1 0, n2 0, n3 1
      b: put x 2 if absent at ALL via n1    => CONDITION_FAILED
      disks                                 => n1 1, n2 1, n3 1, one ballot
    `,
  },
  {
    name: 'expiry in a partition',
    title: 'the expiry of an old value does not delete a write on the minority side',
    text: `
      policy PA/EC
      z: put x 0 ttl 3s at ALL via n1       => ok linearizable
      cut n1>n2 n2>n1 n1>n3 n3>n1
      run 2s
      a: put x 1 via n1                     => ok eventual
      run 2s
      q: get x via n2                       => absent linearizable
      heal
      run 3s
      r: get x at ALL via n3                => 1 quorum
    `,
  },
  {
    name: 'identity round in a partition',
    title: 'a round that leaves the value unchanged does not make an old value win over a write on the minority side',
    text: `
      policy PA/EC
      y: put x 9 at ALL via n1              => ok linearizable
      cut n1>n3 n3>n1 n2>n3 n3>n2 accept:n1>n2 prepare:n2>n1
      z: put x 0 at ONE via n1              => ok eventual
      f: put x 8 within 90ms via n2         => waiting        # its promise at n2 blocks read repair
      run 1500ms
      a: put x 1 via n3                     => ok eventual
      heal accept:n1>n2 prepare:n2>n1
      q: get x via n2
      run 2s
      q                                     => 0 quorum
      heal
      run 3s
      r: get x at ALL via n3                => 1 quorum
    `,
  },
  {
    name: 'unexpected write',
    title: "a write gets a current ballot although its condition fails on the coordinator's stale record",
    text: `
      policy PA/EC
      y: put x 9 if absent at ALL via n1    => ok linearizable
      cut n1>n3 n3>n1 n2>n3 n3>n2 accept:n1>n2
      z: delete x within 90ms via n1        => waiting        # accepted at n1 alone
      run 1500ms
      a: put x 1 via n3                     => ok eventual
      run 1s
      b: put x 2 if absent via n2           => ok linearizable
      heal
      run 3s
      r: get x at ALL via n3                => 2 linearizable
    `,
  },
  {
    name: 'write order under EL',
    title: 'a compare-and-set wins over an earlier write at ONE that only one replica holds',
    text: `
      policy PC/EL
      z: put x 0 if absent at ALL via n1    => ok linearizable
      cut n1>n3 n3>n1 n2>n3 n3>n2
      a: put x 1 at ONE via n3              => ok eventual
      run 1s
      b: put x 2 if z via n1                => ok linearizable
      heal
      run 3s
      r: get x at ALL via n3                => 2 quorum
    `,
  },
];
