/** The parsed cluster file: nodes, addresses, data folders and the initial policy. */
import type { ClientLimit } from '../limits/token-bucket.js';
import { REPLICAS_DEFAULT } from '../defaults.js';
import { FulcrumError, invalidArgument } from '../errors.js';
import type { LayoutChange, MemberAddress } from '../members/rebalance-plan.js';
import { POLICY_DEFAULT, type Policy } from '../policy.js';
import { parseAddress } from './address.js';
import { CLUSTER_SCHEMA } from './schema.js';
import { formatFieldPath, findSchemaProblems, type Problem } from './schema-validator.js';
import type { Zones } from '../placement/zones.js';

export interface NodeTopology {
  readonly id: string;
  /** The node's failure domain, such as a rack or an availability zone. Either all nodes have one, or none. */
  readonly zone?: string | undefined;
  /** host:port of the gRPC server. `listen`, `advertise` and `dial` override it for specific uses. */
  readonly address: string;
  /** The host to bind to. Defaults to the hosts in `address` and `http`. */
  readonly listen?: string | undefined;
  /** host:port of a proxy or load balancer through which clients reach this node. Defaults to `address`. */
  readonly advertise?: string | undefined;
  /** Proxies (host:port, by peer id) through which this node reaches its peers. */
  readonly dial?: Readonly<Record<string, string>> | undefined;
  /** host:port of the HTTP server: /healthz, /readyz and /metrics. */
  readonly http: string;
  /** host:port of the Redis endpoint, which is off if this is omitted. */
  readonly redis?: string | undefined;
  /** The node's data folder, relative to the cluster file. */
  readonly folder: string;
}

/** Paths, relative to the folder of the cluster file. */
export interface TlsFiles {
  /** The certificate of the CA that signed all node and client certificates. */
  readonly ca: string;
  /** Each node's certificate; `{id}` is replaced by the node id. */
  readonly cert: string;
  readonly key: string;
  /** The certificate and key that clients, including the CLI, present. */
  readonly client: { readonly cert: string; readonly key: string };
  /** The name to verify in node certificates. Defaults to the host that is dialled. */
  readonly name?: string | undefined;
}

export interface Topology {
  /** The location of the JSON schema, for editors. */
  readonly $schema?: string | undefined;
  readonly name: string;
  readonly policy: Policy;
  /** The replication factor. */
  readonly replicas: number;
  readonly nodes: readonly NodeTopology[];
  /** Fraction of requests sampled to measure latency and staleness at the other levels. Default 0.01; 0 disables it. */
  readonly counterfactuals?: number | undefined;
  /** The most that one node receives in the bulk copy of a rebalance or recovery. Unlimited by default. */
  readonly rebalanceBytesPerSecond?: number | undefined;
  /** The free disk space below which a node refuses new data. Sized by the node's data by default. */
  readonly diskReserveBytes?: number | undefined;
  /** The rate limit per client and node. Unlimited by default. */
  readonly clientLimit?: ClientLimit | undefined;
  /** Enables mutual TLS on all gRPC connections. They are plaintext by default. */
  readonly tls?: TlsFiles | undefined;
  /** Turns authentication off until there are users, and allows non-loopback addresses without TLS. */
  readonly insecure?: boolean | undefined;
  /** Enables clock and disk fault injection (proto/chaos.proto). For tests only. */
  readonly chaos?: boolean | undefined;
}

/** Returns the address that clients use for this node. */
export function clientAddress({ address, advertise }: NodeTopology): string {
  return advertise ?? address;
}

/** Returns the node's peer, client and HTTP addresses. */
export function memberAddress(node: NodeTopology): MemberAddress {
  return { address: node.address, clients: clientAddress(node), http: node.http };
}

/** Returns the membership change that adds this node. */
export function toAddNodeChange(node: NodeTopology): LayoutChange {
  return { kind: 'add', node: node.id, at: memberAddress(node), zone: node.zone };
}

/** Returns the zone of each node, or undefined if the file assigns no zones. */
export function zonesIn({ nodes }: Pick<Topology, 'nodes'>): Zones | undefined {
  const zones = nodes.flatMap(({ id, zone }) => (zone === undefined ? [] : [[id, zone] as const]));
  return zones.length === 0 ? undefined : Object.fromEntries(zones);
}

