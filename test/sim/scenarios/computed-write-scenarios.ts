/** Scenario S19, and others for transactions that increment a key or keep its expiry (rules T1 and 26c). */
import type { DirectedScenario } from './directed-scenario.js';
import { BOTH_ZERO } from './transaction-setups.js';

export const COMPUTED_WRITE_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'S19',
    title: 'a lock that is evaluated again adds nothing',
    text: `${BOTH_ZERO}
      cut reply:n2>n1 reply:n3>n1
      a: atomic x+5 within 5s via n1        => waiting
      run 100ms
      heal
      run 3s
      a                                     => 5 linearizable
      r: get x at ALL via n2                => 5 linearizable
    `,
  },
  {
    name: 'S19 refusal',
    title: 'a refused increment stays refused when it would fit the bounds',
    text: `${BOTH_ZERO}
      a: atomic x-1 y=1 min 0 via n3        => CONDITION_FAILED
      b: atomic x-1 y=1 min 0 op-id one via n3 => CONDITION_FAILED
      c: increment x 5 via n1               => 5 linearizable
      crash n3
      run 100ms
      a again via n1                        => CONDITION_FAILED
      d: atomic x-1 y=1 min 0 op-id one via n2 => CONDITION_FAILED
      s: snapshot x y via n1                => 5 0 linearizable
    `,
  },
  {
    name: 'S19 replay',
    title: 'a replay reports no sums, and succeeds even if the increment no longer fits the bounds',
    text: `${BOTH_ZERO}
      a: atomic x+5 y+2 via n3              => 5 2 linearizable
      b: try x+1 via n3                     => 6 linearizable
      c: atomic y-2 min 0 via n3            => 0 linearizable
      d: atomic x+1 op-id one via n3        => 7 linearizable
      a again via n1                        => ok linearizable replayed
      b again via n1                        => ok linearizable
      c again via n1                        => ok linearizable replayed
      d again via n1                        => ok quorum replayed
      e: atomic x+2 op-id one via n2        => OP_MISMATCH
      s: snapshot x y via n1                => 7 0 linearizable
    `,
  },
  {
    name: 'increment behind an intent',
    title: 'an increment adds to a committed sum whose release was lost',
    text: `${BOTH_ZERO}
      cut release:n3>n1
      a: atomic x+5 via n3                  => 5 linearizable
      b: atomic x+1 within 5s via n2        => waiting
      run 2s
      b                                     => 6 linearizable
    `,
  },
  {
    name: 'plain write before a waiting lock',
    title: 'a plain write waits only for the current intent, and not for the locks that wait behind it',
    text: `${BOTH_ZERO}
      hold release:n3>n1
      a: atomic x+5 via n3                  => 5 linearizable
      b: atomic x+1 via n2                  => waiting
      c: increment x 10 via n1              => waiting
      heal
      run 200ms
      c                                     => 15 linearizable
      b                                     => 16 linearizable
    `,
  },
  {
    name: 'transaction increment on full disks',
    title: 'full replicas refuse a transaction that only increments',
    text: `${BOTH_ZERO}
      space full n1 n2 n3
      run 1s
      a: atomic x+1 via n3                  => OVERLOADED
      r: get x via n2                       => 0 linearizable
    `,
  },
  {
    name: 'transaction increment on a damaged record',
    title: 'the WAL restores a sum although the value that it was added to is damaged',
    text: `${BOTH_ZERO}
      run 11s
      crash n3
      stuck-store n2
      a: atomic x+5 slot n3 via n1          => 5 linearizable # n2 has it only in its WAL
      run 100ms
      stuck-disk n2
      crash n1 n2
      working-disk n2
      working-store n2
      damage n2 cached
      start n2 n3
      run 3s
      r: get x via n3
      run 1s
      r                                     => 5 linearizable
    `,
  },
];
