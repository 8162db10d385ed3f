/** A node that has begun to stop still holds its data folder, so commands must find its process. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { processState } from '../../../cluster/processes/process-state.js';
import { isAlive, runningNode } from '../../../cluster/processes/run-file.js';
import { killAndWait } from '../../../cluster/processes/signals.js';
import { until } from '../../until.js';
import { cliIn, ownPorts, RunningCli, workFolder } from './run-cli.js';

const PRELOAD = new URL('pause-in-shutdown.js', import.meta.url).href;

/** Starts a cluster, and leaves its last node paused in a shutdown. */
async function withStoppingNode(t: ExecutionContext, nodes: number, cause: 'removal' | 'signal') {
  const folder = await workFolder(t);
  const [fulcrum, id, marker] = [cliIn(folder), `n${nodes}`, join(folder, 'pause')];
  const up = ['up', '--detach', '--nodes', String(nodes), ...(await ownPorts())];
  const env = { NODE_OPTIONS: `--import ${PRELOAD}`, PAUSE_MARKER: marker };
  t.like(await new RunningCli(folder, up, undefined, env).finished, { code: 0 });
  t.like(await fulcrum('put', 'key', 'kept'), { code: 0 });
  const node = runningNode(join(folder, '.fulcrum', id))!;
  t.teardown(() => killAndWait({ pid: node.pid, start: node.start }));
  writeFileSync(marker, '');
  if (cause === 'signal') process.kill(node.pid, 'SIGTERM');
  else t.like(await fulcrum('remove', id), { code: 0 });
  await until(() => processState(node.pid) === 'stopped', `${id} is stopping`);
  return { fulcrum, node };
}

test.serial('add reuses the folder of a removed node that has not exited yet', async (t) => {
  const { fulcrum, node } = await withStoppingNode(t, 4, 'removal');
  const { code, err } = await fulcrum('add');
  t.is(code, 0, err);
  t.false(isAlive(node));
  t.is((await fulcrum('get', 'key')).out, 'kept');
});

test.serial('restart starts a node that was stopping', async (t) => {
  const { fulcrum } = await withStoppingNode(t, 1, 'signal');
  const { code, err } = await fulcrum('restart', 'n1');
  t.is(code, 0, err);
  t.is((await fulcrum('get', 'key')).out, 'kept');
});

test.serial('down returns only once a node that was stopping has exited', async (t) => {
  const { fulcrum, node } = await withStoppingNode(t, 1, 'signal');
  t.like(await fulcrum('down'), { code: 0 });
  t.false(isAlive(node));
});