/** Finds a node by id. Throws INVALID_ARGUMENT, listing the valid ids, if there is none. */
export function nodeNamed(topology: Topology, id: string): NodeTopology {
  const node = topology.nodes.find((one) => one.id === id);
  if (node !== undefined) return node;
  const known = topology.nodes.map((one) => one.id).join(', ');
  const message = `Cluster ${topology.name} has no node ${JSON.stringify(id)}. Its nodes are ${known}.`;
  throw invalidArgument(message);
}

/** The contents of a cluster file before defaults are applied. */
type RawTopology = Omit<Topology, 'policy' | 'replicas' | 'nodes'> &
  Partial<Pick<Topology, 'policy' | 'replicas'>> & {
    readonly nodes: readonly (Omit<NodeTopology, 'folder'> & Partial<Pick<NodeTopology, 'folder'>>)[];
  };

/** Validates a topology object and applies defaults. Throws INVALID_ARGUMENT listing the problems. */
export function parseTopology(document: unknown): Topology {
  const problems = topologyProblems(document);
  if (problems.length === 0) return applyDefaults(document as RawTopology);
  throw new FulcrumError(
    invalidArgument(`This is not a usable cluster: ${problems.map(({ text }) => text).join('; ')}.`),
  );
}

export function topologyProblems(document: unknown): readonly Problem[] {
  const problems = [...findSchemaProblems(document, CLUSTER_SCHEMA)];
  return problems.length > 0 ? problems : [...findCrossFieldProblems(document as RawTopology)];
}

/** Checks the cross-field constraints, which the schema validator does not cover. */
function* findCrossFieldProblems({ replicas = 1, nodes }: RawTopology): Generator<Problem> {
  if (replicas > nodes.length) {
    const text = `"replicas": ${replicas} replicas need at least ${replicas} nodes, and there are ${nodes.length}`;
    yield { path: ['replicas'], text };
  }
  const ids = new Set(nodes.map(({ id }) => id));
  const seen = new Map<string, string>();
  const hasZones = nodes.some(({ zone }) => zone !== undefined);
  for (const [index, node] of nodes.entries()) {
    if (hasZones && node.zone === undefined)
      yield { path: ['nodes', index], text: `node ${node.id} has no "zone"; give every node a zone, or none` };
    for (const [field, claim] of uniqueFieldsOf(node)) {
      const path = ['nodes', index, field];
      const holder = seen.get(claim);
      if (holder === undefined) seen.set(claim, formatFieldPath(path));
      else yield { path, text: `${formatFieldPath(path)} and ${holder} are both ${claim}; each must be unique` };
    }
    for (const id of Object.keys(node.dial ?? {})) {
      const path = ['nodes', index, 'dial', id];
      if (!ids.has(id))
        yield {
          path,
          text: `${formatFieldPath(path)} names no node of this cluster; the node ids are ${[...ids].join(', ')}`,
        };
    }
  }
}

/** Returns the node's values that must be unique in the cluster. Folders need only be unique per host. */
function uniqueFieldsOf({
  id,
  address,
  http,
  redis,
  folder = id,
}: RawTopology['nodes'][number]): [keyof NodeTopology, string][] {
  return [
    ['id', `node ${id}`],
    ['address', address],
    ['http', http],
    ...(redis === undefined ? [] : [['redis', redis] as [keyof NodeTopology, string]]),
    ['folder', `folder ${folder} at ${parseAddress(address)!.host}`],
  ];
}

function applyDefaults({ $schema, name, policy = POLICY_DEFAULT, replicas, nodes, ...rest }: RawTopology): Topology {
  return omitUndefined({
    $schema,
    name,
    policy,
    replicas: replicas ?? Math.min(REPLICAS_DEFAULT, nodes.length),
    nodes: nodes.map(({ id, folder = id, ...where }) => omitUndefined({ id, ...where, folder })),
    ...rest,
  });
}

function omitUndefined<T extends object>(fields: T): T {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as T;
}
