/** A node authenticates a call on its headers, and counts its bytes while they arrive. */
import { connect, type ClientHttp2Session, type IncomingHttpHeaders } from 'node:http2';
import { deflateSync, gzipSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import test, { type ExecutionContext } from 'ava';
import { LINK_PATH, PIPE_PATH } from '../../../src/adapters/grpc/frame-stream.js';
import type { GrpcServerOptions } from '../../../src/adapters/grpc/grpc-server.js';
import { ADMIN_SERVICE, CHAOS_SERVICE, KV_SERVICE } from '../../../src/adapters/grpc/grpc-services.js';
import { withGrpcHeader } from '../../../src/adapters/grpc/message-framing.js';
import { UploadBudget } from '../../../src/core/limits/upload-budget.js';
import { FakeClock } from '../../client/fake-clock.js';
import { createRegistry, hash, known } from '../../node/users/user-registry-fixture.js';
import { until } from '../../until.js';
import { get, startWire, TestPipe, VERSION_HEADER } from '../transport-harness.js';
import { node, NOWHERE } from './link-node.js';

const MEBIBYTE = 1024 * 1024;
const PUT = KV_SERVICE['Put']!;
const REFLECTION = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
const LARGE_PUT = PUT.requestSerialize({ key: 'k', value: Buffer.alloc(1_000_000, 'v') });
const SMALL_PUT = withGrpcHeader(PUT.requestSerialize({ key: 'small', value: Buffer.alloc(8_192) }));
/** Half of a message of 4 MiB, which fills the budget of these tests. */
const STALLED = withGrpcHeader(Buffer.alloc(4 * MEBIBYTE)).subarray(0, 2 * MEBIBYTE);
const ANNOUNCED = STALLED.subarray(0, 100);

async function serve(t: ExecutionContext, options: Partial<GrpcServerOptions> = {}) {
  const clock = new FakeClock();
  const uploads = new UploadBudget({ setTimer: (ms, run) => clock.setTimer(ms, run), defer: setImmediate }, 1 / 32);
  const { server, kv } = await startWire({ uploads, ...options });
  t.teardown(() => server.stop());
  return { clock, uploads, kv, address: server.address, dial: () => dial(t, server.address) };
}

function dial(t: ExecutionContext, address: string): ClientHttp2Session {
  const session = connect(`http://${address}`, { maxSessionMemory: 1_000 }).on('error', () => undefined);
  t.teardown(() => session.destroy());
  return session;
}

/** Starts a call and sends `bytes`, without ending the request. */
function start(session: ClientHttp2Session, path: string, bytes: Buffer, headers = {}) {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    ...VERSION_HEADER,
    ...headers,
  });
  stream.on('error', () => undefined).resume();
  stream.write(bytes);
  const ended = new Promise<{ code: number; error: unknown; definite: unknown }>((resolve) => {
    for (const event of ['response', 'trailers'])
      stream.on(event, (got: IncomingHttpHeaders) => {
        const { 'grpc-status': code, 'fulcrum-code': error, 'fulcrum-definite': definite } = got;
        // Deferred, because destroying a session during a read corrupts memory (nodejs/node#65093).
        if (code !== undefined) setImmediate(() => resolve({ code: Number(code), error, definite }));
      });
  });
  return { stream, ended };
}

function call(...args: Parameters<typeof start>): ReturnType<typeof start>['ended'] {
  const { stream, ended } = start(...args);
  stream.end();
  return ended;
}

function compressed(message: Buffer): Buffer {
  return withGrpcHeader(message).fill(1, 0, 1);
}

const OVERLOADED = { code: status.RESOURCE_EXHAUSTED, error: 'OVERLOADED', definite: 'true' };

test('every method refuses an unknown caller before its message has arrived', async (t) => {
  const ada = { name: 'ada', read: [''], write: [''], admin: [], token: hash('ada:secret') };
  const served = await serve(t, { access: createRegistry({ known: known(ada) }) });
  const session = served.dial();
  for (const { path } of [KV_SERVICE, ADMIN_SERVICE, CHAOS_SERVICE].flatMap((service) => Object.values(service)))
    t.like(await start(session, path, ANNOUNCED).ended, { code: status.UNAUTHENTICATED }, path);
  t.is(served.uploads.reservedBytes, 0);
});

