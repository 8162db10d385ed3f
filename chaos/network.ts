/**
 * Manages a cluster's proxies. Each node has one incoming proxy per peer, one per named client, and one that the
 * unnamed clients share.
 */
import type { ToxicDirection, ToxicType } from 'toxiproxy-node-client';
import { nodeNamed, type NodeTopology, type Topology } from '../src/core/cluster-file/topology.js';
import { invalidArgument } from '../src/core/errors.js';
import { CLIENTS, LinkEndpoints, type NamedClient } from './link-endpoints.js';
import {
  ClusterProxies,
  type ListedProxy,
  type ListedToxic,
  type NewToxic,
  type ProxyId,
} from './toxiproxy/cluster-proxies.js';
import { parseZoneLatency } from './zone-latency.js';
import type { ZoneSettings } from './zone-settings.js';

/** The label of the toxics that simulate the distance between zones. They are not faults. */
const ZONE_LATENCY_LABEL = 'zones.baseline';
/** Label prefix of the copies that apply a fault on `clients` to the proxies of named clients. */
const INHERITED_LABEL_PREFIX = `${CLIENTS}.`;
const STREAMS = ['upstream', 'downstream'] as const;

/** A directed link from a sender to a receiver. */
export interface DirectedLink {
  readonly from: string;
  readonly to: string;
}

export function isSameLink(one: DirectedLink, other: DirectedLink): boolean {
  return one.from === other.from && one.to === other.to;
}

/** An active toxic (a Toxiproxy fault), with the direction that it affects and the label of its fault. */
export interface PlacedToxic extends DirectedLink {
  readonly label: string;
  readonly type: ToxicType;
  readonly attributes: Readonly<Record<string, number>>;
  readonly toxicity: number;
}

/** Returns the upstream host:port of the proxy through which `from` connects to `to`. */
export type UpstreamResolver = (from: string, to: NodeTopology) => string;

const defaultUpstream: UpstreamResolver = (_, { address }) => address;

interface NetworkOptions {
  /** Default: the target node's address. */
  readonly upstream?: UpstreamResolver | undefined;
  readonly zones?: ZoneSettings | undefined;
}

export class Network {
  /** http://host:port of the Toxiproxy API. */
  readonly url: string;
  readonly nodes: readonly string[];
  readonly parties: LinkEndpoints;

  private constructor(
    private readonly server: ClusterProxies,
    private readonly topology: Topology,
    /** The proxies at the time of attaching. */
    private readonly proxies: readonly ListedProxy[],
    private readonly options: NetworkOptions,
  ) {
    this.url = server.url;
    this.parties = new LinkEndpoints(topology.nodes, clientsOf(topology, proxies));
    this.nodes = this.parties.nodes;
  }

  /** Creates the proxies, replacing any left by a cluster of the same name. */
  static async create(url: string, topology: Topology, options?: NetworkOptions): Promise<Network> {
    refuseReservedName(topology);
    await new ClusterProxies(url, topology.name).removeAll();
    return Network.extend(url, topology, options);
  }

  /**
   * Creates the proxies of new nodes and clients, and updates the latency between zones. The proxy of the unnamed
   * clients listens on the node's advertised address, if it has one.
   */
  static async extend(
    url: string,
    topology: Topology,
    options: NetworkOptions = {},
    newClients: readonly NamedClient[] = [],
  ): Promise<Network> {
    const { upstream = defaultUpstream } = options;
    const server = new ClusterProxies(url, topology.name);
    const existing = await server.list();
    const wanted = requiredProxiesOf(topology, [...clientsOf(topology, existing), ...newClients]).map((path) => ({
      ...path,
      listen: (path.from === CLIENTS ? nodeNamed(topology, path.to).advertise : undefined) ?? '127.0.0.1:0',
      upstream: upstream(path.from, nodeNamed(topology, path.to)),
    }));
    // Also recreate any proxy that points to the wrong address: it belonged to a removed node with the same name.
    await server.create(
      wanted.filter((proxy) => existing.find((one) => isSameLink(one, proxy))?.upstream !== proxy.upstream),
    );
    const network = await Network.attach(url, topology, options);
    await network.#applyZoneLatency();
    return network;
  }

  /** Connects to a cluster's existing proxies. */
  static async attach(url: string, topology: Topology, options: NetworkOptions = {}): Promise<Network> {
    const server = new ClusterProxies(url, topology.name);
    const proxies = await server.list();
    const missing = requiredProxiesOf(topology, []).find((path) => !proxies.some((proxy) => isSameLink(proxy, path)));
    if (missing !== undefined) throw server.failure(`the server has no proxy from ${missing.from} to ${missing.to}`);
    return new Network(server, topology, proxies, options);
  }

