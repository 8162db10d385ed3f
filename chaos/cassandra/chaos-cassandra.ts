/** A Cassandra cluster with a fault-injection proxy on every link. */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { OrphanCleanup } from '../../cluster/processes/orphan-cleanup.js';
import { childHandle } from '../../cluster/processes/node-child.js';
import { processState } from '../../cluster/processes/process-state.js';
import { startupError } from '../../cluster/processes/start-nodes.js';
import { clientAddress, nodeNamed, type Topology } from '../../src/core/cluster-file/topology.js';
import type { Policy } from '../../src/core/policy.js';
import { connect, type Client } from '../../src/index.js';
import { initKeyspace } from '../../src/adapters/cassandra/keyspace-init.js';
import { readyReportOf } from '../ready-report.js';
import { ChaosControls } from '../chaos-controls.js';
import type { PathProbe, Processes, TargetNode } from '../faults/fault.js';
import type { Network, UpstreamResolver } from '../network.js';
import { CLIENTS } from '../link-endpoints.js';
import { ProxiedLinks } from '../proxied-links.js';
import type { SystemUnderTest } from '../system-under-test.js';
import { startCassandra, type CassandraCluster } from './cassandra-cluster.js';
import type { Route } from './connection-router.js';
import { cassandraProbe } from './connectivity-probe.js';
import type { CassandraPlan } from './node-settings.js';

const ROUTER_SCRIPT = fileURLToPath(new URL('./connection-router.js', import.meta.url));

interface ChaosCassandraOptions {
  /** The PACELC consistency policy that clients put in their connection string. */
  readonly policy: Policy;
  /** The Toxiproxy server to use; see `startChaosCluster`. */
  readonly toxiproxy?: 'installed' | 'embedded' | undefined;
}

