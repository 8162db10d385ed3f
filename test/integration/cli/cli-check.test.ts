import { spawnSync } from 'node:child_process';
import { mkdtemp, open, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { serializeHistory, type HistoryEvent } from '../../../chaos/history.js';
import { CLI, cliIn, RunningCli } from './run-cli.js';

const receipt = { guarantee: 'linearizable' } as const;

function put(process: string, time: number, value: string): HistoryEvent[] {
  const head = { process, key: 'k', kind: 'put' } as const;
  return [
    { type: 'invoke', time, value, op: `${process}-${time}`, ...head },
    { type: 'ok', time: time + 1, version: `v${value}`, receipt, ...head },
  ];
}

function get(process: string, time: number, value: string): HistoryEvent[] {
  const head = { process, key: 'k', kind: 'get' } as const;
  return [
    { type: 'invoke', time, ...head },
    { type: 'ok', time: time + 1, value, version: `v${value}`, receipt, ...head },
  ];
}

const GOOD = [...put('c1', 0, 'a'), ...put('c1', 2, 'b'), ...get('c2', 4, 'b')];
const STALE = [...put('c1', 0, 'a'), ...put('c1', 2, 'b'), ...get('c2', 4, 'a')];
/** Recorded operations that overlap enough for the linearizability checker to give up under `--budget 1`. */
const HARD = Array.from({ length: 6 }, (_, index) => put(`c${index}`, 0, String(index)))
  .flatMap(([invoke]) => [invoke!])
  .concat(
    Array.from(
      { length: 6 },
      (_, index) => ({ ...put(`c${index}`, 9, String(index))[1]!, version: undefined }) as never,
    ),
  )
  .concat(get('r', 20, '3'));

async function withFile(
  t: { teardown: (run: () => Promise<void>) => void },
  text: string,
): Promise<{ folder: string; check: (...args: readonly string[]) => ReturnType<ReturnType<typeof cliIn>> }> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-check-'));
  t.teardown(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, 'history'), text);
  return { folder, check: (...args) => cliIn(folder)('check', 'history', ...args) };
}

test('check exits with 0 for a valid history', async (t) => {
  const { check } = await withFile(t, serializeHistory(GOOD));
  const { code, out, err } = await check('--replicas', '3');
  t.deepEqual([code, err], [0, '']);
  t.regex(out, /linearizability +valid/);
  t.regex(out, /Verdict: valid/);
});

test('check exits with 1 for a violation and shows the counterexample as text and HTML', async (t) => {
  const { check, folder } = await withFile(t, serializeHistory(STALE));
  const { code, out } = await check('--html', 'why.html');
  t.is(code, 1);
  t.regex(out, /linearizability +invalid/);
  t.regex(out, /cannot be explained/);
  t.regex(await readFile(join(folder, 'why.html'), 'utf8'), /<svg/);
});

test('--json prints the verdicts as one document', async (t) => {
  const { check } = await withFile(t, serializeHistory(STALE));
  const { code, out } = await check('--json');
  t.is(code, 1);
  const { verdict, operations, verdicts } = JSON.parse(out) as {
    verdict: string;
    operations: number;
    verdicts: { checker: string; verdict: string }[];
  };
  t.deepEqual([verdict, operations], ['invalid', 3]);
  t.is(verdicts.find(({ checker }) => checker === 'linearizability')?.verdict, 'invalid');
});

test('check accepts a Jepsen register log', async (t) => {
  const line = (process: number, type: string, operation: string): string =>
    `INFO  jepsen.util - ${process}\t:${type}\t${operation}`;
  const write = [line(0, 'invoke', ':write\t3'), line(0, 'ok', ':write\t3')];
  const read = (value: number): string[] => [line(1, 'invoke', ':read\tnil'), line(1, 'ok', `:read\t${value}`)];
  const good = await withFile(t, [...write, ...read(3)].join('\n'));
  t.is((await good.check()).code, 0);
  const bad = await withFile(t, [...write, ...read(4)].join('\n'));
  t.is((await bad.check()).code, 1);
});

test('check exits with 3 if the search budget runs out', async (t) => {
  const { check } = await withFile(t, serializeHistory(HARD));
  const { code, out } = await check('--budget', '1');
  t.is(code, 3, out);
});

test('check exits with 2 and explains why a file is not a history', async (t) => {
  const { check } = await withFile(t, '{"type":"invoke"}\n');
  const { code, err } = await check();
  t.is(code, 2);
  t.regex(err, /line 1 of the history: "process" is missing/);
  const empty = await withFile(t, '\n');
  t.is((await empty.check()).code, 2);
  const missing = await cliIn(empty.folder)('check', 'nowhere');
  t.is(missing.code, 2);
  t.regex(missing.err, /nowhere cannot be checked: ENOENT/);
});

test('check exits with 2 for an oversized line in a file or on standard input', async (t) => {
  const { folder, check } = await withFile(t, 'x'.repeat(65 * 1024 * 1024));
  const fromFile = await check();
  t.is(fromFile.code, 2);
  t.regex(fromFile.err, /Line 1 is longer than 64 MiB/);
  const history = await open(join(folder, 'history'));
  t.teardown(() => history.close());
  const piped = spawnSync(process.execPath, [CLI, 'check', '-'], { stdio: [history.fd, 'pipe', 'pipe'] });
  t.is(piped.status, 2);
  t.regex(piped.stderr.toString(), /Line 1 is longer than 64 MiB/);
});

test('check exits with 2 if the HTML page cannot be written', async (t) => {
  const { check } = await withFile(t, serializeHistory(STALE));
  const { code, err } = await check('--html', 'nowhere/why.html');
  t.is(code, 2);
  t.regex(err, /nowhere/);
});

test('a history is read from standard input', async (t) => {
  const { folder } = await withFile(t, '');
  t.is((await new RunningCli(folder, ['check', '-'], serializeHistory(GOOD)).finished).code, 0);
});

test('check exits with 3 and suggests a remedy for a stale read without receipts', async (t) => {
  const { check } = await withFile(t, serializeHistory(STALE.map(({ receipt: _, ...event }) => event)));
  const { code, out } = await check();
  t.is(code, 3);
  t.regex(out, /add "receipt".*Verdict: undecided/s);
});
