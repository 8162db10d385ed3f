/** Scenarios S19 and S23, and others for transactions that increment or keep an expiry (rules T1, T18 and 26c). */
import type { DirectedScenario } from './directed-scenario.js';
import { BOTH_ZERO, BOTH_ZERO_UNFORWARDED } from './transaction-setups.js';

/** y is 0 only while x has a value. n4 replicates neither key, so its reads and locks can be held. */
const SHOP_CLOSED = `
      nodes 4${BOTH_ZERO}`;
const OPEN = 'atomic x=absent y=5 via n3     => ok linearizable';
const CLOSE = 'atomic x=0 y=0 via n3          => ok linearizable';
/** y is 1, and x stays locked for the hold time by a committed transaction whose release is held. */
const X_LOCKED = `
      nodes 4${BOTH_ZERO}
      u: put y 1 at ALL via n2              => ok linearizable
      hold release:n3>n1
      a: atomic x+5 via n3                  => 5 linearizable`;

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
      a: atomic x-1 y=1 min 0 via n3        => CONDITION_FAILED below-min
      b: atomic x-1 y=1 min 0 op-id one via n3 => CONDITION_FAILED below-min
      c: increment x 5 via n1               => 5 linearizable
      crash n3
      run 100ms
      a again via n1                        => CONDITION_FAILED
      d: atomic x-1 y=1 min 0 op-id one via n2 => CONDITION_FAILED below-min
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
    name: 'S19 replay after locks',
    title: 'a coordinator that missed the commit locks the key again, and neither applies nor reports that sum',
    text: `${BOTH_ZERO_UNFORWARDED}
      cut accept:n3>n2
      a: atomic x+5 via n3                  => 5 linearizable
      a again via n2                        => ok linearizable replayed
      r: get x via n1                       => 5 linearizable
    `,
  },
  {
    name: 'S23',
    title: 'an increment is not refused for a value that it had only before a check held',
    text: `${SHOP_CLOSED}
      hold forward:n4>n1
      a: atomic x?absent y-1 min 0 via n4   => waiting
      b: ${OPEN}
      heal
      run 200ms
      a                                     => 4 linearizable
    `,
  },
  {
    name: 'S23 written key',
    title: 'the same holds for the check of a key that is locked after the refusal',
    text: `${SHOP_CLOSED}
      hold lock:n4>n1
      a: try x?absent=1 y-1 min 0 via n4    => waiting
      b: ${OPEN}
      heal
      run 200ms
      a                                     => 4 linearizable
    `,
  },
  {
    name: 'S23 cancelled lock',
    title: 'a lock that was cancelled does not show that its check held at the refusal',
    text: `${SHOP_CLOSED}
      b: ${OPEN}
      hold lock:n4>n2
      a: atomic x?absent=1 y-1 min 0 via n4 => waiting
      c: atomic x=0 y=0 via n3              => waiting
      run 400ms
      c                                     => ok linearizable
      heal
      run 200ms
      a                                     => CONDITION_FAILED
    `,
  },
  {
    name: 'S23 between reads',
    title: 'a refusal is not confirmed by a key that was absent only before and after it',
    text: `${SHOP_CLOSED}
      hold forward:n4>n1
      a: atomic x?absent y-1 min 0 via n4   => waiting        # the lock of y is refused
      b: ${OPEN}
      hold forward:n4>n2
      heal forward:n4>n1
      run 20ms                                                # x is absent
      hold forward:n4>n1
      c: ${CLOSE}
      heal forward:n4>n2
      run 20ms                                                # y is 0
      d: ${OPEN}
      heal
      run 200ms
      a                                     => 4 linearizable
    `,
  },
  {
    name: 'S23 late read',
    title: 'a refusal is not confirmed by a value that the counter got after the checks were read',
    text: `${SHOP_CLOSED}
      hold forward:n4>n1
      a: atomic x?absent y-1 min 0 via n4   => waiting
      b: ${OPEN}
      hold forward:n4>n2
      heal forward:n4>n1
      run 20ms
      c: ${CLOSE}
      heal
      run 200ms
      a                                     => CONDITION_FAILED
    `,
  },
  {
    name: 'S23 locked checks',
    title: 'a refusal that is confirmed with locks reads the counter under them',
    text: `
      checks locked${SHOP_CLOSED}
      hold lock:n4>n1
      a: atomic x?absent y-1 min 0 via n4   => waiting
      b: ${OPEN}
      heal
      run 200ms
      a                                     => 4 linearizable
      c: atomic x?absent y-5 min 0 via n4   => CONDITION_FAILED below-min
    `,
  },
  {
    name: 'S23 idempotency key',
    title: 'a repeat is not refused because of the commit of its own idempotency key',
    text: `${SHOP_CLOSED}
      b: ${OPEN}
      hold lock:n4>n2
      a: try y-5 min 0 op-id two via n4     => waiting        # holds the lock of the record
      c: try y-5 min 0 op-id two via n3     => waiting
      run 400ms
      c                                     => 0 linearizable
      heal
      run 200ms
      a                                     => ok quorum replayed
    `,
  },
  {
    name: 'S23 failed check',
    title: 'a repeat does not fail a check because of the commit of its own idempotency key',
    text: `${BOTH_ZERO}
      a: try x?z=1 op-id one via n3         => ok linearizable
      b: validate x?z y?w op-id one via n3  => ok quorum replayed
    `,
  },
  {
    name: 'S24',
    title: 'a read that ends after the locks does not take its own commit for a refusal',
    text: `${X_LOCKED}
      b: atomic x+1 y-1 min 0 via n4        => waiting
      hold read:n2>n1 read:n2>n3
      run 60ms                                                # b reads y
      cut release:n4>n1
      heal release:n3>n1
      run 50ms
      b                                     => 6 0 linearizable
      heal
      run 7s
      s: snapshot x y via n1                => 6 0 linearizable
    `,
  },
  {
    name: 'S24 checked counter',
    title: 'a read that omits the value of a checked counter does not refuse its increment',
    text: `${X_LOCKED}
      b: atomic x+1 y?u-1 min 0 via n4      => waiting
      run 100ms
      heal
      run 100ms
      b                                     => 6 0 linearizable
    `,
  },
  {
    name: 'refusal while waiting',
    title: 'a transaction that waits for one key is refused by another, and leaves the queue',
    text: `${X_LOCKED}
      b: atomic x+1 y-1 min 0 via n4        => waiting
      c: increment y -1 via n2              => 0 linearizable
      run 60ms
      b                                     => CONDITION_FAILED below-min
      cut release:n4>n1
      heal release:n3>n1
      run 20ms
      r: get x via n1                       => 5 linearizable
    `,
  },
  {
    name: 'refused lock before a waiting lock',
    title: 'a lock that will be refused waits only for the current intent',
    text: `${X_LOCKED}
      b: atomic x+1 via n2                  => waiting
      c: atomic x-9 min 0 via n4            => waiting
      hold release:n2>n1
      heal release:n3>n1
      run 30ms
      b                                     => 6 linearizable
      c                                     => CONDITION_FAILED below-min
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
      segments large                        # the WAL has space while the store is stuck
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
