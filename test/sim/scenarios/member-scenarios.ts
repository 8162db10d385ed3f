/** Scenarios for nodes that restart with missing data (docs/protocol.md rules 2 and 18). */
import type { DirectedScenario } from './directed-scenario.js';

/** Setup: n1 and n3 acknowledge a write that n2 misses, then n3 crashes. */
const WRITTEN_AT_TWO = `
      z: put x 0 at ALL via n1              => ok linearizable
      run 200ms
      copy-disk n3
      cut accept:n1>n2 repair:n1>n2 repair:n3>n2 repair:n2>n1 repair:n2>n3
      a: put x 1 via n1                     => ok linearizable
      run 300ms
      disks                                 => n1 1, n2 0, n3 1
      crash n3`;

export const MEMBER_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'empty disk',
    title: 'a node with an empty disk does not vote until it has caught up, even if another node is down',
    text: `${WRITTEN_AT_TWO}
      empty-disk n3
      crash n1
      heal
      start n3
      run 5s
      members                               => n1 down, n2 voting, n3 in doubt
      r: get x within 500ms via n2          => UNAVAILABLE
      start n1
      run 3s
      members                               => n1 voting, n2 voting, n3 voting
      crash n1
      s: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'old copy',
    title: 'a node restored from an old disk copy does not vote until it has caught up, even if another node is down',
    text: `${WRITTEN_AT_TWO}
      old-disk n3
      crash n1
      heal
      start n3
      run 5s
      members                               => n1 down, n2 voting, n3 in doubt
      r: get x within 500ms via n2          => UNAVAILABLE
      start n1
      run 3s
      members                               => n1 voting, n2 voting, n3 voting
      crash n1
      s: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'repair after possible data loss',
    title: 'a node restored from an old disk copy runs no repair, which could commit its stale value',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut accept:n1>n2 prepare:n2>n1 repair:n1>n2 repair:n3>n2 repair:n2>n1 repair:n2>n3
      y: put x 1 via n1                     => ok linearizable
      copy-disk n3
      a: put x 2 via n1                     => ok linearizable
      crash n3
      p: put x 9 if absent within 90ms via n2 => waiting      # n2 has promised: no accept can repair it
      run 5s
      crash n1
      old-disk n3
      heal
      start n3
      run 5s
      members                               => n1 down, n2 voting, n3 in doubt
      start n1
      run 3s
      r: get x via n2                       => 2 linearizable
    `,
  },
  {
    name: 'D17',
    title: 'a node that loses a commit before reporting its WAL position recovers the write from its peers',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      run 200ms
      copy-disk n1
      cut accept:n1>n2 repair:n3>n2 repair:n1>n2 repair:n2>n3 repair:n2>n1
      cut heartbeat:n1>n3 heartbeat:n1>n2
      a: put x 1 via n1                     => ok linearizable # n3 has the write but not n1's new WAL position
      crash n1
      old-disk n1 unnoticed
      heal
      cut repair:n3>n2 repair:n2>n3
      start n1
      run 1s
      members                               => n1 voting, n2 voting, n3 voting
      crash n3
      r: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'D18',
    title: 'a starting node waits for every peer that may know its last WAL position',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      run 200ms
      copy-disk n3
      cut accept:n1>n2 repair:n1>n2 repair:n3>n2 repair:n2>n1 repair:n2>n3
      a: put x 1 via n1                     => ok linearizable # only n1 knows n3's new WAL position
      run 300ms
      crash n3
      old-disk n3 unnoticed
      cut n1>n2 n2>n1 n1>n3 n3>n1
      heal repair:n3>n2 repair:n2>n3
      start n3
      r: get x within 400ms via n2          => UNAVAILABLE
      heal
      run 9s
      members                               => n1 voting, n2 voting, n3 voting
      crash n1
      s: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'D19',
    title: 'a delayed promise is ignored after its sender restarts from an old disk copy',
    text: `
      nodes 5
      replicas 5
      z: put x 0 at ALL via n1              => ok linearizable
      run 200ms
      copy-disk n5
      cut prepare:n2>n1 prepare:n2>n3 heartbeat:n5>n1 heartbeat:n5>n2 heartbeat:n5>n3 heartbeat:n5>n4
      hold reply:n5>n2
      a: put x 1 if z via n2                => waiting        # n4 and n5 promise, but n5's reply is delayed
      crash n5
      old-disk n5 unnoticed                                   # loses the promise before any peer sees it
      heal heartbeat:n5>n1 heartbeat:n5>n3 heartbeat:n5>n4
      start n5 meanwhile
      run 450ms
      members                               => n1 voting, n2 voting, n3 voting, n4 voting, n5 voting
      b: put x 2 if z via n1                => ok linearizable # accepted by n1, n3 and n5
      heal
      run 3s
      a                                     => CONDITION_FAILED
      r: get x via n3                       => 2 linearizable
    `,
  },
  {
    name: 'peers crash during catch-up',
    title: 'a node does not treat its catch-up as complete when its peers crash',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      crash n3
      a: put x 1 via n1                     => ok linearizable
      stuck-disk n1 n2
      b: put x 2 via n1                     => waiting        # peers cannot send x until this write is durable
      start n3
      run 3s
      members                               => n1 voting, n2 voting, n3 catching up
      crash n1 n2
      run 500ms
      members                               => n1 down, n2 down, n3 catching up
    `,
  },
  {
    name: 'D29',
    title: 'a restarted node detects that it lost a promise that a proposer has counted',
    text: `
      nodes 5
      replicas 5
      z: put x 0 at ALL via n1              => ok linearizable
      run 200ms
      copy-disk n5
      cut prepare:n2>n1 prepare:n2>n3 prepare:n1>n4 accept:n1>n4
      hold reply:n4>n2
      a: put x 1 if z within 20s via n2     => waiting        # n2 has counted the promise of n5
      crash n5
      old-disk n5 unnoticed                                   # loses that promise
      start n5 meanwhile
      run 450ms
      b: put x 2 if z within 20s meanwhile via n1 => waiting  # would commit on n1, n3 and n5 if n5 were a voter
      run 100ms
      heal
      run 9s
      a                                     => ok linearizable # only one of a and b may succeed
      b                                     => OUTCOME_UNKNOWN (unknown)
      r: get x via n3                       => 1 linearizable
    `,
  },
  {
    name: 'reported WAL position',
    title: 'losing unsynced writes in a crash is not mistaken for data loss',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      stuck-disk n3
      a: put x 1 via n1                     => ok linearizable
      run 300ms
      crash n3
      working-disk n3
      crash n1
      start n3
      run 5s
      r: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'lower floor',
    title: 'a node keeps its ballot floor when it catches up with a peer that has purged nothing',
    text: `
      nodes 4
      z: put x 1 at ALL via n1              => ok linearizable
      d: delete x at ALL via n1             => ok linearizable
      run 300ms
      k: collect x via n1                   => collected
      crash n1
      start n1
      run 2s
      r: get x at ALL via n1                => absent linearizable
    `,
  },
];
