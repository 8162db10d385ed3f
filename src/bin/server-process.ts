/** Process-wide settings of the commands that serve until they are stopped. */
import { makeOutputLossy } from '../adapters/system/standard-streams.js';
import { ignoreHangups } from './stop-signals.js';

/**
 * Keeps the process running if its output pipes close or, under `nohup`, if its terminal closes. Call this before
 * printing anything.
 */
export function runAsServer(): void {
  // `nohup` makes a process ignore SIGHUP, but Node.js undoes that. So assume `nohup` if neither output stream is a
  // terminal, and ignore the signal again.
  if (!process.stdout.isTTY && !process.stderr.isTTY) ignoreHangups();
  makeOutputLossy();
}
