/** Builds the topology (node IDs, addresses and settings) of a cluster whose nodes all run on this machine. */
import type { ClientLimit } from '../src/core/limits/token-bucket.js';
import { checkNumericOption } from '../src/core/options/numeric-options.js';
import { parseTopology, type NodeTopology, type TlsFiles, type Topology } from '../src/core/cluster-file/topology.js';
import { GRPC_PORT_FIRST, HTTP_PORT_FIRST, NODES_MAX } from '../src/core/defaults.js';
import type { MemberChange } from '../src/core/members/rebalance-plan.js';
import type { Policy } from '../src/core/policy.js';
import { invalidArgument } from '../src/core/errors.js';
import { formatAddress, hostOf, parseAddress } from '../src/core/cluster-file/address.js';
import { isLoopback } from '../src/core/access/insecure-bind.js';
import { checkZones, assertSameZones, zoneAt, zoneOfNewNode } from './planned-zones.js';
import { zoneOf } from '../src/core/placement/zones.js';

export const LOOPBACK = '127.0.0.1';
const NODES_DEFAULT = 3;

/** The requested cluster settings. For an existing cluster, an omitted setting keeps its current value. */
export interface ClusterSettings {
  /** Number of nodes, named n1, n2, … Default: 3, rounded up to a multiple of the number of zones. */
  readonly nodes?: number | undefined;
  /** Zone names, such as `['eu', 'us', 'ap']`. Nodes are assigned round-robin: n1 to eu, n2 to us, … Default: none. */
  readonly zones?: readonly string[] | undefined;
  /** Number of replicas per key. Default: 3, or the number of nodes if that is smaller. */
  readonly replicas?: number | undefined;
  /** The PACELC consistency policy. Default: PC/EC. */
  readonly policy?: Policy | undefined;
  /**
   * Fraction of requests (0 to 1) sampled to measure latency and staleness at the other consistency levels. Default:
   * 0.01; 0 disables sampling.
   */
  readonly counterfactuals?: number | undefined;
  /** Request rate limit per client and node. Default: no limit. */
  readonly clientLimit?: ClientLimit | undefined;
  /** The free disk space below which a node refuses new data, at least 8 MiB. Default: sized by the node's data. */
  readonly diskReserveBytes?: number | undefined;
  /** TLS certificate files. Default: no TLS. */
  readonly tls?: TlsFiles | undefined;
  /** Whether every account on this machine has full access until there are users. Earlier starts do not count. */
  readonly insecure?: boolean | undefined;
}

/** The gRPC and HTTP ports to assign to a cluster's nodes, one entry per node. */
export interface Ports {
  readonly grpc: readonly number[];
  readonly http: readonly number[];
}

interface LocalTopologyOptions extends ClusterSettings {
  readonly name: string;
  /** Ports of the nodes; by default consecutive ones from {@link GRPC_PORT_FIRST} and {@link HTTP_PORT_FIRST}. */
  readonly ports?: Ports | undefined;
}

/** Returns a topology of nodes n1, n2, … on loopback. Throws INVALID_ARGUMENT if the settings are invalid. */
export function localTopology({ zones, ports, ...options }: LocalTopologyOptions): Topology {
  const nodes = plannedNodes(undefined, { nodes: options.nodes, zones });
  checkNumericOption('nodes', nodes, { min: 1, max: NODES_MAX, integer: true });
  if (zones !== undefined) checkZones(zones, nodes);
  const node = (index: number): NodeTopology => ({
    id: `n${index + 1}`,
    zone: zoneAt(zones, index),
    address: `${LOOPBACK}:${ports?.grpc[index] ?? GRPC_PORT_FIRST + index}`,
    http: `${LOOPBACK}:${ports?.http[index] ?? HTTP_PORT_FIRST + index}`,
    folder: `n${index + 1}`,
  });
  return parseTopology({ ...options, nodes: Array.from({ length: nodes }, (_, i) => node(i)) });
}

/** Returns the number of nodes to start: the requested count, else the existing cluster's, else the default. */
export function plannedNodes(existing: Topology | undefined, wanted: ClusterSettings): number {
  if (wanted.zones !== undefined) checkZones(wanted.zones);
  const zones = wanted.zones?.length ?? 1;
  return wanted.nodes ?? existing?.nodes.length ?? Math.ceil(NODES_DEFAULT / zones) * zones;
}

/**
 * Returns the topology to start, combining the requested settings with the existing cluster file, if any. Throws
 * INVALID_ARGUMENT if the existing cluster spans several machines or has a different node count, replication factor,
 * policy or set of zones: those can only be changed while the cluster runs.
 */
export function plannedTopology(
  name: string,
  existing: Topology | undefined,
  wanted: ClusterSettings,
  ports: Ports,
): Topology {
  const setting = <Name extends keyof ClusterSettings & keyof Topology>(
    field: Name,
  ): ClusterSettings[Name] | Topology[Name] | undefined => wanted[field] ?? existing?.[field];
  const plan = localTopology({
    name: existing?.name ?? name,
    nodes: plannedNodes(existing, wanted),
    zones: wanted.zones,
    replicas: setting('replicas'),
    policy: setting('policy'),
    counterfactuals: setting('counterfactuals'),
    clientLimit: setting('clientLimit'),
    diskReserveBytes: setting('diskReserveBytes'),
    tls: setting('tls'),
    // Nodes that other machines can reach have the setting that their owner wrote into the file.
    insecure: existing && !listensOnLoopback(existing) ? existing.insecure : wanted.insecure || undefined,
    ports,
  });
  if (existing === undefined) return plan;
  assertCanStartAsPlanned(existing, plan);
  if (wanted.zones !== undefined) assertSameZones(existing, wanted.zones);
  const { insecure: _earlier, ...kept } = withoutFaultProxies(existing);
  const nodes = kept.nodes.map((node, i) => ({
    ...node,
    address: withPortOf(node.address, plan.nodes[i]!.address),
    http: withPortOf(node.http, plan.nodes[i]!.http),
  }));
  return { ...kept, ...plan, nodes };
}

