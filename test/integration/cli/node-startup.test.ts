import { execFileSync } from 'node:child_process';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { getJson } from '../../../cluster/processes/http-json.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { until } from '../../until.js';
import { cliIn, RunningCli, workFolder } from './run-cli.js';

test('a node answers /healthz while its store opens, then serves requests and writes node.log', async (t) => {
  const folder = await workFolder(t);
  const [address, http] = (await randomFreePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  await writeFile(join(folder, 'cluster.json'), JSON.stringify({ name: 'c', nodes: [{ id: 'n1', address, http }] }));
  // The check of the store waits at this named pipe, which nothing writes to.
  const pipe = join(folder, 'n1/store/CURRENT');
  await mkdir(join(folder, 'n1/store'), { recursive: true });
  execFileSync('mkfifo', [pipe]);
  const start = (): RunningCli => {
    const node = new RunningCli(folder, ['node', '--id', 'n1']);
    t.teardown(() => void node.child.kill('SIGKILL'));
    return node;
  };
  const status = async (path: string): Promise<number | undefined> => (await getJson(http, path, 60_000))?.status;
  const fulcrum = (...args: string[]) => cliIn(folder)(...args, '--cluster', 'cluster.json');

  const opening = start();
  t.true(await waitUntil(async () => (await status('/healthz')) === 200, 60_000));
  t.like(await getJson(http, '/readyz', 60_000), {
    status: 503,
    body: { startup: { step: 'opening the data folder' } },
  });
  t.is(await status('/metrics'), 503);
  await until(async () => /n1\s+starting/.test((await fulcrum('status')).out));
  opening.child.kill('SIGKILL');
  await opening.finished;
  await rm(join(folder, 'n1'), { recursive: true });

  const node = start();
  t.true(await waitUntil(async () => (await status('/readyz')) === 200, 60_000));
  for (const key of ['user/1', 'other']) t.is((await fulcrum('set', key, 'v')).code, 0);
  t.is((await fulcrum('scan', 'user/', '--keys-only')).out, 'user/1\n');
  node.child.kill('SIGTERM');
  const { err } = await node.finished;
  t.regex(err, /The node has stopped/);
  t.is(await readFile(join(folder, 'n1/node.log'), 'utf8'), err);
});
