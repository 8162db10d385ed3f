/** Tests that moving bytes count as progress, through a proxy that limits the rate in both directions. */
import { once } from 'node:events';
import {
  connect as connectHttp2,
  createServer as createHttp2Server,
  type Http2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { AdminConnection } from '../../../src/adapters/grpc/admin/admin-connection.js';
import { keepAlive } from '../../../src/adapters/grpc/keepalive.js';
import { withGrpcHeader } from '../../../src/adapters/grpc/message-framing.js';
import { PLAINTEXT_DIALER } from '../../../src/adapters/grpc/tls.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import { get, startWire, TestPipe } from '../transport-harness.js';
import { until } from '../../until.js';
import { EPOCHS, node, NOWHERE } from './link-node.js';

async function listen(t: ExecutionContext, server: Server): Promise<string> {
  server.on('connection', (socket) => t.teardown(() => void socket.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts a proxy that passes at most 100 KB/s, and nothing once `isCut` is set. */
async function slowProxy(t: ExecutionContext, target: string): Promise<{ address: string; isCut: boolean }> {
  const proxy = { address: '', isCut: false };
  const relay = (from: Socket, to: Socket): void => {
    let queued = Buffer.alloc(0);
    const timer = setInterval(() => {
      if (proxy.isCut || queued.length === 0) return;
      to.write(queued.subarray(0, 2_000));
      queued = queued.subarray(2_000);
    }, 20).unref();
    from.on('data', (chunk: Buffer) => (queued = Buffer.concat([queued, chunk])));
    from.on('error', () => undefined);
    from.on('close', () => {
      clearInterval(timer);
      if (!proxy.isCut) to.destroy();
    });
  };
  const server = createServer((near) => {
    const far = connect(Number(target.split(':')[1]), '127.0.0.1');
    t.teardown(() => void far.destroy());
    relay(near, far);
    relay(far, near);
  });
  proxy.address = await listen(t, server);
  return proxy;
}

/** Starts a server whose reply to any call takes five seconds through its proxy. */
async function slowDownload(t: ExecutionContext) {
  const server = createHttp2Server().on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => undefined).resume();
    stream.respond({}, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 }));
    stream.end(withGrpcHeader(Buffer.alloc(500_000)));
  });
  return { server, proxy: await slowProxy(t, await listen(t, server)) };
}

test('an SDK stream reports the progress of a download and of an upload', async (t) => {
  const { server, kv } = await startWire();
  t.teardown(() => server.stop());
  const value = Buffer.alloc(100_000, 1);
  kv.stored.set('large', { value, encoding: 'bytes', version: NO_VERSION, accepted: NO_BALLOT });
  let reports = 0;
  const { address } = await slowProxy(t, server.address);
  const pipe = Object.assign(new TestPipe(address), { progressed: () => (reports += 1) });
  t.teardown(() => pipe.pipe.close());
  await until(() => pipe.hello !== undefined, 'the stream is open');
  await pipe.ask(get('large'));
  t.true(reports > 0);
  reports = 0;
  pipe.pipe.send(Array.from({ length: 500 }, (_, id) => ({ id, request: get(String(id).padEnd(500, 'k')) })));
  await until(() => reports > 0, 'the node reports progress');
  t.is(kv.asked.length, 1);
  t.deepEqual(pipe.echoes, []);
});

test('a peer link reports the progress of a request and of its reply', async (t) => {
  const requestsAtReports = new Set<number>();
  const b = node('b');
  const a = Object.assign(node('a'), { progressed: () => requestsAtReports.add(b.requests.length) });
  const keys = Array.from({ length: 200 }, (_, index) => String(index).padEnd(500, 'k'));
  const replies = [{ kind: 'keys', keys, deleted: [], through: null }] as const;
  b.answer = () => ({ kind: 'forwarded', to: 1, bulk: false, indexes: [0], replies });
  await b.start({ a: NOWHERE });
  t.teardown(() => b.stop());
  await a.start({ b: (await slowProxy(t, b.server.address)).address });
  t.teardown(() => a.stop());
  await until(() => a.ups.length > 0, 'the link is up');
  a.links.send(['b'], { kind: 'forward', id: 1, bulk: false, epochs: EPOCHS, messages: keys.map(get) });
  await until(() => a.answers.length > 0, 'the reply arrives');
  t.is(a.answers[0]?.kind, 'forwarded');
  t.deepEqual([...requestsAtReports], [0, 1]);
});

test('an admin call outlasts its timeout while its reply arrives, but not on a cut link', async (t) => {
  const { proxy } = await slowDownload(t);
  const connection = new AdminConnection(proxy.address, PLAINTEXT_DIALER(proxy.address));
  t.teardown(() => connection.close());
  const sizes: number[] = [];
  const call = (timeoutMs: number) =>
    connection.call('/a/b', Buffer.alloc(0), timeoutMs, ({ length }) => sizes.push(length));
  await call(3_000);
  t.deepEqual(sizes, [500_000]);
  proxy.isCut = true;
  await t.throwsAsync(call(100), { message: /Deadline exceeded/ });
});

test('keepalive leaves a slow download open, and closes both ends of a cut link', async (t) => {
  const { server, proxy } = await slowDownload(t);
  const client = connectHttp2(`http://${proxy.address}`, {
    settings: { initialWindowSize: 2 ** 22 },
    maxOutstandingPings: 1_000,
  });
  const [[served]] = await Promise.all([
    once(server, 'session') as Promise<[Http2Session]>,
    once(client, 'remoteSettings'),
  ]);
  client.setLocalWindowSize(2 ** 22);
  const ends = [client, served];
  for (const session of ends) keepAlive(session, { intervalMs: 500, timeoutMs: 1_000 });
  await once(client.request().resume(), 'trailers');
  t.false(ends.some(({ destroyed }) => destroyed));
  proxy.isCut = true;
  await until(() => ends.every(({ destroyed }) => destroyed), 'both ends close');
});
