/** AVA loads this module into the process of each test file. It records the file's time for file-times.mjs. */
import { appendFileSync, readFileSync } from 'node:fs';
import test from 'ava';

/** The unit of times in /proc is fixed by the Linux ABI. */
const TICKS_PER_SECOND = 100;

const path = process.env['FULCRUM_TEST_TIMES'];
const file = test.meta.file.replace(/^.*\/dist\/(test\/.*)\.js$/, '$1.ts');
if (path !== undefined) {
  process.once('exit', () => {
    const { user, system } = process.cpuUsage();
    const time = { file, elapsedSeconds: process.uptime(), cpuSeconds: (user + system) / 1e6 + childCpuSeconds() };
    appendFileSync(path, `${JSON.stringify(time)}\n`);
  });
}

/** Returns the CPU time of the child processes that have ended. Only Linux reports it. */
function childCpuSeconds() {
  if (process.platform !== 'linux') return 0;
  const stat = readFileSync('/proc/self/stat', 'utf8');
  // See proc(5): cutime and cstime are fields 16 and 17. Field 2 is in parentheses and can contain spaces.
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(13, 15);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
}
