/** All scripted protocol scenarios. Each fails if the code stops enforcing the docs/protocol.md rule that it covers. */
import { CLOCK_SCENARIOS } from '../clock-scenarios.js';
import { COMPUTED_WRITE_SCENARIOS } from './computed-write-scenarios.js';
import type { DirectedScenario } from './directed-scenario.js';
import { ASYNC_WRITE_SCENARIOS } from './async-write-scenarios.js';
import { MIXED_LEVEL_SCENARIOS } from './mixed-level-scenarios.js';
import { CLAIM_SCENARIOS } from './claim-scenarios.js';
import { DAMAGE_SCENARIOS } from './damage-scenarios.js';
import { FULL_DISK_SCENARIOS } from './full-disk-scenarios.js';
import { HANDOVER_SCENARIOS } from './handover-scenarios.js';
import { HISTORY_SCENARIOS } from './history-scenarios.js';
import { SCAN_SCENARIOS } from './scan-scenarios.js';
import { LOG_SCENARIOS } from './log-scenarios.js';
import { MEMBER_SCENARIOS } from './member-scenarios.js';
import { PATH_SCENARIOS } from './path-scenarios.js';
import { LOSS_SCENARIOS } from './loss-scenarios.js';
import { REMOVAL_SCENARIOS } from './removal-scenarios.js';
import { REBALANCE_SCENARIOS } from './rebalance-scenarios.js';
import { MAINTENANCE_SCENARIOS } from './maintenance-scenarios.js';
import { ZONE_SCENARIOS } from './zone-scenarios.js';
import { HOT_KEY_SCENARIOS } from './hot-key-scenarios.js';
import { INCREMENT_SCENARIOS } from './increment-scenarios.js';
import { WRITE_ORDER_SCENARIOS } from './write-order-scenarios.js';
import { COMMIT_SCENARIOS } from './commit-scenarios.js';
import { INTENT_SCENARIOS } from './intent-scenarios.js';
import { ISOLATION_SCENARIOS } from './isolation-scenarios.js';
import { PROGRESS_SCENARIOS } from './progress-scenarios.js';
import { MAJORITY_TIME_SCENARIOS } from './majority-time-scenarios.js';
import { VALIDATION_SCENARIOS } from './validation-scenarios.js';

