/** Manages a cluster's proxies: one per directed pair of nodes, and one for each node's clients. */
import { Toxiproxy, type ToxicAttributeTypes, type ToxicDirection, type ToxicType } from 'toxiproxy-node-client';
import { nodeNamed, type NodeTopology, type Topology } from '../src/core/cluster-file/topology.js';
import { FulcrumError, invalidArgument } from '../src/core/errors.js';

/** The name that refers to all clients as the sender or receiver of a fault. */
export const CLIENTS = 'clients';

/** A directed link from a sender to a receiver. */
export interface Pair {
  readonly from: string;
  readonly to: string;
}

export function isSamePair(one: Pair, other: Pair): boolean {
  return one.from === other.from && one.to === other.to;
}

/** The proxy through which `from` connects to `to`. */
interface Path extends Pair {
  /** The host:port on which the proxy listens. */
  readonly address: string;
}

/** An active toxic (a Toxiproxy fault), with the direction that it affects and the label of its fault. */
export interface PlacedToxic extends Pair {
  readonly label: string;
  readonly type: ToxicType;
  readonly attributes: Readonly<Record<string, number>>;
  readonly toxicity: number;
}

export interface NewToxic {
  readonly type: ToxicType;
  readonly attributes: ToxicAttributeTypes;
  /** Fraction of connections affected. Default: 1. */
  readonly toxicity?: number | undefined;
}

/** Returns the upstream host:port of the proxy through which `from` connects to `to`. */
export type Upstream = (from: string, to: NodeTopology) => string;

const itsAddress: Upstream = (_, { address }) => address;

interface ListedProxy {
  readonly name: string;
  readonly listen: string;
  readonly upstream: string;
  readonly toxics: readonly {
    readonly name: string;
    readonly type: ToxicType;
    readonly stream: ToxicDirection;
    readonly toxicity: number;
    readonly attributes: Readonly<Record<string, number>>;
  }[];
}

/** One direction of traffic (upstream or downstream) through one proxy. */
interface Stream {
  readonly proxy: string;
  readonly stream: ToxicDirection;
}

export class Network {
  readonly nodes: readonly string[];
  readonly #cluster: string;
  readonly #toxiproxy: Toxiproxy;

  private constructor(
    /** http://host:port of the Toxiproxy API. */
    readonly url: string,
    topology: Topology,
    private readonly paths: readonly Path[],
  ) {
    this.nodes = topology.nodes.map(({ id }) => id);
    this.#cluster = topology.name;
    this.#toxiproxy = new Toxiproxy(url);
  }

  /** Creates the proxies, replacing any left by a cluster of the same name. */
  static async create(url: string, topology: Topology, upstream?: Upstream): Promise<Network> {
    refuseReservedName(topology);
    await removeProxies(url, topology.name);
    return Network.extend(url, topology, upstream);
  }

  /** Creates the proxies of new nodes. A client proxy listens on the node's advertised address, if it has one. */
  static async extend(url: string, topology: Topology, upstream = itsAddress): Promise<Network> {
    const existing = new Map((await proxiesOf(url, topology.name)).map((proxy) => [proxy.name, proxy.upstream]));
    const wanted = pathsOf(topology).map(({ from, to }) => ({
      name: proxyName(topology.name, from, to),
      listen: (from === CLIENTS ? nodeNamed(topology, to).advertise : undefined) ?? '127.0.0.1:0',
      upstream: upstream(from, nodeNamed(topology, to)),
      enabled: true,
    }));
    // Also recreate any proxy that points to the wrong address: it belonged to a removed node with the same name.
    const missing = wanted.filter((proxy) => existing.get(proxy.name) !== proxy.upstream);
    if (missing.length > 0) await asked(url, new Toxiproxy(url).populate(missing));
    return Network.attach(url, topology);
  }

  /** Connects to a cluster's existing proxies. */
  static async attach(url: string, topology: Topology): Promise<Network> {
    const listed = new Map((await proxiesOf(url, topology.name)).map((proxy) => [proxy.name, proxy.listen]));
    const paths = pathsOf(topology).map(({ from, to }) => {
      const address = listed.get(proxyName(topology.name, from, to));
      if (address === undefined) throw lost(url, `the server has no proxy from ${from} to ${to}`);
      return { from, to, address };
    });
    return new Network(url, topology, paths);
  }

