import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import { sharedCluster } from '../shared-cluster.js';
import { COMMANDS } from '../../../src/bin/commands.js';
import { buildFullProgram } from '../../../src/bin/program.js';
import { CLI, RunningCli, workFolder, type Finished } from './run-cli.js';

let cluster: LocalCluster;
test.before(async () => {
  cluster = await sharedCluster();
});

/** Runs a command against the cluster that these tests share. */
function run(command: string, ...args: readonly string[]): Promise<Finished> {
  return new RunningCli(process.cwd(), [command, ...args, '--cluster', cluster.file]).finished;
}

function pipe(input: string | Uint8Array, command: string, ...args: readonly string[]): Promise<Finished> {
  return new RunningCli(process.cwd(), [command, ...args, '--cluster', cluster.file], input).finished;
}

interface Shown {
  readonly key: string;
  readonly found: boolean;
  readonly value: unknown;
  readonly version: string;
  readonly existed: boolean;
  readonly receipt: { readonly level: string; readonly guarantee: string; readonly version: string };
  readonly error: { readonly code: string; readonly message: string; readonly definite: boolean };
}

function shown({ out }: Finished): Shown {
  return JSON.parse(out) as Shown;
}

test.serial('put and get print one JSON document with key, value, version and receipt', async (t) => {
  const put = await run('put', 'json', 'hello', '--level', 'QUORUM', '--json');
  t.is(put.code, 0);
  t.is(put.err, '');
  t.is(shown(put).key, 'json');
  t.is(shown(put).receipt.guarantee, 'linearizable');
  const get = await run('get', 'json', '--level', 'all', '--json');
  t.is(get.code, 0);
  t.is(shown(get).value, 'hello');
  t.is(shown(get).version, shown(put).version);
  t.is(shown(get).receipt.level, 'ALL');
});

test.serial('get exits with 1 and prints nothing on standard output for a missing key', async (t) => {
  const get = await run('get', 'never-put');
  t.deepEqual([get.code, get.out], [1, '']);
  t.regex(get.err, /never-put has no value/);
  const json = await run('get', 'never-put', '--json');
  t.is(json.code, 1);
  t.deepEqual([shown(json).found, shown(json).value], [false, null]);
});

test.serial('del removes a value and also succeeds for a missing key', async (t) => {
  await run('put', 'gone', 'soon');
  const first = await run('del', 'gone', '--json');
  t.deepEqual([first.code, shown(first).existed], [0, true]);
  t.is((await run('get', 'gone')).code, 1);
  const second = await run('del', 'gone', '--json');
  t.deepEqual([second.code, shown(second).existed], [0, false]);
});

test.serial('text is printed unchanged, and standard input is stored byte for byte', async (t) => {
  await pipe('two\nlines\n', 'put', 'text', '-');
  t.is((await run('get', 'text')).out, 'two\nlines\n');
  await pipe('no newline', 'put', 'text');
  t.is((await run('get', 'text')).out, 'no newline');
  await pipe(new Uint8Array([0, 255, 10, 128]), 'put', 'bytes', '-');
  t.deepEqual(shown(await run('get', 'bytes', '--json')).value, { $bytes: 'AP8KgA==' });
});

test.serial('put refuses empty input, unless it comes from a named file', async (t) => {
  const put = (...args: string[]) =>
    spawnSync(process.execPath, [CLI, 'put', 'url', ...args, '--cluster', cluster.file], {
      stdio: ['ignore', 'pipe', 'pipe'],
      encoding: 'utf8',
    });
  t.is(put('kept').status, 0);
  const refused = put();
  t.deepEqual([refused.status, (await run('get', 'url')).out], [2, 'kept']);
  t.regex(refused.stderr, /There is no value to store/);
  t.is(put('-').status, 2);
  t.is((await pipe('', 'put', 'url')).code, 2);
  const failedPipe = ['-c', 'false | "$@"', 'sh', process.execPath, CLI, 'put', 'url', '--file', '/dev/stdin'];
  t.is(spawnSync('sh', [...failedPipe, '--cluster', cluster.file]).status, 2);
  t.is((await run('get', 'url')).out, 'kept');
  t.like(put('--file', '/dev/null'), { status: 0, stderr: '' });
  t.like(await pipe('full', 'put', 'url'), { code: 0, err: '' });
});

