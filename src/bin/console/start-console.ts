/** Connects the web console to a local cluster and starts its HTTP server. */
import { checkLinearizability } from '../../../chaos/checkers/linearizability.js';
import { pairOperations } from '../../../chaos/checkers/operation.js';
import type { HistoryChecker } from '../../console/ports.js';
import { randomBytes } from 'node:crypto';
import { Network } from '../../../chaos/network.js';
import { healAllFaults } from '../../../chaos/heal-cluster.js';
import type { Tls } from '../../ports/tls.js';
import { reloadTopology, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { nextFreePort } from '../../../cluster/processes/ports.js';
import { clientCredentials } from '../../adapters/cluster-file/tls-files.js';
import { ClusterWatch } from '../../adapters/grpc/admin/cluster-watch.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import { Console } from '../../console/console.js';
import { startConsoleServer, type ServedConsole } from '../../console/console-server.js';
import { linkFaultsOf } from './network-faults.js';
import { observerOf, processesOf } from './node-faults.js';
import { operatorOf } from './admin-operations.js';
import { policyNoteOf } from './tour-policy-restore.js';
import { pinnedCaller, type PinnedCaller } from './single-node-client.js';

const CONSOLE_PORT_FIRST = 7600;
const TOKEN_BYTES = 24;
/** Search budget of the live linearizability check (about 100 ms). If it runs out, the verdict is `undecided`. */
const JUDGE_BUDGET = 4_000;

interface StartConsoleOptions {
  readonly cluster: ClusterFile;
  /** The cluster's proxies, or undefined if it runs without them. */
  readonly network: Network | undefined;
  readonly host?: string | undefined;
  /** TLS certificate for serving the console over HTTPS to other machines. */
  readonly tls?: Tls | undefined;
  /** Port to listen on; 0 picks a free port. Default: the first free port from {@link CONSOLE_PORT_FIRST}. */
  readonly port?: number | undefined;
}

export interface RunningConsole {
  /** The console's URL, including its access token. */
  readonly url: string;
  close(): Promise<void>;
}

/** Interval at which the cluster file is polled for membership changes. */
const MEMBERSHIP_POLL_MS = 1_000;

/** Starts the console. Rejects with the socket error if the server cannot listen. */
export async function startConsole(options: StartConsoleOptions): Promise<RunningConsole> {
  const { host, port } = options;
  let shown = await shownCluster(options);
  const server = await startConsoleServer({
    ...shown,
    token: randomBytes(TOKEN_BYTES).toString('base64url'),
    host,
    tls: options.tls,
    port: port ?? (await nextFreePort(CONSOLE_PORT_FIRST, new Set())),
  });
  let following: Promise<void> | undefined;
  const follow = async (): Promise<void> => {
    const cluster = { file: options.cluster.file, topology: reloadTopology(options.cluster) };
    if (cluster.topology.nodes.map(({ id }) => id).join() === shown.nodes.join()) return;
    const network = options.network && (await Network.attach(options.network.url, cluster.topology));
    const before = shown;
    shown = await shownCluster({ cluster, network });
    await shown.console.control({ do: 'load', settings: before.console.view().load });
    server.show(shown);
    await before.console.close();
    await before.close();
  };
  // Ignore errors and retry at the next poll: a joining node's proxies may not exist yet.
  const timer = setInterval(() => {
    following ??= follow()
      .then(nothing, nothing)
      .finally(() => (following = undefined));
  }, MEMBERSHIP_POLL_MS).unref();
  return {
    url: server.url,
    close: async () => {
      clearInterval(timer);
      await following;
      // Close the server before the clients, because closing it uses them to undo an unfinished guided tour.
      await server.close();
      await shown.close();
    },
  };
}

function nothing(): void {}

/** Creates a console for the current set of nodes, with a function that closes its connections. */
async function shownCluster({
  cluster,
  network,
}: Pick<StartConsoleOptions, 'cluster' | 'network'>): Promise<ServedConsole & { close(): Promise<void> }> {
  const { name, replicas, nodes } = cluster.topology;
  const callers: PinnedCaller[] = [];
  const credentials = await clientCredentials(cluster);
  const operator = operatorOf(cluster, credentials);
  const processes = processesOf(cluster);
  const faultTarget = { targets: nodes, processes, credentials };
  const watched = nodes.map((node) => ({ node: node.id, address: node.address }));
  const watch = new ClusterWatch({ nodes: watched, clock: systemClock, credentials });
  const console = new Console({
    cluster: {
      name,
      replicas,
      nodes,
      links: network === undefined ? undefined : linkFaultsOf({ ...faultTarget, network }),
      operator,
      live: () => watch.now(),
      observer: observerOf(cluster, credentials),
      processes,
      heal: () => healAllFaults({ ...faultTarget, network }),
      caller: (id) => {
        const caller = pinnedCaller(id, nodes.find((node) => node.id === id)!.address, credentials);
        callers.push(caller);
        return caller;
      },
    },
    judge,
    clock: { wallMs: () => Date.now(), monotonicMs: () => performance.now() },
    random: () => Math.random(),
    policyNote: policyNoteOf(cluster),
  });
  const close = async (): Promise<void> => {
    watch.stop();
    await Promise.all([...callers, operator].map((each) => each.close()));
  };
  return { console, nodes: nodes.map(({ id }) => id), close };
}

/** Checks whether the test reads and writes that the web console has recorded are linearizable. */
export const judge: HistoryChecker = (events) => {
  const { verdict, checkedOperations, violations } = checkLinearizability(pairOperations(events), {
    budget: JUDGE_BUDGET,
  });
  const [first] = violations;
  return { verdict, checked: checkedOperations, ...(first === undefined ? {} : { explanation: first.explanation }) };
};
