/** Stored or typed control characters never reach a terminal, and still reach a script. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { RunningCli, workFolder } from './run-cli.js';

/** Sets the window title, starts a C1 sequence, reverses the text and returns to the start of the line. */
const TEXT = 'x\u001b]0;title\u0007\u009b31m\u202e\ry';
const KEY = `a/${TEXT}`;
const ONE_LINE_KEY = 'b/\u001b\u202e\t';
const TERMINAL = {
  NODE_OPTIONS: '--import=data:text/javascript,process.stdin.isTTY=process.stdout.isTTY=process.stderr.isTTY=true',
  NO_COLOR: '1',
};
const RAW = /[^\P{Cc}\n]|\u202e/u;
let cluster: LocalCluster;

function start(args: readonly string[], environment = {}): RunningCli {
  return new RunningCli('.', [...args, '--cluster', cluster.file], undefined, environment);
}

test.before(async (t) => {
  t.timeout(180_000);
  cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect({ timeoutMs: 30_000 });
  for (const key of [KEY, ONE_LINE_KEY, 'b/line\nb/forged']) await db.put(key, TEXT);
  await db.put('reversed', 'a\u202eb\rc');
});

test.after.always(() => cluster.stop());

const COMMANDS = [
  ['scan', 'a/'],
  ['scan', '--keys-only'],
  ['get', 'reversed'],
  ['get', `missing/${TEXT}`],
  ['get', KEY, '--json'],
  ['put', KEY, 'v', '--expect', 'absent'],
  ['del', `missing/${TEXT}`],
  ['export', '-'],
  ['inspect', KEY],
  ['get', KEY, `--${TEXT}`],
];

for (const [index, args] of COMMANDS.entries()) {
  test.serial(`command ${index + 1}, ${args[0]}, escapes control characters on a terminal`, async (t) => {
    const { out, err } = await start(args, TERMINAL).finished;
    // The progress bar of `export` moves the cursor.
    t.notRegex(args[0] === 'export' ? out : out + err, RAW);
    t.regex(out + err, /\\u202e/);
  });
}

test.serial('watch escapes control characters', async (t) => {
  const watch = start(['watch', 'a/', '--snapshot'], TERMINAL);
  t.teardown(() => void watch.child.kill('SIGKILL'));
  await watch.waitForOutput(/"value".*\n/);
  t.notRegex(watch.out, RAW);
  t.deepEqual(JSON.parse(watch.out), { key: KEY, value: TEXT });
});

test.serial('check escapes the control characters of a history', async (t) => {
  const folder = await workFolder(t);
  const call = { process: TEXT, key: '', kind: 'snapshot' };
  const result = { items: [{ key: KEY, value: TEXT }], receipt: { guarantee: 'linearizable' } };
  const events = [
    { ...call, type: 'invoke', time: 1 },
    { ...call, type: 'ok', time: 2, ...result },
  ];
  await writeFile(join(folder, 'history'), events.map((event) => JSON.stringify(event)).join('\n'));
  const { out } = await new RunningCli(folder, ['check', 'history'], undefined, TERMINAL).finished;
  t.notRegex(out, RAW);
  t.regex(out, /\\u202e/);
});

test.serial('backup refuses to write an archive to a terminal', async (t) => {
  const { code, out, err } = await start(['backup', '-'], TERMINAL).finished;
  t.deepEqual([code, out], [2, '']);
  t.regex(err, /standard output is a terminal/);
});

test.serial('a pipe gets exact values, and one line per key', async (t) => {
  const piped = async (...args: string[]): Promise<string> => (await start(args).finished).out;
  t.is(await piped('get', KEY), TEXT);
  t.like(JSON.parse(await piped('get', KEY, '--json')), { key: KEY, value: TEXT });
  t.is((await piped('export', '-')).split('\n')[0], JSON.stringify({ key: KEY, value: TEXT }));
  t.is(await piped('scan', 'b/', '--keys-only'), `${ONE_LINE_KEY}\n"b/line\\nb/forged"\n`);
});
