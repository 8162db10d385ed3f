import { createHash } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import test from 'ava';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { dialNode } from '../../../src/edge/balancer/l4-dial.js';
import { L4Node, L4Relay } from '../../../src/edge/balancer/l4-node.js';
import { until } from '../../until.js';
import { call, HOST, NEVER_MS, echoUpperCase, startBalancer, startNode } from './l4-rig.js';

const DEADLINE_MS = 60_000;

test('the balancer forwards data in both directions and supports half-close', async (t) => {
  const node = await startNode(t, 'n1', echoUpperCase);
  const { balancer } = await startBalancer(t, [node]);
  const caller = call(t, balancer);
  caller.socket.end('over and out');
  t.is(await caller.over, undefined);
  t.is(caller.text, 'OVER AND OUT');
  t.true(await waitUntil(() => balancer.stats().connections.open === 0, DEADLINE_MS));
  t.like(balancer.stats(), { connections: { total: 1 }, bytes: { up: 12, down: 12 } });
});

test('a node still receives client data after half-closing', async (t) => {
  let got = '';
  const node = await startNode(t, 'n1', (socket) => {
    socket.on('data', (chunk: Buffer) => (got += chunk.toString()));
    socket.end('bye');
  });
  const { balancer } = await startBalancer(t, [node]);
  const caller = call(t, balancer);
  await once(caller.socket, 'end');
  t.is(caller.text, 'bye');
  caller.socket.end('one thing more');
  t.is(await caller.over, undefined);
  t.true(await waitUntil(() => got === 'one thing more', DEADLINE_MS));
});

test('a client that stops reading applies backpressure to the node without losing data', async (t) => {
  const chunk = Buffer.alloc(64 * 1024, 'fulcrum ');
  const chunks = 1_024;
  const node = await startNode(t, 'n1', (socket) => {
    let sent = 0;
    const send = (): void => {
      while (sent < chunks) if (((sent += 1), !socket.write(chunk))) return void socket.once('drain', send);
      socket.end();
    };
    send();
  });
  const { balancer } = await startBalancer(t, [node]);
  const { socket, over } = call(t, balancer);
  socket.removeAllListeners('data').pause().end();

  let seen = -1;
  let stillFor = 0;
  const hasStalled = await waitUntil(() => {
    const { down } = balancer.stats().bytes;
    stillFor = down > 0 && down === seen ? stillFor + 1 : 0;
    seen = down;
    return stillFor >= 20;
  }, DEADLINE_MS);
  t.true(hasStalled, 'data flowed and then stopped');
  t.true(seen < (chunks * chunk.length) / 2, `${seen} bytes were taken for a client that reads none`);

  const hash = createHash('sha256');
  socket.on('data', (part: Buffer) => hash.update(part));
  socket.resume();
  t.is(await over, undefined);
  const expected = createHash('sha256');
  for (let index = 0; index < chunks; index += 1) expected.update(chunk);
  t.is(hash.digest('hex'), expected.digest('hex'));
});

test('simultaneous connections are spread evenly', async (t) => {
  const nodes = await Promise.all(['n1', 'n2', 'n3'].map((name) => startNode(t, name, echoUpperCase)));
  const { balancer } = await startBalancer(t, nodes);
  for (let index = 0; index < 12; index += 1) call(t, balancer).socket.write('hello');
  t.true(await waitUntil(() => balancer.stats().connections.open === 12, DEADLINE_MS));
  t.deepEqual(
    balancer.stats().nodes.map(({ connections }) => connections.open),
    [4, 4, 4],
  );
});

test('pending connection attempts count towards the load of a node', async (t) => {
  const { backend } = await startNode(t, 'n1', echoUpperCase);
  const node = new L4Node(backend, 0);
  const dialled = Promise.all([node.dial({ timeoutMs: NEVER_MS }), node.dial({ timeoutMs: NEVER_MS })]);
  t.is(node.connections, 2);
  for (const one of await dialled) if (one.kind === 'connected') one.socket.destroy();
  t.is(node.connections, 0);
});

