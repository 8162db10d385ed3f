/**
 * Lets another process ask a foreground `fulcrum up` to start a node, by writing a request file to the node's data
 * folder and sending a signal.
 */
import { mkdir, rm, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { readIfExists, writeFileAtomic } from '../../src/adapters/disk/private-files.js';
import type { ProcessIdentity } from './run-file.js';

/** The signal that makes a foreground `fulcrum up` check for requests to restart a node. */
export const RESTART_SIGNAL = 'SIGUSR2';
export const RESTART_REQUEST_FILE = 'restart';
const FAILURE_FILE = 'restart.failed';

export interface RestartRequest {
  /** The node's FULCRUM_WIRE_VERSION, or '' for none. If omitted, the node keeps the value of its last start. */
  readonly wireVersion?: string | undefined;
}

/** Asks the supervisor to start the node that keeps its data in this folder. */
export async function requestRestart(
  supervisor: ProcessIdentity,
  folder: string,
  request: RestartRequest,
): Promise<void> {
  // A new node has no data folder yet.
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await rm(join(folder, FAILURE_FILE), { force: true });
  await writeFileAtomic(join(folder, RESTART_REQUEST_FILE), JSON.stringify(request));
  process.kill(supervisor.pid, RESTART_SIGNAL);
}

/** Consumes the node's pending restart request. Returns undefined if there is none. */
export async function takeRestartRequest(folder: string): Promise<RestartRequest | undefined> {
  const file = join(folder, RESTART_REQUEST_FILE);
  const content = await readIfExists(file);
  if (content === undefined) return undefined;
  try {
    // Only one of several concurrent callers can delete the file, so the node is started once.
    await unlink(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
  return JSON.parse(content.toString()) as RestartRequest;
}

/** Tells the requester that the node exited while it started. */
export function reportRestartFailure(folder: string, message: string): Promise<void> {
  return writeFileAtomic(join(folder, FAILURE_FILE), message);
}

/** Consumes the message of {@link reportRestartFailure}. Returns undefined if there is none. */
export async function takeRestartFailure(folder: string): Promise<string | undefined> {
  const message = await readIfExists(join(folder, FAILURE_FILE));
  if (message !== undefined) await rm(join(folder, FAILURE_FILE), { force: true });
  return message?.toString();
}
