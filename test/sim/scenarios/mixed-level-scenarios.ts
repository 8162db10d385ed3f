/** Scenarios in which a write at ONE shares a key with stronger calls under PC/EC (docs/protocol.md rule 33). */
import type { DirectedScenario } from './directed-scenario.js';
import { BOTH_ZERO } from './transaction-setups.js';

const N1_CUT = 'cut n1>n2 n2>n1 n1>n3 n3>n1';

export const MIXED_LEVEL_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'D43',
    title: "a delayed write at ONE does not undo a later write of the key's owner",
    text: `
      forwarding on
      z: put x 0 at ALL via n1              => ok linearizable
      hold n3>n1 n3>n2
      a: put x 1 at ONE via n3
      b: put x 2 via n1                     => ok linearizable
      heal
      run 3s
      r: get x at ALL via n2                => 2 linearizable
    `,
  },
  {
    name: 'D44',
    title: 'a failed condition does not erase a write at ONE on a node that was cut off',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      ${N1_CUT}
      a: put x 1 at ONE via n1              => ok eventual
      run 2s
      b: put x 2 if absent via n2           => CONDITION_FAILED
      heal
      run 3s
      r: get x at ALL via n2                => 1 linearizable
    `,
  },
  {
    name: 'window after a write at ONE',
    title: 'a write at ONE keeps the outcomes of other calls',
    text: `
      a: increment x 1 via n1               => 1 linearizable
      b: put x 5 at ONE via n2
      c: increment x 1 via n1               => 6 linearizable
      a again via n3                        => 1 linearizable replayed
      c again via n3                        => 6 linearizable replayed
    `,
  },
  {
    name: 'fast client',
    title: 'a delayed write at ONE does not undo a later write from a clock that is ahead',
    text: `
      forwarding on
      z: put x 0 at ALL via n1              => ok linearizable
      hold n3>n1 n3>n2
      a: put x 1 at ONE via n3
      b: put x 2 minted +400ms via n1       => ok linearizable
      heal
      run 3s
      r: get x at ALL via n2                => 2 linearizable
    `,
  },
  {
    name: 'write at ONE after a commit',
    title: 'a write at ONE waits for an intent, and a late release does not supersede it',
    text: `${BOTH_ZERO}
      hold release:n3>n1
      a: atomic x=1 y=1 via n3              => ok linearizable
      b: put x 2 at ONE via n1
      run 1500ms
      heal
      s: snapshot x y via n2                => 2 1 linearizable
    `,
  },
  {
    name: 'write at ONE during a commit',
    title: 'a write at ONE does not undo half of a commit that a read has shown to be later',
    text: `${BOTH_ZERO}
      hold lock:n3>n2
      a: atomic x=1 y=1 via n3              => waiting
      b: put x 2 at ONE via n1              => ok eventual
      r: get y via n2                       => 0 linearizable
      heal
      run 100ms
      a                                     => ok linearizable
      s: snapshot x y via n2                => 1 1 linearizable
    `,
  },
  {
    name: 'write at ONE after a commit by a fast node',
    title: "a coordinator's fast clock does not make a commit supersede its client's next write",
    text: `${BOTH_ZERO}
      clock n3 +300ms
      a: atomic x=1 y=1 via n3              => ok linearizable
      b: put x 2 at ONE via n1              => ok eventual
      s: snapshot x y via n2                => 2 1 linearizable
    `,
  },
  {
    name: 'write at ONE before a commit',
    title: 'a delayed write at ONE does not undo half of a later commit',
    text: `
      forwarding on${BOTH_ZERO}
      hold n3>n1 n3>n2
      b: put x 2 at ONE via n3
      a: atomic x=1 y=1 via n1
      run 300ms
      a                                     => ok linearizable
      heal
      run 3s
      s: snapshot x y via n2                => 1 1 linearizable
    `,
  },
];
