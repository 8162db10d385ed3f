import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, realpath } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { TlsFiles, Topology } from '../src/core/cluster-file/topology.js';
import { checkOptions, type OptionNames } from '../src/core/options/option-names.js';
import type { Credentials } from '../src/ports/tls.js';
import {
  CLUSTER_FILE,
  readClusterFile,
  writeClusterFile,
  type ClusterFile,
} from '../src/adapters/cluster-file/cluster-file.js';
import { requireNodePlatform } from '../src/adapters/system/platform.js';
import { randomFreePorts } from './processes/ports.js';
import { OrphanCleanup } from './processes/orphan-cleanup.js';
import { LocalCluster, type LaunchedCluster } from './local-cluster.js';
import { plannedNodes, plannedTopology, type ClusterSettings } from './planned-topology.js';
import { startAll } from './processes/start-nodes.js';
import { clientCredentials } from '../src/adapters/cluster-file/tls-files.js';

/** Options of {@link startCluster}. If `folder` holds a cluster, omitted options keep that cluster's settings. */
export interface StartClusterOptions extends ClusterSettings {
  /**
   * TLS certificate files for nodes and clients, as in a cluster file. Paths are relative to the working directory, and
   * `{id}` in `cert` and `key` is replaced by the node ID. Default: no TLS.
   */
  readonly tls?: TlsFiles | undefined;
  /** Data folder, which is kept after `stop()`. Default: a temporary folder that `stop()` deletes. */
  readonly folder?: string | undefined;
  /** Whether clients need no credentials until there are users. Default: true, unless `folder` is set. */
  readonly insecure?: boolean | undefined;
}

export const START_CLUSTER_OPTION_NAMES: OptionNames<StartClusterOptions> = {
  nodes: true,
  zones: true,
  replicas: true,
  policy: true,
  counterfactuals: true,
  clientLimit: true,
  diskReserveBytes: true,
  tls: true,
  folder: true,
  insecure: true,
};

/**
 * Starts a cluster of node processes on loopback and resolves once every node is ready.
 *
 * By default the cluster has three nodes, three replicas per key, policy PC/EC and a temporary data folder. Ports are
 * random, so several clusters can run concurrently. The nodes exit when this process exits for any reason.
 *
 * @throws FulcrumError `INVALID_ARGUMENT` if an option is unknown, is invalid or conflicts with the data in `folder`;
 * `UNAVAILABLE`, with the end of the node's log, if a node fails to start.
 *
 * @example
 * ```ts
 * import { startCluster } from 'fulcrum-kv/cluster';
 *
 * const cluster = await startCluster({ nodes: 3 });
 * try {
 *   const kv = await cluster.connect();
 *   await kv.put('greeting', 'hello');
 *   await cluster.kill('n2');
 *   console.log((await kv.get('greeting')).value); // hello
 * } finally {
 *   await cluster.stop();
 * }
 * ```
 */
export async function startCluster(options: StartClusterOptions = {}): Promise<LocalCluster> {
  checkOptions('startCluster', options, START_CLUSTER_OPTION_NAMES);
  return new LocalCluster(await launchCluster(options));
}

/**
 * Hook that inserts proxies in front of the nodes before they start, and returns the topology with the new addresses.
 * The hook must register its processes with `cleanup` for cleanup, and is called again after a port conflict.
 */
type TopologyRewriter = (site: RewireContext) => Promise<Topology>;

interface RewireContext {
  readonly topology: Topology;
  /** Absolute path of the folder that contains the cluster file. */
  readonly folder: string;
  readonly cleanup: OrphanCleanup;
}

/** Writes the cluster file, spawns the node processes and waits until they are ready. */
export async function launchCluster(options: StartClusterOptions, rewire?: TopologyRewriter): Promise<LaunchedCluster> {
  requireNodePlatform();
  const folder = await createDataFolder(options.folder);
  const cleanup = new OrphanCleanup(options.folder === undefined ? folder : undefined);
  try {
    let credentials: Credentials = {};
    const write = async (): Promise<ClusterFile> => {
      const planned = await planTopology(folder, {
        ...options,
        insecure: options.insecure ?? options.folder === undefined,
      });
      const topology = rewire === undefined ? planned : await rewire({ topology: planned, folder, cleanup });
      const cluster = await writeClusterFile(join(folder, CLUSTER_FILE), topology);
      // Read the credentials before spawning any process, to report certificate errors early.
      credentials = await clientCredentials(cluster);
      return cluster;
    };
    const started = await startAll(write, { withParent: true, spawned: (child) => cleanup.watch(child) });
    return { ...started, cleanup, credentials };
  } catch (error) {
    await cleanup.finish();
    throw error;
  }
}

async function createDataFolder(folder: string | undefined): Promise<string> {
  if (folder === undefined) return realpath(await mkdtemp(join(tmpdir(), 'fulcrum-')));
  await mkdir(folder, { recursive: true, mode: 0o700 });
  return realpath(resolve(folder));
}

/**
 * Builds the cluster's topology, giving each node random free ports. An existing cluster in `folder` keeps its name.
 */
async function planTopology(folder: string, options: StartClusterOptions): Promise<Topology> {
  const existing = (await readClusterFile(join(folder, CLUSTER_FILE)))?.topology;
  const count = plannedNodes(existing, options);
  const ports = await randomFreePorts(count * 2);
  const topology = plannedTopology(`local-${randomBytes(4).toString('hex')}`, existing, options, {
    grpc: ports.slice(0, count),
    http: ports.slice(count),
  });
  return options.tls === undefined ? topology : { ...topology, tls: withAbsolutePaths(options.tls) };
}

/** Makes the TLS paths absolute; otherwise they would be resolved relative to the cluster file. */
function withAbsolutePaths({ ca, cert, key, client, ...rest }: TlsFiles): TlsFiles {
  return {
    ...rest,
    ca: resolve(ca),
    cert: resolve(cert),
    key: resolve(key),
    client: { cert: resolve(client.cert), key: resolve(client.key) },
  };
}
