/** What a cluster is made of: its nodes, where they listen and keep their data, and the policy they follow. */
import type { ClientLimit } from '../limits/token-bucket.js';
import { REPLICAS_DEFAULT } from '../defaults.js';
import { FulcrumError, invalidArgument } from '../errors.js';
import type { MemberAddress } from '../members/layout.js';
import { POLICY_DEFAULT, type Policy } from '../policy.js';
import { parseAddress } from './address.js';
import { JsonProblem, readJson, type JsonDocument } from './json-document.js';
import { CLUSTER_SCHEMA } from './schema.js';
import { nameOf, problemsIn, type Problem } from './schema-problems.js';
import { withoutUnknownFields, withUnknownFields } from './unknown-fields.js';

export interface NodeTopology {
  readonly id: string;
  /** host:port of the gRPC server, and where clients and the other nodes reach it unless the next three say otherwise. */
  readonly address: string;
  /** The host at which both servers listen, if not those of `address` and `http`. */
  readonly listen?: string | undefined;
  /** Where clients reach this node, if not at its own address: a proxy or a load balancer, host:port. */
  readonly advertise?: string | undefined;
  /** Where this node reaches others, by their id, if not at their own address: proxies, host:port each. */
  readonly dial?: Readonly<Record<string, string>> | undefined;
  /** host:port of the HTTP server: /healthz, /readyz and /metrics. */
  readonly http: string;
  /** host:port at which it speaks Redis; without it, it does not. */
  readonly redis?: string | undefined;
  /** Where the node keeps its data; relative to the folder of the cluster file. */
  readonly folder: string;
}

/** Paths, relative to the folder of the cluster file. */
export interface TlsFiles {
  /** Certificate of the authority that has signed those of all nodes and clients. */
  readonly ca: string;
  /** Certificate of each node; `{id}` stands for its id. */
  readonly cert: string;
  readonly key: string;
  /** What clients show, the command among them. */
  readonly client: { readonly cert: string; readonly key: string };
  /** What the certificates of nodes must name; without it, each the host at which others dial it. */
  readonly name?: string | undefined;
}

export interface Topology {
  /** Where editors find what the file may say. */
  readonly $schema?: string | undefined;
  readonly name: string;
  readonly policy: Policy;
  /** Home replicas of a key. */
  readonly replicas: number;
  readonly nodes: readonly NodeTopology[];
  /** Share of the requests for which it is found out what every other level would have given; default 0.01, 0: off. */
  readonly counterfactuals?: number | undefined;
  /** How fast each client may ask each node; without it, as fast as it can. */
  readonly clientLimit?: ClientLimit | undefined;
  /** Whoever connects over gRPC, node or client, shows a certificate; without it, connections are plain. */
  readonly tls?: TlsFiles | undefined;
  /** Others than this machine may reach nodes without TLS, and do everything. */
  readonly insecure?: boolean | undefined;
  /** Only in tests: the nodes let their clocks and disks be made wrong (proto/chaos.proto). */
  readonly chaos?: boolean | undefined;
}

/** Where clients reach this node. */
export function clientAddress({ address, advertise }: NodeTopology): string {
  return advertise ?? address;
}

/** The addresses at which everybody reaches a node. */
export function memberAddress(node: NodeTopology): MemberAddress {
  return { address: node.address, clients: clientAddress(node), http: node.http };
}

/** The node of this name. Throws INVALID_ARGUMENT naming those that exist. */
export function nodeNamed(topology: Topology, id: string): NodeTopology {
  const node = topology.nodes.find((one) => one.id === id);
  if (node !== undefined) return node;
  const known = topology.nodes.map((one) => one.id).join(', ');
  const message = `Cluster ${topology.name} has no node ${JSON.stringify(id)}. Its nodes are ${known}.`;
  throw invalidArgument(message);
}

/** What a cluster file says, before its defaults are filled in. */
type Written = Omit<Topology, 'policy' | 'replicas' | 'nodes'> &
  Partial<Pick<Topology, 'policy' | 'replicas'>> & {
    readonly nodes: readonly (Omit<NodeTopology, 'folder'> & Partial<Pick<NodeTopology, 'folder'>>)[];
  };

/**
 * Parses the text of the cluster file named `source`. Unknown fields are reported to `warn` and left out. Throws
 * INVALID_ARGUMENT listing every line to fix.
 */
