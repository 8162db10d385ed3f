/** Timeouts and shutdown of a port that serves both HTTP and HTTPS. */
import { once } from 'node:events';
import type { ServerOptions } from 'node:http';
import { connect, type Socket } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import test, { type ExecutionContext } from 'ava';
import { startHttpListener, type HttpListener } from '../../src/edge/http-listener.js';
import { Authority } from '../integration/edge/certificates.js';

const host = '127.0.0.1';
const { ca, cert, key } = (await Authority.make('test')).issue('n1', [host]);
const tls = { ca: Buffer.from(ca), cert: Buffer.from(cert), key: Buffer.from(key) };
/** The first byte of a TLS handshake. */
const HANDSHAKE = '\x16';
/** Node measures these in real time. The limit also applies to the handshakes and requests that must succeed. */
const TIMEOUTS: ServerOptions = { requestTimeout: 10_000, connectionsCheckingInterval: 250 };

/** Opens a port whose responses never end. */
async function open(t: ExecutionContext, options: ServerOptions): Promise<HttpListener> {
  const server = await startHttpListener({ host, port: 0, tls }, options, (request, response) => {
    if (request.method === 'GET') response.write('stream');
  });
  t.teardown(() => server.close());
  return server;
}

/** Sends `text` and resolves with everything received once the server closes the connection. */
function untilClosed(socket: Socket, text: string): Promise<string> {
  let received = '';
  socket.on('data', (data: Buffer) => (received += data.toString())).on('error', () => undefined);
  socket.write(text);
  return new Promise((resolve) => socket.once('close', () => resolve(received)));
}

test('closing cuts off streams, silent connections and unfinished handshakes after the grace period', async (t) => {
  const server = await open(t, {});
  const { port } = server;
  const stalled = [untilClosed(connect(port, host), ''), untilClosed(connect(port, host), HANDSHAKE)];
  const sockets = [connect(port, host), connectSecurely({ port, host, ca })];
  const streams = sockets.map((socket) => untilClosed(socket, 'GET / HTTP/1.1\r\nHost: a\r\n\r\n'));
  await Promise.all(sockets.map((socket) => once(socket, 'data')));
  await server.close(20);
  for (const received of await Promise.all(streams)) t.regex(received, /stream/);
  t.deepEqual(await Promise.all(stalled), ['', '']);
});

type Dial = (options: { port: number; host: string; ca: string }) => Socket;

for (const [name, certificates, dial] of [
  ['HTTP', undefined, connect],
  ['HTTP on a port with TLS', tls, connect],
  ['HTTPS', tls, connectSecurely],
] as [string, typeof tls | undefined, Dial][]) {
  test(`an idle connection outlasts a load balancer’s timeout, but does not delay shutdown: ${name}`, async (t) => {
    let accepted: Socket | undefined;
    const server = await startHttpListener({ host, port: 0, tls: certificates }, TIMEOUTS, (request, response) => {
      accepted = request.socket;
      response.end();
    });
    t.teardown(() => server.close());
    const socket = dial({ port: server.port, host, ca });
    const received = untilClosed(socket, 'GET / HTTP/1.1\r\nHost: a\r\n\r\n');
    await once(socket, 'data');
    // The request timeout ends this later connection, and must spare the idle one.
    await untilClosed(connect(server.port, host), 'GET / HTTP/1.1\r\n');
    t.false(accepted!.destroyed);
    t.true(accepted!.timeout! > 600_000);
    await server.close(3_600_000);
    t.regex(await received, /keep-alive: timeout=620/i);
  });
}

test('unfinished requests and handshakes time out', async (t) => {
  const { port } = await open(t, TIMEOUTS);
  const handshake = untilClosed(connect(port, host), HANDSHAKE);
  const requests = ['GET / HTTP/1.1\r\n', 'PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n1'].flatMap((text) =>
    [connect(port, host), connectSecurely({ port, host, ca })].map((socket) => untilClosed(socket, text)),
  );
  for (const received of await Promise.all(requests)) t.regex(received, /^HTTP\/1.1 408/);
  t.is(await handshake, '');
});
