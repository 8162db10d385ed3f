/** Stops, pauses and resumes processes, and waits for each signal to take effect. */
import { retryableRefusal } from '../../src/core/errors.js';
import type { EndSignal, ChildHandle } from './node-child.js';
import { isAlive, runningStutter, type ProcessIdentity } from './run-file.js';
import { processState, type ProcessState } from './process-state.js';
import { waitUntil } from './wait.js';

/** Grace period between SIGTERM and SIGKILL. Acknowledged writes survive either signal. */
const STOP_TIMEOUT_MS = 15_000;
const KILL_TIMEOUT_MS = 10_000;
const PAUSE_TIMEOUT_MS = 5_000;

/** A process to signal: either a child of this process, or one identified by a pid file. A node has a `folder`. */
type SignalTarget = (ChildHandle | ProcessIdentity) & { readonly folder?: string };

/** Sends SIGTERM and waits for the process to exit. Returns false if it had to be killed. */
export async function stopProcess(running: SignalTarget): Promise<boolean> {
  if (running.folder !== undefined) await endStutter(running.folder);
  send(running, 'SIGTERM');
  // A paused process cannot handle SIGTERM until it is resumed.
  send(running, 'SIGCONT');
  if (await waitUntil(() => isGone(running), STOP_TIMEOUT_MS)) return true;
  await killAndWait(running);
  return false;
}

/** Ends the stutter of the node in `folder`, if it has one. The node then runs. */
export async function endStutter(folder: string): Promise<void> {
  const stutter = runningStutter(folder);
  if (stutter !== undefined) await stopProcess(stutter);
}

/** Sends SIGKILL and waits for the process to exit. */
export async function killAndWait(running: SignalTarget): Promise<void> {
  const { pid } = running;
  send(running, 'SIGKILL');
  if (running.folder !== undefined) await endStutter(running.folder);
  await waitOrThrow(
    () => isGone(running),
    KILL_TIMEOUT_MS,
    () => `is still ${processState(pid)} ${KILL_TIMEOUT_MS} ms after SIGKILL. Kill it manually: kill -9 ${pid}`,
    pid,
  );
}

function isGone(running: SignalTarget): boolean {
  return 'kill' in running ? running.exit !== undefined : !isAlive(running);
}

function send(running: SignalTarget, signal: EndSignal): void {
  if ('kill' in running) return running.kill(signal);
  if (!isAlive(running)) return;
  try {
    process.kill(running.pid, signal);
  } catch (error) {
    // ESRCH means that the process exited after the liveness check.
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Sends SIGSTOP and waits until the process is paused. Given a node's `folder`, first ends its stutter. */
export async function pauseProcess(pid: number, folder?: string): Promise<void> {
  if (folder !== undefined) await endStutter(folder);
  return signalAndWait(pid, 'SIGSTOP', 'stopped');
}

/** Sends SIGCONT and waits until the process is running. Given a node's `folder`, first ends its stutter. */
export async function resumeProcess(pid: number, folder?: string): Promise<void> {
  if (folder !== undefined) await endStutter(folder);
  return signalAndWait(pid, 'SIGCONT', 'running');
}

async function signalAndWait(pid: number, signal: 'SIGSTOP' | 'SIGCONT', state: ProcessState): Promise<void> {
  process.kill(pid, signal);
  const problem = (): string => `is ${processState(pid)} ${PAUSE_TIMEOUT_MS} ms after ${signal}, not ${state}.`;
  await waitOrThrow(() => processState(pid) === state, PAUSE_TIMEOUT_MS, problem, pid);
}

async function waitOrThrow(holds: () => boolean, timeoutMs: number, problem: () => string, pid: number): Promise<void> {
  if (await waitUntil(holds, timeoutMs)) return;
  throw retryableRefusal('TIMEOUT', `Process ${pid} ${problem()}`);
}
