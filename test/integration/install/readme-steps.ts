/**
 * How to run each command of the README, and what it must print. A step runs its command as written. It may append
 * options, but only to choose free ports or to shorten a long run.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { EXIT } from '../../../src/bin/terminal/exit-codes.js';
import { PATTERNS } from '../../../src/bin/tour/patterns.js';
import { README, savedAs, transcriptOf } from '../../docs/readme.js';
import { until } from '../../until.js';
import { EXAMPLE_OUTPUTS } from '../cli/example-outputs.js';
import { ownPorts } from '../cli/run-cli.js';
import { Terminal } from './terminal.js';

/** The reader's terminals, all in the clone. The first and the third run the clusters. */
export type Reader = Readonly<Record<'first' | 'second' | 'third', Terminal>>;

type Step = (t: ExecutionContext, command: string, reader: Reader) => Promise<void>;
/** The step of each command, by its text in the README. */
export type Steps = ReadonlyMap<string, Step>;

const HELLO_OUTPUT = /^user\/1 \{ name: 'Ada L\.' \}\n\{[^]*guarantee: 'linearizable'/;

/** `get` prints its receipt only to a terminal. These variables make a pipe count as one, without colours. */
const AS_TERMINAL = 'NO_COLOR=1 NODE_OPTIONS=--import=data:text/javascript,process.stdout.isTTY=true';

/** The commands that need no installation and take only seconds. */
export const BUILT_CHECKOUT_STEPS: Steps = new Map<string, Step>([
  ['npm start', startsCluster(/n1 [^]*n2 [^]*n3 /)],
  ['npx fulcrum put greeting hello', matchesTranscript],
  ['npx fulcrum policy PC/EC', prints(/changed from PA\/EC to PC\/EC/)],
  ['npx fulcrum status', showsHealthyCluster],
  ['npx fulcrum url', prints(/^fulcrum:\/\/root:[\w-]+@127\.0\.0\.1:\d+,/)],
  ['npx fulcrum console', serves('--port 0', /Console for \S+: (http\S+)\n/, '', /<title>/)],
  ['npx fulcrum inspect greeting', prints(/n1 .*"hi".*\n.*n2 .*"hi".*\n.*n3 .*"hi"/)],
  ['node hello.mjs', withFile('hello.mjs', prints(HELLO_OUTPUT))],
  ['npm run example crm', example('crm')],
  ['node --test partition.test.mjs', withFile('partition.test.mjs', prints(/ pass 1$/m))],
  [
    'npm start -- --direct',
    async (t, command, { first, second }) => {
      await first.interrupt();
      await startCluster(t, first, command);
      t.regex(await second.run('npx fulcrum get greeting'), /^hi$/, 'the data is kept');
    },
  ],
  ['npx fulcrum top', runsUntilInterrupted('', /policy PC\/EC[^]*Consistency levels/)],
]);

/** All commands. Those added here install, run a benchmark, or repeat what other real-process tests check. */
export const FRESH_CLONE_STEPS: Steps = new Map<string, Step>([
  ...BUILT_CHECKOUT_STEPS,
  ['git clone REPOSITORY_URL fulcrum && cd fulcrum', clonesRepository],
  ['npm start', startsCluster(/installing dependencies[^]*building[^]*n1 [^]*n2 [^]*n3 /)],
  // One file only. CI runs the whole quick suite itself.
  ['npm test', shortened('-- test/core/register/ballot.test.ts', prints(/^[1-9]\d* passed, 0 failed$/m))],
  ['npm install PATH/TO/fulcrum', installsInOwnProject],
  ['npx fulcrum chaos run split-brain', shortened('--policy PC/EC --seconds 8', prints(/Verdict: valid/))],
  [
    'npm start -- --zones eu,us,ap --folder .fulcrum-zones',
    async (t, command, { third }) => {
      t.regex(await startCluster(t, third, command), / eu [^]* us [^]* ap /);
    },
  ],
  [
    'export FULCRUM_CLUSTER=.fulcrum-zones',
    async (t, command, { second }) => {
      await second.source(command);
      t.regex(await second.run('npx fulcrum status'), / eu [^]* us [^]* ap /);
    },
  ],
  [
    'npm run bench -- --peers',
    // Redis stands in for etcd, which would have to be built with Go in the clone. test/bench runs every store.
    shortened(
      '--stores fulcrum,redis --only page --concurrency 4 --keys 120 --seconds 0.1 --rounds 1 --warmup 0',
      prints(/^\| Page of 50 items +\| +4 \| +[1-9]/m),
    ),
  ],
  ['npx fulcrum tour', prints(/^1 {2}\w/m, /^6 {2}\w/m, /See it live/)],
  ...PATTERNS.map(({ name }) => [`npx fulcrum tour ${name}`, prints(/^How to use it: docs/m)] as const),
]);

function startsCluster(pattern: RegExp): Step {
  return async (t, command, { first }) => {
    t.regex(await startCluster(t, first, `${command} --`), pattern);
  };
}

/** The command exits with 0 in the second terminal, and its output matches every pattern. */
function prints(...patterns: readonly RegExp[]): Step {
  return async (t, command, { second }) => {
    const output = await second.run(command);
    for (const pattern of patterns) t.regex(output, pattern);
  };
}

/** Runs the transcript that starts with the command, and compares each command's output with the README's. */
async function matchesTranscript(...[t, firstCommand, { second }]: Parameters<Step>): Promise<void> {
  for (const { command, output } of transcriptOf(README, firstCommand)) {
    const job = second.start(`env ${AS_TERMINAL} ${command} 2>&1`);
    const exitCode = await job.ended;
    t.is(masked(job.output), masked(output), command);
    t.is(exitCode, output.startsWith('error ') ? EXIT.failed : EXIT.done, command);
  }
}

/**
 * Masks what differs between runs: durations, the cluster's name, the replicas that complete a quorum first, and the
 * notice that a command prints after three seconds of waiting.
 */
function masked(output: string): string {
  return output
    .replaceAll(/^Waiting for .*\n/gm, '')
    .replaceAll(/\d+\.\d ms$/gm, 'DURATION')
    .replaceAll(/\blocal-[\da-f]+/g, 'CLUSTER')
    .replaceAll(/\b[23] acks \(.*?\)/g, 'MAJORITY');
}

/** The command exits with 1 while a node is slow to answer, as it may be on a busy machine. */
async function showsHealthyCluster(...[t, command, { second }]: Parameters<Step>): Promise<void> {
  t.regex(await until(() => second.run(command).catch(() => undefined)), /PC\/EC[^]*n1 [^]*n2 [^]*n3 /);
}

function example(name: string): Step {
  return prints(...EXAMPLE_OUTPUTS[name]!);
}

function shortened(options: string, step: Step): Step {
  return (t, command, reader) => step(t, `${command} ${options}`, reader);
}

function withFile(name: string, step: Step): Step {
  return async (t, command, reader) => {
    await writeFile(join(reader.second.folder, name), savedAs(name));
    await step(t, command, reader);
  };
}

function runsUntilInterrupted(options: string, pattern: RegExp): Step {
  return async (t, command, { second }) => {
    t.teardown(() => second.interrupt());
    await t.notThrowsAsync(second.start(`${command} ${options}`).prints(pattern));
  };
}

/** The command prints a URL, the first group of `announcement`, below which `path` has the expected content. */
function serves(options: string, announcement: RegExp, path: string, content: RegExp): Step {
  return async (t, command, { second }) => {
    t.teardown(() => second.interrupt());
    const [, url] = await second.start(`${command} ${options}`).prints(announcement);
    t.regex(await pageAt(`${url}${path}`), content);
  };
}

async function pageAt(url: string): Promise<string> {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url} answered with ${response.status}`);
  return response.text();
}

/** Starts a cluster on free ports, checks that its console answers, and returns the command's output. */
async function startCluster(t: ExecutionContext, terminal: Terminal, command: string): Promise<string> {
  const ports = [...(await ownPorts()), '--console-port', ...(await randomFreePorts(1))];
  const job = terminal.start(`${command} ${ports.join(' ')}`);
  const [, url] = await job.prints(/Console +(http\S+)[^]*Ctrl-C/);
  t.regex(await pageAt(url!), /<title>/);
  return job.output;
}

/** The terminals are already in a git repository, so this step clones that one into another folder. */
async function clonesRepository(t: ExecutionContext, command: string, { second }: Reader): Promise<void> {
  const elsewhere = new Terminal(join(second.folder, '..', 'elsewhere'), second.env);
  await mkdir(elsewhere.folder);
  const output = await elsewhere.run(`${command.replace('REPOSITORY_URL', `'${second.folder}'`)} && cat package.json`);
  t.regex(output, /"name": "fulcrum-kv"/);
}

async function installsInOwnProject(t: ExecutionContext, command: string, { second }: Reader): Promise<void> {
  const project = new Terminal(join(second.folder, '..', 'project'), second.env);
  t.teardown(() => project.interrupt());
  await mkdir(project.folder);
  await writeFile(join(project.folder, 'package.json'), '{}');
  await writeFile(join(project.folder, 'hello.mjs'), savedAs('hello.mjs'));
  await project.run(command.replace('PATH/TO', '..'));
  t.regex(await project.run('FULCRUM_CLUSTER=../fulcrum/.fulcrum node hello.mjs'), HELLO_OUTPUT);
}
