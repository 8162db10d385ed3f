/**
 * Pauses and resumes a node in turn. Arguments: the data folder, the run time and the period in milliseconds. Ends on a
 * signal, when the node exits, or when another stutter replaces this one, and always leaves the node running.
 */
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isAlive, runningNode, runningStutter, stutterFile, writeStutterFile } from './run-file.js';

const [folder, ...times] = process.argv.slice(2) as [string, string, string];
const [runMs, periodMs] = times.map(Number) as [number, number];
const node = runningNode(folder) ?? process.exit(1);
const isCurrent = (): boolean => runningStutter(folder)?.pid === process.pid;
const send = (signal: 'SIGSTOP' | 'SIGCONT'): boolean => isAlive(node) && process.kill(node.pid, signal);

process.on('exit', () => {
  send('SIGCONT');
  if (isCurrent()) rmSync(stutterFile(folder), { force: true });
});
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => process.exit());

// This throws if the node belongs to another user, before the file reports a stutter.
send('SIGCONT');
await writeStutterFile(folder, { runMs, periodMs });
while (isCurrent() && send('SIGSTOP')) {
  await sleep(periodMs - runMs);
  send('SIGCONT');
  await sleep(runMs);
}
