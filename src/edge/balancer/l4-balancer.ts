/** Layer 4 load balancer: forwards TCP connections to healthy nodes without inspecting the traffic. */
import { createServer, type AddressInfo, type LookupFunction, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { L4_CHECK_PERIOD_MS, L4_CONNECT_TIMEOUT_MS, L4_CONNECTIONS_MAX } from '../../core/defaults.js';
import { L4Node, shownAddressOf, type L4Backend, type L4NodeStats, type L4Bytes } from './l4-node.js';
import { checkNode } from './l4-checks.js';
import type { L4DialOptions } from './l4-dial.js';
import { healthAfter, isPassing, type L4CheckResult } from './l4-health.js';
import { listen } from '../http-server.js';
import { pickNode, type L4Strategy } from './l4-strategy.js';

export interface L4Options {
  readonly host: string;
  /** TCP port to listen on; 0 selects a free port. */
  readonly port: number;
  /** The initial nodes: at least one, with unique names. */
  readonly backends: readonly L4Backend[];
  /** How the balancer picks a node for each new connection. Defaults to `least-connections`. */
  readonly strategy?: L4Strategy | undefined;
  /** Maximum number of client connections, 1024 by default. Excess connections are closed immediately. */
  readonly connectionsMax?: number | undefined;
  /** Interval between health checks of a node, 250 ms by default. */
  readonly checkPeriodMs?: number | undefined;
  /** Timeout of a health check or connection attempt, 500 ms by default. It excludes the DNS look-up. */
  readonly timeoutMs?: number | undefined;
  /** Resolves the nodes' host names. Defaults to `dns.lookup`. */
  readonly lookup?: LookupFunction | undefined;
  /** Called after each health change, membership change or accept failure. Must not throw. */
  readonly onEvent?: ((event: L4Event) => void) | undefined;
  /** Returns a uniform random number in [0, 1). */
  readonly random: () => number;
}

export type L4Event =
  | { readonly event: 'nodeDown'; readonly node: string; readonly reason: string; readonly cut: number }
  | { readonly event: 'nodeUp'; readonly node: string }
  /** A node joined or left the cluster. A node that changes its address is removed with `movedTo`, and added again. */
  | { readonly event: 'nodeAdded' | 'nodeRemoved'; readonly node: string; readonly movedTo?: string }
  /** Accepting a client connection failed, for example because the process ran out of file descriptors. */
  | { readonly event: 'notAccepted'; readonly reason: string };

export interface L4Stats {
  readonly connections: {
    readonly open: number;
    /** Connections forwarded to a node. */
    readonly total: number;
    /** Connection attempts retried on another node. */
    readonly retried: number;
    /** Rejected connections, by reason. */
    readonly refused: { readonly tooMany: number; readonly noNode: number };
  };
  readonly bytes: L4Bytes;
  /** Statistics per node in backend order, including nodes that have left the cluster. */
  readonly nodes: readonly L4NodeStats[];
}

export class L4Balancer {
  readonly #nodes: L4Node[];
  /** Client sockets that stay paused until a connection to a node is open. */
  readonly #waitingClients = new Set<Socket>();
  readonly #server: Server;
  /** Stops the health checks. */
  readonly #healthCheckAbort = new AbortController();
  #stopped: Promise<void> | undefined;
  #onDrained: () => void = () => undefined;
  #lastIndex = -1;
  #retryCount = 0;
  #refusedOverLimit = 0;
  #refusedNoHealthyNode = 0;

  private constructor(private readonly options: L4Options) {
    this.#nodes = options.backends.map((backend, index) => new L4Node(backend, index));
    this.#server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (client) => void this.#accept(client));
    this.#server.maxConnections = options.connectionsMax ?? L4_CONNECTIONS_MAX;
    this.#server.on('drop', () => (this.#refusedOverLimit += 1));
  }

  /** Health-checks every node, then listens. Rejects with the socket error, such as EADDRINUSE. */
  static async start(options: L4Options): Promise<L4Balancer> {
    const balancer = new L4Balancer(options);
    await Promise.all(balancer.#nodes.map((node) => balancer.#check(node)));
    try {
      await listen(balancer.#server, options.port, options.host);
      balancer.#server.on('error', ({ message }) => balancer.#emit({ event: 'notAccepted', reason: message }));
    } catch (error) {
      balancer.#healthCheckAbort.abort();
      throw error;
    }
    return balancer;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Replaces the list of backends. Existing connections to removed nodes stay open. */
  use(backends: readonly L4Backend[]): void {
    for (const node of this.#nodes.filter(({ isMember }) => isMember)) {
      if (backends.some((backend) => isSameBackend(backend, node.backend))) continue;
      node.isMember = false;
      const moved = backends.find(({ name }) => name === node.name);
      this.#emit({ event: 'nodeRemoved', node: node.name, ...(moved && { movedTo: shownAddressOf(moved) }) });
    }
    for (const backend of backends) {
      if (this.#nodes.some((node) => node.isMember && isSameBackend(backend, node.backend))) continue;
      const node = new L4Node(backend, this.#nodes.length);
      this.#nodes.push(node);
      this.#emit({ event: 'nodeAdded', node: node.name });
      void this.#check(node);
    }
  }

  stats(): L4Stats {
    const nodes = this.#nodes.map((node) => node.stats());
    const total = (of: (node: L4NodeStats) => number): number => nodes.reduce((all, node) => all + of(node), 0);
    return {
      connections: {
        open: total(({ connections }) => connections.open),
        total: total(({ connections }) => connections.total),
        retried: this.#retryCount,
        refused: { tooMany: this.#refusedOverLimit, noNode: this.#refusedNoHealthyNode },
      },
      bytes: { up: total(({ bytes }) => bytes.up), down: total(({ bytes }) => bytes.down) },
      nodes,
    };
  }

  /**
   * Stops accepting connections, lets open ones drain for `drainMs`, then resets them. Health checks continue while
   * draining. Repeated calls return the same promise.
   */
  stop(drainMs: number): Promise<void> {
    this.#stopped ??= this.#stop(drainMs);
    return this.#stopped;
  }

  /** Resets all open connections immediately, even while draining. */
  cut(): void {
    for (const client of this.#waitingClients) client.resetAndDestroy();
    for (const node of this.#nodes) node.cutAll();
  }

  async #stop(drainMs: number): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    const empty = new Promise<void>((resolve) => (this.#onDrained = resolve));
    this.#notifyIfDrained();
    const drain = setTimeout(() => this.cut(), drainMs);
    await empty;
    clearTimeout(drain);
    this.#healthCheckAbort.abort();
    await closed;
  }

  get #dialOptions(): L4DialOptions {
    return { timeoutMs: this.options.timeoutMs ?? L4_CONNECT_TIMEOUT_MS, lookup: this.options.lookup };
  }

  /** Runs one health check and schedules the next, until the node is removed or the balancer stops. */
  async #check(node: L4Node): Promise<void> {
    const { checkPeriodMs = L4_CHECK_PERIOD_MS } = this.options;
    const finding = await checkNode(node.backend, () => node.health.kind === 'down', this.#dialOptions);
    if (this.#healthCheckAbort.signal.aborted || !node.isMember) return;
    if (finding !== undefined) this.#updateHealth(node, finding);
    sleep(checkPeriodMs, undefined, { signal: this.#healthCheckAbort.signal }).then(
      () => void this.#check(node),
      () => undefined,
    );
  }

  async #accept(client: Socket): Promise<void> {
    this.#waitingClients.add(client);
    client.on('error', () => undefined);
    const found = await this.#connectToHealthyNode(client);
    this.#waitingClients.delete(client);
    if (found === undefined) {
      if (!client.destroyed) client.resetAndDestroy();
    } else {
      found.node.carry(client, found.socket, () => this.#notifyIfDrained());
    }
    this.#notifyIfDrained();
  }

  /**
   * Tries the healthy nodes one by one until a connection succeeds. The client does not notice failed attempts, because
   * no data has been forwarded yet.
   */
  async #connectToHealthyNode(client: Socket): Promise<{ node: L4Node; socket: Socket } | undefined> {
    const tried = new Set<L4Node>();
    for (let node = this.#pick(client, tried); node !== undefined; node = this.#pick(client, tried)) {
      if (tried.size > 0) this.#retryCount += 1;
      tried.add(node);
      const dialled = await node.dial(this.#dialOptions);
      if (dialled.kind === 'failed') {
        if (dialled.finding !== undefined) this.#updateHealth(node, dialled.finding);
      } else if (node.isUp && !client.destroyed) {
        return { node, socket: dialled.socket };
      } else {
        dialled.socket.destroy();
      }
      if (client.destroyed) return undefined;
    }
    this.#refusedNoHealthyNode += 1;
    return undefined;
  }

  #pick(client: Socket, tried: ReadonlySet<L4Node>): L4Node | undefined {
    const { strategy = 'least-connections', random } = this.options;
    const ready = this.#nodes.filter((node) => node.isUp && !tried.has(node));
    const draw = { lastIndex: this.#lastIndex, source: client.remoteAddress ?? '', random };
    const node = pickNode(strategy, ready, draw);
    if (node !== undefined) this.#lastIndex = node.index;
    return node;
  }

  #updateHealth(node: L4Node, finding: L4CheckResult): void {
    const before = node.health;
    const isAnotherPassing = this.#nodes.some((other) => other !== node && other.isMember && isPassing(other.health));
    node.health = healthAfter(before, finding, isAnotherPassing);
    const { health } = node;
    if (before.kind === 'up' && health.kind === 'down') {
      this.#emit({ event: 'nodeDown', node: node.name, reason: health.reason, cut: node.abandon() });
    } else if (before.kind === 'down' && health.kind === 'up') {
      this.#emit({ event: 'nodeUp', node: node.name });
    }
  }

  #emit(event: L4Event): void {
    this.options.onEvent?.(event);
  }

  /** Completes a pending `stop` if no connections remain. */
  #notifyIfDrained(): void {
    if (this.#waitingClients.size === 0 && this.#nodes.every(({ connections }) => connections === 0)) this.#onDrained();
  }
}

function isSameBackend(one: L4Backend, other: L4Backend): boolean {
  return isDeepStrictEqual([one.name, one.address, one.http], [other.name, other.address, other.http]);
}
