/** Replaces the keepalive of a grpc-js server, which closes a connection after a late ping even while data moves. */
import type { Http2Server } from 'node:http2';
import { Server, type ServerInterceptor } from '@grpc/grpc-js';
import { SERVER_KEEPALIVE, SERVER_OPTIONS } from './grpc-options.js';
import { keepAlive } from './keepalive.js';

/**
 * Creates a server for {@link keepSessionsAlive}. It uses the keepalive of grpc-js if its sessions are inaccessible.
 */
export function createServer(interceptor: ServerInterceptor): Server {
  const options = { ...SERVER_OPTIONS, interceptors: [interceptor] };
  const server = new Server(options);
  if (listenersOf(server) !== undefined) return server;
  return new Server({
    ...options,
    'grpc.keepalive_time_ms': SERVER_KEEPALIVE.intervalMs,
    'grpc.keepalive_timeout_ms': SERVER_KEEPALIVE.timeoutMs,
  });
}

/** Monitors every new connection. Call this as soon as the server is bound. */
export function keepSessionsAlive(server: Server): void {
  for (const listener of listenersOf(server) ?? [])
    listener.on('session', (session) => keepAlive(session, SERVER_KEEPALIVE));
}

/** Returns the HTTP/2 servers from a private field of grpc-js, or undefined if it is not as expected. */
function listenersOf(server: Server): Iterable<Http2Server> | undefined {
  const listeners: unknown = Reflect.get(server, 'http2Servers');
  return listeners instanceof Map ? (listeners as Map<Http2Server, unknown>).keys() : undefined;
}
