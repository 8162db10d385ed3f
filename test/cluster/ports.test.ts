import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import {
  choosePorts,
  isFree,
  nextFreePort,
  portsForNewNode,
  randomFreePorts,
  randomPortRange,
  claimPort,
} from '../../cluster/processes/ports.js';
import { localTopology } from '../../cluster/planned-topology.js';

async function occupy(port = 0): Promise<{ port: number; server: Server }> {
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  return { port: (server.address() as AddressInfo).port, server };
}

test('random ports are distinct and below the ephemeral range', async (t) => {
  const ports = await randomFreePorts(20);
  t.is(new Set(ports).size, 20);
  t.true(ports.every((port) => port >= 20_000 && port < 32_768));
});

test('every port in a consecutive range is reserved for the calling process', async (t) => {
  const first = await randomPortRange(4);
  const others = [0, 1, 2, 3].map((index) => first + index);
  t.true(others.every((port) => !claimPort(port)));
  t.deepEqual(await Promise.all(others.map((port) => isFree(port))), [true, true, true, true]);
});

test('a port reservation holds while its owner is alive and can be taken over afterwards', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-test-'));
  t.teardown(() => rm(folder, { recursive: true }));
  const other = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)']);
  t.teardown(() => other.kill('SIGKILL'));
  await writeFile(join(folder, '20001'), String(other.pid));
  t.false(claimPort(20_001, folder));
  t.true(claimPort(20_002, folder));
  t.false(claimPort(20_002, folder), 'reserved by this process');
  const ended = once(other, 'exit');
  other.kill('SIGKILL');
  await ended;
  t.true(claimPort(20_001, folder));
  t.is(await readFile(join(folder, '20001'), 'utf8'), String(process.pid));
});

test('a port is still available if its reservation is unwritable or corrupt', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-test-'));
  t.teardown(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, 'file'), '');
  t.true(claimPort(20_001, join(folder, 'file')));
  await writeFile(join(folder, '20003'), 'nobody');
  t.true(claimPort(20_003, folder));
});

test('reserving a port does not write through a symlink', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-test-'));
  t.teardown(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, 'precious'), 'kept');
  await symlink(join(folder, 'precious'), join(folder, '20004'));
  t.true(claimPort(20_004, folder));
  t.is(await readFile(join(folder, 'precious'), 'utf8'), 'kept');
  t.is(await readFile(join(folder, '20004'), 'utf8'), String(process.pid));
});

test('a port with a listener is not free and is skipped', async (t) => {
  const { port, server } = await occupy();
  t.false(await isFree(port));
  t.true((await nextFreePort(port, new Set())) > port);
  server.close();
});

test('a port that was chosen before is skipped', async (t) => {
  const [port = 0] = await randomFreePorts(1);
  const next = await nextFreePort(port, new Set([port]));
  t.true(next > port);
});

test('a cluster keeps its ports, and a taken port is replaced and reported', async (t) => {
  const before = { grpc: await randomFreePorts(2), http: await randomFreePorts(2) };
  const existing = localTopology({ name: 'kept', nodes: 2, ports: before });
  const { server } = await occupy(before.grpc[1]);
  const ports = await choosePorts(2, existing, {});
  server.close();
  t.is(ports.grpc[0], before.grpc[0]);
  t.deepEqual(ports.http, before.http);
  t.deepEqual(ports.moved, [{ index: 1, server: 'gRPC', taken: before.grpc[1]!, used: ports.grpc[1]! }]);
});

test('a new node gets the next ports on its host, or the defaults if it is the first there', async (t) => {
  const first = await randomPortRange(8);
  const others = [0, 1].map((index) => ({
    address: `127.0.0.1:${first + index}`,
    http: `127.0.0.1:${first + 4 + index}`,
  }));
  t.deepEqual(await portsForNewNode(others, '127.0.0.1'), { grpc: first + 2, http: first + 6 });
  const elsewhere = await portsForNewNode(others, '127.0.0.2');
  t.true(elsewhere.grpc >= 7_401 && elsewhere.grpc < first && elsewhere.http >= 7_501);
});

test('a new node gets two different ports, and none that the caller rejects', async (t) => {
  const first = await randomPortRange(8);
  const others = [{ address: `127.0.0.1:${first}`, http: `127.0.0.1:${first + 1}` }];
  t.deepEqual(await portsForNewNode(others, '127.0.0.1'), { grpc: first + 2, http: first + 3 });
  const skipping = await portsForNewNode(others, '127.0.0.1', (port) => port !== first + 2);
  t.deepEqual(skipping, { grpc: first + 3, http: first + 4 });
});
