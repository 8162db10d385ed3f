/** Shared server helpers for listening, responding and shutting down. */
import type { Server, ServerResponse } from 'node:http';
import type { AddressInfo, Server as TcpServer } from 'node:net';
import { pipeline } from 'node:stream/promises';

export const JSON_TYPE = 'application/json; charset=utf-8';
/** A spike opens many connections at once. The kernel drops or resets those beyond the backlog, by default 511. */
const LISTEN_BACKLOG = 4_096;

/** Starts listening and resolves with the port. Rejects with the socket error, such as EADDRINUSE. */
export function listen(server: TcpServer, port: number, host: string): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ port, host, exclusive: true, backlog: LISTEN_BACKLOG }, () => {
      server.removeListener('error', reject);
      resolve((server.address() as AddressInfo).port);
    });
  });
}

/** Stops accepting connections and closes idle ones. Closes the rest after `graceMs`. */
export function close(server: Server, graceMs = 0): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => server.closeAllConnections(), graceMs);
    server.close(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}

/** Sends a response. For HEAD requests, Node.js omits the body but keeps Content-Length. */
export function send(
  response: ServerResponse,
  status: number,
  headers: Readonly<Record<string, string>>,
  body: string | Uint8Array,
): void {
  // On a 304, Content-Length would have to describe the omitted body, so leave it out. A 204 must not have it.
  const fields = status === 304 || status === 204 ? [] : ['content-length', String(Buffer.byteLength(body))];
  for (const name in headers) fields.push(name, headers[name]!);
  response.writeHead(status, fields);
  response.end(body);
}

/** Streams a response with backpressure, until the source ends or the client disconnects. */
export async function sendStream(
  response: ServerResponse,
  status: number,
  headers: Readonly<Record<string, string>>,
  body: string | Uint8Array,
  pieces: AsyncIterable<string>,
): Promise<void> {
  response.writeHead(status, headers);
  response.write(body);
  try {
    await pipeline(pieces, response);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error;
  }
}
