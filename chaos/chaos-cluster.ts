/** A local cluster with a fault-injection proxy on every link. */
import type { Topology } from '../src/core/cluster-file/topology.js';
import { launchCluster, START_CLUSTER_OPTION_NAMES, type StartClusterOptions } from '../cluster/start-cluster.js';
import { LocalCluster, type LaunchedCluster } from '../cluster/local-cluster.js';
import { isPaused, runningStutter } from '../cluster/processes/run-file.js';
import { startStutter, type StutterOptions } from '../cluster/processes/stutter.js';
import { MAP_ADDRESS, type AddressMappingOption } from '../src/adapters/grpc/address-mapping.js';
import { invalidArgument } from '../src/core/errors.js';
import { checkOptions, type OptionNames } from '../src/core/options/option-names.js';
import type { Client, ConnectOptions } from '../src/index.js';
import { ChaosControls } from './chaos-controls.js';
import { confirmed, type ChaosTarget, type Fault, type Processes, type TargetNode } from './faults/fault.js';
import type { ResetOptions } from './faults/link-faults.js';
import { nodeAmong, stutter } from './faults/node-faults.js';
import type { Network, PlacedToxic } from './network.js';
import { CLIENTS } from './link-endpoints.js';
import { ProxiedLinks } from './proxied-links.js';
import type { ToxiproxyKind } from './toxiproxy/toxiproxy-choice.js';
import { plannedZoneSettings } from './zone-settings.js';

export interface StartChaosClusterOptions extends StartClusterOptions {
  /**
   * The Toxiproxy server to use. Defaults to the first available of: the server at TOXIPROXY_URL, `toxiproxy-server` on
   * the PATH (unless `zoneLatency` is set), and an embedded server with the same HTTP API.
   */
  readonly toxiproxy?: 'installed' | 'embedded' | undefined;
  /**
   * Round-trip times between `zones`: `typical`, a time for all pairs, times for single pairs, or both, as in
   * `60ms,eu:us=80ms`. This latency is not a fault, so `heal` keeps it. Default: none.
   */
  readonly zoneLatency?: string | undefined;
}

const CHAOS_CLUSTER_OPTION_NAMES: OptionNames<StartChaosClusterOptions> = {
  ...START_CLUSTER_OPTION_NAMES,
  toxiproxy: true,
  zoneLatency: true,
};

/**
 * Starts a local cluster like `startCluster` from fulcrum-kv/cluster (three nodes by default), with a proxy on every
 * node-to-node and client-to-node link.
 *
 * Proxies and nodes exit with this process, even if it is killed. Several clusters can run concurrently.
 *
 * @throws INVALID_ARGUMENT if an option is invalid; UNAVAILABLE if a node or Toxiproxy fails to start.
 * @example
 * ```ts
 * await using cluster = await startChaosCluster({ policy: 'PC/EC' });
 * const db = await cluster.connect();
 * await cluster.partition('n1 | n2 n3');
 * await db.put('stock', 9); // served by the majority
 * await cluster.heal();
 * ```
 */
export async function startChaosCluster(options: StartChaosClusterOptions = {}): Promise<ChaosCluster> {
  checkOptions('startChaosCluster', options, CHAOS_CLUSTER_OPTION_NAMES);
  let links: ProxiedLinks | undefined;
  try {
    const launched = await launchCluster(options, async ({ topology, folder, cleanup }) => {
      const zones = plannedZoneSettings(folder, topology, options);
      links ??= await ProxiedLinks.open({
        folder,
        use: options.toxiproxy,
        cleanup,
        zones,
        isPrivate: topology.insecure !== true,
      });
      return links.rewire(topology);
    });
    return new ChaosCluster(launched, links!);
  } catch (error) {
    await links?.close();
    throw error;
  }
}

/** A cluster with fault injection. Each fault method resolves once a probe has confirmed the fault's effect. */
export class ChaosCluster extends LocalCluster implements ChaosTarget {
  readonly processes: Processes;
  readonly #links: ProxiedLinks;
  readonly #controls = new ChaosControls(this);
  readonly #faults = new Set<Fault>();
  #closed: Promise<void> | undefined;

  /** Use {@link startChaosCluster} to create a cluster. */
  constructor(launched: LaunchedCluster, links: ProxiedLinks) {
    super(launched);
    this.#links = links;
    this.processes = {
      state: (id) => this.#stateOf(id),
      kill: (id) => this.kill(id),
      start: (id) => this.startAgain(id, 'listening'),
      pause: (id) => this.pause(id),
      resume: (id) => this.resume(id),
      stutter: async (id, timing) => {
        const { folder, running } = nodeAmong(this.nodes, id);
        if (!running) throw invalidArgument(`Node ${id} is not running; start it again with restart('${id}').`);
        await startStutter(folder, timing);
      },
      stutterOf: (id) => {
        const node = this.nodes.find((one) => one.id === id);
        return node && runningStutter(node.folder);
      },
    };
  }

  get network(): Network {
    return this.#links.network;
  }

  /** The kind of Toxiproxy server in use and the URL of its HTTP API. */
  get toxiproxy(): { readonly kind: ToxiproxyKind; readonly url: string } {
    const { kind, url } = this.#links.toxiproxy;
    return { kind, url };
  }

  /** The nodes with their direct addresses, which bypass the proxies. */
  get targets(): readonly TargetNode[] {
    const folders = new Map(this.nodes.map(({ id, folder }) => [id, folder]));
    return this.topology.nodes.map((node) => ({ ...node, dataFolder: folders.get(node.id) }));
  }

