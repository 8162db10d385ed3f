/** Tests pipelining, ordering, backpressure and protocol errors on Redis connections. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import test from 'ava';
import { until } from '../../until.js';
import { encoded, replyText, type DecodedReply } from './raw-redis.js';
import { startTestEndpoint } from './redis-rig.js';

test('a long pipeline preserves reply order and per-key execution order', async (t) => {
  const { redis } = await startTestEndpoint(t);
  const commands: (readonly (string | number)[])[] = [];
  const expected: DecodedReply[] = [];
  for (let i = 0; i < 3_000; i += 1) {
    commands.push(
      ['SET', 'k', i],
      ['GET', 'k'],
      ['INCR', 'k'],
      ['GET', `other-${i}`],
      ['PING'],
      ['GETDEL', 'k'],
      ['STRLEN', 'k'],
    );
    expected.push('OK', String(i), i + 1, null, 'PONG', String(i + 1), 0);
  }
  redis.socket.write(Buffer.concat(commands.map(encoded)));
  const replies: DecodedReply[] = [];
  for (const _ of commands) replies.push(await redis.next());
  t.deepEqual(replies, expected);
});

test('pipelined commands on one key are batched into few cluster requests', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  const repeated = (...words: string[]): Buffer => Buffer.concat(Array.from({ length: 500 }, () => encoded(words)));
  redis.socket.write(repeated('INCR', 'n'));
  for (let i = 1; i <= 500; i += 1) t.is(await redis.next(), i);
  redis.socket.write(repeated('GET', 'n'));
  for (let i = 0; i < 500; i += 1) t.is(await redis.next(), '500');
  redis.socket.write(repeated('SET', 'n', 'v'));
  for (let i = 0; i < 500; i += 1) t.is(await redis.next(), 'OK');
  t.true(store.calls.length < 60, `${store.calls.length} calls`);
});

test('a client that stops reading is paused and can resume reading its replies', async (t) => {
  const { redis, another } = await startTestEndpoint(t);
  await redis.ask('SET', 'large', new Uint8Array(500_000).fill(65));
  const accepted: Socket[] = [];
  const onAccept = (message: unknown): void => void accepted.push((message as { socket: Socket }).socket);
  subscribe('net.server.socket', onAccept);
  t.teardown(() => void unsubscribe('net.server.socket', onAccept));
  const slow = await another();
  const { localPort, remotePort } = slow.socket;
  const serverSide = await until(() =>
    accepted.find((one) => one.remotePort === localPort && one.localPort === remotePort),
  );
  slow.socket.pause();
  for (let i = 0; i < 2_000; i += 1) slow.socket.write(encoded(['GET', 'large']));
  await until(() => serverSide.isPaused() && serverSide.writableNeedDrain);
  for (let i = 0; i < 50; i += 1) t.is(await redis.say('PING'), 'PONG');
  // Each started GET holds a reply, either in the connection's queue or in a socket buffer.
  const started = Number(/total_commands_processed:(\d+)/.exec(replyText(await redis.ask('INFO', 'stats')))?.[1]);
  t.true(started < 400, `${started} commands started`);
  t.true(serverSide.writableLength < 1_000_000, `${serverSide.writableLength} bytes wait in the socket`);
  slow.socket.resume();
  for (let i = 0; i < 40; i += 1) t.is(replyText(await slow.next()).length, 500_000);
});

test('a client that half-closes still receives its replies', async (t) => {
  const { redis } = await startTestEndpoint(t);
  redis.socket.end('SET k 1\r\nINCR k\r\nGET k\r\n');
  t.deepEqual([await redis.next(), await redis.next(), await redis.next()], ['OK', 2, '2']);
  await redis.ended;
});

test('invalid RESP closes the connection after the earlier replies and an error', async (t) => {
  const { redis } = await startTestEndpoint(t);
  redis.socket.write(Buffer.concat([encoded(['SET', 'k', 'v']), Buffer.from('*1\r\n!\r\n')]));
  t.is(await redis.next(), 'OK');
  t.is(await redis.next(), "-ERR Protocol error: expected '$', got '!'");
  await redis.ended;
});

test('an HTTP request is disconnected without running the commands in its body', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  redis.socket.write('POST / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\nSET k v\r\n');
  await redis.ended;
  t.deepEqual(store.calls, []);
});

test('CLIENT REPLY SKIP and OFF suppress replies', async (t) => {
  const { redis } = await startTestEndpoint(t);
  const said = ['CLIENT REPLY SKIP', 'PING a', 'PING b', 'CLIENT REPLY OFF', 'PING c', 'CLIENT REPLY ON', 'PING d'];
  redis.socket.write(Buffer.concat(said.map((line) => encoded(line.split(' ')))));
  t.deepEqual([await redis.next(), await redis.next(), await redis.next()], ['b', 'OK', 'd']);
  t.is(redis.left, '');
});

test('closing the endpoint delivers pending replies', async (t) => {
  const { redis, server } = await startTestEndpoint(t);
  const answer = redis.say('INCR k');
  await redis.say('PING');
  const closed = server.close();
  t.is(await answer, 1);
  await closed;
  await redis.ended;
});

test('a pipeline pauses while the cluster is behind, and other connections are still served', async (t) => {
  const { redis, store, another } = await startTestEndpoint(t);
  const { put } = store;
  let [inFlight, queuedMax] = [0, 0];
  store.put = (...args) => {
    store.queuedCalls = Math.max(0, ++inFlight - 50);
    queuedMax = Math.max(queuedMax, store.queuedCalls);
    return put(...args).finally(() => (store.queuedCalls = Math.max(0, --inFlight - 50)));
  };
  redis.socket.write(Buffer.concat(Array.from({ length: 5_000 }, (_, i) => encoded(['SET', `k${i}`, i]))));
  for (let i = 0; i < 5_000; i += 1) t.is(await redis.next(), 'OK');
  t.true(queuedMax > 0 && queuedMax < 200, `${queuedMax} calls were queued`);
  store.queuedCalls = 100_000;
  t.is(await (await another()).ask('GET', 'k4999'), '4999');
});
