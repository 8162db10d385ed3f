/** A node that runs out of file descriptors says so, and resumes without a restart. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { Agent, get, type IncomingMessage } from 'node:http';
import { connect as dial, type Socket } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import test from 'ava';
import { Level } from 'level';
import { getJson } from '../../../cluster/processes/http-json.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { BYTE_KEYS, type LevelDatabase } from '../../../src/adapters/disk/level-database.js';
import { connect } from '../../../src/index.js';
import { until } from '../../until.js';
import { CLI, workFolder } from '../cli/run-cli.js';
import { canAttach, workloadRunner } from './injected-workload.js';

const DESCRIPTORS = 100;

async function addTables(folder: string): Promise<void> {
  const level = new Level(join(folder, 'n1', 'store')) as unknown as LevelDatabase;
  for (let table = 0; table < DESCRIPTORS; table += 1) {
    const key = Buffer.from(`z${1_000 + table}`);
    await level.put(key.toString(), key);
    await level.compactRange(key, key, BYTE_KEYS);
  }
  await level.close();
}

test.serial('a node whose connections take every descriptor is not ready until they close', async (t) => {
  const folder = await workFolder(t);
  const [grpcPort, httpPort] = (await randomFreePorts(2)) as [number, number];
  const [address, http] = [`127.0.0.1:${grpcPort}`, `127.0.0.1:${httpPort}`];
  await writeFile(join(folder, 'cluster.json'), JSON.stringify({ name: 'c', nodes: [{ id: 'n1', address, http }] }));
  const command = ['-c', `ulimit -n ${DESCRIPTORS} && exec "$@"`, 'sh', process.execPath, CLI, 'node', '--id', 'n1'];
  const node = spawn('sh', command, { cwd: folder });
  t.teardown(() => node.kill('SIGKILL'));
  let log = '';
  node.stderr.on('data', (text: Buffer) => (log += text.toString()));
  await until(async () => (await getJson(http, '/readyz'))?.status === 200);
  const client = await connect({ nodes: [address], timeoutMs: 30_000 });
  t.teardown(() => client.close());
  // The node accepts no connection during the shortage, so this one stays open.
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.teardown(() => agent.destroy());
  const readiness = async () => {
    const [response] = (await once(get(`http://${http}/readyz`, { agent }), 'response')) as [IncomingMessage];
    return { status: response.statusCode, ...((await json(response)) as { reason?: string }) };
  };
  await readiness();
  await client.put('small', 1);

  const sockets = new Set<Socket>();
  let refused = 0;
  const fill = (): void => {
    while (sockets.size < DESCRIPTORS) {
      const socket = dial(grpcPort, '127.0.0.1');
      sockets.add(socket.on('error', () => undefined).resume());
      socket.on('close', () => (refused += Number(sockets.delete(socket))));
    }
  };
  const release = (): void => sockets.forEach((socket) => socket.destroy());
  t.teardown(release);
  await until(async () => (fill(), await readiness(), refused > 0));
  // The next checkpoint must create a value file.
  const large = 'x'.repeat(5_000);
  await client.put('large', large);
  const stalled = await until(async () => {
    fill();
    const said = await readiness();
    return said.status !== 200 && said;
  });
  t.is(stalled.status, 503);
  t.regex(stalled.reason!, /too many open files.*limit on open files is 100,.*ulimit -n/i);
  await client.put('during', large);
  t.is((await client.get('large')).value, large);

  release();
  await until(async () => (await readiness()).status === 200);
  await client.put('after', large);
  for (const key of ['large', 'during', 'after']) t.is((await client.get(key)).value, large);
  node.kill('SIGTERM');
  t.deepEqual(await once(node, 'close'), [0, null]);
  t.regex(log, /may soon run out of open files.*needs about 10\d.*The store is stalled.*The store works again/s);

  await addTables(folder);
  const { status, stderr } = spawnSync('sh', command, { cwd: folder, encoding: 'utf8', timeout: 200_000 });
  t.is(status, 3, stderr);
  t.regex(stderr, /limit on open files is 100, and the node needs about 2\d\d/);
  t.notRegex(stderr, /Check the/);
});

(canAttach ? test.serial : test.serial.skip)(
  "the store recovers from EMFILE in LevelDB's background thread",
  async (t) => {
    const run = await workloadRunner(t);
    // The first file that this thread opens is a table.
    const outcome = await run('openat', 'EMFILE', 1);
    t.like(outcome, { fatal: undefined, wrong: { length: 0 } });
    t.regex(outcome.injected.join('\n'), /\.ldb/);
  },
);