function withPortOf(address: string, planned: string): string {
  return formatAddress({ host: hostOf(address), port: parseAddress(planned)!.port });
}

/**
 * Removes the chaos flag and the proxy addresses that an earlier run with fault injection left in the topology. Those
 * proxies stopped when that run ended.
 */
function withoutFaultProxies(topology: Topology): Topology {
  const { chaos, ...rest } = topology;
  const isProxied = ({ advertise, dial }: NodeTopology): boolean => advertise !== undefined && dial !== undefined;
  if (chaos !== true || !topology.nodes.some(isProxied)) return topology;
  return { ...rest, nodes: rest.nodes.map(({ advertise: _advertise, dial: _dial, ...node }) => node) };
}

/**
 * Returns a copy of the topology with one more loopback node, and that node. `id` defaults to {@link nextId}. In a
 * cluster with zones, `zone` defaults to the one with the fewest nodes.
 */
export function withNewNode(
  topology: Topology,
  { grpc, http }: { readonly grpc: number; readonly http: number },
  id = nextId(topology),
  zone?: string,
): { readonly topology: Topology; readonly node: NodeTopology } {
  const node = {
    id,
    zone: zoneOfNewNode(topology, zone),
    address: `${LOOPBACK}:${grpc}`,
    http: `${LOOPBACK}:${http}`,
    folder: id,
  };
  const grown = parseTopology({ ...topology, nodes: [...topology.nodes, node] });
  return { topology: grown, node: grown.nodes.at(-1)! };
}

/**
 * Returns the cluster file's topology after a membership change. A removal deletes only that node's entry: other
 * entries that are not members may belong to nodes that are about to join.
 */
export function topologyAfter(topology: Topology, change: MemberChange, replicas: number): Topology {
  const stays = (id: string): boolean => change.kind !== 'remove' || id !== change.node;
  const withoutLeft = (dial: NodeTopology['dial']): NodeTopology['dial'] =>
    dial && Object.fromEntries(Object.entries(dial).filter(([id]) => stays(id)));
  const nodes = topology.nodes
    .filter(({ id }) => stays(id))
    .map((node) => (change.kind === 'zones' ? { ...node, zone: zoneOf(change.zones, node.id) ?? node.zone } : node))
    .map((node) => (node.dial === undefined ? node : { ...node, dial: withoutLeft(node.dial) }));
  // The file may lack members that joined from another folder, and is valid only with a node for each replica.
  return { ...topology, replicas: Math.min(replicas, nodes.length), nodes };
}

/** Returns the ID for a new node, such as n4 after n3. */
export function nextId({ nodes }: Topology): string {
  const numbers = nodes.map(({ id }) => Number(/^n(\d+)$/.exec(id)?.[1] ?? 0));
  return `n${Math.max(...numbers, nodes.length) + 1}`;
}

/** Whether no other machine can reach any server of any node. */
export function listensOnLoopback({ nodes }: Topology): boolean {
  return nodes.every(({ address, http, redis = http, listen }) =>
    [address, http, redis].every((one) => isLoopback(listen ?? hostOf(one))),
  );
}

/** Whether every node's address is on this machine. */
export function isLocal(topology: Topology): boolean {
  return topology.nodes.every((node) => [node.address, node.http].every((address) => isLoopback(hostOf(address))));
}

/** Throws INVALID_ARGUMENT if the existing cluster cannot be started locally with the planned settings. */
function assertCanStartAsPlanned(existing: Topology, plan: Topology): void {
  const problem = changeProblem(existing, plan) ?? remoteNodesProblem(existing);
  if (problem !== undefined) throw invalidArgument(problem);
}

function changeProblem(existing: Topology, plan: Topology): string | undefined {
  if (sameShape(existing, plan)) return undefined;
  return (
    `The data belongs to a cluster of ${describeShape(existing)}; you asked for ${describeShape(plan)}. ` +
    `Start it with its current settings, or choose another folder for a new cluster. To change a running cluster: ${commandsToChange(existing, plan).join(', ')}`
  );
}

/** Returns the commands that change the existing cluster into the planned one. */
function commandsToChange({ nodes, replicas, policy }: Topology, plan: Topology): string[] {
  const ways = [];
  if (plan.nodes.length > nodes.length) ways.push('npx fulcrum add');
  if (plan.nodes.length < nodes.length) ways.push(`npx fulcrum remove ${nodes.at(-1)!.id}`);
  if (plan.replicas !== replicas) ways.push(`npx fulcrum replicas ${plan.replicas}`);
  if (plan.policy !== policy) ways.push(`npx fulcrum policy ${plan.policy}`);
  return ways;
}

function remoteNodesProblem(existing: Topology): string | undefined {
  if (isLocal(existing)) return undefined;
  return (
    `Cluster ${existing.name} spans several machines and cannot be started locally. ` +
    `Start each node on its machine: npx fulcrum node --config cluster.json --id ${existing.nodes[0]!.id}`
  );
}

export function describeShape({ nodes, replicas, policy }: Topology): string {
  return `${formatCount(nodes.length, 'node')}, ${formatCount(replicas, 'replica')} and policy ${policy}`;
}

function sameShape(a: Topology, b: Topology): boolean {
  return a.nodes.length === b.nodes.length && a.replicas === b.replicas && a.policy === b.policy;
}

function formatCount(number: number, word: string): string {
  return `${number} ${word}${number === 1 ? '' : 's'}`;
}
