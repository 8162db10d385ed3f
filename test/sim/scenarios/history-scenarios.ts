/** Scenarios for the history that extends a busy key's window (docs/protocol.md rule 14b). */
import type { DirectedScenario } from './directed-scenario.js';

export const HISTORY_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'replay from the history',
    title: 'a write that has left the window is replayed, also after its coordinator has crashed',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      fill 40
      a: put x 1 via n1                     => ok linearizable
      fill 40
      crash n1
      a again via n2                        => ok linearizable replayed
      r: get x via n3                       => fill39 linearizable
    `,
  },
  {
    name: 'late write',
    title: 'a write that the window has passed is applied once, and survives a crash of all nodes',
    text: `
      segments large
      z: put x 0 at ALL via n1              => ok linearizable
      run 1s
      fill 40
      a: put x 1 minted -500ms via n1       => ok linearizable
      crash n1 n2 n3
      start n1 n2 n3
      run 3s
      r: get x via n2                       => 1 linearizable
      fill 40
      a again via n2                        => TOO_OLD
    `,
  },
  {
    name: 'history in a promise',
    title: 'a coordinator that has missed writes takes the history from a promise, not its own older one',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      fill 40
      cut n1>n3 n2>n3
      a: put x 1 via n1                     => ok linearizable
      fill 40
      crash n1
      heal
      a again via n3                        => ok linearizable replayed
      r: get x via n3                       => fill39 linearizable
    `,
  },
  {
    name: 'history in an accept',
    title: 'the history includes the writes of the slow path',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      fill 40
      a: put x 1 via n2                     => ok linearizable
      fill 40
      a again via n3                        => ok linearizable replayed
      r: get x via n3                       => fill39 linearizable
    `,
  },
  {
    name: 'history after an LWW write',
    title: 'a last-writer-wins write discards the history with the window',
    text: `
      blind-writes on
      z: put x 0 at ALL via n1              => ok linearizable
      fill 40
      w: put x 1 at ONE via n2              => ok eventual
      run 20ms
      fill 40
      z again via n2                        => TOO_OLD
    `,
  },
];