test('health, reflection and an unproven peer are refused at the declared length of a large message', async (t) => {
  const peer = node('b');
  await peer.start({ a: NOWHERE });
  t.teardown(() => peer.stop());
  const session = dial(t, peer.server.address);
  for (const path of ['/grpc.health.v1.Health/Check', '/grpc.health.v1.Health/Watch', REFLECTION, LINK_PATH])
    t.like(await start(session, path, ANNOUNCED).ended, { code: status.RESOURCE_EXHAUSTED }, path);
  const bomb = compressed(gzipSync(Buffer.alloc(100_000)));
  t.like(await call(session, REFLECTION, bomb, { 'grpc-encoding': 'gzip' }), { code: status.RESOURCE_EXHAUSTED });
});

test('one connection may open four fifths of the reflection streams', async (t) => {
  const served = await serve(t);
  const [session, nothing] = [served.dial(), Buffer.alloc(0)];
  const open = Array.from({ length: 52 }, () => start(session, REFLECTION, nothing));
  t.deepEqual(await call(session, REFLECTION, nothing), OVERLOADED);
  t.like(await call(served.dial(), REFLECTION, nothing), { code: status.OK });
  for (const { stream } of open) stream.end();
  for (const { ended } of open) t.like(await ended, { code: status.OK });
  t.like(await call(session, REFLECTION, nothing), { code: status.OK });
});

test('large calls beyond the budget wait, and those beyond the queue are refused', async (t) => {
  const served = await serve(t);
  const { uploads, kv } = served;
  const session = served.dial();
  const message = withGrpcHeader(LARGE_PUT);
  const sentBytes = 600_000;
  const begin = () => start(session, PUT.path, message.subarray(0, sentBytes));
  const calls: ReturnType<typeof begin>[] = [];
  while (calls.length < 29) {
    calls.push(begin());
    const [reserved, waiting] = [Math.min(calls.length, 3), Math.max(calls.length - 3, 0)];
    await until(() => uploads.reservedBytes === reserved * LARGE_PUT.length && uploads.waitingCount === waiting);
  }
  t.deepEqual(await begin().ended, OVERLOADED);
  t.deepEqual([uploads.reservedBytes, uploads.waitingCount], [3 * LARGE_PUT.length, 26]);
  t.like(await call(served.dial(), PUT.path, message), { code: status.OK }, 'another connection has its share');

  for (const { stream } of calls) stream.end(message.subarray(sentBytes));
  for (const { ended } of calls) t.like(await ended, { code: status.OK });
  t.deepEqual([kv.asked.length, uploads.reservedBytes, uploads.waitingCount], [30, 0, 0]);
});

for (const [name, path, bytes] of [
  ['a stalled call', PUT.path, STALLED],
  ['a call that never ends its request', PUT.path, withGrpcHeader(Buffer.alloc(4 * MEBIBYTE))],
  ['a stalled SDK stream', PIPE_PATH, STALLED],
] as const)
  test(`${name} delays no small request, and loses its memory to a large one`, async (t) => {
    const served = await serve(t);
    const { uploads, clock } = served;
    const stalled = start(served.dial(), path, bytes);
    await until(() => uploads.reservedBytes === 4 * MEBIBYTE && stalled.stream.writableLength === 0);
    const large = call(served.dial(), PUT.path, withGrpcHeader(LARGE_PUT));
    await until(() => uploads.waitingCount === 1);
    t.like(await call(served.dial(), PUT.path, SMALL_PUT), { code: status.OK });

    await clock.pass(4_000);
    t.deepEqual(await stalled.ended, OVERLOADED);
    t.like(await large, { code: status.OK });
    t.is(uploads.reservedBytes, 0);
  });

