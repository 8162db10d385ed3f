/** Scenarios S12 to S18: checks without locks. n4 and n5 replicate neither key, so their reads can be held. */
import type { DirectedScenario } from './directed-scenario.js';
import { BOTH_ZERO, X_UNRELEASED, Y_READ_TWICE } from './transaction-setups.js';

export const VALIDATION_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'S12',
    title: 'a check is validated only after the written key is locked',
    text: `${BOTH_ZERO}
      hold lock:n3>n1
      a: atomic x=1 y?w via n3              => waiting
      locked                                => none
      b: atomic x?z y=1 via n1              => ok linearizable
      heal
      run 100ms
      a                                     => CONDITION_FAILED
    `,
  },
  {
    name: 'S12 both locked',
    title: "of two transactions that have locked each other's checked key, one commits without waiting for a hold time",
    text: `
      nodes 5${BOTH_ZERO}
      hold forward:n4>n2 forward:n5>n1
      a: atomic x=1 y?w via n4              => waiting
      b: atomic x?z y=1 via n5              => waiting
      locked                                => x y
      heal
      run 100ms
      a                                     => ok linearizable
      b                                     => CONDITION_FAILED
    `,
  },
  {
    name: 'S13',
    title: 'two checks that held only at different times fail',
    text: `
      nodes 4${BOTH_ZERO}
      hold forward:n4>n2
      a: atomic x?z y?absent via n4         => waiting
      b: put x 1 via n1                     => ok linearizable
      c: delete y via n2                    => ok linearizable
      heal
      run 100ms
      a                                     => CONDITION_FAILED
    `,
  },
  {
    name: 'S14',
    title: 'a version that was read at ONE does not count as current before it is chosen',
    text: `
      nodes 4${BOTH_ZERO}
      hold accept:n2>n1 accept:n2>n3 forward:n4>n2
      p: put y 1 via n2                     => waiting
      r: get y at ONE via n2                => 1 eventual
      a: atomic x?z y?r via n4              => waiting
      b: put x 1 via n1                     => ok linearizable
      heal
      run 100ms
      a                                     => CONDITION_FAILED
    `,
  },
  {
    name: 'S15',
    title: 'two tombstones without a version do not show that a key was unchanged',
    text: `
      nodes 4
      forwarding on
      w: put y 0 at ALL via n2              => ok linearizable
      f: put x 9 if w at ALL via n1         => CONDITION_FAILED${Y_READ_TWICE}
      b: atomic x=absent y=0 via n3         => ok linearizable
      run 600ms
      k: collect x via n1                   => collected
      g: put x 9 if w at ALL via n1         => CONDITION_FAILED
      heal
      run 200ms
      s                                     => absent 0 linearizable
    `,
  },
  {
    name: 'S15 during the read',
    title: 'a replica reports no floor if the others collect the key during its read',
    text: `
      nodes 4
      policy PC/EL                                             # so that n1 does not repeat its read after a batch
      w: atomic y=0 via n2                  => ok quorum
      hold forward:n4>n2
      s: snapshot x y via n4                => waiting
      cut accept:n2>n1
      a: atomic x=1 y=1 via n2              => ok quorum
      cut read:n1>n2
      hold read:n1>n3
      heal forward:n4>n2
      run 100ms                                                # y was 1 twice, and n1 has found no x locally
      heal accept:n2>n1
      b: atomic x=absent y=0 via n2         => ok quorum
      run 400ms
      hold reply:n1>n2
      k: collect x via n2                   => waiting
      cut repair:n2>n1
      heal reply:n1>n2
      run 20ms
      disks                                 => n1 absent, n2 none, n3 none
      heal
      run 300ms
      s                                     => absent 0 quorum
    `,
  },
  {
    name: 'S16',
    title: 'a check does not pass on the value beneath a committed write',
    text: `${X_UNRELEASED}
      b: atomic x?z y=2 via n2              => waiting
      locked                                => x
      run 400ms
      b                                     => CONDITION_FAILED
    `,
  },
  {
    name: 'S16 expired',
    title: 'a check does not pass on an expired value',
    text: `${BOTH_ZERO}
      e: put x 5 ttl 20ms via n1            => ok linearizable
      run 15ms
      a: atomic x?e y=1 via n3              => CONDITION_FAILED
    `,
  },
  {
    name: 'S16 under EL',
    title: 'a check needs no lock under an EL policy',
    text: `
      policy PC/EL
      forwarding on
      z: atomic x=0 via n3                  => ok quorum
      r: get x via n1                       => 0 quorum
      hold lock:n3>n1
      a: atomic x?r y=1 via n3              => ok quorum
    `,
  },
  {
    name: 'S16 stale increment',
    title: 'an increment out of bounds is not reported before the checks are validated',
    text: `${X_UNRELEASED}
      b: try x?z y-5 min 0 via n2           => waiting
      run 400ms
      b                                     => CONDITION_FAILED
    `,
  },
  {
    name: 'S17',
    title: 'a duplicate gets the first outcome although the checked key has changed',
    text: `${BOTH_ZERO}
      a: atomic x?absent y=1 via n3         => CONDITION_FAILED
      b: atomic x?z y=2 via n3              => ok linearizable
      d: delete x via n1                    => ok linearizable
      a again via n1                        => CONDITION_FAILED
      b again via n1                        => ok linearizable replayed
      r: get y via n2                       => 2 linearizable
    `,
  },
  {
    name: 'S18',
    title: 'a run without writes that saw the commit of its own idempotency key is a replay',
    text: `
      nodes 4${BOTH_ZERO}
      hold forward:n4>n1
      a: validate x?absent op-id one via n4 => waiting
      b: try x=absent op-id one via n3      => ok linearizable
      heal
      run 100ms
      a                                     => ok quorum replayed
    `,
  },
];
