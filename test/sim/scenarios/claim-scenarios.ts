/** Scenarios for claims (docs/protocol.md rule 27) and idempotency records (rule 20). */
import type { DirectedScenario } from './directed-scenario.js';

export const CLAIM_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'claim of an existing key',
    title: 'a primary that missed a key does not create it again',
    text: `
      claims on
      cut prepare:n2>n1 accept:n2>n1 repair:n1>n2 repair:n1>n3 repair:n2>n1 repair:n3>n1
      a: put x 1 if absent via n2           => ok linearizable
      b: put x 2 if absent via n1           => OUTCOME_UNKNOWN (unknown)
      heal
      r: get x at ALL via n1                => 1 linearizable
    `,
  },
  {
    name: 'claim on a stale record',
    title: 'a primary that missed a write does not build on the state before it',
    text: `
      claims on
      cut prepare:n2>n1 repair:n1>n2 repair:n1>n3 repair:n2>n1 repair:n3>n1
      a: increment x 1 via n2               => 1 linearizable
      cut accept:n2>n1
      b: increment x 1 via n2               => 2 linearizable
      c: increment x 1 via n1               => 3 linearizable
    `,
  },
  {
    name: 'claim of a failed condition',
    title: 'a claim does not make an old value win over a write that has yet to arrive',
    text: `
      policy PA/EL
      claims on
      cut prepare:n2>n1 repair:n1>n2 repair:n1>n3 repair:n2>n1 repair:n3>n1 repair:n2>n3 repair:n3>n2
      z: put x 0 if absent via n2           => ok linearizable
      run 1s
      cut accept:n3>n1 accept:n3>n2
      a: put x 1 at ONE via n3              => ok eventual
      cut prepare:n1>n3
      b: put x 2 if absent via n1           => CONDITION_FAILED
      disks                                 => n1 0, n2 0, n3 1
    `,
  },
  {
    name: 'claim of a blind state',
    title: 'a claim does not apply a write again after a blind write has discarded the window',
    text: `
      policy PA/EL
      claims on
      z: increment x 1 via n1               => 1 linearizable
      a: increment x 1 minted +400ms via n1 => 2 linearizable
      b: put x 5 at ALL via n2              => ok quorum
      run 6s                                # until the state needs no history
      a again via n1                        => TOO_OLD
    `,
  },
  {
    name: 'claim before its promise',
    title: 'a claim is not sent while a crash can still lose its promise',
    text: `
      claims on
      stuck-disk n1
      a: put x 1 meanwhile via n1           => waiting
      run 5ms
      crash n1
      disks                                 => n1 none, n2 none, n3 none
    `,
  },
  {
    name: 'claim after a partition',
    title: 'a claim wins over an earlier write that only one replica holds',
    text: `
      policy PA/EL
      claims on
      run 1s
      cut accept:n3>n1 accept:n3>n2
      a: put x 1 at ONE via n3              => ok eventual
      b: put x 2 if absent via n1           => ok linearizable
      disks                                 => n1 2, n2 2, n3 2, one ballot
    `,
  },
  {
    name: 'claim after a purge',
    title: 'a repeated claim does not restore a purged key',
    text: `
      claims on
      z: put x 1 via n1                     => ok linearizable
      d: delete x at ALL via n1             => ok linearizable
      run 300ms
      k: collect x via n1                   => collected
      z again via n1                        => TOO_OLD
      r: get x via n1                       => absent linearizable
    `,
  },
  {
    name: 'claim from an old epoch',
    title: 'a delayed claim is refused after a membership change',
    text: `
      nodes 4
      claims on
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