const REGISTER_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'D1',
    title: 'a rejected proposer checks whether its operation was applied before it retries',
    text: `
      cut accept:n2>n1 accept:n2>n3
      a: put x 1 via n2                     => waiting        # accepted at n2 alone
      heal
      r: get x via n2                       => 1 linearizable # a reader commits it
      b: put x 2 via n3                     => ok linearizable
      run 2s
      a                                     => ok linearizable replayed
      s: get x via n1                       => 2 linearizable
    `,
  },
  {
    name: 'D2',
    title: "a single-round read compares the replicas' ballots, not their value versions",
    text: `
      z: put x 3 at ALL via n3              => ok linearizable
      cut n3>n2 n2>n3 accept:n3>n1
      a: put x 5 within 90ms via n3         => waiting        # accepted at n3 alone
      run 100ms
      heal
      cut n3>n2 n2>n3 accept:n2>n1
      c: put x 9 if absent within 90ms via n2 => waiting      # n2 alone accepts 3 again, higher
      run 100ms
      heal
      cut n1>n2 n2>n1 accept:n1>n3
      d: put x 9 if absent within 90ms via n1 => waiting      # n1 alone accepts 5 again, higher still
      run 100ms
      heal accept:n1>n3
      r: get x via n1                       => 5 linearizable # commits it: n1 and n3 hold two ballots
      run 100ms
      heal
      cut n1>n3 n3>n1 n1>n2 n2>n1
      s: get x via n2                       => 5 linearizable
    `,
  },
  {
    name: 'D6',
    title: 'a "superseded" reply does not count as an acknowledgement of a consensus write',
    text: `
      blind-writes on
      cut prepare:n3>n1                                       # n3 will own x
      z: put x 0 at ALL via n3              => ok linearizable
      heal
      cut accept:n2>n3
      w: put x fast at ONE minted +400ms via n2 => ok eventual
      heal
      b: put x 1 via n3                     => OUTCOME_UNKNOWN (unknown) # must not succeed, because reads return w
      r: get x via n1                       => fast quorum
    `,
  },
  {
    name: 'D7',
    title: 'a read is not labelled linearizable if a future-dated write at ONE overrides a compare-and-set',
    text: `
      blind-writes on
      z: put x 0 at ALL via n1              => ok linearizable
      cut n3>n1 n3>n2
      w: put x late at ONE minted +400ms via n3 => ok eventual
      c: put x 1 if z via n1                => ok linearizable
      r: get x via n1
      run 100ms                                               # the read may ask n3 first
      r                                     => 1 linearizable
      heal
      s: get x via n3                       => late quorum
    `,
  },
  {
    name: 'D9',
    title: 'a failed create stays failed when its delayed duplicate arrives',
    text: `
      z: put x 0 via n1                     => ok linearizable
      c: put x 1 if absent via n1           => CONDITION_FAILED
      d: delete x via n2                    => ok linearizable
      c again via n3                        => CONDITION_FAILED
      r: get x via n1                       => absent linearizable
    `,
  },
  {
    name: 'D11',
    title: 'a replica with a stale record cannot write in one round',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut n1>n3 n3>n1
      a: put x 1 via n1                     => ok linearizable
      b: put x 2 if z via n3                => CONDITION_FAILED
      r: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'D13',
    title: 'two coordinators produce the same state for one operation despite clock skew',
    text: `
      policy PA/EC
      clock n3 +300ms
      cut n1>n2 n2>n1 n1>n3 n3>n1 n2>n3 n3>n2
      run 1200ms
      a: put x 1 ttl 60s via n1             => ok eventual
      a again via n3                        => ok eventual
      heal
      run 1500ms
      r: get x at ALL via n2                => 1 quorum
      disks                                 => n1 1, n2 1, n3 1, one ballot
    `,
  },
  {
    name: 'D16',
    title: 'an operation timestamped just before a last-writer-wins write is rejected with TOO_OLD',
    text: `
      blind-writes on
      w: put x blind at ONE via n1          => ok eventual
      a: put x 1 minted -30ms via n2        => TOO_OLD
      b: put x 1 via n2                     => ok quorum
      r: get x via n3                       => 1 linearizable
    `,
  },
  {
    name: 'adopt',
    title: 'a proposer adopts the highest ballot, not the newest version',
    text: `
      z: put x 3 at ALL via n3              => ok linearizable
      cut accept:n1>n2 accept:n1>n3
      a: put x 5 within 90ms via n1         => waiting        # accepted at n1 alone
      run 100ms
      heal
      cut n1>n2 n2>n1 n1>n3 n3>n1
      c: put x 9 if absent via n3           => CONDITION_FAILED # n2 and n3 accept 3 again and record c's failure
      heal
      d: delete x via n1                    => ok linearizable
      c again via n2                        => CONDITION_FAILED
    `,
  },
  {
    name: 'retry after an LWW overwrite',
    title: 'retrying an operation that a last-writer-wins write overwrote fails with TOO_OLD',
    text: `
      blind-writes on
      cut prepare:n3>n1                                       # n3 will own x
      z: put x 0 at ALL via n3              => ok linearizable
      heal
      run 100ms
      a: put x 1 at ALL via n3              => ok linearizable # the owner's ballot is older than a
      w: put x w at ONE minted -90ms via n1 => ok eventual     # w is between that ballot and a
      a again via n2                        => TOO_OLD
      r: get x via n1                       => w quorum
    `,
  },
  {
    name: 'incarnation',
    title: 'a restarted node does not reuse its old ballot to skip the Paxos prepare phase',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      y: put x 0 at ALL via n1              => ok linearizable
      stuck-disk n1
      hold accept:n1>n2 accept:n1>n3
      a: put x 1 via n1                     => waiting        # installed at n1, not synced
      crash n1
      working-disk n1
      cut n1>n2 n2>n1
      start n1
      run 1s
      b: put x 2 via n1                     => waiting        # prepared; the accept is in flight
      heal accept:n1>n2                                      # n2 has not seen n1's restart yet
      run 20ms
      heal
      run 100ms
      b                                     => ok linearizable
      r: get x via n2                       => 2 linearizable
    `,
  },
  {
    name: 'promise',
    title: 'a Paxos promise is not sent before it is synced to disk',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      stuck-disk n2
      cut n1>n3 n3>n1
      a: put x 1 within 90ms via n3         => waiting
      run 100ms
      a                                     => TIMEOUT
    `,
  },
  {
    name: 'evicted',
    title: 'retrying an operation evicted from the deduplication window fails with TOO_OLD',
    text: `
      history off
      a: put x 1 via n1                     => ok linearizable
      fill 40
      a again via n2                        => TOO_OLD
      r: get x via n1                       => fill39 linearizable
    `,
  },
  {
    name: 'resent LWW write',
    title: 'a resent LWW write does not overwrite a newer one',
    text: `
      blind-writes on
      w: put x 1 at ONE via n1              => ok eventual
      run 20ms
      v: put x 2 at ONE via n2              => ok eventual
      w again via n3                        => ok eventual superseded
      run 20ms
      r: get x via n1                       => 2 quorum
    `,
  },
  {
    name: 'ballot above the write timestamp',
    title:
      "a ballot exceeds its write's timestamp, so a duplicate stored during a partition cannot overwrite later writes",
    text: `
      policy PA/EC
      z: put x 0 at ALL via n3              => ok linearizable
      cut n1>n2 n2>n1 n1>n3 n3>n1
      run 1200ms
      a: put x 1 minted +400ms via n1       => ok eventual    # served by n1 alone
      a again via n2                        => ok linearizable
      v: put x 2 via n2                     => ok linearizable
      heal
      run 1200ms
      r: get x at ALL via n2                => 2 linearizable
    `,
  },
  {
    name: 'batch',
    title: 'operations that share a consensus round apply in order and get distinct versions',
    text: `
      hold prepare:n2>n1
      cut prepare:n2>n3                                       # only n1 answers, and will own x: n2 has to prepare
      a: delete x via n2                    => waiting
      b: put x 1 if absent via n2           => waiting
      c: put x 2 if absent via n2           => waiting
      d: put x 3 via n2                     => waiting
      heal prepare:n2>n1
      run 100ms
      b                                     => ok linearizable
      c                                     => CONDITION_FAILED
      d                                     => ok linearizable
      e: put x 4 if b via n3                => CONDITION_FAILED
      r: get x via n3                       => 3 linearizable
    `,
  },
  {
    name: 'expiry',
    title: 'expiry is decided once, by a tombstone, not by the clock of each node',
    text: `
      clock n2 +400ms
      a: put x 1 ttl 300ms via n1           => ok linearizable
      r: get x via n2                       => absent linearizable
      s: get x via n1                       => absent linearizable
      run 400ms
      a again via n3                        => ok linearizable replayed
      t: get x via n1                       => absent linearizable
    `,
  },
];

