import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { connect, FulcrumError } from '../../../src/index.js';
import { connected, fails, opening, settled } from '../client-fixture.js';

async function folder(t: ExecutionContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'fulcrum-connect-'));
  t.teardown(() => rm(path, { recursive: true }));
  return path;
}

/** Returns an address with no listener, using a port that was just free. */
async function deadAddress(): Promise<string> {
  const server = createServer();
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => void server.close(resolve));
  return `127.0.0.1:${port}`;
}

async function refused(t: ExecutionContext, connecting: Promise<unknown>): Promise<FulcrumError> {
  return t.throwsAsync(connecting, { instanceOf: FulcrumError });
}

test('connect explains how to start a cluster if there is no cluster file', async (t) => {
  const file = join(await folder(t), 'cluster.json');
  const error = await refused(t, connect({ cluster: file }));
  t.is(error.code, 'NOT_FOUND');
  t.true(error.message.includes(file) && error.message.includes('fulcrum up'));
});

test('connect names the cluster file if it is invalid', async (t) => {
  const file = join(await folder(t), 'cluster.json');
  await writeFile(file, '{"nodes": 3}');
  const error = await refused(t, connect({ cluster: file }));
  t.is(error.code, 'INVALID_ARGUMENT');
  t.true(error.message.includes(file));
});

test('nodes and a cluster file exclude each other', async (t) => {
  const error = await refused(t, connect({ nodes: ['127.0.0.1:1'], cluster: 'x.json' }));
  t.is(error.code, 'INVALID_ARGUMENT');
});

for (const wrong of ['', 'nonsense', '127.0.0.1:7401,']) {
  test(`"${wrong}" is not a list of addresses`, async (t) => {
    const error = await refused(t, connect(wrong));
    t.is(error.code, 'INVALID_ARGUMENT');
  });
}

test('connect fails with UNAVAILABLE and lists every address if no node is running', async (t) => {
  const addresses = await Promise.all([deadAddress(), deadAddress()]);
  const file = join(await folder(t), 'cluster.json');
  const nodes = addresses.map((address, index) => ({ id: `n${index}`, address, http: `127.0.0.1:${index + 1}` }));
  await writeFile(file, JSON.stringify({ name: 'dead', nodes }));
  for (const connecting of [connect(addresses.join(', ')), connect({ nodes: addresses }), connect({ cluster: file })]) {
    const error = await refused(t, connecting);
    t.is(error.code, 'UNAVAILABLE', error.message);
    t.true(error.definite);
    t.regex(error.message, /Start it with "fulcrum up"/);
    for (const address of addresses) t.true(error.message.includes(address), error.message);
  }
});

test('a client that dials an HTTP port is not told to start the cluster', async (t) => {
  const server = createHttpServer().listen(0, '127.0.0.1');
  t.teardown(() => void server.close());
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { message } = await refused(t, connect(address));
  t.regex(message, /Use the nodes' gRPC ports/);
});

test('a client that the nodes reject is not told to start the cluster', async (t) => {
  const here = await connected();
  here.cluster.revokeCredentials();
  const error = await settled(here, fails(t, opening(here), 'UNAUTHENTICATED'));
  t.regex(error.message, /^the cluster did not accept this client: .*no such user/);
});