test.serial('a value may be JSON, on the command line or in a file, and a file is stored byte for byte', async (t) => {
  const folder = await workFolder(t);
  const [picture, document] = [join(folder, 'picture'), join(folder, 'document.json')];
  await writeFile(picture, 'plain text');
  await writeFile(document, '{"n":1,"at":{"$date":"2026-01-02T03:04:05.678Z"}}');
  await run('put', 'number', '42', '--json-value');
  t.is(shown(await run('get', 'number', '--json')).value, 42);
  await run('put', 'picture', '--file', picture);
  t.deepEqual(shown(await run('get', 'picture', '--json')).value, { $bytes: 'cGxhaW4gdGV4dA==' });
  await run('put', 'document', '--file', document, '--json-value');
  const client = await cluster.connect();
  t.deepEqual((await client.get('document')).value, { n: 1, at: new Date('2026-01-02T03:04:05.678Z') });
  for (const [args, expected] of [
    [['hello', '--json-value'], /not valid JSON.*quotes/s],
    [['value', '--file', picture], /not both/],
    [['--file', join(folder, 'none')], /cannot be read/],
    [['--file', folder], /cannot be read/],
  ] as const) {
    const refused = await run('put', 'refused', ...args);
    t.is(refused.code, 2, args.join(' '));
    t.regex(refused.err, expected);
  }
  t.is((await run('get', 'refused')).code, 1);
});

test.serial('put accepts a value that starts with a dash after --', async (t) => {
  t.is((await new RunningCli(process.cwd(), ['put', '--cluster', cluster.file, '--', 'dash', '-1']).finished).code, 0);
  t.is((await run('get', 'dash')).out, '-1');
});

test.serial('a structured value is printed as JSON', async (t) => {
  const client = await cluster.connect();
  await client.put('object', { list: [1, 2n] });
  t.deepEqual(JSON.parse((await run('get', 'object')).out), { list: [1, { $bigint: '2' }] });
});

test.serial('a usage error exits with 2 and explains the problem, as JSON with --json', async (t) => {
  for (const [args, expected] of [
    [['get'], /missing required argument 'key'/i],
    [['get', 'a', 'b'], /too many arguments/i],
    [['get', 'a', '--level', 'SOME'], /one of ONE, QUORUM, ALL/],
    [['gte', 'a'], /unknown command 'gte'.*get/is],
    [['put', 'a', 'b', '--nodes', 'nowhere'], /127\.0\.0\.1:7401/],
    [['get', 'a', '--cluster', '/nowhere/cluster.json'], /no cluster at .*fulcrum up/i],
    [['put', 'k'.repeat(1025), 'v', '--cluster', cluster.file], /at most 1024 bytes/],
    [['kill', 'n9', '--cluster', cluster.file], /no node "n9".*n1, n2, n3/],
    [['up', '--nodes', '0'], /whole number from 1 to 30/],
  ] as const) {
    const plain = await new RunningCli(process.cwd(), args).finished;
    t.deepEqual([plain.code, plain.out], [2, ''], args.join(' '));
    t.regex(plain.err, expected);
  }
  for (const args of [
    ['get', '--json'],
    ['--json', 'gte', 'a'],
    ['get', 'a', '--json', '--cluster', '/nowhere'],
  ]) {
    const json = await new RunningCli(process.cwd(), args).finished;
    t.deepEqual([json.code, json.err], [2, ''], args.join(' '));
    t.is(shown(json).error.code, 'INVALID_ARGUMENT');
    t.true(shown(json).error.definite);
  }
});

test.serial('a command exits with 3 if no node is reachable', async (t) => {
  const put = await new RunningCli(process.cwd(), ['put', 'a', 'b', '--nodes', '127.0.0.1:1', '--json']).finished;
  t.is(put.code, 3);
  t.deepEqual([shown(put).error.code, shown(put).error.definite], ['UNAVAILABLE', true]);
});

test.serial('every command has --help with an example and the exit codes', async (t) => {
  const names = [
    'up',
    'down',
    'status',
    'put',
    'get',
    'del',
    'import',
    'export',
    'stop',
    'kill',
    'restart',
    'init',
    'node',
  ];
  const fullHelp = (await new RunningCli(process.cwd(), []).finished).out;
  const { code, out } = await new RunningCli(process.cwd(), ['put', '--help']).finished;
  t.is(code, 0);
  const { commands } = await buildFullProgram(COMMANDS);
  const helpOf = (name: string): string => {
    let help = '';
    const command = commands.find((one) => one.name() === name)!;
    command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
    return help;
  };
  t.is(out, helpOf('put'));
  for (const name of names) {
    t.regex(fullHelp, new RegExp(`^  ${name} `, 'm'));
    const help = helpOf(name);
    t.regex(help, new RegExp(`\\$ npx fulcrum ${name}`));
    t.regex(help, /4 {2}outcome unknown/);
    t.regex(help, /--json/);
  }
});