test('data sent before a node closes still reaches a slow client', async (t) => {
  const accepted: Socket[] = [];
  const node = await startNode(t, 'n1', (socket) => socket.end('the last words'));
  const front = await startNode(t, 'front', (socket) => accepted.push(socket.pause()));
  const { socket, over } = call(t, { port: front.backend.address.port });
  socket.removeAllListeners('data').pause().end();
  t.true(await waitUntil(() => accepted.length === 1, DEADLINE_MS));
  const client = accepted[0]!;
  // Fill the kernel buffer, so that further data queues in this process.
  while (client.writableLength === 0) client.write(Buffer.alloc(4_096, '.'));
  const dialled = await dialNode(node.backend.address, { timeoutMs: NEVER_MS });
  if (dialled.kind === 'failed') return t.fail(dialled.finding?.reason);
  const passed = new Promise((resolve) => new L4Relay(client, dialled.socket, resolve));
  t.true(await waitUntil(() => dialled.socket.closed, DEADLINE_MS));
  let text = '';
  socket.on('data', (chunk: Buffer) => (text += chunk.toString())).resume();
  t.is(await over, undefined);
  t.is(text.replaceAll('.', ''), 'the last words');
  t.deepEqual(await passed, { up: 0, down: 14 });
});

test('a refused connection marks the node down and is retried on another node', async (t) => {
  const nodes = await Promise.all(['n1', 'n2'].map((name) => startNode(t, name, echoUpperCase)));
  const { balancer, events } = await startBalancer(t, nodes);
  await nodes[0]!.close();
  const caller = call(t, balancer);
  caller.socket.end('hello');
  t.is(await caller.over, undefined);
  t.is(caller.text, 'HELLO');
  t.deepEqual(events, [{ event: 'nodeDown', node: 'n1', reason: 'connection refused', cut: 0 }]);
  t.like(balancer.stats(), {
    connections: { total: 1, retried: 1, refused: { tooMany: 0, noNode: 0 } },
    nodes: {
      0: { state: 'down', connections: { failed: 1, total: 0 } },
      1: { state: 'up', connections: { total: 1 } },
    },
  });
});

test('a connection is reset if no node is healthy', async (t) => {
  const node = await startNode(t, 'n1', echoUpperCase);
  await node.close();
  const { balancer, events } = await startBalancer(t, [node]);
  t.is(await call(t, balancer).over, 'ECONNRESET');
  t.is(balancer.stats().connections.refused.noNode, 1);
  t.deepEqual(events, [], 'the node was never up');
});

test('connections above the limit are closed until a slot is free', async (t) => {
  const node = await startNode(t, 'n1', echoUpperCase);
  const { balancer } = await startBalancer(t, [node], { connectionsMax: 1 });
  const first = call(t, balancer);
  first.socket.write('first');
  t.true(await waitUntil(() => first.text === 'FIRST', DEADLINE_MS));
  const second = call(t, balancer);
  second.socket.on('end', () => second.socket.end());
  await second.over;
  t.is(second.text, '');
  t.is(balancer.stats().connections.refused.tooMany, 1);
  first.socket.end();
  await first.over;
  t.true(await waitUntil(() => balancer.stats().connections.open === 0, DEADLINE_MS));
  const third = call(t, balancer);
  third.socket.end('third');
  await third.over;
  t.is(third.text, 'THIRD');
});

test('a reset by the node is propagated to the client', async (t) => {
  const node = await startNode(t, 'n1', (socket) => socket.once('data', () => socket.resetAndDestroy()));
  const { balancer } = await startBalancer(t, [node]);
  const caller = call(t, balancer);
  caller.socket.write('hello');
  t.is(await caller.over, 'ECONNRESET');
  t.true(await waitUntil(() => balancer.stats().connections.open === 0, DEADLINE_MS));
});

