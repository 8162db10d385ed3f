import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import { droppedLines, LineWriter, QUEUE_BYTES_MAX } from '../../../src/adapters/system/line-writer.js';
import { createMetrics } from '../../../src/adapters/system/metrics.js';
import { until } from '../../until.js';
import { namedPipe } from './named-pipe.js';

test.serial(
  'for a stalled reader, the oldest lines are dropped and counted, and the others arrive intact',
  async (t) => {
    const pipe = namedPipe(t);
    const writer = new LineWriter(pipe.writer);
    const before = droppedLines();
    // The pipe takes only a part of one of these lines.
    const lines = Array.from({ length: 300 }, (_, index) => String(index).padEnd(10_000, '.'));
    for (const line of lines) writer.write(`${line}\n`);
    const dropped = droppedLines() - before;
    t.true(dropped > 0 && lines.length - dropped > QUEUE_BYTES_MAX / 10_001 - 1);
    await until(() => pipe.lines().at(-1) === lines.at(-1));
    const read = pipe.lines();
    const at = read.findIndex((line) => line.startsWith('{'));
    t.like(JSON.parse(read[at]!), { level: 'warn', dropped });
    t.deepEqual(read, [...lines.slice(0, at), read[at], ...lines.slice(at + dropped)]);
  },
);

test.serial('lines for a closed pipe are counted once, and reported to its next reader', (t) => {
  const pipe = namedPipe(t);
  const writer = new LineWriter(pipe.writer);
  writer.fields = { node: 'n1' };
  const before = droppedLines();
  pipe.closeReader();
  for (const text of ['a\n', 'b\nc\n', 'd\n']) writer.write(text);
  t.is(droppedLines() - before, 4);
  pipe.reopenReader();
  writer.write('e\n');
  const [report, ...others] = pipe.lines();
  t.like(JSON.parse(report!), { node: 'n1', dropped: 4 });
  t.deepEqual(others, ['e']);
});

test.serial('a line for a full disk is counted in the metrics', async (t) => {
  const full = openSync('/dev/full', 'w');
  t.teardown(() => closeSync(full));
  const before = droppedLines();
  new LineWriter(full).write('a\n');
  const { text } = await createMetrics(() => []).scrape();
  t.true(text.includes(`\nfulcrum_log_lines_dropped_total ${before + 1}\n`));
});

/** Starts a process that fills its standard error, prints a last line, says so on standard output and exits. */
async function exiting(t: ExecutionContext) {
  const pipe = namedPipe(t);
  const module = new URL('../../../src/adapters/system/standard-streams.js', import.meta.url).href;
  const program = `(await import(${JSON.stringify(module)})).makeOutputLossy();
    // Another process that shares the pipe can do this at any time.
    process.stderr._handle.setBlocking(true);
    for (let line = 0; line < 3000; line += 1) console.error('.'.repeat(1000));
    console.error('last');
    console.log('exiting');
    process.exit(7);`;
  const stderr = openSync(pipe.path, 'w');
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], { stdio: ['ignore', 'pipe', stderr] });
  closeSync(stderr);
  t.teardown(() => child.kill('SIGKILL'));
  const exited = once(child, 'exit');
  await once(child.stdout!, 'data');
  return { pipe, child, exited };
}

test.serial('a process exits although its reader stays stalled', async (t) => {
  t.deepEqual(await (await exiting(t)).exited, [7, null]);
});

test.serial('an exiting process hands its last line to a reader that resumes', async (t) => {
  const { pipe, exited } = await exiting(t);
  const reading = setInterval(pipe.lines, 1);
  await exited;
  clearInterval(reading);
  t.is(pipe.lines().at(-1), 'last');
});
