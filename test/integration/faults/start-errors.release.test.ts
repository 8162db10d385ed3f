/** Fails each file system call of a start in turn, with strace, which also reaches the calls inside LevelDB. */
import { fork, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { splitLog, STARTED, wrongKeys, writeFixture } from '../../adapters/disk/start-fixture.js';
import type { StartOutcome } from './starter-process.js';

interface Call {
  readonly thread: string;
  readonly name: string;
  /** Counts the calls with this name in this thread, from 1. */
  readonly nth: number;
  readonly text: string;
}

const root = realpathSync(mkdtempSync(join(tmpdir(), 'fulcrum-start-errors-')));
test.after.always(() => rmSync(root, { recursive: true, force: true }));
const [fixture, folder, next, trace] = ['fixture', 'node', 'next', 'trace'].map((name) => join(root, name)) as [
  string,
  string,
  string,
  string,
];

/** strace attaches to a process that is not its child, which Linux may allow only to root. */
const canAttach =
  spawnSync('sh', ['-c', 'sleep 1 & strace -o /dev/null -p $!'], { stdio: 'ignore', timeout: 60_000 }).status === 0;

function replace(to: string, from: string): void {
  rmSync(to, { recursive: true, force: true });
  cpSync(from, to, { recursive: true });
}

/** One process runs many starts, because loading it takes far longer than a start. */
async function starter(t: ExecutionContext) {
  // With one thread in the pool, the calls have the same order in every start.
  const env = { ...process.env, UV_THREADPOOL_SIZE: '1', UV_USE_IO_URING: '0' };
  const child = fork(new URL('starter-process.js', import.meta.url), [folder], { env, execArgv: [] });
  t.teardown(() => child.kill('SIGKILL'));
  const exited = once(child, 'exit').then((): [undefined] => [undefined]);
  const reply = async () => (await Promise.race([once(child, 'message'), exited]))[0] as StartOutcome | undefined;
  await reply();
  replace(folder, fixture);
  // A first start makes calls that later ones do not, such as correcting the mode of the copied folder.
  child.send('start');
  await reply();

  /** The outcome is undefined if the process ended. */
  const traced = async (options: readonly string[]) => {
    // The identity file stays, because its inode is part of a file name in the trace.
    for (const part of ['store', 'log']) replace(join(folder, part), join(fixture, part));
    const strace = spawn('strace', ['-o', trace, '-y', '-s', '0', ...options], { stdio: ['ignore', 'ignore', 'pipe'] });
    const closed = once(strace, 'close');
    await new Promise((resolve, reject) => {
      let said = '';
      strace.stderr.on('data', (text: Buffer) => (said += text.toString()).includes('attached') && resolve(null));
      closed.then(() => reject(new Error(said)), reject);
    });
    child.send('start');
    const outcome = await reply();
    strace.kill();
    await closed;
    return { outcome, lines: readFileSync(trace, 'utf8').split('\n') };
  };

  const { outcome, lines } = await traced(['-f', '-p', String(child.pid), '-e', 'trace=%file,%desc']);
  t.deepEqual(outcome, { wrong: [] });
  const calls: Call[] = [];
  const paths = new Set<string>();
  const end = lines.findIndex((line) => line.includes(join(folder, STARTED)));
  for (const text of lines.slice(0, end).filter((line) => line.includes(folder))) {
    const [, thread, name] = /^(\d+) +(\w+)\(/.exec(text) ?? [];
    if (thread === undefined || name === undefined) continue;
    calls.push({
      thread,
      name,
      nth: calls.filter((one) => one.thread === thread && one.name === name).length + 1,
      text,
    });
    for (const part of text.split(/["<>]/)) if (part.startsWith(folder)) paths.add(part);
  }
  const inject = ({ thread, name, nth }: Call, fault: string) =>
    traced([
      ...['-p', thread, '-e', `trace=${name}`, '-e', `inject=${name}:${fault}:when=${nth}`],
      ...[...paths].flatMap((path) => ['-P', path]),
    ]);
  return { calls, inject };
}

/** Returns the errors of the starts that failed. */
async function failEach(t: ExecutionContext, isSelected: (call: Call) => boolean): Promise<string[]> {
  t.timeout(900_000);
  let node = await starter(t);
  const errors: string[] = [];
  for (let index = 0; index < node.calls.length; index += 1) {
    const call = node.calls[index]!;
    if (!isSelected(call)) continue;
    const { outcome, lines } = await node.inject(call, 'error=EIO');
    t.is(lines.filter((line) => line.includes('INJECTED')).length, 1, call.text);
    t.deepEqual(outcome?.wrong ?? [], [], `this start: ${call.text}`);
    // A node with peers would move a damaged store aside.
    t.falsy(outcome?.isDamage, `${call.text}: ${outcome?.error}`);
    if (outcome?.error !== undefined) errors.push(outcome.error);
    // The copy is not locked even if the injected error has kept the other process from releasing its lock.
    replace(next, folder);
    t.deepEqual(await wrongKeys(next).catch(String), [], `the next start: ${call.text}`);
    if (outcome === undefined) node = await starter(t);
  }
  t.log(`${node.calls.filter(isSelected).length} calls, of which ${errors.length} failed the start`);
  return errors;
}

const withStrace = canAttach ? test.serial : test.serial.skip;
const SKIPPED_LOG = /LevelDB could not read one of its log files/;

withStrace("no write is lost if a call on LevelDB's only log fails", async (t) => {
  await writeFixture(fixture);
  const errors = await failEach(t, ({ text }) => /store\/\d+\.log/.test(text));
  t.regex(errors.join(), SKIPPED_LOG);
});

withStrace('no write is lost if any file system call of a start fails', async (t) => {
  rmSync(fixture, { recursive: true, force: true });
  await writeFixture(fixture);
  splitLog(fixture);
  t.regex((await failEach(t, () => true)).join(), SKIPPED_LOG);
});
