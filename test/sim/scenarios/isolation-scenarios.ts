/** Scenarios S1 and S8 to S11: what other transactions, scans, expiry, snapshots and backups see of a transaction. */
import type { DirectedScenario } from './directed-scenario.js';
import { BOTH_ZERO, Y_READ_TWICE } from './transaction-setups.js';

export const ISOLATION_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'S1',
    title: "of two transactions that each check that the other's key is absent, one fails",
    text: `
      forwarding on
      checks locked
      hold lock:n3>n1
      a: atomic x=1 y?absent via n3         => waiting
      b: atomic x?absent y=1 via n1
      heal
      run 100ms
      a                                     => CONDITION_FAILED
      b                                     => ok linearizable
      s: snapshot x y via n1                => absent 1 linearizable
    `,
  },
  {
    name: 'S1 versions',
    title: "of two transactions that each check the version of the other's key, one fails",
    text: `${BOTH_ZERO}
      checks locked
      hold lock:n3>n1
      a: atomic x=1 y?w via n3              => waiting
      b: atomic x?z y=1 via n1
      heal
      run 100ms
      a                                     => CONDITION_FAILED
      b                                     => ok linearizable
      s: snapshot x y via n1                => 0 1 linearizable
    `,
  },
  {
    name: 'S8',
    title: 'an unreleased create in a deleted span is listed, scanned and not collected',
    text: `
      forwarding on
      v: atomic via n3                      => ok linearizable # enabling transactions later would discard the span
      tombstones 20
      s: scan via n1                        => nothing
      t: scan via n1                        => nothing
      cut release:n3>n1
      a: atomic x=1 y=1 via n3              => ok linearizable
      run 200ms
      k: collect x via n1                   => kept
      r: scan via n1
      run 400ms
      r                                     => 1 linearizable
    `,
  },
  {
    name: 'S9',
    title: 'a transaction cannot commit after a read reported its checked value as expired',
    text: `${BOTH_ZERO}
      checks locked
      e: put x 5 ttl 100ms via n1           => ok linearizable
      hold lock:n3>n2
      a: atomic x?e y=1 via n3              => waiting
      run 50ms
      r: get x via n1
      run 400ms
      r                                     => absent linearizable
      s: get y via n2                       => 0 linearizable
      heal
      run 100ms
      a                                     => CONDITION_FAILED
    `,
  },
  {
    name: 'S10',
    title: 'a snapshot does not combine values that alternate during its reads',
    text: `
      nodes 4${BOTH_ZERO}${Y_READ_TWICE}
      b: atomic x=0 y=0 via n3              => ok linearizable
      heal
      run 100ms
      s                                     => 0 0 linearizable
    `,
  },
  {
    name: 'S10 collected',
    title: 'a snapshot does not trust a key that was created, deleted and collected between its reads',
    text: `
      nodes 4
      forwarding on
      w: put y 0 at ALL via n2              => ok linearizable${Y_READ_TWICE}
      b: atomic x=absent y=0 via n3
      run 600ms
      b                                     => ok linearizable
      k: collect x via n1                   => collected
      heal
      run 200ms
      s                                     => absent 0 linearizable
    `,
  },
  {
    name: 'S10 replay',
    title: 'the commit of an earlier copy of a snapshot does not confirm the locks of a later one',
    text: `
      forwarding on
      checks locked
      s: snapshot x y via n3                => absent absent linearizable
      hold lock:n3>n2
      s again via n3                        => waiting
      cut prepare:n1>n3 accept:n1>n3 read:n1>n3
      k: set-slot generation 1 slot n3 via n1 => ok linearizable # n3 does not see that its attempt is cancelled
      a: atomic x=1 y=1 via n1
      run 600ms
      a                                     => ok linearizable
      heal
      run 200ms
      s                                     => 1 1 linearizable
    `,
  },
  {
    name: 'S11',
    title: 'a transaction that meets a pause after locking waits without locks, and adds its keys to the mark',
    text: `${BOTH_ZERO}
      hold lock:n3>n2
      a: atomic x=1 y=1 via n3              => waiting
      k: set-slot paused via n3             => ok linearizable
      heal
      run 500ms
      a                                     => waiting
      locked                                => none
      r: get x via n1                       => 0 linearizable
      j: set-slot marked via n3             => ok linearizable
      run 100ms
      a                                     => ok linearizable
      marked n3                             => x y
    `,
  },
  {
    name: 'S11 overdue pause',
    title: 'a pause ends without its backup, and the mark still gets the keys',
    text: `${BOTH_ZERO}
      k: set-slot paused via n3             => ok linearizable
      a: atomic x=1 y=1 via n3              => waiting
      run 2s
      a                                     => ok linearizable
      marked n3                             => x y
    `,
  },
];
