/** Process-wide settings of the commands that serve until they are stopped. */
import { makeOutputLossy } from '../adapters/system/standard-streams.js';
import { ignoreHangups } from './stop-signals.js';

/** Makes the process outlive the readers of its output and, under `nohup`, its terminal. Call it before any output. */
export function runAsServer(): void {
  // Node.js resets the SIGHUP disposition that `nohup` sets. What remains of `nohup` is that no output is a terminal.
  if (!process.stdout.isTTY && !process.stderr.isTTY) ignoreHangups();
  makeOutputLossy();
}