export const SINGLE_KEY_SCENARIOS: readonly DirectedScenario[] = [
  ...REGISTER_SCENARIOS,
  ...CLOCK_SCENARIOS,
  ...MAJORITY_TIME_SCENARIOS,
  ...MEMBER_SCENARIOS,
  ...REBALANCE_SCENARIOS,
  ...ZONE_SCENARIOS,
  ...HANDOVER_SCENARIOS,
  ...HISTORY_SCENARIOS,
  ...REMOVAL_SCENARIOS,
  ...LOSS_SCENARIOS,
  ...PATH_SCENARIOS,
  ...HOT_KEY_SCENARIOS,
  ...INCREMENT_SCENARIOS,
  ...WRITE_ORDER_SCENARIOS,
  ...MIXED_LEVEL_SCENARIOS,
  ...ASYNC_WRITE_SCENARIOS,
  ...CLAIM_SCENARIOS,
  ...LOG_SCENARIOS,
  ...DAMAGE_SCENARIOS,
  ...FULL_DISK_SCENARIOS,
  ...SCAN_SCENARIOS,
  ...MAINTENANCE_SCENARIOS,
];

export const TRANSACTION_SCENARIOS: readonly DirectedScenario[] = [
  ...COMMIT_SCENARIOS,
  ...COMPUTED_WRITE_SCENARIOS,
  ...ISOLATION_SCENARIOS,
  ...VALIDATION_SCENARIOS,
  ...PROGRESS_SCENARIOS,
  ...INTENT_SCENARIOS,
];

export const SCENARIOS: readonly DirectedScenario[] = [...SINGLE_KEY_SCENARIOS, ...TRANSACTION_SCENARIOS];
