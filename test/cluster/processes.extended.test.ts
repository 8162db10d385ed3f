import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { waitFor } from '../../cluster/processes/wait.js';
import test from 'ava';
import { logTail, openLog } from '../../cluster/processes/node-log.js';
import { pauseProcess, resumeProcess } from '../../cluster/processes/signals.js';
import { processStart, processState } from '../../cluster/processes/process-state.js';
import { removeRunFile, runningNode, writeRunFile } from '../../cluster/processes/run-file.js';

async function folder(t: { teardown: (run: () => Promise<void>) => void }): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'fulcrum-test-'));
  t.teardown(() => rm(path, { recursive: true }));
  return path;
}

const run = { node: 'n1', incarnation: '00000000000000ab', address: '127.0.0.1:1', http: '127.0.0.1:2' };

test('processState follows a process through pause, resume and exit', async (t) => {
  const child = spawn('sleep', ['60']);
  const pid = child.pid!;
  t.is(processState(pid), 'running');
  await pauseProcess(pid);
  t.is(processState(pid), 'stopped');
  await resumeProcess(pid);
  t.is(processState(pid), 'running');
  child.kill('SIGKILL');
  await once(child, 'exit');
  t.is(processState(pid), 'gone');
  t.is(processStart(pid), undefined);
});

test('a running node is found by its run file until the file is removed', async (t) => {
  const path = await folder(t);
  t.is(runningNode(path), undefined);
  await writeRunFile(path, run);
  t.is(runningNode(path)?.pid, process.pid);
  t.is(runningNode(path)?.incarnation, run.incarnation);
  await removeRunFile(path);
  t.is(runningNode(path), undefined);
});

test('a run file whose pid now belongs to another process is stale', async (t) => {
  const path = await folder(t);
  const other = { ...run, pid: process.pid, start: 'an earlier time' };
  await writeFile(join(path, 'run.json'), JSON.stringify(other));
  t.is(runningNode(path), undefined);
});

test('a corrupt run file is treated as missing', async (t) => {
  const path = await folder(t);
  for (const content of ['', 'null', '{"pid":', '{"pid":"1","start":"x"}']) {
    await writeFile(join(path, 'run.json'), content);
    t.is(runningNode(path), undefined, content);
  }
});

test('logTail returns the last lines and formats JSON entries', async (t) => {
  const path = await folder(t);
  t.deepEqual(logTail(path), []);
  closeSync(openLog(path));
  const json = {
    level: 'error',
    time: '2026-01-01T00:00:00Z',
    msg: 'The node failed',
    error: { message: 'disk full' },
  };
  await writeFile(join(path, 'node.log'), `first\nsecond\n${JSON.stringify(json)}\n`);
  t.deepEqual(logTail(path, 2), ['second', '2026-01-01T00:00:00Z error The node failed: disk full']);
});

test('waitFor extends its timeout while there is progress and times out otherwise', async (t) => {
  let steps = 0;
  const answer = await waitFor(
    () => ((steps += 1) > 60 ? 'done' : undefined),
    100,
    () => steps,
  );
  t.is(answer, 'done');
  t.is(await waitFor(() => undefined, 50), undefined);
});
