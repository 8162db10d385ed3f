/** A connection to a machine that no longer answers must not keep the process alive after it is closed. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { Worker } from 'node:worker_threads';
import test, { type ExecutionContext } from 'ava';
import { validateTls } from '../../../src/adapters/cluster-file/tls-files.js';
import { watchNode } from '../../../src/adapters/grpc/admin/node-watch.js';
import { GrpcClientSession } from '../../../src/adapters/grpc/client-session.js';
import { createDialer, PLAINTEXT_DIALER } from '../../../src/adapters/grpc/tls.js';
import { Authority } from '../../integration/edge/certificates.js';
import { until } from '../../until.js';

/** Accepts one connection, and neither reads nor writes. */
async function silentServer(t: ExecutionContext): Promise<{ address: string; accepted: Promise<Socket> }> {
  const server = createServer({ pauseOnConnect: true });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const accepted = new Promise<Socket>((resolve) => server.once('connection', resolve));
  t.teardown(async () => {
    (await accepted).destroy();
    server.close();
  });
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, accepted };
}

/** Returns the port of a server whose accept queue is full, so that the kernel ignores further connections. */
async function fullServer(t: ExecutionContext): Promise<number> {
  const worker = new Worker(
    `const server = require('node:net').createServer().listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
      require('node:worker_threads').parentPort.postMessage(server.address().port);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`,
    { eval: true },
  );
  const [port] = (await once(worker, 'message')) as [number];
  const queued = [1, 2, 3].map(() => connect(port, '127.0.0.1').on('error', () => undefined));
  t.teardown(async () => {
    for (const socket of queued) socket.destroy();
    await worker.terminate();
  });
  await once(queued[0]!, 'connect');
  return port;
}

function openSession(address: string): { session: GrpcClientSession; socket: Socket } {
  const created: unknown[] = [];
  const onSocket = (message: unknown): void => void created.push(message);
  subscribe('net.client.socket', onSocket);
  const session = new GrpcClientSession(address, PLAINTEXT_DIALER(address));
  unsubscribe('net.client.socket', onSocket);
  return { session, ...(created[0] as { socket: Socket }) };
}

test('closing a session abandons its connection attempt', async (t) => {
  const { session, socket } = openSession(`127.0.0.1:${await fullServer(t)}`);
  session.close();
  await until(() => socket.destroyed);
  t.notRegex(String(socket.errored), /ETIMEDOUT/);
});

test('closing a statistics stream abandons its TLS handshake', async (t) => {
  const { address, accepted } = await silentServer(t);
  const dialer = createDialer({ tls: validateTls((await Authority.make('test')).issue('a client', [])) });
  const close = watchNode(address, { onSample: () => undefined, onEnd: () => undefined }, dialer);
  const socket = await accepted;
  await once(socket.resume(), 'data');
  close();
  await t.notThrowsAsync(until(() => socket.destroyed));
});

test('closing a session does not wait for ever to send its data', async (t) => {
  const { address, accepted } = await silentServer(t);
  const { session, socket } = openSession(address);
  // A SETTINGS frame and a WINDOW_UPDATE frame, which each allow 1 GiB in flight.
  (await accepted).write(Buffer.from('00000604000000000000044000000000000408000000000040000000', 'hex'));
  await until(() => session.isUp);
  const stream = session.open('/silent', 0, { received: () => undefined, ended: () => undefined });
  stream.write(Buffer.alloc(32 * 2 ** 20), () => undefined);
  await until(() => socket.bytesWritten > 2 ** 20);
  session.close();
  await t.notThrowsAsync(until(() => socket.destroyed));
});
