/** Connects a console to a fixed set of nodes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { checkLinearizability } from '../../../chaos/checkers/linearizability.js';
import { pairOperations } from '../../../chaos/checkers/operation.js';
import { healAllFaults } from '../../../chaos/heal-cluster.js';
import { Network } from '../../../chaos/network.js';
import { runSpikeProcess, type SpikeRequest } from '../../../chaos/spike/spike-process.js';
import { AdminPool } from '../../adapters/grpc/admin/admin-pool.js';
import { ClusterWatch } from '../../adapters/grpc/admin/cluster-watch.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import type { ServedConsole } from '../../console/console-server.js';
import { Console } from '../../console/console.js';
import { KEY_PREFIX, KEY_TTL_MS } from '../../console/load-generator.js';
import type { ConsoleClock, ConsoleCluster, HistoryChecker } from '../../console/ports.js';
import type { Credentials } from '../../ports/tls.js';
import { createAdminOperations } from './admin-operations.js';
import type { ConsoleTarget } from './console-target.js';
import { keyStoreOf } from './key-store.js';
import { linkFaultsOf } from './network-faults.js';
import { createProcessControls, faultTargetsOf } from './node-faults.js';
import { createObserver } from './node-observer.js';
import { createPinnedClient } from './single-node-client.js';
import { createSavedPolicyStore } from './tour-policy-restore.js';

/** Search budget of the live linearizability check (about 100 ms). If it runs out, the verdict is `undecided`. */
const CHECKER_SEARCH_BUDGET = 4_000;

const SYSTEM_CLOCK: ConsoleClock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  every: (intervalMs, run) => {
    const timer = setInterval(run, intervalMs).unref();
    return { cancel: () => clearInterval(timer) };
  },
  sleep: (ms) => sleep(ms, undefined, { ref: false }),
};

interface ConnectedConsole extends ServedConsole {
  /** Closes the connections. Close the console first, because it uses them to undo an unfinished guided tour. */
  disconnect(): Promise<void>;
}

export async function connectConsole(
  { name, replicas, nodes, addresses, local }: ConsoleTarget,
  credentials: Credentials,
  isStandalone: boolean,
): Promise<ConnectedConsole> {
  const pool = new AdminPool(credentials);
  const access =
    local === undefined ? { processes: undefined, links: undefined } : await localAccess(local, credentials);
  const operator = createAdminOperations(nodes, credentials);
  const keys = keyStoreOf(pool, addresses, credentials);
  const callers = nodes.map(({ id, address }) => createPinnedClient(id, address, credentials));
  const watch = new ClusterWatch({ nodes, clock: systemClock, credentials, onSample: (one) => console.addSample(one) });
  const console: Console = new Console({
    cluster: {
      name,
      replicas,
      nodes,
      ...access,
      observer: createObserver(pool, nodes, local?.cluster, credentials),
      operator,
      live: () => watch.now(),
      caller: (id) => callers.find(({ node }) => node === id)!,
      spike: (onProgress, signal) => runSpikeProcess(spikeRequestOf(addresses, credentials), onProgress, signal),
    },
    judge: checkConsoleHistory,
    clock: SYSTEM_CLOCK,
    random: () => Math.random(),
    savedPolicy: local && createSavedPolicyStore(local.cluster),
    isStandalone,
  });
  const disconnect = async (): Promise<void> => {
    watch.stop();
    pool.close();
    await Promise.all([...callers, operator, keys].map((each) => each.close()));
  };
  return { console, nodes: nodes.map(({ id }) => id), keys, disconnect };
}

function spikeRequestOf(nodes: readonly string[], { tls, token }: Credentials): SpikeRequest {
  const pems = tls && { ca: tls.ca, cert: tls.cert, key: tls.key, name: tls.name };
  // Discovery would replace the addresses with those of the fault-injection proxies.
  const connection = { nodes, tls: pems, token, discover: false, name: 'console-spike' };
  return { connection, keyPrefix: `${KEY_PREFIX}spike/`, ttlMs: KEY_TTL_MS };
}

async function localAccess(
  { cluster, proxyUrl }: NonNullable<ConsoleTarget['local']>,
  credentials: Credentials,
): Promise<Pick<ConsoleCluster, 'processes' | 'links'>> {
  const network = proxyUrl === undefined ? undefined : await Network.attach(proxyUrl, cluster.topology);
  const processes = createProcessControls(cluster);
  const target = { targets: faultTargetsOf(cluster), processes, credentials };
  return {
    processes: { ...processes, heal: () => healAllFaults({ ...target, network }).then(() => undefined) },
    links: network && linkFaultsOf({ ...target, network }),
  };
}

/** Checks whether the test reads and writes that the web console has recorded are linearizable. */
export const checkConsoleHistory: HistoryChecker = (events) => {
  const { verdict, checkedOperations, violations } = checkLinearizability(pairOperations(events), {
    budget: CHECKER_SEARCH_BUDGET,
  });
  const [first] = violations;
  return { verdict, checked: checkedOperations, ...(first === undefined ? {} : { explanation: first.explanation }) };
};