  /** Returns the address of the proxy through which `from` connects to `to`. */
  address(from: string, to: string): string {
    const path = this.paths.find((one) => isSamePair(one, { from, to }));
    if (path === undefined) throw new Error(`there is no proxy for connections from ${from} to ${to}`);
    return path.address;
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
  async add(label: string, from: string, to: string, { type, attributes, toxicity = 1 }: NewToxic): Promise<void> {
    await Promise.all(
      this.#streams(from, to).map(async ({ proxy, stream }) => {
        const body = { name: `${label}.${stream}`, type, stream, toxicity, attributes };
        await asked(this.url, this.#toxiproxy.api.post(`${this.url}/proxies/${proxy}/toxics`, body));
      }),
    );
  }

  /** Removes Toxiproxy faults (toxics): all of them, or only those with this label or on this directed link. */
  async remove(label?: string, from?: string, to?: string): Promise<void> {
    const within = from === undefined || to === undefined ? undefined : this.#streams(from, to);
    const proxies = await proxiesOf(this.url, this.#cluster);
    const doomed = proxies.flatMap(({ name, toxics }) =>
      toxics
        .filter((toxic) => label === undefined || labelOf(toxic.name) === label)
        .filter(({ stream }) => within?.some((one) => one.proxy === name && one.stream === stream) ?? true)
        .map((toxic) => `${this.url}/proxies/${name}/toxics/${toxic.name}`),
    );
    await Promise.all(doomed.map((path) => asked(this.url, this.#toxiproxy.api.delete(path))));
  }

  /**
   * Returns the active Toxiproxy faults. A node-to-node fault is listed once, although it is installed on two proxies.
   */
  async toxics(): Promise<PlacedToxic[]> {
    const proxies = await proxiesOf(this.url, this.#cluster);
    const placed = proxies.flatMap(({ name, toxics }) =>
      toxics.map(({ name: toxic, type, stream, attributes, toxicity }): PlacedToxic => {
        const [, dialler = '', dialled = ''] = name.split('.');
        const [from, to] = stream === 'upstream' ? [dialler, dialled] : [dialled, dialler];
        return { label: labelOf(toxic), from, to, type, attributes, toxicity };
      }),
    );
    const isPresent = (party: string): boolean => party === CLIENTS || this.nodes.includes(party);
    const active = placed.filter(({ from, to }) => isPresent(from) && isPresent(to));
    return [...new Map(active.map((one) => [`${one.label} ${one.from} ${one.to}`, one])).values()];
  }

  /** Deletes the cluster's proxies. */
  close(): Promise<void> {
    return removeProxies(this.url, this.#cluster);
  }

  #streams(from: string, to: string): Stream[] {
    const streams: Stream[] = [];
    if (to !== CLIENTS) streams.push({ proxy: proxyName(this.#cluster, from, to), stream: 'upstream' });
    if (from !== CLIENTS) streams.push({ proxy: proxyName(this.#cluster, to, from), stream: 'downstream' });
    return streams;
  }
}

function pathsOf({ nodes }: Topology): Pair[] {
  const ids = nodes.map(({ id }) => id);
  return ids.flatMap((to) => [...ids.filter((id) => id !== to), CLIENTS].map((from) => ({ from, to })));
}

/** The dot is a safe separator, because cluster and node names cannot contain one. */
function proxyName(cluster: string, from: string, to: string): string {
  return `${cluster}.${from}.${to}`;
}

function labelOf(toxic: string): string {
  return toxic.replace(/\.(?:up|down)stream$/, '');
}

function refuseReservedName({ nodes }: Topology): void {
  if (nodes.every(({ id }) => id !== CLIENTS)) return;
  const message = `A node cannot be called ${CLIENTS} in chaos mode: the name is reserved for the cluster's clients.`;
  throw invalidArgument(message);
}

async function proxiesOf(url: string, cluster: string): Promise<ListedProxy[]> {
  const { data } = await asked(url, new Toxiproxy(url).api.get<Record<string, ListedProxy>>(`${url}/proxies`));
  return Object.values(data).filter(({ name }) => name.startsWith(`${cluster}.`));
}

/** Removes the proxies of one cluster; others on the same server stay. */
export async function removeProxies(url: string, cluster: string): Promise<void> {
  const { api } = new Toxiproxy(url);
  const proxies = await proxiesOf(url, cluster);
  await Promise.all(proxies.map(({ name }) => asked(url, api.delete(`${url}/proxies/${name}`))));
}

async function asked<T>(url: string, answer: Promise<T>): Promise<T> {
  return answer.catch((error: unknown) => {
    throw lost(url, (error as Error).message, error);
  });
}

function lost(url: string, why: string, cause?: unknown): FulcrumError {
  const message = `A request to the Toxiproxy server at ${url} failed: ${why}. Is it still running?`;
  return new FulcrumError({ code: 'UNAVAILABLE', message, definite: false, retryable: true }, { cause });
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
