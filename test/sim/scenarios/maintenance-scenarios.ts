/** Scenarios for tombstone collection, hinted handoff, repair and policy changes. */
import type { DirectedScenario } from './directed-scenario.js';

/** Setup: n1 and n2 purge a tombstone, but n3 misses the purge. */
const COLLECTED_AT_TWO = `
      z: put x 1 at ALL via n1              => ok linearizable
      d: delete x at ALL via n1             => ok linearizable
      run 300ms
      hold reply:n3>n1
      k: collect x via n1                   => waiting        # n3 has agreed, n1 does not know yet
      cut repair:n1>n3
      heal reply:n3>n1
      run 60ms
      disks                                 => n1 none, n2 none, n3 absent`;

export const MAINTENANCE_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'D3',
    title: 'a recreated key is ordered above the tombstone left on one replica',
    text: `${COLLECTED_AT_TWO}
      cut n2>n3 n3>n2
      run 500ms
      clock n2 -1300ms
      c: put x 2 if absent minted -1300ms via n2 => TOO_OLD    # below the ballot floor of n1 and n2
      e: put x 3 if absent minted -850ms via n2 => ok linearizable
      clock n2 +1300ms
      heal
      run 1500ms
      r: get x via n3                       => 3 linearizable
    `,
  },
  {
    name: 'D4',
    title: 'only one of two creates succeeds if one was prepared before a tombstone purge',
    text: `
      z: put x 1 at ALL via n1              => ok linearizable
      d: delete x at ALL via n1             => ok linearizable
      run 200ms
      stuck-disk n3
      hold accept:n3>n1 accept:n3>n2
      a: put x 2 if absent within 900ms via n3 => waiting     # prepared at n1 and n2; the accepts are in flight
      crash n3
      working-disk n3
      start n3
      run 300ms
      k: collect x via n1                   => collected
      clock n2 -2200ms
      b: put x 3 if absent minted -2200ms via n2 => TOO_OLD
      clock n2 +2200ms
      c: put x 4 if absent via n2           => ok linearizable
      heal
      run 100ms
      a again via n1                        => TOO_OLD
      r: get x via n3                       => 4 linearizable
    `,
  },
  {
    name: 'D5',
    title: 'a hint older than a purged tombstone does not resurrect the key',
    text: `
      policy PA/EC
      nodes 5
      cut n1>n2 n2>n1 n1>n3 n3>n1 n4>n2 n2>n4 n4>n3 n3>n4 n5>n2 n2>n5 n5>n3 n3>n5
      run 1500ms
      w: put x 1 via n1                     => ok eventual    # n4 and n5 store hints for n2 and n3
      heal n1>n2 n2>n1 n1>n3 n3>n1
      run 3s
      r: get x at ALL via n2                => 1 quorum
      d: delete x at ALL via n2             => ok quorum
      run 300ms
      k: collect x via n1                   => collected
      heal
      run 5s
      s: get x via n3                       => absent linearizable
      t: get x via n1                       => absent linearizable
    `,
  },
  {
    name: 'D12',
    title: 'an old write to a purged key is still rejected after a Paxos prepare recreates its record',
    text: `
      z: put x 1 via n1                     => ok linearizable
      d: delete x at ALL via n1             => ok linearizable
      run 300ms
      k: collect x via n1                   => collected
      stuck-disk n3
      cut accept:n3>n1 accept:n3>n2
      p: put x 2 via n3                     => waiting        # leaves a promise at n1 and n2
      crash n3
      working-disk n3
      heal
      run 1s
      z again via n2                        => TOO_OLD
      r: get x via n1                       => absent linearizable
    `,
  },
  {
    name: 'D15',
    title: 'repair converges after a delayed accept reaches the only replica that kept its tombstone',
    text: `
      z: put x 1 at ALL via n1              => ok linearizable
      d: delete x at ALL via n1             => ok linearizable
      run 300ms
      stuck-disk n2
      cut accept:n2>n1
      hold accept:n2>n3
      a: put x 2 within 500ms via n2        => waiting        # prepared at n1 and n3
      crash n2
      working-disk n2
      cut n2>n3 n3>n2                                        # n3 will not see n2's restart yet
      start n2
      run 3s
      hold reply:n3>n1
      k: collect x via n1                   => waiting
      cut repair:n1>n3
      heal reply:n3>n1
      run 60ms
      heal accept:n2>n3
      run 100ms
      disks                                 => n1 none, n2 none, n3 2
      heal
      run 25s
      disks                                 => n1 2, n2 2, n3 2, one ballot
      r: get x via n2                       => 2 linearizable
    `,
  },
  {
    name: 'resent write after a purge',
    title:
      'a resent fast-path write is rejected after its key is purged, although its timestamp is later than its ballot',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      run 200ms
      b: put x 1 at ALL via n1              => ok linearizable # owner path: the ballot keeps z's timestamp
      d: delete x at ALL via n1             => ok linearizable
      run 300ms
      k: collect x via n1                   => collected
      b again via n2                        => TOO_OLD
      r: get x via n3                       => absent linearizable
    `,
  },
  {
    name: 'purge of a promise',
    title: 'a record that holds only a Paxos promise is not purged if one replica has no record',
    text: `
      stuck-disk n3
      cut accept:n3>n1 accept:n3>n2
      p: put x 1 via n3                     => waiting
      crash n3
      working-disk n3
      heal
      start n3
      run 1s
      k: collect x via n1                   => kept           # n3 has no record of x
      q: put x 2 if absent minted -1400ms via n2 => ok linearizable
    `,
  },
  {
    name: 'tombstone grace period',
    title: 'a tombstone is kept during its grace period or while any replica lacks it',
    text: `
      z: put x 1 at ALL via n1              => ok linearizable
      cut n1>n3 n3>n1
      d: delete x via n1                    => ok linearizable
      run 300ms
      k: collect x via n1                   => waiting        # n3 does not answer
      run 6s
      k                                     => kept
      heal
      run 3s
      e: delete x at ALL via n1             => ok linearizable
      l: collect x via n1                   => kept
    `,
  },
  {
    name: 'barrier',
    title: 'a stronger policy takes effect after divergent replicas are repaired',
    text: `
      policy PC/EL
      z: put x 0 at ALL via n1              => ok quorum
      cut accept:n3>n1 accept:n3>n2
      w: put x 1 at ONE via n3              => ok eventual    # durable at n3 alone
      run 100ms
      heal
      k: change PC/EC via n1                => settling
      run 2s
      k                                     => done
      cut n1>n3 n3>n1 n2>n3 n3>n2
      r: get x via n1                       => 1 quorum
    `,
  },
  {
    name: 'weaker policy',
    title: 'a weaker policy takes effect immediately, and a partitioned node adopts it on reconnecting',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut n1>n3 n3>n1 n2>n3 n3>n2
      run 1200ms
      k: change PA/EC via n1                => done
      heal
      run 2s
      r: get x via n3                       => 0 linearizable # n1 rejects the old epoch and sends n3 the policy
      cut n1>n3 n3>n1 n2>n3 n3>n2
      run 1200ms
      w: put x 1 via n3                     => ok eventual
    `,
  },
  {
    name: 'policy during startup',
    title: 'a starting node adopts the policy of its peers but persists it only after becoming a voter',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      crash n3
      run 1200ms
      k: change PA/EC via n1                => done
      cut n2>n3 n3>n2
      start n3 meanwhile
      run 1s
      members                               => n1 voting, n2 voting, n3 asking
      heal
      run 2s
      crash n1 n2 n3
      start n3
      run 3s
      w: put x 1 via n3                     => ok eventual
    `,
  },
];
