/**
 * Scenarios for rebalancing and replica replacement (docs/protocol.md rule 18). Scenarios D23, D24 and D27 are each
 * protected by two redundant safeguards, so the planted bugs that they must detect disable both.
 */
import type { DirectedScenario } from './directed-scenario.js';

export const REBALANCE_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'D8',
    title: 'a new replica does not vote for keys until it has copied them',
    text: `
      nodes 4
      cut prepare:n2>n1 accept:n2>n1 repair:n1>n2 repair:n2>n1 repair:n1>n3 repair:n3>n1
      a: put x 1 via n2                     => ok linearizable
      run 300ms
      disks                                 => n1 none, n2 1, n3 1
      heal
      cut repair:n4>n1 repair:n4>n2 repair:n4>n3 accept:n2>n1 accept:n3>n1 # n4 cannot catch up
      m: remove n3 via n1                   => taken on
      run 2s
      crash n2
      r: get x via n1                       => 1 linearizable
      start n2
      heal
      run 5s
      members                               => n1 voting, n2 voting, n4 voting
      crash n2
      s: get x via n1                       => 1 linearizable
    `,
  },
  {
    name: 'D20',
    title: 'votes from before and after a disk replacement do not combine into a majority',
    text: `
      policy PC/EL
      nodes 5
      replicas 5
      z: put x 0 at ALL via n1              => ok quorum
      run 200ms
      cut repair:n1>n2 repair:n1>n3 repair:n1>n4 repair:n1>n5 repair:n2>n1 repair:n3>n1 repair:n4>n1 repair:n5>n1
      hold accept:n1>n2
      cut accept:n1>n3 accept:n1>n4
      a: put x 1 within 900ms via n1        => waiting        # accepted by n1 and n5
      crash n5
      empty-disk n5
      start n5 meanwhile
      run 350ms
      members                               => n1 voting, n2 voting, n3 voting, n4 voting, n5 voting
      disks                                 => n1 1, n2 0, n3 0, n4 0, n5 0
      heal accept:n1>n2
      run 1s
      a                                     => LEVEL_NOT_MET (unknown)
      crash n1 n2
      r: get x via n3                       => 0 quorum
    `,
  },
  {
    name: 'D21',
    title: 'copying a key to a recovering replica does not give an uncommitted value a majority',
    text: `
      nodes 5
      replicas 5
      z: put x 0 at ALL via n1              => ok linearizable
      run 200ms
      cut prepare:n2>n4 prepare:n2>n5 accept:n2>n1 accept:n2>n4 accept:n2>n5
      b: put x 2 if z within 90ms via n2    => waiting        # accepted by n2 and n3
      run 100ms
      heal
      cut prepare:n4>n2 prepare:n4>n3 accept:n4>n1 accept:n4>n2 accept:n4>n3 accept:n4>n5
      a: put x 1 if z within 90ms via n4    => waiting        # outranks b without seeing it; only n4 accepts
      run 100ms
      cut repair:n4>n5 repair:n5>n4 prepare:n1>n4 prepare:n2>n4 prepare:n3>n4
      crash n5
      empty-disk n5
      start n5 meanwhile
      run 350ms
      cut read:n3>n1 read:n3>n4
      r: get x via n3                       => 2 linearizable
      heal
      s: get x via n4                       => 2 linearizable
    `,
  },
  {
    name: 'D22',
    title: 'a key stays consistent when a replica loses a Paxos promise with its disk',
    text: `
      nodes 5
      replicas 5
      z: put x 0 at ALL via n1              => ok linearizable
      run 200ms
      cut repair:n2>n1 repair:n2>n3 repair:n2>n4 repair:n2>n5 repair:n1>n2 repair:n3>n2 repair:n4>n2 repair:n5>n2
      cut prepare:n2>n1 prepare:n2>n3 accept:n2>n1 accept:n2>n3 accept:n2>n4 accept:n2>n5 accept:n1>n2
      a: put x 1 if z within 500ms via n2   => waiting        # promised by n4 and n5, accepted by n2 alone
      crash n5
      empty-disk n5
      start n5 meanwhile
      run 250ms
      b: put x 2 if z within 20s meanwhile via n1 => waiting
      run 9s
      b                                     => ok linearizable
      heal
      run 1s
      r: get x at ALL via n3                => 2 linearizable
    `,
  },
  {
    name: 'D23',
    title: 'restoring an old disk copy does not resurrect a purged key',
    text: `
      z: put x 1 at ALL via n1              => ok linearizable
      run 200ms
      copy-disk n3
      d: delete x at ALL via n1             => ok linearizable
      run 300ms
      k: collect x via n1                   => collected
      crash n3
      old-disk n3
      start n3
      run 2s
      members                               => n1 voting, n2 voting, n3 voting
      disks                                 => n1 absent, n2 absent, n3 absent, one ballot
      r: get x at ALL via n3                => absent linearizable
    `,
  },
  {
    name: 'catch-up below the floor',
    title: 'a restarted node keeps and updates a record whose ballot is below its floor',
    text: `
      z: put x 1 at ALL via n1              => ok linearizable
      a: put y 1 at ALL via n1              => ok linearizable
      d: delete y at ALL via n1             => ok linearizable
      run 300ms
      k: collect y via n1                   => collected
      crash n3
      b: put x 2 via n1                     => ok linearizable # a successor of the ballot of z
      start n3
      disks                                 => n1 2, n2 2, n3 2, one ballot
    `,
  },
  {
    name: 'D24',
    title: 'reducing five replicas to three synchronizes the remaining replicas first',
    text: `
      nodes 5
      replicas 5
      z: put x 0 at ALL via n1              => ok linearizable
      cut accept:n1>n2 accept:n1>n3 repair:n1>n2 repair:n1>n3
      a: put x 1 via n1                     => ok linearizable
      run 300ms
      disks                                 => n1 1, n2 0, n3 0, n4 1, n5 1
      heal
      cut accept:n1>n2 accept:n1>n3 accept:n4>n2 accept:n4>n3 accept:n5>n2 accept:n5>n3
      m: replicas 3 via n1                  => taken on
      run 5s
      crash n1
      r: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'D25',
    title: 'a node that lost its disk recovers from a majority, because a single peer may have missed a write',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      run 200ms
      cut accept:n1>n2 repair:n1>n2 repair:n3>n2 repair:n2>n1 repair:n2>n3
      a: put x 1 via n1                     => ok linearizable
      run 300ms
      disks                                 => n1 1, n2 0, n3 1
      crash n3
      empty-disk n3
      heal repair:n1>n2 repair:n2>n1 repair:n3>n2 repair:n2>n3
      cut repair:n3>n1 repair:n1>n3
      start n3
      run 2s
      crash n1
      r: get x within 400ms via n2          => UNAVAILABLE
      heal
      start n1
      run 6s
      members                               => n1 voting, n2 voting, n3 voting
      crash n1
      s: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'D27',
    title: 'a delayed write from an earlier epoch is rejected regardless of its ballot',
    text: `
      nodes 5
      replicas 5
      z: put x 0 at ALL via n1              => ok linearizable
      run 200ms
      cut prepare:n2>n1 prepare:n2>n3
      hold reply:n4>n2 accept:n2>n1 accept:n2>n3 accept:n2>n4
      a: put x 1 if z within 20s via n2     => waiting        # promised by n2 and n5
      stuck-disk n2
      heal reply:n4>n2                                        # n4's promise arrives; n2 accepts but cannot sync
      run 10ms
      crash n2 n5
      empty-disk n5
      start n5 meanwhile
      run 1s
      members                               => n1 voting, n2 down, n3 voting, n4 voting, n5 voting
      b: put x 2 if z within 20s meanwhile via n1 => waiting
      run 100ms
      heal
      run 9s
      b                                     => ok linearizable
      r: get x via n3                       => 2 linearizable
    `,
  },
  {
    name: 'D28',
    title: "a recovering replica copies each key's latest operation timestamp, so a resent write does not apply twice",
    text: `
      blind-writes on
      z: put x 0 at ALL via n1              => ok linearizable
      run 400ms
      cut accept:n1>n2
      a: put x 1 via n1                     => ok linearizable # the ballot keeps z's timestamp
      heal
      w: put x 2 at ONE minted -200ms via n1 => ok eventual    # later than that ballot, earlier than a
      disks                                 => n1 2, n2 2, n3 2, one ballot
      crash n3
      empty-disk n3
      start n3
      run 1s
      members                               => n1 voting, n2 voting, n3 voting
      crash n1
      a again via n2                        => TOO_OLD
      r: get x via n2                       => 2 quorum
    `,
  },
  {
    name: 'D30',
    title: 'two replicas on different membership epochs do not form a majority',
    text: `
      nodes 5
      z: put x 0 at ALL via n2              => ok linearizable
      cut n1>n2 n1>n3 n1>n4 n1>n5 n2>n1 n3>n1 n4>n1 n5>n1
      run 1500ms
      m: remove n1 via n2                   => taken on
      run until epoch 5                                       # n3 misses this epoch; n1 missed every change
      cut repair:n2>n3 repair:n4>n3 repair:n5>n3 repair:n3>n2 repair:n3>n4 repair:n3>n5 repair:n1>n3 repair:n3>n1
      cut accept:n2>n3 accept:n5>n3
      a: put x 1 via n2                     => ok linearizable
      heal n1>n3 n3>n1
      run 1s
      r: get x within 500ms via n1          => waiting
      run 1s
      r                                     => TIMEOUT
    `,
  },
  {
    name: 'purge after a stream',
    title: 'a backdated tombstone replaces the streamed copy of a purged key',
    text: `
      policy PA/EL
      nodes 4
      z: put x 1 at ALL via n1              => ok quorum
      cut repair:n1>n4                                        # n1 cannot end the bulk copy
      m: remove n3 via n1                   => taken on
      run 2s
      d: delete x at ALL via n1             => ok quorum
      run 300ms
      k: collect x via n1                   => collected
      heal
      run until epoch 5
      run 300ms                                               # anti-entropy has not repaired the key yet
      members                               => n1 voting, n2 voting, n4 voting
      r: get x at ALL via n4                => absent quorum
    `,
  },
  {
    name: 'old difference',
    title: 'a recovering replica finds a differing key that no replica lists as recently changed',
    text: `
      z: put x 1 at ALL via n1              => ok linearizable
      run 200ms
      copy-disk n3
      d: delete x at ALL via n1             => ok linearizable
      run 300ms
      k: collect x via n1                   => collected
      crash n1 n2 n3                                          # recent changes are kept in memory only
      old-disk n3
      start n1 n2 n3
      run 3s
      members                               => n1 voting, n2 voting, n3 voting
      r: get x at ALL via n3                => absent linearizable
    `,
  },
  {
    name: 'only copy',
    title: 'a leaving node hands over writes that only it holds',
    text: `
      policy PA/EL
      nodes 4
      z: put x 0 at ALL via n3              => ok quorum
      run 200ms
      cut write:n3>n1 write:n3>n2 accept:n3>n1 accept:n3>n2 repair:n3>n1 repair:n3>n2 repair:n1>n3 repair:n2>n3
      a: put x 1 at ONE via n3              => ok eventual
      disks                                 => n1 0, n2 0, n3 1
      heal
      m: remove n3 via n1                   => taken on
      run 5s
      members                               => n1 voting, n2 voting, n4 voting
      r: get x at ALL via n2                => 1 quorum
    `,
  },
  {
    name: 'hung disk',
    title: 'a hung disk on one node does not block the recovery of another',
    text: `
      nodes 5
      replicas 5
      z: put x 0 at ALL via n1              => ok linearizable
      stuck-disk n1
      a: put x 1 via n1                     => ok linearizable
      crash n5
      empty-disk n5
      start n5
      run 30s
      members                               => n1 voting, n2 voting, n3 voting, n4 voting, n5 voting
    `,
  },
  {
    name: 'replica dropped and regained',
    title: 'a node drops a key when it stops being a replica and copies it back when it becomes one again',
    text: `
      nodes 4
      z: put x 0 at ALL via n1              => ok linearizable
      run 200ms
      disks                                 => n1 0, n2 0, n3 0, one ballot
      m: replicas 2 via n1                  => taken on
      run 5s
      disks                                 => n1 0, n2 0, n3 none
      o: replicas 3 via n1                  => taken on
      run 5s
      disks                                 => n1 0, n2 0, n3 0, one ballot
    `,
  },
];