for (const [name, path] of [
  ['calls', PUT.path],
  ['SDK streams', PIPE_PATH],
] as const) {
  test(`${name} that only announce a large message reserve nothing`, async (t) => {
    const served = await serve(t);
    const sessions = Array.from({ length: 20 }, served.dial);
    for (const session of sessions) start(session, path, ANNOUNCED);
    for (const session of sessions) await call(session, PUT.path, SMALL_PUT);
    t.deepEqual([served.uploads.reservedBytes, served.uploads.waitingCount], [0, 0]);
    t.like(await call(served.dial(), PUT.path, withGrpcHeader(LARGE_PUT)), { code: status.OK });
  });

  test(`stalled ${name} of one user on many connections leave memory for another user`, async (t) => {
    const users = ['ada', 'bob'].map((user) => {
      return { name: user, read: [''], write: [''], admin: [], token: hash(`${user}:secret`) };
    });
    const served = await serve(t, { access: createRegistry({ known: known(...users) }) });
    const [ada, bob] = users.map((user) => ({ authorization: `Bearer ${user.name}:secret` }));
    const almostAll = withGrpcHeader(Buffer.alloc(256 * 1024)).subarray(0, -1);
    for (let count = 0; count < 30; count += 1) start(served.dial(), path, almostAll, ada);
    await until(() => served.uploads.waitingCount >= 10);
    const put = call(served.dial(), PUT.path, withGrpcHeader(LARGE_PUT), bob);
    await until(() => served.kv.asked.length === 1);
    t.like(await put, { code: status.OK });
  });
}

test('a large frame of the SDK waits for memory, which a cancelled or expired call frees', async (t) => {
  const served = await serve(t);
  const { uploads } = served;
  const stalled = start(served.dial(), PUT.path, STALLED);
  await until(() => uploads.reservedBytes === 4 * MEBIBYTE);
  const expiring = start(served.dial(), PUT.path, STALLED.subarray(0, 20_000), { 'grpc-timeout': '20m' });
  t.like(await expiring.ended, { code: status.DEADLINE_EXCEEDED });
  const sdk = new TestPipe(served.address);
  t.teardown(() => sdk.pipe.close());
  await until(() => sdk.hello !== undefined);
  t.like(await sdk.ask(get('small')), [{ kind: 'value' }]);
  sdk.pipe.echo([1, 2, 3].map((id) => ({ id, key: '', value: Buffer.alloc(1_000_000) })));
  await until(() => uploads.waitingCount === 1);
  t.deepEqual(sdk.echoes, []);

  stalled.stream.destroy();
  await until(() => sdk.echoes.length === 3 && uploads.reservedBytes === 0);
  t.is(sdk.reason, undefined);
});

test('a compressed request is decompressed only within the budget and the size limit', async (t) => {
  const served = await serve(t);
  const { uploads, kv } = served;
  const session = served.dial();
  const send = (encoding: string, message: Buffer) =>
    call(session, PUT.path, compressed(message), { 'grpc-encoding': encoding });
  const stalled = start(served.dial(), PUT.path, STALLED);
  await until(() => uploads.reservedBytes === 4 * MEBIBYTE);
  const puts = [send('gzip', gzipSync(LARGE_PUT)), send('deflate', deflateSync(LARGE_PUT))];
  await until(() => uploads.waitingCount === 2);
  stalled.stream.destroy();
  t.like(await Promise.all(puts), [{ code: status.OK }, { code: status.OK }]);
  t.is(kv.stored.get('k')?.value.length, 1_000_000);

  t.like(await send('gzip', gzipSync(Buffer.alloc(5 * MEBIBYTE))), { code: status.RESOURCE_EXHAUSTED });
  t.like(await send('gzip', LARGE_PUT), { code: status.INTERNAL });
  t.like(await send('snappy', LARGE_PUT), { code: status.UNIMPLEMENTED });
  t.is(uploads.reservedBytes, 0);
});

test('a unary call with two messages or none is refused', async (t) => {
  const served = await serve(t);
  const first = withGrpcHeader(PUT.requestSerialize({ key: 'k', value: Buffer.from('v') }));
  t.like(await start(served.dial(), PUT.path, Buffer.concat([first, ANNOUNCED])).ended, { code: status.UNIMPLEMENTED });
  t.like(await call(served.dial(), PUT.path, ANNOUNCED), { code: status.UNIMPLEMENTED });
  t.deepEqual([served.kv.asked, served.uploads.reservedBytes], [[], 0]);
});
