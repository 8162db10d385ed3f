import { createServer } from 'node:http';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { waitUntil } from '../../../cluster/processes/wait.js';
import type { HostPort } from '../../../src/core/cluster-file/address.js';
import { until } from '../../until.js';
import { call, HOST, echoUpperCase, startBalancer, startNode } from './l4-rig.js';

const DEADLINE_MS = 60_000;
const OFTEN_MS = 5;

/** Starts a fake /readyz server. With `status` 0 it never responds. */
async function startReadiness(t: ExecutionContext): Promise<{ http: HostPort; status: number; asked: string[] }> {
  const state = { http: { host: HOST, port: 0 }, status: 200, asked: [] as string[] };
  const server = createServer((request, response) => {
    state.asked.push(`${request.method} ${request.url}`);
    if (state.status !== 0) response.writeHead(state.status).end('{}');
  });
  server.listen(0, HOST);
  await once(server, 'listening');
  t.teardown(() => {
    server.closeAllConnections();
    server.close();
  });
  state.http.port = (server.address() as AddressInfo).port;
  return state;
}

test('an unready node is marked down and loses its connections until it is ready again', async (t) => {
  const readiness = await startReadiness(t);
  const node = await startNode(t, 'n1', echoUpperCase, readiness.http);
  const { balancer, events } = await startBalancer(t, [node], { checkPeriodMs: OFTEN_MS });
  const caller = call(t, balancer);
  caller.socket.write('hello');
  t.true(await waitUntil(() => caller.text === 'HELLO', DEADLINE_MS));

  readiness.status = 503;
  t.is(await caller.over, 'ECONNRESET');
  const reason = `${HOST}:${readiness.http.port}/readyz returned 503`;
  t.deepEqual(events, [{ event: 'nodeDown', node: 'n1', reason, cut: 1 }]);
  t.is(await call(t, balancer).over, 'ECONNRESET', 'no node is ready');

  readiness.status = 200;
  t.true(await waitUntil(() => events.length === 2, DEADLINE_MS));
  t.deepEqual(events[1], { event: 'nodeUp', node: 'n1' });
  const next = call(t, balancer);
  next.socket.end('again');
  await next.over;
  t.is(next.text, 'AGAIN');
  t.deepEqual([...new Set(readiness.asked)], ['GET /readyz']);
});

test('clients of a failed node reconnect to a healthy node', async (t) => {
  const readiness = await startReadiness(t);
  const nodes = [await startNode(t, 'n1', echoUpperCase, readiness.http), await startNode(t, 'n2', echoUpperCase)];
  const { balancer, events } = await startBalancer(t, nodes, { checkPeriodMs: OFTEN_MS });
  const callers = [call(t, balancer), call(t, balancer)];
  for (const { socket } of callers) socket.write('a');
  t.true(await waitUntil(() => callers.every(({ text }) => text === 'A'), DEADLINE_MS));
  readiness.status = 503;
  t.true(await waitUntil(() => events.length === 1, DEADLINE_MS));
  t.deepEqual(
    balancer.stats().nodes.map(({ connections: { open, cut } }) => [open, cut]),
    [
      [0, 1],
      [1, 0],
    ],
  );
  const moved = call(t, balancer);
  moved.socket.write('b');
  t.true(await waitUntil(() => moved.text === 'B', DEADLINE_MS));
});

/** Starts a balancer whose checks time out after 200 ms, and waits until it counts every node as up. */
async function startImpatient(t: ExecutionContext, count: number) {
  const servers = await Promise.all(Array.from({ length: count }, () => startReadiness(t)));
  const nodes = await Promise.all(servers.map(({ http }, at) => startNode(t, `n${at + 1}`, echoUpperCase, http)));
  const { balancer, events } = await startBalancer(t, nodes, { checkPeriodMs: OFTEN_MS, timeoutMs: 200 });
  const states = (): string => String(balancer.stats().nodes.map(({ state }) => state));
  // On a slow machine, a check that is answered can time out too.
  await until(() => !states().includes('down'));
  return { servers, balancer, events, states };
}

test('a node is marked down if its health checks time out while another node passes', async (t) => {
  const { servers, events, states } = await startImpatient(t, 2);
  servers[0]!.status = 0;
  await until(() => states() === 'down,up');
  const event = events.findLast((one) => one.event === 'nodeDown' && one.node === 'n1');
  t.regex((event as { reason: string }).reason, /timed out after 200 ms/);
});

for (const count of [1, 3])
  test(`if the checks of all ${count} node(s) time out, the balancer still forwards connections`, async (t) => {
    const { servers, balancer, states } = await startImpatient(t, count);
    for (const server of servers) Object.assign(server, { status: 0, asked: [] });
    await until(() => servers.every(({ asked }) => asked.length > 4));
    const caller = call(t, balancer);
    caller.socket.end('slow');
    await caller.over;
    t.is(caller.text, 'SLOW', states());
    // A node that says it is not ready is removed even if it is the last one.
    for (const server of servers) server.status = 503;
    await until(() => !states().includes('up'));
  });

test('a node without a status server is marked down when its port closes', async (t) => {
  const nodes = [await startNode(t, 'n1', echoUpperCase), await startNode(t, 'n2', echoUpperCase)];
  const { balancer, events } = await startBalancer(t, nodes, { checkPeriodMs: OFTEN_MS });
  await nodes[1]!.close();
  t.true(await waitUntil(() => events.length > 0, DEADLINE_MS));
  t.deepEqual(events, [{ event: 'nodeDown', node: 'n2', reason: 'connection refused', cut: 0 }]);
  t.deepEqual(
    balancer.stats().nodes.map(({ state }) => state),
    ['up', 'down'],
  );
});

test('a node that refuses connections stays down even if /readyz succeeds', async (t) => {
  const readiness = await startReadiness(t);
  const node = await startNode(t, 'n1', echoUpperCase, readiness.http);
  const { balancer, events } = await startBalancer(t, [node], { checkPeriodMs: OFTEN_MS });
  await node.close();
  t.is(await call(t, balancer).over, 'ECONNRESET');
  const before = readiness.asked.length;
  t.true(await waitUntil(() => readiness.asked.length > before + 5, DEADLINE_MS));
  t.deepEqual(
    events.map(({ event }) => event),
    ['nodeDown'],
  );
  t.is(balancer.stats().nodes[0]!.state, 'down');
});
