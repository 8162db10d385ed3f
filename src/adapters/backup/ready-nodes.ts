/** Finds the nodes that can serve a backup, and keeps an Admin connection to each. */
import { setTimeout as pause } from 'node:timers/promises';
import { isAccessDenied, retryableRefusal, type FulcrumError } from '../../core/errors.js';
import { Ring } from '../../core/placement/ring.js';
import type { AdminCalls, NodeReport } from '../../ports/admin.js';

/** A connection and the status of the node that it reached. */
interface ReachedNode {
  readonly calls: AdminCalls;
  readonly report: NodeReport;
}

/** How long a backup retries without progress, for example while too few of a key's replicas are running. */
export const RETRY_TIMEOUT_MS = 30_000;
const STATUS_TIMEOUT_MS = 2_000;
const RETRY_DELAY_MS = 250;
/** How often to connect through a load balancer in search of the nodes, per node of the cluster. */
const DIALS_PER_NODE = 6;

export function noNodeReady(): FulcrumError {
  return retryableRefusal('UNAVAILABLE', 'No node is ready and reachable. Run the command again when a majority is');
}

export class ReadyNodes {
  /** The connections to the nodes that were ready at the last refresh, by node name. */
  ready: ReadonlyMap<string, AdminCalls> = new Map();
  readonly #connectionsByAddress = new Map<string, AdminCalls>();
  /** Connections through the entry addresses, to nodes whose own address is unreachable. */
  readonly #indirectConnections = new Set<AdminCalls>();

  #ring = new Ring({ nodes: [], replicas: 0 });
  #readyReplicas = new Map<readonly string[], readonly string[]>();
  #refreshing: Promise<void> | undefined;
  #isClosed = false;
  /** A node's rejection of the credentials during the current refresh. */
  #accessError: FulcrumError | undefined;

  /**
   * @param addresses - seed nodes; the other nodes are discovered when needed
   * @param entries - addresses that may lead to any node, such as a load balancer's
   */
  constructor(
    private addresses: readonly string[],
    private readonly open: (address: string) => AdminCalls,
    private readonly entries: readonly string[] = [],
  ) {}

  /** Closes the connections. Calls in flight fail without a retry. */
  close(): void {
    this.#isClosed = true;
    for (const calls of [...this.#connectionsByAddress.values(), ...this.#indirectConnections]) calls.close();
  }

  /** Returns the key's ready replicas, in ring order. Until the next refresh, equal lists are the same object. */
  replicasOf(key: string): readonly string[] {
    return this.ready.size === 0 ? [] : this.#readyReplicas.get(this.#ring.replicasOf(key))!;
  }

  /** Returns the first success of a call to every address. Unlike {@link discover}, it needs no admin permission. */
  askAny<Answer>(call: (node: AdminCalls) => Promise<Answer>): Promise<Answer> {
    const addresses = [...new Set([...this.entries, ...this.addresses])];
    return Promise.any(addresses.map((address) => call(this.#connectionTo(address)))).catch((error: unknown) => {
      const errors: unknown[] = (error as AggregateError).errors;
      throw errors.find(isAccessDenied) ?? errors[0];
    });
  }

  /** Looks for the nodes, unless some are known. */
  async discover(): Promise<void> {
    if (this.ready.size === 0) await this.#refresh();
  }

  /** Waits briefly and looks for the nodes again. Throws `problem` if the connections have been closed. */
  async recoverFrom(problem: Error): Promise<void> {
    await pause(RETRY_DELAY_MS);
    if (this.#isClosed) throw problem;
    await this.#refresh();
  }

  #refresh(): Promise<void> {
    return (this.#refreshing ??= this.#refreshNodes().finally(() => (this.#refreshing = undefined)));
  }

  /** Refreshes the hash ring and the set of ready nodes. Throws if every node that answers denies access. */
  async #refreshNodes(): Promise<void> {
    const direct = await this.#fetchStatuses(this.addresses.map((address) => this.#connectionTo(address)));
    const reached = await this.#addIndirectNodes(direct);
    const known = reached[0]?.report;
    const denial = this.#accessError;
    this.#accessError = undefined;
    if (known === undefined && denial !== undefined) throw denial;
    if (known === undefined) return;
    this.addresses = known.nodes.map(({ address }) => address);
    this.#ring = new Ring({
      ...known.members,
      nodes: known.nodes.map(({ id }) => id),
      replicas: known.replicas,
      lost: [],
    });
    this.ready = new Map(reached.filter(({ report }) => report.ready).map(({ calls, report }) => [report.node, calls]));
    this.#readyReplicas = new Map(this.#ring.replicaSets.map((all) => [all, all.filter((id) => this.ready.has(id))]));
  }

  /**
   * Adds the nodes that can be reached only through an entry address. A load balancer chooses a node for each
   * connection, so this connects repeatedly and keeps one connection per node.
   */
  async #addIndirectNodes(direct: readonly ReachedNode[]): Promise<ReachedNode[]> {
    const reached = new Map<string, ReachedNode>();
    const add = (some: readonly ReachedNode[]): void => {
      for (const one of some) if (!reached.has(one.report.node)) reached.set(one.report.node, one);
    };
    add([...direct, ...(await this.#fetchStatuses([...this.#indirectConnections]))]);
    const members = (): number => [...reached.values()][0]?.report.nodes.length ?? Infinity;
    for (const entry of this.entries.filter((address) => !this.addresses.includes(address))) {
      for (let dials = 0; reached.size < members() && dials < DIALS_PER_NODE * members(); dials += 1) {
        if (this.#isClosed) break;
        const calls = this.open(entry);
        this.#indirectConnections.add(calls);
        const answered = await this.#fetchStatuses([calls]);
        if (answered.length === 0) break;
        add(answered);
      }
    }
    const used = new Set([...reached.values()].map(({ calls }) => calls));
    for (const calls of this.#indirectConnections)
      if (!used.has(calls) && this.#indirectConnections.delete(calls)) calls.close();
    return [...reached.values()];
  }

  /** Asks each connection for its node's status, and omits those that fail. */
  async #fetchStatuses(connections: readonly AdminCalls[]): Promise<ReachedNode[]> {
    const asked = connections.map(async (calls) => ({ calls, report: await calls.status(STATUS_TIMEOUT_MS) }));
    const reached: ReachedNode[] = [];
    for (const answer of await Promise.allSettled(asked)) {
      if (answer.status === 'fulfilled') reached.push(answer.value);
      else if (isAccessDenied(answer.reason)) this.#accessError = answer.reason;
    }
    return reached;
  }

  #connectionTo(address: string): AdminCalls {
    const calls = this.#connectionsByAddress.get(address) ?? this.open(address);
    this.#connectionsByAddress.set(address, calls);
    return calls;
  }
}
