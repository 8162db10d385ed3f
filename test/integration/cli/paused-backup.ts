/** Stops a `fulcrum backup` process when it starts to copy keys, which is when it first shows its progress. */
import type { RunningCli } from './run-cli.js';

const RESUME_INTERVAL_MS = 20;
const PRELOAD = `
  import { writeSync } from 'node:fs';
  const write = process.stderr.write.bind(process.stderr);
  process.stderr.isTTY = true;
  process.stderr.write = (text, ...rest) => {
    if (!/ 0 keys/.test(text)) return write(text, ...rest);
    process.stderr.write = write;
    writeSync(2, 'paused');
    return process.kill(process.pid, 'SIGSTOP');
  };`;

/** The environment of the backup. */
export const PAUSE_WHEN_COPYING = {
  NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --import=data:text/javascript,${encodeURIComponent(PRELOAD)}`,
};

export function whenPaused(backup: RunningCli): Promise<void> {
  return backup.waitForOutput(/paused/);
}

/** Repeats the signal, because the process announces its pause before it stops. */
export function resume(backup: RunningCli): void {
  const timer = setInterval(() => backup.child.kill('SIGCONT'), RESUME_INTERVAL_MS);
  void backup.finished.then(() => clearInterval(timer));
}
