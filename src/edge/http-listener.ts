/**
 * Serves HTTP and, if certificates are configured, HTTPS on the same port. Handlers use {@link ConnectionSecurity} to
 * restrict plain HTTP to local clients and public routes.
 */
import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerOptions } from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import { createServer as createFront, type Server as TcpServer, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { isLoopback } from '../core/access/insecure-bind.js';
import type { Tls } from '../ports/tls.js';
import { close, listen } from './http-server.js';
import { certificateOf, routeByFirstByte, startCertificateReload } from './tls-detection.js';

/**
 * A load balancer must close an idle connection before the server does. Otherwise it can send a request on a closing
 * connection and answer 502. This exceeds idle timeouts of up to 10 minutes.
 */
const KEEP_ALIVE_MS = 620_000;

export interface HttpListener {
  readonly port: number;
  /** Stops accepting connections, and closes the remaining ones after `graceMs`. */
  close(graceMs?: number): Promise<void>;
}

/** Starts listening. Rejects with the socket error, such as EADDRINUSE. */
export async function startHttpListener(
  where: { readonly host: string; readonly port: number; readonly tls?: Tls | undefined },
  given: ServerOptions,
  answer: RequestListener,
): Promise<HttpListener> {
  const options = { keepAliveTimeout: KEEP_ALIVE_MS, ...given };
  const plain = createServer(options, answer);
  if (where.tls === undefined) {
    const port = await listen(plain, where.port, where.host);
    return { port, close: (graceMs) => close(plain, graceMs) };
  }
  const { tls } = where;
  const { headersTimeout } = plain;
  const secure = createSecureServer({ ...options, ...certificateOf(tls), handshakeTimeout: headersTimeout }, answer);
  const sockets = new Set<Socket>();
  const front = createFront({ noDelay: true }, (socket) => {
    sockets.add(socket.once('close', () => sockets.delete(socket)));
    routeByFirstByte(socket, plain, secure, headersTimeout);
  });
  const port = await listen(front, where.port, where.host);
  // Emit `listening` manually: both servers get their sockets from `front` and never listen themselves, but Node.js
  // tracks connections and enforces timeouts only after this event.
  for (const server of [plain, secure]) server.emit('listening');
  const timer = startCertificateReload(secure, tls);
  return {
    port,
    close: (graceMs) => {
      clearInterval(timer);
      return closeHttpAndHttps(front, [plain, secure], sockets, graceMs);
    },
  };
}

/** Security properties of a request's connection. */
export interface ConnectionSecurity {
  /** Whether the client has a loopback address. */
  readonly isLocal: boolean;
  readonly isEncrypted: boolean;
}

export function connectionSecurityOf({ socket }: IncomingMessage): ConnectionSecurity {
  const from = (socket.remoteAddress ?? '').replace(/^::ffff:/, '');
  return { isLocal: isLoopback(from), isEncrypted: (socket as Partial<TLSSocket>).encrypted === true };
}

/** `sockets` includes the connections that no HTTP server knows yet: silent ones, and those in a TLS handshake. */
function closeHttpAndHttps(
  front: TcpServer,
  servers: readonly (Server | SecureServer)[],
  sockets: ReadonlySet<Socket>,
  graceMs = 0,
): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => {
      for (const socket of sockets) socket.destroy();
    }, graceMs);
    front.close(() => {
      clearTimeout(timer);
      resolve();
    });
    // Closes the idle connections and stops the timer that checks for timeouts.
    for (const server of servers) server.close();
  });
}