  /**
   * Returns the network with proxies for a named client, which inherits the active faults on `clients`. Throws
   * INVALID_ARGUMENT if the name or zone is invalid, or if the client exists in another zone.
   */
  async withClient(client: NamedClient): Promise<Network> {
    const { name, zone } = client;
    const problem = this.parties.clientProblem(client);
    if (problem !== undefined) throw invalidArgument(`The client was not created: ${problem}.`);
    if (this.parties.isClient(name)) {
      if (zone === undefined || zone === this.zoneOf(name)) return this;
      throw invalidArgument(
        `Client ${name} is already in zone ${this.zoneOf(name)}. Use another name for zone ${zone}.`,
      );
    }
    const network = await Network.extend(this.url, this.topology, this.options, [client]);
    const shared = network.proxies.filter(({ from, to }) => from === CLIENTS && this.nodes.includes(to));
    await Promise.all(
      shared.flatMap(({ to, toxics }) =>
        toxics
          .filter(isFault)
          .map((toxic) =>
            this.server.addToxic({ from: name, to, client }, { ...toxic, label: INHERITED_LABEL_PREFIX + toxic.label }),
          ),
      ),
    );
    return network;
  }

  /** Returns the address of the proxy through which `from` connects to `to`. */
  address(from: string, to: string): string {
    const proxy = this.proxies.find((one) => isSameLink(one, { from, to }));
    if (proxy === undefined) throw new Error(`there is no proxy for connections from ${from} to ${to}`);
    return proxy.listen;
  }

  /** Translates a node's advertised address to a named client's proxy. Any other address is returned unchanged. */
  route(client: string, address: string): string {
    const node = this.nodes.find((id) => this.address(CLIENTS, id) === address);
    return node === undefined ? address : this.address(client, node);
  }

  /** Returns the zone of a node, a named client or the unnamed `clients`; undefined in a cluster without zones. */
  zoneOf(party: string): string | undefined {
    const { parties } = this;
    if (!parties.isClient(party)) return this.topology.nodes.find(({ id }) => id === party)?.zone;
    const usual = parties.zones.find((zone) => zone === this.options.zones?.clientZone) ?? parties.zones[0];
    return parties.client(party)?.zone ?? usual;
  }

  /** Returns the round-trip time that the distance between their zones adds for two nodes or clients. */
  baselineMs(one: string, other: string): number {
    return parseZoneLatency(this.options.zones?.latency ?? '0')(this.zoneOf(one), this.zoneOf(other));
  }

  /** Whether a fault on the link `fault` applies to `link`. */
  affects(fault: DirectedLink, link: DirectedLink): boolean {
    return this.parties.includes(fault.from, link.from) && this.parties.includes(fault.to, link.to);
  }

  /** Returns the topology with chaos mode enabled and all connections routed through the proxies. */
  rewire(topology: Topology): Topology {
    const nodes = topology.nodes.map((node) => ({
      ...node,
      advertise: this.address(CLIENTS, node.id),
      dial: Object.fromEntries(
        this.nodes.filter((id) => id !== node.id).map((id) => [id, this.address(node.id, id)] as const),
      ),
    }));
    return { ...topology, nodes, chaos: true };
  }

  /**
   * Adds a toxic to all data that `from` sends to `to`: requests on connections that `from` opened, and responses on
   * connections that `to` opened. A label can be used once per direction.
   */
  async add(label: string, from: string, to: string, toxic: NewToxic): Promise<void> {
    // Named clients may have been created since this object attached.
    const proxies = [from, to].includes(CLIENTS) ? await this.server.list() : this.proxies;
    const candidates = STREAMS.flatMap((stream) =>
      [label, INHERITED_LABEL_PREFIX + label].map((name) => ({ ...toxic, stream, label: name })),
    );
    await Promise.all(
      proxies.flatMap((proxy) =>
        candidates
          .filter((one) => matchesFaultFilter(faultOf(proxy, one), label, from, to))
          .map((one) => this.server.addToxic(proxy, one)),
      ),
    );
  }

  /** Removes Toxiproxy faults (toxics): all of them, or only those with this label or on this directed link. */
  async remove(label?: string, from?: string, to?: string): Promise<void> {
    await Promise.all(
      (await this.server.list()).flatMap((proxy) =>
        proxy.toxics
          .filter((toxic) => isFault(toxic) && matchesFaultFilter(faultOf(proxy, toxic), label, from, to))
          .map((toxic) => this.server.removeToxic(proxy, toxic)),
      ),
    );
  }

  /** Returns the active Toxiproxy faults. A fault is listed once, although it may be installed on several proxies. */
  async toxics(): Promise<PlacedToxic[]> {
    const isPresent = ({ from, to, client }: ProxyId): boolean =>
      this.nodes.includes(to) && (client !== undefined || from === CLIENTS || this.nodes.includes(from));
    const active = (await this.server.list()).filter(isPresent).flatMap((proxy) =>
      proxy.toxics.filter(isFault).map(({ type, attributes, toxicity, ...toxic }) => ({
        ...faultOf(proxy, toxic),
        type,
        attributes,
        toxicity,
      })),
    );
    return [...new Map(active.map((one) => [`${one.label} ${one.from} ${one.to}`, one])).values()];
  }

