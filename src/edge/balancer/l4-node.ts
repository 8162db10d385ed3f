/** The balancer's state for one node: health, open connections and traffic counters. */
import type { Socket } from 'node:net';
import { L4_KEEPALIVE_MS } from '../../core/defaults.js';
import { formatAddress, type HostPort } from '../../core/cluster-file/address.js';
import { dialNode, type L4DialOptions, type L4DialResult } from './l4-dial.js';
import { UNCHECKED, type L4Health } from './l4-health.js';
import type { L4Candidate } from './l4-strategy.js';

/** Configuration of a node behind the balancer. */
export interface L4Backend {
  /** The node's id, or its address if the id is unknown. */
  readonly name: string;
  /** Address to which connections are forwarded. */
  readonly address: HostPort;
  /** The address to report, if a fault-injection proxy has the node's configured one. Default: `address`. */
  readonly shownAddress?: string | undefined;
  /** Address of the node's status server, for /readyz checks. If omitted, health checks only open a TCP connection. */
  readonly http?: HostPort | undefined;
}

export interface L4Bytes {
  /** Bytes received from clients. */
  readonly up: number;
  /** Bytes received from nodes. */
  readonly down: number;
}

export interface L4NodeStats {
  readonly node: string;
  readonly address: string;
  readonly state: L4Health['kind'];
  /** `failed` counts failed connection attempts, `cut` the connections reset because the node went down. */
  readonly connections: {
    readonly open: number;
    readonly total: number;
    readonly failed: number;
    readonly cut: number;
  };
  readonly bytes: L4Bytes;
}

export class L4Node implements L4Candidate {
  health: L4Health = UNCHECKED;
  /** False once the node has left the cluster. It then receives no new connections. */
  isMember = true;
  readonly #relays = new Set<L4Relay>();
  #pendingDials = 0;
  #totalConnections = 0;
  #failedDials = 0;
  #resetConnectionCount = 0;
  /** Bytes transferred by connections that have closed. */
  #bytes: L4Bytes = { up: 0, down: 0 };

  constructor(
    readonly backend: L4Backend,
    readonly index: number,
  ) {}

  get name(): string {
    return this.backend.name;
  }

  get isUp(): boolean {
    return this.isMember && this.health.kind === 'up';
  }

  /** Number of open and pending connections. Counting pending ones spreads a burst of clients across the nodes. */
  get connections(): number {
    return this.#relays.size + this.#pendingDials;
  }

  /** Opens a connection to the node. Never rejects. */
  async dial(options: L4DialOptions): Promise<L4DialResult> {
    this.#pendingDials += 1;
    const dialled = await dialNode(this.backend.address, options);
    this.#pendingDials -= 1;
    if (dialled.kind === 'failed') this.#failedDials += 1;
    return dialled;
  }

  carry(client: Socket, socket: Socket, over: () => void): void {
    this.#totalConnections += 1;
    const relay = new L4Relay(client, socket, (bytes) => {
      this.#relays.delete(relay);
      this.#bytes = sum(this.#bytes, bytes);
      over();
    });
    this.#relays.add(relay);
  }

  /** Resets all connections and returns their number. */
  cutAll(): number {
    const count = this.#relays.size;
    for (const relay of this.#relays) relay.cut();
    return count;
  }

  /** Resets the connections of a failed node, so that its clients reconnect elsewhere. Returns their number. */
  abandon(): number {
    const count = this.cutAll();
    this.#resetConnectionCount += count;
    return count;
  }

  stats(): L4NodeStats {
    const { backend, health } = this;
    return {
      node: backend.name,
      address: shownAddressOf(backend),
      state: health.kind,
      connections: {
        open: this.#relays.size,
        total: this.#totalConnections,
        failed: this.#failedDials,
        cut: this.#resetConnectionCount,
      },
      bytes: [...this.#relays].reduce((bytes, relay) => sum(bytes, relay.bytes), this.#bytes),
    };
  }
}

export function shownAddressOf({ shownAddress, address }: L4Backend): string {
  return shownAddress ?? formatAddress(address);
}

function sum(one: L4Bytes, other: L4Bytes): L4Bytes {
  return { up: one.up + other.up, down: one.down + other.down };
}

/** Pipes data in both directions between a client socket and a node socket until both close. */
export class L4Relay {
  #openSockets = 2;

  /**
   * Both sockets must have `allowHalfOpen` set, and no data may have been read from `client` yet. The `over` callback
   * runs once both sockets have closed.
   */
  constructor(
    private readonly client: Socket,
    private readonly node: Socket,
    private readonly over: (bytes: L4Bytes) => void,
  ) {
    for (const socket of [client, node]) {
      socket.setNoDelay(true).setKeepAlive(true, L4_KEEPALIVE_MS);
      socket.on('error', () => this.cut());
      socket.on('close', () => this.#onSocketClosed(socket));
    }
    // `pipe` applies backpressure and propagates a half-close in each direction separately.
    client.pipe(node);
    node.pipe(client);
  }

  get bytes(): L4Bytes {
    return { up: this.client.bytesRead, down: this.node.bytesRead };
  }

  /** Resets both sockets. A normal close would make truncated data look complete. */
  cut(): void {
    for (const socket of [this.client, this.node]) {
      // A reset fails during a shutdown, and the socket then never closes. Its data is complete, so no reset is needed.
      if (socket.writableEnded && socket.writableLength === 0 && !socket.writableFinished) socket.destroy();
      else if (!socket.destroyed) socket.resetAndDestroy();
    }
  }

  #onSocketClosed(socket: Socket): void {
    // After a clean close, let the other socket flush its remaining data.
    const isClean = socket.readableEnded && socket.writableFinished;
    if (!isClean) this.cut();
    this.#openSockets -= 1;
    if (this.#openSockets === 0) this.over(this.bytes);
  }
}
