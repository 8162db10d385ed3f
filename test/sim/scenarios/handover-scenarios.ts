/**
 * Scenarios for crashes during rebalancing, when a replica that is handing over its keys may be needed for quorums
 * again (docs/protocol.md rule 18f).
 */
import type { DirectedScenario } from './directed-scenario.js';

export const HANDOVER_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'crash during handover',
    title: 'an outgoing replica keeps voting if another replica crashes after reporting that it is ready',
    text: `
      nodes 4
      z: put x 0 at ALL via n1              => ok linearizable
      cut repair:n4>n1 repair:n4>n2 repair:n4>n3
      m: remove n3 via n1                   => taken on
      run 3s                                                  # n2 has reported that it is ready
      crash n2
      run 100ms
      heal
      run 9s
      r: get x via n1                       => 0 linearizable
      start n2
      run 5s
      members                               => n1 voting, n2 voting, n4 voting
    `,
  },
  {
    name: 'votes restored',
    title: 'an outgoing replica votes again when another voter crashes, and pending requests then succeed',
    text: `
      nodes 4
      z: put x 0 at ALL via n1              => ok linearizable
      m: remove n3 via n1                   => taken on
      run until epoch 4
      cut repair:n4>n1 repair:n4>n2                           # n4 cannot finish catching up
      run 300ms
      a: put x 1 via n1                     => ok linearizable
      disks                                 => n1 1, n2 1, n3 0
      cut repair:n3>n1                                        # n3 must not fetch b's first attempt
      crash n2
      r: get x meanwhile via n1             => waiting
      b: put x 2 meanwhile via n1           => waiting
      run 500ms
      r                                     => 2 linearizable
      b                                     => ok linearizable
      heal
      start n2
      run 9s
      members                               => n1 voting, n2 voting, n4 voting
      s: get x at ALL via n4                => 2 linearizable
    `,
  },
  {
    name: 'ALL waits',
    title: 'a request at ALL waits for a replica handover, or fails definitely before its deadline',
    text: `
      nodes 4
      z: put x 0 at ALL via n1              => ok linearizable
      m: remove n3 via n1                   => taken on
      run until epoch 4
      hold repair:n4>n1 repair:n4>n2                          # n4 cannot finish catching up
      run 300ms
      a: put x 1 at ALL within 400ms via n1 => waiting
      b: put x 2 at ALL via n1              => waiting
      run 220ms
      a                                     => UNAVAILABLE
      heal
      run 2s
      b                                     => ok linearizable
      r: get x at ALL via n4                => 2 linearizable
    `,
  },
  {
    name: 'D17 leaving',
    title: 'a restarted node catches up on keys that it is handing over, because it may vote for them again',
    text: `
      nodes 4
      cut prepare:n3>n1                                       # n3 will own x
      z: put x 0 at ALL via n3              => ok linearizable
      heal
      run 200ms
      copy-disk n3
      cut accept:n3>n2 repair:n1>n2 repair:n3>n2 repair:n2>n1 repair:n2>n3
      cut heartbeat:n3>n1 heartbeat:n3>n2 heartbeat:n3>n4
      a: put x 1 via n3                     => ok linearizable # n1 has the write but not n3's new WAL position
      crash n3
      old-disk n3 unnoticed
      heal
      m: remove n3 via n1                   => taken on
      run until epoch 4
      cut repair:n4>n1 repair:n4>n2                           # n4 cannot finish catching up
      disks                                 => n1 1, n2 0, n3 0
      run 1s
      start n3
      run 1s
      o: add n3 via n1                      => taken on
      run 1s
      crash n1
      r: get x via n2                       => 1 linearizable
    `,
  },
];