  /** Deletes the cluster's proxies. */
  close(): Promise<void> {
    return this.server.removeAll();
  }

  /** Delays each direction of each proxy by half of the round trip between the zones at its ends. */
  async #applyZoneLatency(): Promise<void> {
    if (this.options.zones === undefined) return;
    const apply = async (proxy: ListedProxy, stream: ToxicDirection): Promise<void> => {
      const halfMs = this.baselineMs(proxy.from, proxy.to) / 2;
      const latency = stream === 'upstream' ? Math.floor(halfMs) : Math.ceil(halfMs);
      const present = proxy.toxics.find((toxic) => !isFault(toxic) && toxic.stream === stream);
      if (latency === (present?.attributes['latency'] ?? 0)) return;
      if (present !== undefined) await this.server.removeToxic(proxy, present);
      if (latency === 0) return;
      await this.server.addToxic(proxy, {
        label: ZONE_LATENCY_LABEL,
        stream,
        type: 'latency',
        attributes: { latency },
      });
    };
    for (const proxy of this.proxies) await Promise.all(STREAMS.map((stream) => apply(proxy, stream)));
  }
}

function requiredProxiesOf({ nodes }: Topology, clients: readonly NamedClient[]): ProxyId[] {
  const ids = nodes.map(({ id }) => id);
  return ids.flatMap((to) => [
    ...[...ids.filter((id) => id !== to), CLIENTS].map((from) => ({ from, to })),
    ...clients.map((client) => ({ from: client.name, to, client })),
  ]);
}

/** Returns the named clients that have proxies. Throws INVALID_ARGUMENT if a client and a node share a name. */
function clientsOf({ nodes }: Topology, proxies: readonly ProxyId[]): NamedClient[] {
  const zones = new Map(
    proxies.flatMap(({ from, client }) => (client === undefined ? [] : [[from, client.zone] as const])),
  );
  const clash = nodes.find(({ id }) => zones.has(id));
  if (clash === undefined) return [...zones].map(([name, zone]) => ({ name, zone }));
  throw invalidArgument(`A node cannot be called ${clash.id}, because a client has that name. Choose another ID.`);
}

function isFault({ label }: ListedToxic): boolean {
  return label !== ZONE_LATENCY_LABEL;
}

type FaultId = Pick<PlacedToxic, 'label' | 'from' | 'to'>;

/** Returns the label and the directed link of the fault that a toxic on this proxy implements. */
function faultOf(proxy: ProxyId, { label, stream }: Pick<ListedToxic, 'label' | 'stream'>): FaultId {
  if (proxy.client !== undefined && label.startsWith(INHERITED_LABEL_PREFIX)) {
    return faultOf({ from: CLIENTS, to: proxy.to }, { label: label.slice(INHERITED_LABEL_PREFIX.length), stream });
  }
  return stream === 'upstream' ? { label, from: proxy.from, to: proxy.to } : { label, from: proxy.to, to: proxy.from };
}

/** Whether the fault has this label and link. An omitted label or link matches every fault. */
function matchesFaultFilter(fault: FaultId, label = fault.label, from?: string, to?: string): boolean {
  return fault.label === label && (from === undefined || to === undefined || isSameLink(fault, { from, to }));
}

function refuseReservedName({ nodes }: Topology): void {
  if (nodes.every(({ id }) => id !== CLIENTS)) return;
  const message = `A node cannot be called ${CLIENTS} in chaos mode: the name is reserved for the cluster's clients.`;
  throw invalidArgument(message);
}

/**
 * Describes a network fault, such as `cut` or `+20 ms ± 5 ms`. Adds a percentage if only some connections are affected.
 */
export function toxicText({ type, attributes, toxicity }: PlacedToxic): string {
  const share = toxicity < 1 ? ` for ${Math.round(toxicity * 100)} %` : '';
  return `${effectText(type, attributes)}${share}`;
}

function effectText(type: PlacedToxic['type'], attributes: PlacedToxic['attributes']): string {
  const { latency = 0, jitter = 0, rate = 0 } = attributes;
  switch (type) {
    case 'timeout':
      return 'cut';
    case 'latency':
      return `+${latency} ms${jitter > 0 ? ` ± ${jitter} ms` : ''}`;
    case 'bandwidth':
      return `${rate} KB/s`;
    case 'reset_peer':
      return 'connections break';
    default:
      return [type, ...Object.entries(attributes).map(([name, value]) => `${name} ${value}`)].join(' ');
  }
}