test.serial('status shows every node, ready, with the peers it reaches', async (t) => {
  const { code, out } = await run('status', '--json');
  t.is(code, 0);
  const status = JSON.parse(out) as {
    policy: string;
    nodes: { id: string; pid: number; state: string; ready: boolean; peers: { id: string; reachable: boolean }[] }[];
  };
  t.is(status.policy, 'PC/EC');
  t.deepEqual(
    status.nodes.map(({ id, pid, state, ready }) => ({ id, pid, state, ready })),
    cluster.nodes.map(({ id, pid }) => ({ id, pid, state: 'up', ready: true })),
  );
  t.deepEqual(
    status.nodes[0]!.peers.map(({ id, reachable }) => ({ id, reachable })),
    [
      { id: 'n2', reachable: true },
      { id: 'n3', reachable: true },
    ],
  );
});

test.serial('FULCRUM_CLUSTER selects the cluster', async (t) => {
  const child = new RunningCli(process.cwd(), ['status', '--json'], undefined, { FULCRUM_CLUSTER: cluster.file });
  t.is((JSON.parse((await child.finished).out) as { name: string }).name, cluster.name);
});

test.serial('import stops at an invalid line, or skips it with --skip-invalid', async (t) => {
  const folder = await workFolder(t);
  const file = join(folder, 'lines.ndjson');
  await writeFile(file, '{"key":"i1","value":1}\n\n{"key":\n{"key":"i2","value":{"$bytes":"AQI="}}\n');
  const stopped = await run('import', file, '--json');
  t.is(stopped.code, 2);
  t.regex(shown(stopped).error.message, /Line 3 cannot be used.*1 lines were stored/);
  t.is((await run('get', 'i2')).code, 1);
  const skipping = await run('import', file, '--skip-invalid', '--json');
  t.is(skipping.code, 0);
  t.like(JSON.parse(skipping.out), { imported: 2, skipped: 1, skippedLines: [3] });
  t.deepEqual(shown(await run('get', 'i2', '--json')).value, { $bytes: 'AQI=' });
});

test.serial('import rejects or skips a value that would not round-trip', async (t) => {
  const lines = '{"key":"w1","value":{"__proto__":1}}\n{"key":"w2","value":2}\n';
  const stopped = await pipe(lines, 'import', '-', '--json');
  t.is(stopped.code, 2);
  t.regex(shown(stopped).error.message, /Line 1: .*"__proto__"/);
  t.is((await run('get', 'w1')).code, 1);
  const skipping = await pipe(lines, 'import', '-', '--skip-invalid', '--json');
  t.like(JSON.parse(skipping.out), { imported: 1, skippedLines: [1] });
});

test.serial('put rejects standard input as soon as it exceeds the value size limit', async (t) => {
  const { code, err } = await pipe(new Uint8Array(3 * 1024 * 1024), 'put', 'large', '-');
  t.is(code, 2);
  t.regex(err, /standard input holds more/);
});

test.serial('import refuses an empty pipe', async (t) => {
  t.is((await pipe('', 'import', '-')).code, 2);
});

test.serial('import --keep-last keeps the later of two lines with the same key', async (t) => {
  const lines = Array.from({ length: 500 }, (_, i) => `{"key":"same","value":${i}}\n`).join('');
  t.is((await pipe(lines, 'import', '-', '--keep-last')).code, 0);
  t.is((await run('get', 'same')).out, '499\n');
});

test.serial('an export that cannot be finished leaves no file', async (t) => {
  const folder = await workFolder(t);
  const failed = await new RunningCli(folder, ['export', 'all.ndjson', '--nodes', '127.0.0.1:1']).finished;
  t.is(failed.code, 3);
  t.false(existsSync(join(folder, 'all.ndjson')));
  t.deepEqual(await readdir(folder), []);
});

test.serial('a node can be stopped and started again by name', async (t) => {
  const [, , third] = cluster.nodes;
  const stopped = JSON.parse((await run('stop', 'n3', '--json')).out) as object;
  t.like(stopped, { node: 'n3', pid: third!.pid, state: 'down', changed: true, clean: true });
  t.like(JSON.parse((await run('stop', 'n3', '--json')).out), { changed: false });
  t.is((await run('status')).code, 1, 'some nodes are ready, one is not');
  t.regex(await readFile(join(third!.folder, 'node.log'), 'utf8'), /The node has stopped/);
  await cluster.restart('n3');
});