test('a reset by the client is propagated to the node, and the balancer keeps running', async (t) => {
  const errors: (string | undefined)[] = [];
  const node = await startNode(t, 'n1', (socket) => {
    echoUpperCase(socket);
    socket.on('error', ({ code }: NodeJS.ErrnoException) => errors.push(code));
  });
  const { balancer } = await startBalancer(t, [node]);
  const caller = call(t, balancer);
  caller.socket.write('hello');
  t.true(await waitUntil(() => caller.text === 'HELLO', DEADLINE_MS));
  caller.socket.resetAndDestroy();
  t.true(await waitUntil(() => errors.length > 0 && balancer.stats().connections.open === 0, DEADLINE_MS));
  t.deepEqual(errors, ['ECONNRESET']);
  const next = call(t, balancer);
  next.socket.end('hello');
  await next.over;
  t.is(next.text, 'HELLO');
});

test('a relay that is cut while it passes on a half-close still closes both sockets', async (t) => {
  const { backend } = await startNode(t, 'n1');
  const [client, node] = [call(t, backend.address).socket, call(t, backend.address).socket];
  await Promise.all([once(client, 'connect'), once(node, 'connect')]);
  const errors: unknown[] = [];
  node.on('error', (error) => errors.push(error));
  let isOver = false;
  const relay = new L4Relay(client, node, () => (isOver = true));
  node.end();
  process.nextTick(() => relay.cut());
  await until(() => isOver || errors.length > 0);
  t.deepEqual(errors, []);
});

test('a stopping balancer refuses new connections and lets open ones finish', async (t) => {
  const node = await startNode(t, 'n1', echoUpperCase);
  const { balancer } = await startBalancer(t, [node]);
  const { port } = balancer;
  const caller = call(t, { port });
  caller.socket.write('a');
  t.true(await waitUntil(() => caller.text === 'A', DEADLINE_MS));
  const stopped = balancer.stop(NEVER_MS);
  t.is(await call(t, { port }).over, 'ECONNREFUSED');
  caller.socket.end('b');
  t.is(await caller.over, undefined);
  t.is(caller.text, 'AB');
  await stopped;
});

test('connections still open after the drain period are reset', async (t) => {
  const node = await startNode(t, 'n1', echoUpperCase);
  const { balancer } = await startBalancer(t, [node]);
  const caller = call(t, balancer);
  caller.socket.write('a');
  t.true(await waitUntil(() => caller.text === 'A', DEADLINE_MS));
  await balancer.stop(1);
  t.is(await caller.over, 'ECONNRESET');
  t.is(balancer.stats().connections.open, 0);
});

test('calling cut() during shutdown resets open connections without waiting for them to drain', async (t) => {
  const node = await startNode(t, 'n1', echoUpperCase);
  const { balancer } = await startBalancer(t, [node]);
  const caller = call(t, balancer);
  caller.socket.write('a');
  t.true(await waitUntil(() => caller.text === 'A', DEADLINE_MS));
  const stopped = balancer.stop(NEVER_MS);
  balancer.cut();
  await stopped;
  t.is(await caller.over, 'ECONNRESET');
});

test('starting on a port in use rejects with EADDRINUSE', async (t) => {
  const node = await startNode(t, 'n1', echoUpperCase);
  const { balancer } = await startBalancer(t, [node]);
  await t.throwsAsync(startBalancer(t, [node], { port: balancer.port, host: HOST }), { code: 'EADDRINUSE' });
});

test('an added node receives new connections, and a removed node keeps only its open ones', async (t) => {
  const [first, second] = await Promise.all(['n1', 'n2'].map((name) => startNode(t, name, echoUpperCase)));
  const { balancer } = await startBalancer(t, [first!]);
  const open = call(t, balancer);
  open.socket.write('before ');
  t.true(await waitUntil(() => open.text === 'BEFORE ', DEADLINE_MS));

  balancer.use([second!.backend]);
  t.true(await waitUntil(() => balancer.stats().nodes[1]?.state === 'up', DEADLINE_MS));
  const later = call(t, balancer);
  later.socket.end('after');
  t.is(await later.over, undefined);
  t.deepEqual(
    balancer.stats().nodes.map(({ node, connections }) => [node, connections.total]),
    [
      ['n1', 1],
      ['n2', 1],
    ],
  );
  open.socket.end('and after');
  t.is(await open.over, undefined);
  t.is(open.text, 'BEFORE AND AFTER');
});
