/** The proxied network of one cluster: a proxy for each directed pair of nodes, and one for the clients of each. */
import { Toxiproxy, type ToxicAttributeTypes, type ToxicDirection, type ToxicType } from 'toxiproxy-node-client';
import { nodeNamed, type NodeTopology, type Topology } from '../src/core/cluster-file/topology.js';
import { FulcrumError, invalidArgument } from '../src/core/errors.js';

/** Stands for all clients where a fault names who sends or receives. */
export const CLIENTS = 'clients';

/** A direction: who sends, or dials, and who receives. */
export interface Pair {
  readonly from: string;
  readonly to: string;
}

export function isSamePair(one: Pair, other: Pair): boolean {
  return one.from === other.from && one.to === other.to;
}

/** One proxy: who dials whom through it. */
interface Path extends Pair {
  /** host:port to dial. */
  readonly address: string;
}

/** A toxic, by the direction of the data that it hurts and the fault that put it there. */
export interface PlacedToxic extends Pair {
  readonly label: string;
  readonly type: ToxicType;
  readonly attributes: Readonly<Record<string, number>>;
  readonly toxicity: number;
}

export interface NewToxic {
  readonly type: ToxicType;
  readonly attributes: ToxicAttributeTypes;
  /** Share of the connections, 1 by default. */
  readonly toxicity?: number | undefined;
}

/** Where a proxy leads, host:port, by who dials through it and the node that is dialled. */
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

/** A proxy and the stream of it that carries data in one direction. */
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

  /** Makes the proxies, replacing those that a cluster of this name had before. */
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
    // A proxy with another upstream belonged to a removed node of the same name; populate replaces it.
    const missing = wanted.filter((proxy) => existing.get(proxy.name) !== proxy.upstream);
    if (missing.length > 0) await asked(url, new Toxiproxy(url).populate(missing));
    return Network.attach(url, topology);
  }

  /** A network that was made before. */
  static async attach(url: string, topology: Topology): Promise<Network> {
    const listed = new Map((await proxiesOf(url, topology.name)).map((proxy) => [proxy.name, proxy.listen]));
    const paths = pathsOf(topology).map(({ from, to }) => {
      const address = listed.get(proxyName(topology.name, from, to));
      if (address === undefined) throw lost(url, `it has no proxy from ${from} to ${to}`);
      return { from, to, address };
    });
    return new Network(url, topology, paths);
  }

  /** The address at which `from` dials `to`. */
  address(from: string, to: string): string {
    const path = this.paths.find((one) => isSamePair(one, { from, to }));
    if (path === undefined) throw new Error(`there is no path from ${from} to ${to}`);
    return path.address;
  }

  /** The topology with the proxies in every way, of nodes that are started for chaos. */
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
   * Hurts all data on its way from one to the other: what is sent on the connections that the sender dialled, and
   * what is answered on those that the receiver dialled. One toxic for each label and direction.
   */
  async add(label: string, from: string, to: string, { type, attributes, toxicity = 1 }: NewToxic): Promise<void> {
    await Promise.all(
      this.#streams(from, to).map(async ({ proxy, stream }) => {
        const body = { name: `${label}.${stream}`, type, stream, toxicity, attributes };
        await asked(this.url, this.#toxiproxy.api.post(`${this.url}/proxies/${proxy}/toxics`, body));
      }),
    );
  }

  /** Takes away every toxic with this label, or all of them; those between two parties only where these are named. */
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

  /** What is in the way now; each toxic once, although it sits on two streams between nodes. */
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

  /** The proxies themselves. */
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

/** Names of clusters and nodes hold no dot. */
function proxyName(cluster: string, from: string, to: string): string {
  return `${cluster}.${from}.${to}`;
}

function labelOf(toxic: string): string {
  return toxic.replace(/\.(?:up|down)stream$/, '');
}

function refuseReservedName({ nodes }: Topology): void {
  if (nodes.every(({ id }) => id !== CLIENTS)) return;
  const message = `A node cannot be called ${CLIENTS} here: the word stands for the clients of the cluster.`;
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
  const message = `The Toxiproxy server at ${url} did not do what it was asked: ${why}. Is it still running?`;
  return new FulcrumError({ code: 'UNAVAILABLE', message, definite: false, retryable: true }, { cause });
}

/** What a toxic does to the data that passes it, for a person: `cut`, `+20 ms ± 5 ms`, `100 KB/s`, `connections break`; with the share of the connections where it is not all. */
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
