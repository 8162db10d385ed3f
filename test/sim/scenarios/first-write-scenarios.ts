/** Scenarios for one-round first writes (docs/protocol.md rule 27) and idempotency records (rule 20). */
import type { DirectedScenario } from './directed-scenario.js';

export const FIRST_WRITE_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'first write of an existing key',
    title: 'a primary that missed a key does not create it again',
    text: `
      first-writes on
      cut prepare:n2>n1 accept:n2>n1 repair:n1>n2 repair:n1>n3 repair:n2>n1 repair:n3>n1
      a: put x 1 if absent via n2           => ok linearizable
      b: put x 2 if absent via n1           => OUTCOME_UNKNOWN (unknown)
      heal
      r: get x at ALL via n1                => 1 linearizable
    `,
  },
  {
    name: 'first write before its promise',
    title: 'a first write is not sent while a crash can still lose its promise',
    text: `
      first-writes on
      stuck-disk n1
      a: put x 1 meanwhile via n1           => waiting
      run 5ms
      crash n1
      disks                                 => n1 none, n2 none, n3 none
    `,
  },
  {
    name: 'first write after a partition',
    title: 'a first write wins over an earlier write that only one replica holds',
    text: `
      policy PA/EL
      first-writes on
      run 1s
      cut accept:n3>n1 accept:n3>n2
      a: put x 1 at ONE via n3              => ok eventual
      b: put x 2 if absent via n1           => ok linearizable
      disks                                 => n1 2, n2 2, n3 2, one ballot
    `,
  },
  {
    name: 'first write after a purge',
    title: 'a repeated first write does not restore a purged key',
    text: `
      first-writes on
      z: put x 1 via n1                     => ok linearizable
      d: delete x at ALL via n1             => ok linearizable
      run 300ms
      k: collect x via n1                   => collected
      z again via n1                        => TOO_OLD
      r: get x via n1                       => absent linearizable
    `,
  },
  {
    name: 'first write from an old epoch',
    title: 'a delayed first write is refused after a membership change',
    text: `
      nodes 4
      first-writes on
      hold accept:n1>n2 accept:n1>n3
      cut prepare:n1>n2 prepare:n1>n3
      a: put x 1 within 90ms via n1         => waiting
      m: remove n4 via n2                   => taken on
      heal accept:n1>n2 accept:n1>n3
      run 10ms
      disks                                 => n1 none, n2 none, n3 none
    `,
  },
  {
    name: 'unreported attempt',
    title: 'an idempotent write is not applied again after its coordinator crashed without recording the outcome',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      crash n3
      a: put x 1 at QUORUM op-id order meanwhile via n1
      run until written 1
      crash n1
      start n1 n3
      run 3s
      r: get x at ALL via n1                => 1 linearizable
      fill 40
      a again via n2
      run 3s
      a                                     => ok linearizable replayed
      s: get x via n1                       => fill39 linearizable
    `,
  },
];
