/** Scenarios S2 to S7: a transaction applies all its writes once, or none (docs/protocol.md rules T2 to T10). */
import type { DirectedScenario } from './directed-scenario.js';
import { BOTH_ZERO, X_UNRELEASED } from './transaction-setups.js';

/** A reader cancels an attempt that has locked only x. The attempt then locks y and tries to commit. */
const CANCELLED_BY_READER = `
      r: get x via n1                       => waiting
      run 400ms
      r                                     => 0 linearizable
      heal
      run 500ms
      a                                     => ok linearizable
      s: snapshot x y via n1                => 1 1 linearizable`;

export const COMMIT_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'S2',
    title: 'an attempt that a reader has cancelled cannot commit, and the next attempt applies every write',
    text: `${BOTH_ZERO}
      hold lock:n3>n2
      a: atomic x=1 y=1 via n3              => waiting${CANCELLED_BY_READER}
    `,
  },
  {
    name: 'S2 unchosen generation',
    title: 'recovery cancels an attempt whose generation was never chosen',
    text: `${BOTH_ZERO}
      cut accept:n3>n1 accept:n3>n2 prepare:n1>n3
      k: set-slot generation 1 within 30ms via n3 => OUTCOME_UNKNOWN (unknown)
      hold lock:n3>n2
      a: atomic x=1 y=1 via n3              => waiting
      j: set-slot marked slot n3 via n1     => ok linearizable # the generation is 0 again
      heal accept:n3>n1${CANCELLED_BY_READER}
    `,
  },
  {
    name: 'S3',
    title: 'a commit that only one replica accepted releases no write',
    text: `${BOTH_ZERO}
      cut accept:n3>n1 accept:n3>n2 release:n3>n2
      a: atomic x=1 y=1 within 30ms via n3  => OUTCOME_UNKNOWN (unknown)
      b: atomic via n3                      => waiting # finds the entry of a in its copy of the slot
      crash n3
      run 100ms
      s: snapshot x y via n1
      run 900ms
      s                                     => 0 0 linearizable
    `,
  },
  {
    name: 'S3 repeated',
    title: 'a commit that only its coordinator accepted and that was lost is not reported, and its repeat applies',
    text: `${BOTH_ZERO}
      cut accept:n3>n1 accept:n3>n2
      a: atomic x=1 y=1 within 30ms via n3  => OUTCOME_UNKNOWN (unknown)
      cut prepare:n3>n1 prepare:n3>n2 prepare:n1>n3 accept:n1>n3
      k: set-slot generation 1 slot n3 via n1 => ok linearizable # the commit is lost, but still in the copy of n3
      a again within 5s via n3              => waiting
      heal
      run 2s
      a                                     => ok linearizable
      t: snapshot x y via n1                => 1 1 linearizable
    `,
  },
  {
    name: 'S3 chosen later',
    title: 'a commit that is chosen after its coordinator gave up applies every write',
    text: `${BOTH_ZERO}
      hold accept:n3>n1 accept:n3>n2
      cut release:n3>n2
      a: atomic x=1 y=1 within 30ms via n3  => OUTCOME_UNKNOWN (unknown)
      heal
      s: snapshot x y via n1
      run 900ms
      s                                     => 1 1 linearizable
    `,
  },
  {
    name: 'S4',
    title: 'a read returns an unreleased write after the slot was reused and its generation raised',
    text: `${X_UNRELEASED}
      run 3200ms                            # the release times out
      b: atomic y=2 via n3                  => ok linearizable
      k: set-slot generation 1 via n3       => ok linearizable
      o: get x at ONE via n1                => 0 eventual
      r: get x via n1
      run 400ms
      r                                     => 1 linearizable
    `,
  },
  {
    name: 'S4 write',
    title: 'a write is ordered after an unreleased write',
    text: `${X_UNRELEASED}
      b: put x 2 if z via n1
      run 400ms
      b                                     => CONDITION_FAILED
      r: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'S4 identity round',
    title: 'a read that needs an identity round returns an unreleased write',
    text: `${BOTH_ZERO}
      cut release:n3>n1 accept:n1>n2
      a: atomic x=1 y=1 via n3              => ok linearizable
      cut accept:n2>n1 accept:n2>n3         # read repair fails
      hold prepare:n2>n1 prepare:n2>n3
      r: get x via n2                       => waiting
      run 300ms
      heal
      run 500ms
      r                                     => 1 linearizable
    `,
  },
  {
    name: 'S4 restart',
    title: 'after every node restarts, the sweeper releases a write that nobody reads',
    text: `${X_UNRELEASED}
      crash n3 n1 n2
      start n1 n2 n3
      locked                                => x
      run 6s
      disks                                 => n1 1, n2 1, n3 1, one ballot
      locked                                => none
    `,
  },
  {
    name: 'S5',
    title: 'a duplicate lock does not apply a committed write again',
    text: `${X_UNRELEASED}
      i: intent x
      b: put x 2 via n1
      run 400ms
      b                                     => ok linearizable
      l: lock x as i via n1                 => ok linearizable # the slot still lists the attempt
      r: get x via n1
      run 400ms
      r                                     => 2 linearizable
    `,
  },
  {
    name: 'S5 release',
    title: "a duplicate release leaves a later transaction's intent",
    text: `${X_UNRELEASED}
      i: intent x
      k: release x as i via n1              => ok linearizable
      b: atomic x=2 y=2 via n3              => ok linearizable
      l: release x as i via n1              => ok linearizable
      s: snapshot x y via n1
      run 400ms
      s                                     => 2 2 linearizable
    `,
  },
  {
    name: 'S6',
    title: 'a preempted owner evaluates the check of a lock again',
    text: `
      checks locked
      z: put x 0 at ALL via n1              => ok linearizable
      cut prepare:n2>n1 accept:n2>n1
      b: put x 5 via n2                     => ok linearizable
      a: atomic x?z y=1 via n1              => CONDITION_FAILED
      r: get y via n1                       => absent linearizable
    `,
  },
  {
    name: 'S6 release',
    title: 'a release that only the owner holds does not let the slot drop the commit entry',
    text: `${BOTH_ZERO}
      hold release:n3>n1
      a: atomic x=1 y=1 via n3              => ok linearizable
      cut accept:n1>n2 accept:n1>n3
      heal release:n3>n1
      run 20ms
      disks                                 => n1 1, n2 0, n3 0
      b: atomic y=2 via n3                  => ok linearizable
      crash n1
      r: get x via n2
      run 500ms
      r                                     => 1 linearizable
    `,
  },
  {
    name: 'S7',
    title: 'a coordinator that gives up does not release the locks of a duplicate',
    text: `
      nodes 4${BOTH_ZERO}
      cut n3>n4 n4>n3                       # both coordinate the slot
      run 3s
      cut lock:n4>n2
      a: atomic x=1 y=1 slot n4,n3 within 150ms via n4 => waiting
      hold lock:n3>n2
      a again within 5s via n3              => waiting
      run 60ms
      heal
      run 100ms
      a                                     => ok linearizable
      s: snapshot x y via n1                => 1 1 linearizable
    `,
  },
  {
    name: 'S7 replay',
    title: 'a second coordinator repeats the outcome of an operation and changes nothing',
    text: `${BOTH_ZERO}
      a: atomic x=1 y=1 via n3              => ok linearizable
      b: atomic x?absent y=2 via n3         => CONDITION_FAILED
      d: delete x via n1                    => ok linearizable
      crash n3
      run 100ms
      b again via n1                        => CONDITION_FAILED
      a again via n1                        => ok linearizable replayed
      s: snapshot x y via n1                => absent 1 linearizable
    `,
  },
  {
    name: 'S7 idempotency key',
    title: 'operations in different slots share the outcome of their idempotency key',
    text: `${BOTH_ZERO}
      a: atomic x=1 y=1 op-id one via n3    => ok linearizable
      b: atomic x?absent y=2 op-id two via n3 => CONDITION_FAILED
      d: delete x via n1                    => ok linearizable
      e: atomic x?absent y=2 op-id two via n2 => CONDITION_FAILED
      f: atomic x=1 y=1 op-id one via n2    => ok quorum replayed
      g: atomic x=3 op-id one via n1        => OP_MISMATCH
      s: snapshot x y via n1                => absent 1 linearizable
    `,
  },
  {
    name: 'transaction of another user',
    title: "a user does not get the outcome of another user's idempotency key",
    text: `${BOTH_ZERO}
      a: try x=1 op-id one user ada slot n3 via n1 => ok linearizable
      b: try y=1 op-id one user bob slot n2 via n1 => OP_MISMATCH
      c: resolve op-id one user bob via n2  => OP_MISMATCH
      d: try x=2 op-id one user ada via n2  => ok quorum replayed
      e: resolve op-id one user ada via n1  => ok quorum replayed
      f: atomic x=3 op-id two user ada via n3 => ok linearizable
      g: atomic x=3 op-id two user bob via n3 => OP_MISMATCH
      h: atomic x?absent op-id three user ada via n3 => CONDITION_FAILED
      i: atomic x?absent op-id three user bob via n3 => OP_MISMATCH
      s: snapshot x y via n1                => 3 0 linearizable
    `,
  },
  {
    name: 'look-up by root',
    title: "root resolves every user's idempotency key, but does not repeat their writes",
    text: `${BOTH_ZERO}
      a: try x=1 op-id one user ada via n1  => ok linearizable
      b: resolve op-id one user root via n2 => ok quorum replayed
      c: try x=1 op-id one user root via n2 => OP_MISMATCH
      d: resolve op-id two user root via n2 => CONDITION_FAILED
      e: resolve op-id two user ada via n1  => CONDITION_FAILED
    `,
  },
  {
    name: 'transaction without a user',
    title: 'a retry replays if only one of the attempts has a user, as during an upgrade',
    text: `${BOTH_ZERO}
      a: try x=1 op-id one via n3           => ok linearizable
      a again user ada via n3               => ok quorum # its own commit, so not a replay
      b: try x=2 op-id one user ada via n2  => ok quorum replayed
      c: try y=1 op-id two user ada via n3  => ok linearizable
      c again via n3                        => ok quorum
      d: try y=2 op-id two via n1           => ok quorum replayed
      s: snapshot x y via n1                => 1 1 linearizable
    `,
  },
  {
    name: 'write of another user',
    title: "a user's write neither joins nor replays the identical write of another user",
    text: `${BOTH_ZERO}
      a: increment y 1 op-id one user ada meanwhile via n1
      b: increment y 1 op-id one user bob meanwhile via n1
      run 1s
      a                                     => 1 linearizable
      b                                     => OP_MISMATCH
      b again user bob via n3               => OP_MISMATCH
      a again user ada via n3               => 1 linearizable replayed
      a again via n3                        => 1 linearizable replayed
    `,
  },
];
