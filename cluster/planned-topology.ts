/** Plans clusters whose nodes all run on this machine. */
import type { ClientLimit } from '../src/core/limits/token-bucket.js';
import { checked } from '../src/core/limits/checked.js';
import { parseTopology, type NodeTopology, type TlsFiles, type Topology } from '../src/core/cluster-file/topology.js';
import { GRPC_PORT_FIRST, HTTP_PORT_FIRST, NODES_MAX } from '../src/core/defaults.js';
import type { MemberChange } from '../src/core/members/layout.js';
import type { Policy } from '../src/core/policy.js';
import { invalidArgument } from '../src/core/errors.js';
import { hostOf } from '../src/core/cluster-file/address.js';
import { isLoopback } from '../src/core/exposure.js';

export const LOOPBACK = '127.0.0.1';
const NODES_DEFAULT = 3;

/** What the user asks for. What is undefined stays as it is in a cluster that exists already. */
export interface WantedShape {
  /** Default 3. */
  readonly nodes?: number | undefined;
  /** Home replicas of a key. Default 3, or all nodes where there are fewer. */
  readonly replicas?: number | undefined;
  /** Default PC/EC. */
  readonly policy?: Policy | undefined;
  /** The share of the requests for which the cost of the other levels is found out, 0 to 1. Default 0.01; 0: off. */
  readonly counterfactuals?: number | undefined;
  /** How fast each client may ask each node; by default as fast as it can. */
  readonly clientLimit?: ClientLimit | undefined;
  /** Files with certificates; by default connections are plain. */
  readonly tls?: TlsFiles | undefined;
}

/** The ports of the nodes, in order. */
export interface Ports {
  readonly grpc: readonly number[];
  readonly http: readonly number[];
}

interface LocalTopologyOptions extends WantedShape {
  readonly name: string;
  /** Ports of the nodes; by default consecutive ones from {@link GRPC_PORT_FIRST} and {@link HTTP_PORT_FIRST}. */
  readonly ports?: Ports | undefined;
}

/** Nodes n1, n2, … on loopback. Throws INVALID_ARGUMENT where the numbers make no cluster. */
export function localTopology({ nodes = NODES_DEFAULT, ports, ...options }: LocalTopologyOptions): Topology {
  checked('nodes', nodes, { least: 1, most: NODES_MAX, whole: true });
  const node = (index: number): NodeTopology => ({
    id: `n${index + 1}`,
    address: `${LOOPBACK}:${ports?.grpc[index] ?? GRPC_PORT_FIRST + index}`,
    http: `${LOOPBACK}:${ports?.http[index] ?? HTTP_PORT_FIRST + index}`,
    folder: `n${index + 1}`,
  });
  return parseTopology({ ...options, nodes: Array.from({ length: nodes }, (_, i) => node(i)) });
}

/** How many nodes the plan will have, so that ports can be chosen for them. */
export function plannedNodes(existing: Topology | undefined, wanted: WantedShape): number {
  return wanted.nodes ?? existing?.nodes.length ?? NODES_DEFAULT;
}

/**
 * The local cluster to start: what was asked for, or what the existing data belongs to. Throws
 * INVALID_ARGUMENT where the two differ, because members and policy cannot change under data, and where the
 * existing cluster spans several machines.
 */
export function plannedTopology(
  name: string,
  existing: Topology | undefined,
  wanted: WantedShape,
  ports: Ports,
): Topology {
  const plan = localTopology({
    name: existing?.name ?? name,
    nodes: plannedNodes(existing, wanted),
    replicas: wanted.replicas ?? existing?.replicas,
    policy: wanted.policy ?? existing?.policy,
    counterfactuals: wanted.counterfactuals ?? existing?.counterfactuals,
    clientLimit: wanted.clientLimit ?? existing?.clientLimit,
    tls: wanted.tls ?? existing?.tls,
    ports,
  });
  if (existing === undefined) return plan;
  refuseChange(existing, plan);
  const nodes = existing.nodes.map((node, i) => ({ ...plan.nodes[i]!, id: node.id, folder: node.folder }));
  return { ...plan, nodes, ...(existing.$schema === undefined ? {} : { $schema: existing.$schema }) };
}

