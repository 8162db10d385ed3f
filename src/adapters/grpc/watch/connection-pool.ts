/** Pools the HTTP/2 connections that carry watch streams (notifications of key changes). */
import { TokenBucket } from '../../../core/limits/token-bucket.js';
import { GrpcClientSession } from '../client-session.js';
import type { Dialer } from '../tls.js';

/**
 * Maximum watch streams per connection. This stays below the server's limit, beyond which HTTP/2 silently queues new
 * streams.
 */
const STREAMS_MAX = 500;
/**
 * Limits how fast streams are opened on one connection, and so how fast they can be cancelled. Node's HTTP/2 server
 * drops a connection that cancels more than 1,000 streams plus 33 per second. The burst leaves room for STREAMS_MAX.
 */
const OPEN_RATE = { burst: 450, ratePerSecond: 30 };
/**
 * If a load balancer routes a connection to a different node than requested, the connection stays open this long so
 * that watches of that node can reuse it.
 */
const LINGER_MS = 1_500;

interface Connection {
  readonly session: GrpcClientSession;
  readonly address: string;
  /**
   * The name of the node at the other end. Until the first response this is the requested node, although a load
   * balancer may choose another.
   */
  node: string | undefined;
  streams: number;
  readonly opens: TokenBucket;
}

export class ConnectionPool {
  readonly #connections = new Set<Connection>();

  constructor(private readonly dialer: Dialer) {}

  /** Reserves one stream on a connection to `node` at `address`. */
  acquire(address: string, node: string | undefined): Connection {
    const nowMs = performance.now();
    for (const connection of this.#connections) {
      if (connection.address !== address || connection.node !== node || connection.streams >= STREAMS_MAX) continue;
      if (!connection.session.acceptsStreams || !connection.opens.tryTake(1, nowMs).granted) continue;
      connection.streams += 1;
      return connection;
    }
    const connection = {
      session: new GrpcClientSession(address, this.dialer(address)),
      address,
      node,
      streams: 1,
      opens: new TokenBucket(OPEN_RATE),
    };
    this.#connections.add(connection);
    return connection;
  }

  /** Records which node answered on a connection. */
  identify(connection: Connection, node: string): void {
    if (connection.node === node) return;
    connection.node = node;
    connection.streams += 1;
    setTimeout(() => this.release(connection), LINGER_MS).unref();
  }

  /** Keeps new streams off a connection that failed. */
  retire(connection: Connection): void {
    this.#connections.delete(connection);
  }

  release(connection: Connection): void {
    connection.streams -= 1;
    if (connection.streams > 0) return;
    this.retire(connection);
    connection.session.close();
  }
}
