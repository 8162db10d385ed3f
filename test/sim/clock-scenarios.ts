/** Scenarios for clocks that run far ahead and leave future ballots on keys (docs/protocol.md rule 1). */
import type { DirectedScenario } from './scenarios/directed-scenario.js';

export const CLOCK_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'D14',
    title: 'a prepare from a node with a fast clock leaves the key writable through other nodes',
    text: `
      own-clocks on
      z: put x 0 at ALL via n1              => ok linearizable
      clock n3 +60s
      f: put x fast via n3                  => CLOCK_SKEW
      cut n2>n1
      a: put x 1 via n1                     => waiting        # n3 rejects with its promise, a minute ahead
      run 1s
      heal
      run 1s
      a                                     => ok linearizable replayed
      b: put x 2 via n2                     => ok linearizable
      r: get x via n1                       => 2 linearizable
    `,
  },
  {
    name: 'D14b',
    title: 'a key written under fast clocks stays writable after the clocks are corrected',
    text: `
      own-clocks on
      clock n2 +60s
      clock n3 +60s
      z: put x 0 via n3                     => ok linearizable
      clock n2 -60s
      clock n3 -60s
      a: put x 1 via n2                     => ok linearizable
      r: get x via n3                       => 1 linearizable
    `,
  },
  {
    name: 'D14c',
    title: 'the last writer of a future-dated key can write it again after all other clocks are corrected',
    text: `
      own-clocks on
      clock n2 +60s
      clock n3 +60s
      z: put x 0 via n3                     => ok linearizable
      clock n2 -60s
      a: put x 1 via n3                     => ok linearizable
    `,
  },
  {
    name: 'D14d',
    title: 'a future-dated Paxos promise on one replica does not advance ballots if the other replicas form a majority',
    text: `
      blind-writes on
      own-clocks on
      z: put x 0 at ALL via n1              => ok linearizable
      clock n3 +60s
      f: put x fast via n3                  => CLOCK_SKEW
      clock n2 +480ms
      cut prepare:n2>n1 prepare:n2>n3
      g: put x 9 within 90ms via n2         => waiting        # leaves a promise at n2 that n1 must exceed
      heal
      b: put x 1 via n1                     => ok linearizable replayed
      run 500ms
      w: put x 2 at ONE via n1              => ok eventual    # ballots have not run ahead of the clocks
    `,
  },
  {
    name: 'D14e',
    title: 'a node with a fast clock can write a key whose ballot is even further ahead',
    text: `
      own-clocks on
      clock n1 +60s
      clock n2 +60s
      clock n3 +60s
      z: put x 0 at ALL via n1              => ok linearizable
      clock n1 -60s
      clock n2 -50s
      clock n3 -60s
      a: put x 1 via n2                     => ok linearizable # ordered above z, which every replica holds
    `,
  },
  {
    name: 'session below',
    title: 'a write ordered before a version that its session has seen is reported as superseded',
    text: `
      blind-writes on
      own-clocks on
      clock n2 +60s
      clock n3 +60s
      cut accept:n3>n1 ownerWrite:n3>n1
      z: put x 0 in session via n3          => ok linearizable # the ballot is a minute ahead; n1 misses the write
      clock n2 -60s
      clock n3 -60s
      cut n1>n2 n1>n3 n2>n1 n3>n1
      w: put x 1 at ONE in session via n1   => ok eventual superseded
      heal
      run 1s
      r: get x in session via n1            => 0 linearizable
    `,
  },
  {
    name: 'D26',
    title: 'a key with a future-dated Paxos promise on one replica stays writable while another replica is down',
    text: `
      own-clocks on
      z: put x 0 at ALL via n1              => ok linearizable
      clock n3 +3600s
      f: put x fast via n3                  => CLOCK_SKEW     # its promise stays at n3
      clock n3 -3600s
      crash n2
      run 1200ms
      a: put x 1 via n1                     => ok linearizable replayed
      r: get x via n3                       => 1 linearizable
      start n2
      b: put x 2 via n1                     => ok linearizable # the owner's record justifies the future ballot to n2
      disks                                 => n1 2, n2 2, n3 2, one ballot
    `,
  },
  {
    name: 'D26 repair',
    title: 'a record with a future ballot is repaired onto other replicas and stays writable',
    text: `
      own-clocks on
      z: put x 0 at ALL via n3              => ok linearizable
      clock n2 +3600s
      clock n3 +3600s
      crash n1
      run 1200ms
      a: put x 1 if z via n2                => ok linearizable # at n2 and n3, an hour ahead
      clock n2 -3600s
      clock n3 -3600s
      start n1
      crash n3
      run 1200ms
      r: get x via n1                       => 1 linearizable
      disks                                 => n1 1, n2 1, n3 1, one ballot
      b: put x 2 via n1                     => ok linearizable
    `,
  },
  {
    name: 'D26 latency',
    title: 'an LWW write to a key with a future ballot is ordered above that ballot instead of being lost',
    text: `
      own-clocks on
      z: put x 0 at ALL via n1              => ok linearizable
      clock n3 +3600s
      f: put x fast via n3                  => CLOCK_SKEW
      clock n3 -3600s
      a: put x 1 at ALL via n1              => ok linearizable # above the promise at n3: an hour ahead
      w: put x 2 at ONE via n1              => ok eventual
      r: get x via n3                       => 2 linearizable
    `,
  },
  {
    name: 'buried, and late',
    title: 'a delayed duplicate of an LWW write does not overwrite later writes',
    text: `
      blind-writes on
      own-clocks on
      clock n2 +60s
      clock n3 +60s
      cut n1>n2 n1>n3 n2>n1 n3>n1
      z: put x 0 via n3                     => ok linearizable # the ballot is a minute ahead; n1 misses the write
      clock n2 -60s
      clock n3 -60s
      w: put x 1 at ONE via n1              => ok eventual
      a: put x 2 via n2                     => ok linearizable
      w again via n2                        => ok eventual replicated superseded
      r: get x via n3                       => 2 linearizable
    `,
  },
];