  /**
   * Connects a client. Faults can refer to the client by its `name`, unless that is also a node, a zone or a keyword,
   * or has characters other than letters, digits, "-" and "_". The client is in `zone`, by default the first zone.
   *
   * @throws INVALID_ARGUMENT if the zone is unknown, or if a client with this name is in another zone.
   * @example
   * ```ts
   * const app1 = await cluster.connect({ name: 'app1' });
   * const app2 = await cluster.connect({ name: 'app2' });
   * await cluster.partition('app1 n1 | app2 n2 n3');
   * ```
   */
  override connect(options: ConnectOptions = {}): Promise<Client> {
    return super.connect(options);
  }

  protected override async openClient(options: ConnectOptions): Promise<Client> {
    const name = this.#proxyOwnerName(options.name, options.zone);
    // A client that finds the cluster by `url` or `cluster` uses the shared proxies, like an outside application.
    if (name === CLIENTS || options.nodes === undefined) {
      return super.openClient({ ...options, zone: options.zone ?? this.network.zoneOf(CLIENTS) });
    }
    await this.#links.addClient({ name, zone: options.zone });
    const proxies: AddressMappingOption = { [MAP_ADDRESS]: (address) => this.network.route(name, address) };
    return super.openClient({ ...options, ...proxies, zone: this.network.zoneOf(name) });
  }

  /** Returns the name of the proxies that a client uses. Unnamed clients share the proxies of their zone. */
  #proxyOwnerName(name: string | undefined, zone: string | undefined): string {
    const { network } = this;
    if (name !== undefined && network.parties.clientProblem({ name }) === undefined) return name;
    return zone === undefined || zone === network.zoneOf(CLIENTS) ? CLIENTS : `${CLIENTS}-${zone}`;
  }

  /** Returns the active network faults (Toxiproxy toxics), each with the direction that it affects. */
  toxics(): Promise<readonly PlacedToxic[]> {
    return this.network.toxics();
  }

  /**
   * Partitions the network, replacing the previous partition.
   *
   * @param expression - Comma-separated clauses: `n1 | n2 n3`, `n1 > n2` (one way), `isolate n2`, `bridge n3` or
   * `ring`. A zone stands for its nodes. A side can also have named clients, or `clients` for all clients.
   * @throws INVALID_ARGUMENT if the expression is malformed; TIMEOUT if the partition is not confirmed within 15 s.
   */
  partition(expression: string): Promise<void> {
    return this.#controls.partition(expression);
  }

  /**
   * Sets the added latency of one direction of a link; 0 removes it. `jitterMs` defaults to 0. `from` and `to` are a
   * node id, a zone, a named client, `clients`, or `*` for every node.
   *
   * @throws INVALID_ARGUMENT for an unknown node, a negative or fractional time, or a jitter above `ms`.
   */
  latency(from: string, to: string, ms: number, jitterMs = 0): Promise<void> {
    return this.#controls.latency({ from, to, ms, jitterMs });
  }

  /** Limits each connection in one direction of a link to `kbPerSecond` KB/s. Infinity removes the limit. */
  bandwidth(from: string, to: string, kbPerSecond: number): Promise<void> {
    return this.#controls.bandwidth({ from, to, kbPerSecond });
  }

  /** Resets every connection that carries data in one direction of a link, until the cluster is healed. */
  resets(from: string, to: string, options: Omit<ResetOptions, 'from' | 'to' | 'label'> = {}): Promise<void> {
    return this.#controls.resets({ from, to, ...options });
  }

  /**
   * Lets a node or zone run for only part of each period, by default for 20 of every 200 ms. This lasts until the node
   * is resumed, paused or stopped, or the cluster is healed.
   *
   * @throws INVALID_ARGUMENT if a node is unknown or not running, or if the run is not shorter than the period.
   */
  async stutter(nodeOrZone: string, options: StutterOptions = {}): Promise<void> {
    await confirmed(stutter(this, nodeOrZone, options));
  }

  /**
   * Injects a fault and waits until its probe confirms it. Undo it with {@link heal} or `fault.heal()`.
   *
   * @throws TIMEOUT if the fault is not confirmed within 15 s. The fault is then undone.
   * @example
   * ```ts
   * await cluster.inject(clockSkew(cluster, 'n2', { offsetMs: 200 }));
   * ```
   */
  async inject(fault: Fault): Promise<void> {
    await confirmed(fault);
    this.#faults.add(fault);
  }

  /**
   * Removes all network, clock and disk faults, ends pauses and stutters, and restarts stopped nodes with their data.
   * Resolves once all nodes can reach each other, and those with flipped bits have been scrubbed.
   *
   * @throws TIMEOUT if the nodes do not reconnect within 60 s.
   */
  async heal(): Promise<void> {
    const faults = [...this.#faults].reverse();
    this.#faults.clear();
    for (const fault of faults) if (fault.healsLast !== true) await fault.heal();
    await this.#controls.heal();
    for (const fault of faults) if (fault.healsLast === true) await fault.heal();
  }

  protected override wired(topology: Topology): Promise<Topology> {
    return this.#links.extend(topology);
  }

  /** Restarts a node or zone with its data. If network faults are active, waits only until it is listening. */
  override async restart(nodeOrZone: string): Promise<void> {
    if ((await this.network.toxics()).length === 0) return super.restart(nodeOrZone);
    await this.startAgain(nodeOrZone, 'listening');
  }

  /** Closes the clients, stops all nodes and proxies, and deletes the temporary directory. Idempotent. */
  override stop(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    // Remove network faults first, because nodes wait for their peers' replies during shutdown.
    await this.network.remove().catch(() => undefined);
    await super.stop();
    await this.#links.close();
  }

  #stateOf(id: string): ReturnType<Processes['state']> {
    const node = this.nodes.find((one) => one.id === id);
    if (node?.running !== true) return 'down';
    return isPaused(node.pid, node.folder) ? 'paused' : 'running';
  }
}
