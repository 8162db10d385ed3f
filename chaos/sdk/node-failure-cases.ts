/** The single-node failures that `fulcrum chaos sdk` tests. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ChaosCluster } from '../chaos-cluster.js';
import { confirmed } from '../faults/fault.js';
import { partition } from '../faults/partition.js';

export interface FailureCase {
  readonly name: string;
  readonly about: string;
  /** Injects the fault, and rejects unless it is seen to take effect. The control run has none. */
  readonly inject?: (cluster: ChaosCluster) => Promise<void>;
  /** How long the clients keep running after `inject` has resolved. */
  readonly seconds: number;
}

export const ATTEMPT_TIMEOUT_MS = 400;
/**
 * The delay of the slow node's replies. It exceeds the attempt timeout, so every attempt at the node fails, but is
 * below SUSPECT_AFTER_MS, so the client's heartbeat still finds the node alive. A new client has not seen the link
 * fast and takes the delay for distance, so only a circuit breaker stops it from sending calls to the node.
 */
const SLOW_REPLY_MS = 700;
const FLAPS = 2;
const FLAP_PAUSE_MS = 500;

export const SLOW_NODE: FailureCase = {
  name: 'slow node',
  about: `n1's replies reach clients ${SLOW_REPLY_MS} ms late`,
  inject: (cluster) => cluster.latency('n1', 'clients', SLOW_REPLY_MS),
  seconds: 6,
};

/** The killed node is last, so that no later run has to wait for its restart. */
export const FAILURE_CASES: readonly FailureCase[] = [
  { name: 'healthy', about: 'no faults', seconds: 2 },
  SLOW_NODE,
  {
    name: 'dead node',
    about: 'n1 keeps its connections open but never responds',
    inject: (cluster) => cluster.pause('n1'),
    seconds: 3,
  },
  {
    name: 'flapping',
    about: 'the link between clients and n1 repeatedly fails and recovers',
    inject: flap,
    seconds: 0,
  },
  {
    name: 'one-way',
    about: 'n1 receives client requests, but its responses are dropped',
    inject: (cluster) => cluster.partition('n1 > clients'),
    seconds: 2,
  },
  {
    name: 'cut off',
    about: 'n1 is reachable by clients but not by its peers',
    inject: (cluster) => cluster.partition('n1 | n2 n3'),
    seconds: 2,
  },
  { name: 'killed node', about: 'the process of n1 is killed', inject: (cluster) => cluster.kill('n1'), seconds: 2 },
];

async function flap(cluster: ChaosCluster): Promise<void> {
  for (let flaps = 0; flaps < FLAPS; flaps += 1) {
    const cut = partition(cluster, 'clients | n1');
    await confirmed(cut);
    await sleep(FLAP_PAUSE_MS);
    await cut.heal();
    await sleep(FLAP_PAUSE_MS);
  }
}
