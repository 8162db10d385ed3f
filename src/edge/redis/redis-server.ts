/** The Redis endpoint: a RESP2 and RESP3 server. It stores no data, so a cluster can have any number of endpoints. */
import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import { isLoopback } from '../../core/access/insecure-bind.js';
import type { UploadBudget } from '../../core/limits/upload-budget.js';
import type { Log } from '../../ports/log.js';
import type { Tls } from '../../ports/tls.js';
import { listen } from '../http-server.js';
import { certificateOf, routeByFirstByte, startCertificateReload } from '../tls-detection.js';
import { Connection, type FlushQueue } from './connection.js';
import { ServerContext, type ServerDeps } from './server-context.js';
import { ReplyWriter } from './resp/reply-writer.js';
import { RedisSession } from './session.js';

interface RedisServerOptions extends ServerDeps {
  /** TLS certificates. If omitted, only unencrypted connections are served. */
  readonly tls?: Tls | undefined;
  /** Bind address. */
  readonly host: string;
  /** TCP port to listen on; 0 selects a free port. */
  readonly port: number;
  /** Bounds the requests that are still arriving. */
  readonly uploads: UploadBudget;
  readonly log: Log;
}

export interface RedisServer {
  readonly port: number;
  /** Stops accepting connections and waits for the commands in flight. */
  close(): Promise<void>;
}

/** Maximum number of client connections, equal to the default `maxclients` of Redis. */
const CONNECTIONS_MAX = 10_000;
const KEEP_ALIVE_MS = 300_000;
/** Time limit for a connection's first byte, which distinguishes TLS from plaintext. */
const FIRST_BYTE_TIMEOUT_MS = 60_000;
/** Shutdown grace period, long enough for an SDK call to finish. */
const SHUTDOWN_GRACE_MS = TOTAL_TIMEOUT_MS;

/** Starts the Redis endpoint. Rejects with the socket error, such as EADDRINUSE, if it cannot listen. */
export async function startRedisServer(options: RedisServerOptions): Promise<RedisServer> {
  const site = new ConnectionManager(options);
  const { server, close } = createListener(options, (socket, isEncrypted) => site.take(socket, isEncrypted));
  const port = await listen(server, options.port, options.host);
  site.endpoint.port = port;
  return {
    port,
    close: async () => {
      close();
      const closed = new Promise<void>((resolve) => void server.close(() => resolve()));
      await site.end();
      site.endpoint.scriptRunner.close();
      await closed;
    },
  };
}

/** Creates the listener. `allowHalfOpen` lets clients receive replies after they have finished sending. */
function createListener(
  { tls }: RedisServerOptions,
  take: (socket: Socket, isEncrypted: boolean) => void,
): { readonly server: Server; readonly close: () => void } {
  const settings = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
  const plain = createServer(settings, (socket) => take(socket, false));
  if (tls === undefined) return { server: plain, close: () => undefined };
  const secure = createTlsServer({ ...settings, ...certificateOf(tls) }, (socket) => take(socket, true));
  secure.on('tlsClientError', (_, socket) => socket.destroy());
  const timer = startCertificateReload(secure, tls);
  const server = createServer(settings, (socket) => routeByFirstByte(socket, plain, secure, FIRST_BYTE_TIMEOUT_MS));
  return { server, close: () => clearInterval(timer) };
}

class ConnectionManager implements FlushQueue {
  readonly endpoint: ServerContext;
  readonly #options: RedisServerOptions;
  readonly #connections = new Map<Connection, Socket>();
  readonly #writer = new ReplyWriter();
  #connectionsToFlush: Connection[] = [];
  #lastId = 0;
  /** Called when the last connection closes. */
  #onAllClosed: (() => void) | undefined;

  constructor(options: RedisServerOptions) {
    this.#options = options;
    this.endpoint = new ServerContext(options);
  }

  take(socket: Socket, isEncrypted: boolean): void {
    socket.on('error', () => socket.destroy());
    const refusal = this.#refusalMessage(socket, isEncrypted);
    if (refusal !== undefined) {
      socket.end(`-${refusal}\r\n`);
      return;
    }
    const { endpoint } = this;
    const address = `${socket.remoteAddress}:${socket.remotePort}`;
    const session = new RedisSession((this.#lastId += 1), address, endpoint.clock.monotonicMs());
    session.enter(endpoint.anonymousUser);
    const connection = new Connection(socket, session, endpoint, this, this.#options.uploads);
    endpoint.sessions.set(session.id, session);
    endpoint.connections += 1;
    this.#connections.set(connection, socket);
    socket.once('close', () => {
      session.enter(undefined);
      endpoint.sessions.delete(session.id);
      this.#connections.delete(connection);
      if (this.#connections.size === 0) this.#onAllClosed?.();
    });
  }

  /**
   * Schedules the connection's completed replies to be sent at the end of this event loop iteration. Connections are
   * served in the order added.
   */
  add(connection: Connection): void {
    if (connection.isDue) return;
    connection.isDue = true;
    if (this.#connectionsToFlush.push(connection) === 1) this.endpoint.clock.defer(() => this.#flush());
  }

  /** Drains all connections, and destroys those still open after the grace period. */
  async end(): Promise<void> {
    if (this.#connections.size === 0) return;
    const emptied = new Promise<void>((resolve) => (this.#onAllClosed = resolve));
    for (const connection of this.#connections.keys()) connection.end();
    const timer = this.endpoint.clock.setTimer(SHUTDOWN_GRACE_MS, () => {
      for (const socket of this.#connections.values()) socket.destroy();
    });
    await emptied;
    timer.cancel();
  }

  #flush(): void {
    const due = this.#connectionsToFlush;
    this.#connectionsToFlush = [];
    for (const connection of due) {
      connection.isDue = false;
      connection.flush(this.#writer);
    }
  }

  #refusalMessage({ remoteAddress = '' }: Socket, isEncrypted: boolean): string | undefined {
    if (this.#connections.size >= CONNECTIONS_MAX) {
      this.#options.log.warn(
        { connections: CONNECTIONS_MAX },
        'Rejected a connection: the connection limit has been reached',
      );
      return 'ERR max number of clients reached';
    }
    const isLocal = isLoopback(remoteAddress.replace(/^::ffff:/, ''));
    if (isLocal || isEncrypted || this.#options.tls === undefined) return undefined;
    return 'ERR Remote access to this endpoint requires TLS (rediss://). Nothing was done.';
  }
}
