/** Scenarios in which an intent meets a membership change, a lost disk, a batch or a weaker policy. */
import type { DirectedScenario } from './directed-scenario.js';
import { BOTH_ZERO, X_UNRELEASED } from './transaction-setups.js';

function recoveredVia(node: string): string {
  return `
      locked                                => x
      s: snapshot x y via ${node}
      run 900ms
      s                                     => 1 1 linearizable`;
}

export const INTENT_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'intent after a rebalance',
    title: 'an unreleased write survives when its key and its slot lose every original replica',
    text: `
      nodes 5${BOTH_ZERO}
      cut release:n3>n1
      a: atomic x=1 y=1 slot n3,n1,n2 via n3 => ok linearizable
      m: remove n3 via n4                   => taken on
      run 1500ms
      n: remove n1 via n4                   => taken on
      run 1500ms
      members                               => n2 voting, n4 voting, n5 voting
      crash n2${recoveredVia('n4')}
    `,
  },
  {
    name: 'intent after lost disks',
    title: 'an unreleased write survives on replicas that have recovered from empty disks',
    text: `${X_UNRELEASED}
      crash n3
      empty-disk n3
      start n3
      crash n1
      empty-disk n1
      start n1
      members                               => n1 voting, n2 voting, n3 voting
      crash n2${recoveredVia('n1')}
    `,
  },
  {
    name: 'intent on five replicas',
    title: 'with five replicas, one surviving copy of the intent and one of the commit are enough',
    text: `
      nodes 5
      replicas 5${BOTH_ZERO}
      cut release:n3>n1 accept:n1>n2 accept:n1>n5 accept:n3>n2 accept:n3>n4
      a: atomic x=1 y=1 via n3              => ok linearizable
      crash n3 n1                           # n4 has the intent, and n5 the commit
      run 100ms${recoveredVia('n2')}
    `,
  },
  {
    name: 'intent after a policy change',
    title: 'an unreleased write survives the barrier of a stronger policy',
    text: `
      policy PA/EL
      forwarding on
      cut release:n3>n1 accept:n1>n2
      a: atomic x=1 y=1 via n3              => ok quorum
      heal accept:n1>n2
      k: change PC/EC via n2
      run 2s
      k                                     => done${recoveredVia('n2')}
    `,
  },
  {
    name: 'lock in a batch',
    title: 'a lock that shares a round with plain writes is ordered between them',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      v: atomic y=0 via n2                  => ok linearizable
      cut prepare:n2>n3                     # n1 stays the owner, so n2 always prepares
      p: increment x 1 meanwhile via n2     # the next three requests queue behind this round
      q: increment x 1 meanwhile via n2
      a: atomic x=10 y=10 meanwhile via n2
      r: increment x 1 via n2               => 11 linearizable
      q                                     => 2 linearizable
      a                                     => ok linearizable
      s: snapshot x y via n1                => 11 10 linearizable
    `,
  },
  {
    name: 'release in a batch',
    title: 'a write between a lock and its release in one round applies once, without waiting for the hold time',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      v: atomic via n1                      => ok linearizable
      hold prepare:n1>n2 prepare:n1>n3
      a: atomic x=10 y=10 via n1            => waiting
      i: intent x
      heal
      run 50ms
      cut prepare:n2>n3                     # n1 stays the owner, so n2 always prepares
      p: increment x 1 meanwhile via n2     # the next four requests queue behind this round
      l: lock x as i meanwhile via n2
      q: increment x 1 meanwhile via n2
      k: release x as i meanwhile via n2
      r: increment x 1 via n2               => 12 linearizable
      q                                     => 13 linearizable
      locked                                => none
    `,
  },
  {
    name: 'slot without a majority',
    title: 'under PA, a read of a locked key degrades while the slot has no majority, and a conditional write waits',
    text: `
      policy PA/EC
      nodes 5${BOTH_ZERO.replace(/(atomic .*)linearizable/, '$1quorum')}
      cut release:n4>n1
      a: atomic x=1 y=1 slot n4,n5 via n4   => ok quorum
      crash n4 n5
      run 100ms
      r: get x via n1                       => 0 eventual
      b: put x 2 if z within 500ms via n1   => waiting
      run 600ms
      b                                     => TIMEOUT
      start n4 n5
      s: get x via n1
      run 900ms
      s                                     => 1 linearizable
    `,
  },
  {
    name: 'LWW write over an intent',
    title: "an LWW write that replaces one key's intent leaves the other key's write",
    text: `
      blind-writes on${BOTH_ZERO}
      cut release:n3>n1 release:n3>n2
      a: atomic x=1 y=1 via n3              => ok linearizable
      b: put x 9 at ONE via n1              => ok eventual
      locked                                => y
      s: snapshot x y via n1
      run 400ms
      s                                     => 9 1 quorum
    `,
  },
];