/** The topology with one more node on loopback, and that node. `id`: by default the next free number. */
export function withNewNode(
  topology: Topology,
  { grpc, http }: { readonly grpc: number; readonly http: number },
  id = nextId(topology),
): { readonly topology: Topology; readonly node: NodeTopology } {
  const node = { id, address: `${LOOPBACK}:${grpc}`, http: `${LOOPBACK}:${http}`, folder: id };
  return { topology: parseTopology({ ...topology, nodes: [...topology.nodes, node] }), node };
}

/**
 * The topology once the change is made and `replicas` nodes keep each key. It forgets only the node that was removed: another
 * one that is no member may be about to join.
 */
export function topologyAfter(topology: Topology, change: MemberChange, replicas: number): Topology {
  const stays = (id: string): boolean => change.kind !== 'remove' || id !== change.node;
  const withoutLeft = (dial: NodeTopology['dial']): NodeTopology['dial'] =>
    dial && Object.fromEntries(Object.entries(dial).filter(([id]) => stays(id)));
  const nodes = topology.nodes
    .filter(({ id }) => stays(id))
    .map((node) => (node.dial === undefined ? node : { ...node, dial: withoutLeft(node.dial) }));
  return { ...topology, replicas, nodes };
}

/** The id of a node that is to come: n and the next number. */
export function nextId({ nodes }: Topology): string {
  const numbers = nodes.map(({ id }) => Number(/^n(\d+)$/.exec(id)?.[1] ?? 0));
  return `n${Math.max(...numbers, nodes.length) + 1}`;
}

/** Whether every node listens on this machine only. */
export function isLocal(topology: Topology): boolean {
  return topology.nodes.every((node) => [node.address, node.http].every((address) => isLoopback(hostOf(address))));
}

/** Throws INVALID_ARGUMENT. */
function refuseChange(existing: Topology, plan: Topology): void {
  const problem = changeProblem(existing, plan) ?? machinesProblem(existing);
  if (problem !== undefined) throw invalidArgument(problem);
}

function changeProblem(existing: Topology, plan: Topology): string | undefined {
  if (sameShape(existing, plan)) return undefined;
  return (
    `The data belongs to a cluster of ${describeShape(existing)}; you asked for ${describeShape(plan)}. ` +
    `Start it as it is, or choose another folder for a new cluster. While it runs, it can be changed: ${waysTo(existing, plan).join(', ')}`
  );
}

/** The commands that make one of the other. */
function waysTo({ nodes, replicas, policy }: Topology, plan: Topology): string[] {
  const ways = [];
  if (plan.nodes.length > nodes.length) ways.push('npx fulcrum add');
  if (plan.nodes.length < nodes.length) ways.push(`npx fulcrum remove ${nodes.at(-1)!.id}`);
  if (plan.replicas !== replicas) ways.push(`npx fulcrum replicas ${plan.replicas}`);
  if (plan.policy !== policy) ways.push(`npx fulcrum policy ${plan.policy}`);
  return ways;
}

function machinesProblem(existing: Topology): string | undefined {
  if (isLocal(existing)) return undefined;
  return (
    `Cluster ${existing.name} spans several machines, so it cannot be started from here as a whole. ` +
    `Start each node on its machine: npx fulcrum node --config cluster.json --id ${existing.nodes[0]!.id}`
  );
}

export function describeShape({ nodes, replicas, policy }: Topology): string {
  return `${count(nodes.length, 'node')}, ${count(replicas, 'replica')} and policy ${policy}`;
}

function sameShape(a: Topology, b: Topology): boolean {
  return a.nodes.length === b.nodes.length && a.replicas === b.replicas && a.policy === b.policy;
}

function count(number: number, word: string): string {
  return `${number} ${word}${number === 1 ? '' : 's'}`;
}
