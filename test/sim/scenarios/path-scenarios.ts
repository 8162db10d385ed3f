/** Scenarios for coordinator bugs that random schedules are slow to find. */
import type { DirectedScenario } from './directed-scenario.js';

export const PATH_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'same event loop iteration',
    title: 'two fast-path writes to a key in the same event loop iteration get different ballots',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      a: put x 1 meanwhile via n1           => waiting
      b: put x 2 via n1                     => ok linearizable
      run 100ms
      a                                     => ok linearizable
      r: get x at ALL via n2                => 2 linearizable
    `,
  },
  {
    name: 'replay',
    title: 'a retried write that only one replica holds is committed on a majority before it is acknowledged',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut accept:n1>n2 accept:n1>n3
      a: put x 1 within 90ms via n1         => waiting        # accepted at n1 alone
      run 200ms
      heal
      cut n2>n3 n3>n2
      a again via n2                        => ok linearizable replayed
      heal
      cut n1>n2 n2>n1 n1>n3 n3>n1
      r: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'late reply',
    title: 'a late Paxos promise for an earlier write attempt is not counted for a later attempt',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      crash n1
      start n1
      cut n1>n3 n3>n1
      hold reply:n2>n1
      a: put x 1 if z within 4s via n1      => waiting        # n2 has promised, n1 does not know
      c: put x 2 via n3                     => ok linearizable
      run 1300ms
      heal reply:n2>n1
      run 200ms
      a                                     => CONDITION_FAILED
      r: get x via n3                       => 2 linearizable
    `,
  },
  {
    name: 'catch-up',
    title: 'retries are still deduplicated after a value is rewritten to update a lagging replica',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      clock n3 +400ms
      cut prepare:n3>n1 prepare:n3>n2
      f: put x 9 within 90ms via n3         => waiting        # leaves a promise at n3 alone
      run 200ms
      heal
      a: put x 1 at ALL via n1              => ok linearizable
      a again via n2                        => ok linearizable replayed
    `,
  },
  {
    name: 'slow replica',
    title: 'a write at ALL waits for a slow replica, unless another write needs the key',
    text: `
      hold accept:n1>n3
      a: put x 1 at ALL via n1              => waiting
      run 3s
      heal
      run 100ms
      a                                     => ok linearizable
      hold accept:n1>n3
      b: put x 2 at ALL via n1              => waiting
      run 3s
      b                                     => waiting
      c: put x 3 via n1                     => ok linearizable
      b                                     => LEVEL_NOT_MET (unknown)
    `,
  },
  {
    name: 'slow start',
    title: 'reads avoid a recently restarted node unless the quorum needs it',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      crash n3
      start n3
      cut accept:n1>n3
      a: put x 1 via n1                     => ok linearizable
      heal
      p: get x via n1                       => 1 linearizable
      q: get x via n1                       => 1 linearizable
      r: get x via n1                       => 1 linearizable
      s: get x via n2                       => 1 linearizable
      t: get x via n2                       => 1 linearizable
      disks                                 => n1 1, n2 1, n3 0
      crash n2
      u: get x via n1                       => 1 linearizable
      disks                                 => n1 1, n2 1, n3 1, one ballot
    `,
  },
];