export function topologyIn(text: string, source: string, warn?: (warning: string) => void): Topology {
  const document = documentIn(text, source);
  const problems = topologyProblems(document.value);
  const lines = problems.map(({ path, text: problem }) => `line ${document.lineOf(path)}: ${problem}`);
  if (problems.some(isFatal)) throw refusal(source, lines);
  for (const line of lines) warn?.(`${source}, ${line}. The field is ignored.`);
  return completed(withoutUnknownFields(document.value, CLUSTER_SCHEMA) as Written);
}

/** Returns the text of a cluster file, keeping the unknown fields of the text that it replaces. */
export function formatTopology(topology: Topology, previousText = '{}'): string {
  let previous: unknown;
  try {
    previous = readJson(previousText).value;
  } catch (error) {
    // A file that is not JSON has no fields to keep.
    if (!(error instanceof JsonProblem)) throw error;
  }
  return `${JSON.stringify(withUnknownFields(topology, previous, CLUSTER_SCHEMA), null, 2)}\n`;
}

/** A topology from what a program says. Throws INVALID_ARGUMENT saying what is wrong. */
export function parseTopology(document: unknown): Topology {
  const problems = topologyProblems(document);
  if (problems.length === 0) return completed(document as Written);
  throw new FulcrumError(
    invalidArgument(`This is not a usable cluster: ${problems.map(({ text }) => text).join('; ')}.`),
  );
}

function documentIn(text: string, source: string): JsonDocument {
  try {
    return readJson(text);
  } catch (error) {
    if (!(error instanceof JsonProblem)) throw error;
    throw refusal(source, [`line ${error.line}: ${error.message}`], error);
  }
}

/** Problems that are told at once: nobody mends more. */
const PROBLEMS_MAX = 10;

function refusal(source: string, lines: readonly string[], cause?: unknown): FulcrumError {
  const more = lines.length > PROBLEMS_MAX ? [`and ${lines.length - PROBLEMS_MAX} more`] : [];
  const list = [...lines.slice(0, PROBLEMS_MAX), ...more].map((line) => `\n  ${line}`).join('');
  const advice = '"npx fulcrum init HOST HOST HOST" writes such a file, and docs/cluster-file.md describes it.';
  return invalidArgument(`${source} is not a usable cluster file:${list}\n${advice}`, cause);
}

function topologyProblems(document: unknown): readonly Problem[] {
  const problems = [...problemsIn(document, CLUSTER_SCHEMA)];
  return problems.some(isFatal) ? problems : [...problems, ...contradictionsIn(document as Written)];
}

function isFatal(problem: Problem): boolean {
  return problem.isUnknownField !== true;
}

/** What no schema can say. */
function* contradictionsIn({ replicas = 1, nodes }: Written): Generator<Problem> {
  if (replicas > nodes.length) {
    const text = `"replicas": ${replicas} replicas need at least ${replicas} nodes, and there are ${nodes.length}`;
    yield { path: ['replicas'], text };
  }
  const ids = new Set(nodes.map(({ id }) => id));
  const seen = new Map<string, string>();
  for (const [index, node] of nodes.entries()) {
    for (const [field, claim] of claimsOf(node)) {
      const path = ['nodes', index, field];
      const holder = seen.get(claim);
      if (holder === undefined) seen.set(claim, nameOf(path));
      else yield { path, text: `${nameOf(path)} and ${holder} are both ${claim}; each must be unique` };
    }
    for (const id of Object.keys(node.dial ?? {})) {
      const path = ['nodes', index, 'dial', id];
      if (!ids.has(id)) yield { path, text: `${nameOf(path)} names no node; there are ${[...ids].join(', ')}` };
    }
  }
}

/** What no other node may have. Two machines may have a folder of the same name. */
function claimsOf({ id, address, http, redis, folder = id }: Written['nodes'][number]): [keyof NodeTopology, string][] {
  return [
    ['id', `node ${id}`],
    ['address', address],
    ['http', http],
    ...(redis === undefined ? [] : [['redis', redis] as [keyof NodeTopology, string]]),
    ['folder', `folder ${folder} at ${parseAddress(address)!.host}`],
  ];
}

function completed({ $schema, name, policy = POLICY_DEFAULT, replicas, nodes, ...rest }: Written): Topology {
  return defined({
    $schema,
    name,
    policy,
    replicas: replicas ?? Math.min(REPLICAS_DEFAULT, nodes.length),
    nodes: nodes.map(({ id, folder = id, ...where }) => defined({ id, ...where, folder })),
    ...rest,
  });
}

function defined<T extends object>(fields: T): T {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as T;
}
