/** The names that a network fault can use for the ends of a link: nodes, zones and clients. */
import { nodesMatching } from '../cluster/node-selection.js';
import { zoneNames, type ZonedNode } from '../cluster/planned-zones.js';
import { NAME_PATTERN } from '../src/core/cluster-file/schema.js';

/** The name that refers to all clients as the sender or receiver of a fault. */
export const CLIENTS = 'clients';

/** An application that has its own proxies, so that faults can name it. */
export interface NamedClient {
  readonly name: string;
  /** Default: the zone of the unnamed clients. */
  readonly zone?: string | undefined;
}

/** `clients`, the keywords of partition expressions, and the IDs that added nodes will get. */
const RESERVED_NAME_PATTERN = /^(?:clients|isolate|bridge|ring|n\d+)$/;

export class LinkEndpoints {
  /** The node IDs, in order. */
  readonly nodes: readonly string[];
  readonly zones: readonly string[];

  constructor(
    private readonly members: readonly ZonedNode[],
    readonly clients: readonly NamedClient[] = [],
  ) {
    this.nodes = members.map(({ id }) => id);
    this.zones = zoneNames(members);
  }

  /** Every valid name. */
  get names(): string[] {
    return [...this.nodes, ...this.zones, CLIENTS, ...this.clients.map(({ name }) => name)];
  }

  /** Returns the nodes of a zone, or the node or client itself. Empty if the name is unknown. */
  expand(name: string): string[] {
    return this.isClient(name) ? [name] : nodesMatching(this.members, name).map(({ id }) => id);
  }

  /** Whether the name is `clients` or a named client. */
  isClient(name: string): boolean {
    return name === CLIENTS || this.client(name) !== undefined;
  }

  client(name: string): NamedClient | undefined {
    return this.clients.find((client) => client.name === name);
  }

  /** Whether data flows between the two. Clients talk only to nodes. */
  areLinked(one: string, other: string): boolean {
    return one !== other && !(this.isClient(one) && this.isClient(other));
  }

  /** Whether a fault on `name` affects `party`: the two are the same, or `clients` and a named client. */
  includes(name: string, party: string): boolean {
    return name === party || (name === CLIENTS && this.isClient(party));
  }

  /** Returns why a client with this name and zone cannot be used in faults, or undefined if it can. */
  clientProblem({ name, zone }: NamedClient): string | undefined {
    if (zone !== undefined && !this.zones.includes(zone)) {
      const known = this.zones.length === 0 ? 'and the cluster has no zones' : `only ${this.zones.join(', ')}`;
      return `there is no zone ${JSON.stringify(zone)}, ${known}`;
    }
    if (typeof name !== 'string' || !new RegExp(NAME_PATTERN).test(name)) {
      return `${JSON.stringify(name)} is not a client name. Use 1 to 64 letters, digits, "-" or "_"`;
    }
    const isTaken = RESERVED_NAME_PATTERN.test(name) || nodesMatching(this.members, name).length > 0;
    return isTaken ? `the name ${name} has another meaning in faults. Choose another name` : undefined;
  }
}
