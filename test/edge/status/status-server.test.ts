import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import test, { type ExecutionContext } from 'ava';
import { startStatusServer, type ReadinessBody } from '../../../src/edge/status/status-server.js';
import { FakeLive } from '../../adapters/grpc/admin/fake-live.js';
import type { Log } from '../../../src/ports/log.js';
import type { MetricsPage } from '../../../src/ports/metrics.js';

const silent = (): void => undefined;
const log: Log = { debug: silent, info: silent, warn: silent, error: silent };

interface Given {
  readonly readiness?: () => ReadinessBody;
  readonly metrics?: MetricsPage;
  readonly allowedHosts?: readonly string[];
}

const METRICS: MetricsPage = { scrape: () => Promise.resolve({ contentType: 'text/plain', text: 'up 1\n' }) };

async function serve(t: ExecutionContext, given: Given): Promise<string> {
  const server = await startStatusServer({
    host: '127.0.0.1',
    port: 0,
    health: () => ({ node: 'n1' }),
    readiness: given.readiness ?? (() => ({ ready: true })),
    metrics: given.metrics ?? METRICS,
    allowedHosts: given.allowedHosts,
    live: new FakeLive(),
    log,
  });
  t.teardown(() => server.close());
  return `http://127.0.0.1:${server.port}`;
}

test('/healthz returns 200 and identifies the node', async (t) => {
  const response = await fetch(`${await serve(t, {})}/healthz`);
  t.is(response.status, 200);
  t.deepEqual(await response.json(), { status: 'ok', node: 'n1' });
});

test('/readyz returns 503 with a reason until the node is ready', async (t) => {
  let readiness: ReadinessBody = { ready: false, reason: '1 of 3 nodes reached' };
  const base = await serve(t, { readiness: () => readiness });
  const before = await fetch(`${base}/readyz`);
  t.is(before.status, 503);
  t.deepEqual(await before.json(), readiness);
  readiness = { ready: true };
  const after = await fetch(`${base}/readyz?verbose`);
  t.is(after.status, 200);
  await after.text();
});

test('/metrics uses the content type of the registry', async (t) => {
  const response = await fetch(`${await serve(t, {})}/metrics`);
  t.is(response.headers.get('content-type'), 'text/plain');
  t.is(await response.text(), 'up 1\n');
});

test('a failed scrape returns 500, and the server keeps running', async (t) => {
  const base = await serve(t, { metrics: { scrape: () => Promise.reject(new Error('no')) } });
  const broken = await fetch(`${base}/metrics`);
  t.is(broken.status, 500);
  await broken.text();
  const healthy = await fetch(`${base}/healthz`);
  t.is(healthy.status, 200);
  await healthy.text();
});

test('the status server returns 404 for unknown paths and 405 for unsupported methods', async (t) => {
  const base = await serve(t, {});
  const missing = await fetch(`${base}/other`);
  t.is(missing.status, 404);
  await missing.text();
  const posted = await fetch(`${base}/healthz`, { method: 'POST', body: 'x' });
  t.is(posted.status, 405);
  t.is(posted.headers.get('allow'), 'GET, HEAD');
  await posted.text();
});

test('an unknown Host is rejected on every path, and an allowed Host is accepted', async (t) => {
  const { port } = new URL(await serve(t, { allowedHosts: ['db1'] }));
  for (const path of ['/healthz', '/readyz', '/metrics', '/live', '/other']) {
    const socket = connect(Number(port), '127.0.0.1');
    socket.end(`GET ${path} HTTP/1.1\r\nhost: evil.example:${port}\r\nconnection: close\r\n\r\n`);
    t.regex(await text(socket), /^HTTP\/1\.1 421 /, path);
  }
  const known = connect(Number(port), '127.0.0.1');
  known.end(`GET /metrics HTTP/1.1\r\nhost: DB1:${port}\r\nconnection: close\r\n\r\n`);
  t.regex(await text(known), /^HTTP\/1\.1 200 /);
});

test('malformed HTTP returns 400, and the server keeps running', async (t) => {
  const base = await serve(t, {});
  const socket = connect(Number(new URL(base).port), '127.0.0.1');
  socket.end('\x00\xff garbage\r\n\r\n');
  t.regex(await text(socket), /^HTTP\/1\.1 400 /);
  const healthy = await fetch(`${base}/healthz`);
  t.is(healthy.status, 200);
  await healthy.text();
});

test('starting on a port in use rejects with EADDRINUSE', async (t) => {
  const port = Number(new URL(await serve(t, {})).port);
  const again = startStatusServer({
    host: '127.0.0.1',
    port,
    health: () => ({}),
    readiness: () => ({ ready: true }),
    metrics: METRICS,
    live: new FakeLive(),
    log,
  });
  await t.throwsAsync(again, { code: 'EADDRINUSE' });
});
