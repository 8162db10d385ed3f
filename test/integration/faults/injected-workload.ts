/** Fails system calls of a running store with strace, which also reaches the calls inside LevelDB. */
import { fork, spawn, spawnSync } from 'node:child_process';
import { on, once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { WorkloadOutcome } from './workload-process.js';

/** strace attaches to a process that is not its child, which Linux may allow only to root. */
export const canAttach =
  spawnSync('sh', ['-c', 'sleep 1 & strace -o /dev/null -p $!'], { stdio: 'ignore', timeout: 60_000 }).status === 0;

interface InjectedRun extends WorkloadOutcome {
  /** The lines of the trace that show a failed call. */
  readonly injected: readonly string[];
}

/**
 * Returns a function that runs the workload once. `when` counts each thread's calls, in the syntax of strace. If `files`
 * are given, only calls on those paths in the node's folder count.
 */
export async function workloadRunner(t: ExecutionContext) {
  const root = mkdtempSync(join(tmpdir(), 'fulcrum-injected-'));
  const [folder, trace] = [join(root, 'n1'), join(root, 'trace')];
  const env = { ...process.env, UV_THREADPOOL_SIZE: '1', UV_USE_IO_URING: '0' };
  const child = fork(new URL('workload-process.js', import.meta.url), { env, execArgv: [] });
  t.teardown(() => {
    child.kill('SIGKILL');
    rmSync(root, { recursive: true, force: true });
  });
  const messages = on(child, 'message');
  const exited = new Promise<undefined>((resolve) => child.on('exit', () => resolve(undefined)));
  const reply = async (): Promise<unknown> => {
    const next = await Promise.race([messages.next(), exited]);
    if (next === undefined) throw new Error('the workload crashed');
    return (next.value as [unknown])[0];
  };
  const ask = (message: string): Promise<unknown> => (child.send(message), reply());
  await reply();
  return async (
    call: string,
    error: string,
    when: string | number,
    files: readonly string[] = [],
  ): Promise<InjectedRun> => {
    rmSync(folder, { recursive: true, force: true });
    await ask(folder);
    const options = ['-e', `trace=${call}`, '-e', `inject=${call}:error=${error}:when=${when}`];
    options.push(...files.flatMap((file) => ['-P', join(folder, file)]));
    const strace = spawn('strace', ['-o', trace, '-fyZ', '-p', String(child.pid), ...options], { stdio: 'pipe' });
    const closed = once(strace, 'close');
    await new Promise((resolve, reject) => {
      let said = '';
      strace.stderr.on('data', (text: Buffer) => (said += text.toString()).includes('attached') && resolve(null));
      closed.then(() => reject(new Error(said)), reject);
    });
    await ask('write');
    strace.kill();
    await closed;
    const lines = readFileSync(trace, 'utf8').split('\n');
    return {
      ...((await ask('verify')) as WorkloadOutcome),
      injected: lines.filter((line) => line.includes('INJECTED')),
    };
  };
}
