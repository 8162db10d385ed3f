/** Scenarios for the time that a majority of the clocks supports (docs/protocol.md rule 30). */
import type { DirectedScenario } from './directed-scenario.js';

export const MAJORITY_TIME_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'fast expiry',
    title: 'a brief forward clock jump does not expire a value early',
    text: `
      a: put x 1 ttl 600s at ALL via n1     => ok linearizable
      clock n1 +3600s
      run 2s                                                  # n1 owns x and runs the first expiry sweep
      r: get x via n1                       => 1 linearizable
      b: put x 2 if a via n1                => ok linearizable
      clock n1 -3600s
      s: get x via n2                       => 2 linearizable
    `,
  },
  {
    name: 'D36',
    title: "a node with a slow clock uses the majority's time, and refuses the writes that its own clock has dated",
    text: `
      crash n1
      clock n1 -3600s
      start n1
      a: put x 1 ttl 600s minted -3600s via n1 => CLOCK_SKEW
      b: put x 2 at ONE minted -3600s via n1 => CLOCK_SKEW   # would lose to every write of the last hour
      c: put x 3 ttl 600s at ALL via n1     => ok linearizable
      run 3s
      r: get x via n2                       => 3 linearizable
    `,
  },
  {
    name: 'D36 seconds',
    title: 'a TTL counts from the arrival of a write that a slow clock has dated, on every path',
    text: `
      blind-writes on
      segments large
      a: put x 1 via n1                     => ok linearizable # n1 now owns x
      run 6s
      b: put x 2 ttl 4s minted -5s via n1   => ok linearizable
      crash n1 n2 n3
      start n1 n2 n3                                           # the WAL must yield the same expiry
      r: get x via n2                       => 2 linearizable
      c: put y 3 ttl 4s at ONE minted -5s via n2 => ok eventual replicated
      s: get y via n3                       => 3 linearizable
      run 6s
      t: get y via n3                       => absent linearizable
    `,
  },
  {
    name: 'D36 retry',
    title: 'a late retry is applied although a clock was slow by as much',
    text: `
      clock n3 -1200ms
      run 2s
      clock n3 +1200ms
      run 2s
      a: put x 1 ttl 600s minted -1300ms via n2 => ok linearizable
      b: put x 2 op-id b minted -1200ms via n2 => ok linearizable
      run 2s
      c: put x 3 at ONE minted -1200ms via n2 => ok eventual
    `,
  },
  {
    name: 'D36 client',
    title: 'a write with a TTL is refused if it is older than any attempt may be',
    text: `
      a: put x 1 ttl 600s minted -3600s via n1 => CLOCK_SKEW
      b: put x 2 ttl 600s minted -20s via n1 => ok linearizable
    `,
  },
  {
    name: 'D37',
    title: 'two nodes whose clocks disagree create no early expiry, and keep serving other writes',
    text: `
      crash n1 n2 n3
      clock n1 -3600s
      start n1 n2
      run 3s
      a: put x 1 ttl 600s minted -3600s via n1 => CLOCK_SKEW
      b: put x 1 ttl 600s minted -3600s via n2 => CLOCK_SKEW
      c: put x 1 op-id c minted -3600s via n1 => CLOCK_SKEW
      d: put x 2 minted -3600s via n1       => ok linearizable
      e: put x 3 ttl 600s via n1            => ok linearizable # dated by the later of the two clocks
      start n3
      run 3s
      r: get x via n3                       => 3 linearizable
    `,
  },
  {
    name: 'D37 fast',
    title: 'two nodes whose clocks disagree expire nothing by the later clock',
    text: `
      a: put x 1 ttl 600s at ALL via n1     => ok linearizable
      crash n1 n2 n3
      clock n1 +3600s
      start n1 n2
      run 5s
      r: get x via n1                       => 1 linearizable
      b: put x 2 if a via n1                => ok linearizable
    `,
  },
  {
    name: 'D38',
    title: "two nodes of five are a key's majority, but their clocks expire nothing and date no expiry",
    text: `
      nodes 5
      a: put x 1 ttl 600s at ALL via n1     => ok linearizable
      crash n1 n2 n3 n4 n5
      clock n1 +3600s
      clock n2 +3600s
      start n1 n2
      run 5s
      r: get x via n1                       => 1 linearizable
      b: put x 2 if absent via n1           => CONDITION_FAILED
      c: put x 2 if absent via n1           => CONDITION_FAILED # n1 now owns x
      d: put x 3 ttl 600s minted +3600s via n1 => CLOCK_SKEW
      start n3 n4 n5
      run 3s
      s: get x via n3                       => 1 linearizable
    `,
  },
  {
    name: 'D38 alone',
    title: 'under PA, a node that starts without its peers accepts a TTL, unless the write needs a majority',
    text: `
      policy PA/EC
      crash n1 n2 n3
      start n1
      run 5s
      a: put x 1 ttl 600s at ONE via n1     => ok eventual
      b: put x 1 if absent ttl 600s via n1  => UNAVAILABLE
      c: put x 1 at ONE via n1              => ok eventual
    `,
  },
  {
    name: 'D41',
    title: "after all clocks are set back, a write may follow the key's newest operation, and applies once",
    text: `
      blind-writes on
      clock n1 +3600s
      clock n2 +3600s
      clock n3 +3600s
      run 2s
      a: increment x 1 minted +3600s via n1 => 1 linearizable
      run 31s
      b: increment x 1 minted +3600s via n1 => 2 linearizable  # a leaves the window, which raises the floor
      clock n1 -3600s
      clock n2 -3600s
      clock n3 -3600s
      run 2s
      c: increment x 1 via n2               => TOO_OLD
      d: put x 9 at ONE via n2              => TOO_OLD         # neither lost to b, nor unknown
      e: increment x 1 minted +3700s via n2 => CLOCK_SKEW      # far beyond b
      f: increment x 1 minted +3590s via n2 => 3 linearizable
      f again via n3                        => 3 linearizable replayed
      g: put x 4 if f ttl 2s minted +3590s via n1 => ok linearizable
      run 3s
      r: get x via n2                       => absent linearizable
    `,
  },
  {
    name: 'D41 floor',
    title: 'a write may not be ahead of the clocks if its key accepts the present time',
    text: `
      a: put x 1 if absent minted +499ms via n1 => ok linearizable
      b: put x 2 if absent minted +3600s via n1 => CLOCK_SKEW
      c: put y 2 if absent minted +3600s via n1 => CLOCK_SKEW
    `,
  },
  {
    name: 'D42',
    title: 'a stored last-writer-wins write does not fail definitely after the clocks are set back',
    text: `
      policy PC/EL
      cut write:n1>n2
      cut write:n1>n3
      cut prepare:n1>n2
      cut prepare:n1>n3
      a: put x 1 within 3s via n1           => waiting
      clock n1 -60s
      clock n2 -60s
      clock n3 -60s
      run 4s
      disks                                 => n1 1, n2 none, n3 none
      a                                     => OUTCOME_UNKNOWN (unknown)
    `,
  },
  {
    name: 'D39',
    title: 'a tombstone that a slow clock has dated is kept for the whole grace period',
    text: `
      grace 14400s
      crash n1 n2 n3
      clock n1 -18000s
      start n1 n2
      run 3s
      a: put x 1 minted -18000s via n1      => ok linearizable
      b: delete x minted -18000s via n1     => ok linearizable
      start n3
      clock n1 +18000s
      run 3s
      r: get x at ALL via n1                => absent linearizable
      k: collect x via n1                   => kept
    `,
  },
];