/** Starts three Cassandra nodes and creates a keyspace with replication factor 3. */
export async function startChaosCassandra({ policy, toxiproxy }: ChaosCassandraOptions): Promise<ChaosCassandra> {
  let links: ProxiedLinks | undefined;
  try {
    const cluster = await startCassandra(3, async (bare, cleanup) => {
      const nodes = bare.nodes.map((node, index) => ({ ...node, broadcastAddress: `127.0.1.${index + 1}` }));
      const plan = { ...bare, nodes };
      const upstream: UpstreamResolver = (from, { id }) =>
        directAddressOf(plan, id, from === CLIENTS ? 'port' : 'storagePort');
      links = await ProxiedLinks.open({ folder: plan.folder, use: toxiproxy, cleanup, upstream });
      await startRouter(routesOf(plan, await links.rewire(topologyOf(plan))), cleanup);
      return plan;
    });
    try {
      const keyspace = { copies: cluster.plan.nodes.length, buckets: 1, tablesOnly: false };
      await initKeyspace(connectionUrlOf(cluster.addresses, policy), keyspace);
      await cluster.waitUntilConnected('SELECT name FROM fulcrum.fulcrum_settings');
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return new ChaosCassandra(cluster, links!, policy);
  } catch (error) {
    await links?.close();
    throw error;
  }
}

class ChaosCassandra implements SystemUnderTest {
  readonly #clients = new Set<Client>();
  readonly processes: Processes;
  readonly look: PathProbe;
  readonly #controls = new ChaosControls(this);

  /** Use {@link startChaosCassandra} to create a cluster. */
  constructor(
    readonly cluster: CassandraCluster,
    private readonly links: ProxiedLinks,
    private readonly policy: Policy,
  ) {
    this.look = cassandraProbe(cluster.plan);
    this.processes = {
      state: (id) => NODE_STATE_BY_OS_STATE[processState(cluster.pid(id))],
      kill: (id) => cluster.kill(id),
      start: (id) => cluster.start(id),
      pause: (id) => cluster.pause(id),
      resume: (id) => cluster.resume(id),
    };
  }

  get network(): Network {
    return this.links.network;
  }

  get toxiproxy(): SystemUnderTest['toxiproxy'] {
    return this.links.toxiproxy;
  }

  /** The nodes with their direct addresses, which bypass the proxies. */
  get targets(): readonly TargetNode[] {
    return topologyOf(this.cluster.plan).nodes;
  }

  get nodes(): SystemUnderTest['nodes'] {
    return this.cluster.plan.nodes.map(({ id }, index) => ({ id, address: this.cluster.addresses[index]! }));
  }

  async connect({
    nodes = this.cluster.addresses,
    ...options
  }: Parameters<SystemUnderTest['connect']>[0]): Promise<Client> {
    const client = await connect({ url: connectionUrlOf(nodes, this.policy), ...options });
    this.#clients.add(client);
    return client;
  }

  partition(expression: string): Promise<void> {
    return this.#controls.partition(expression);
  }

  latency(from: string, to: string, ms: number): Promise<void> {
    return this.#controls.latency({ from, to, ms });
  }

  async restart(id: string): Promise<void> {
    await this.cluster.kill(id);
    await this.cluster.start(id);
  }

  async heal(): Promise<void> {
    await this.network.remove();
    const { processes, targets } = this;
    await Promise.all(
      targets.map(async ({ id }) => {
        const state = processes.state(id);
        if (state === 'paused') await processes.resume(id);
        if (state === 'down') await processes.start(id);
      }),
    );
    await this.cluster.waitUntilConnected();
  }

  async stop(): Promise<void> {
    await Promise.allSettled([...this.#clients].map((client) => client.close()));
    await this.cluster.stop();
    await this.links.close();
  }
}

/** Returns the connection string for these nodes. */
function connectionUrlOf(nodes: readonly string[], policy: Policy): string {
  return `cassandra://${nodes.join(',')}/fulcrum?policy=${policy}`;
}

const NODE_STATE_BY_OS_STATE = { running: 'running', stopped: 'paused', gone: 'down' } as const;

function directAddressOf(plan: CassandraPlan, id: string, port: 'port' | 'storagePort'): string {
  return `${plan.nodes.find((node) => node.id === id)!.host}:${plan[port]}`;
}

/** Describes the Cassandra nodes as a Fulcrum topology, so that both stores share the proxy setup. */
function topologyOf(plan: CassandraPlan): Topology {
  const nodes = plan.nodes.map(({ id }) => {
    const address = directAddressOf(plan, id, 'port');
    return { id, address, http: address, folder: id };
  });
  return { name: plan.name, policy: 'PA/EL', replicas: nodes.length, nodes };
}

/** Returns two listeners per node on its broadcast address: one for clients and one for peers. */
function routesOf(plan: CassandraPlan, wired: Topology): Route[] {
  return plan.nodes.flatMap(({ id, broadcastAddress }) => {
    const ways = plan.nodes.map((sender): [string, string] => {
      const dialled = wired.nodes.find((node) => node.id === sender.id)!.dial!;
      return [sender.broadcastAddress, dialled[id] ?? directAddressOf(plan, id, 'storagePort')];
    });
    return [
      { listen: `${broadcastAddress}:${plan.port}`, leadsTo: clientAddress(nodeNamed(wired, id)) },
      { listen: `${broadcastAddress}:${plan.storagePort}`, leadsTo: Object.fromEntries(ways) },
    ];
  });
}

/** Starts the connection router process and registers it with `cleanup`, which kills it when the cluster stops. */
async function startRouter(routes: readonly Route[], cleanup: OrphanCleanup): Promise<void> {
  const child = spawn(process.execPath, [ROUTER_SCRIPT, JSON.stringify(routes)], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore', 'pipe'],
  });
  const started = childHandle(child);
  cleanup.watch(started);
  if ((await readyReportOf(child)) === undefined)
    throw startupError('The connection router in front of Cassandra failed to start.');
}
