import test from 'ava';
import { CommanderError } from 'commander';
import { parseArguments } from '../../bench/arguments.js';

const WITH_MARKDOWN = ['--balancing', '--peers', '--overload', '--slow-node', '--baseline ../other'];
const WITHOUT_MARKDOWN = ['--security', '--moving', '--redis', '--hot-key', '--sdk-calls', '--profile out'];
const MODES = [...WITH_MARKDOWN, ...WITHOUT_MARKDOWN];

/** Returns the text that the parser prints before exiting, or '' if it accepts the command line. */
function exitMessage(commandLine: string): string {
  let output = '';
  try {
    parseArguments(commandLine.match(/"[^"]*"|\S+/g) ?? [], (text) => (output += text));
    return '';
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return output;
  }
}

test('two benchmark modes cannot be combined', (t) => {
  const pairs = MODES.flatMap((first, index) => MODES.slice(index + 1).map((second) => `${first} ${second}`));
  for (const pair of pairs) {
    t.regex(exitMessage(pair), /^error: --\S+ cannot be combined with --\S+ Run them separately/, pair);
  }
});

test('--markdown is rejected by the modes that do not write Markdown', (t) => {
  for (const mode of WITH_MARKDOWN) t.is(exitMessage(`${mode} --markdown a.md`), '', mode);
  for (const mode of WITHOUT_MARKDOWN) t.regex(exitMessage(`${mode} --markdown a.md`), /does not use --markdown/, mode);
});

test('every mode accepts --json', (t) => {
  for (const mode of MODES) t.is(exitMessage(`${mode} --json`), '', mode);
});

test('unused flags are rejected with the list of accepted flags, even at their default values', (t) => {
  t.is(
    exitMessage('--redis --keys 20000 --nodes 3'),
    'error: --redis does not use --keys, --nodes. It accepts --seconds, --rounds, --warmup, --json.\n',
  );
  t.regex(exitMessage('--rounds 3'), /the default run does not use --rounds/);
  t.regex(exitMessage('--balancing --only get-one'), /does not use --only/);
  t.regex(exitMessage('--hot-key --check-marks'), /does not use --check-marks/);
});

test("a key count above the mode's limit is rejected", (t) => {
  t.is(exitMessage('--baseline ../other --keys 10000'), '');
  t.regex(exitMessage('--baseline ../other --keys 10001'), /at most 10000 with --baseline/);
});

test('--distribution is rejected if no selected workload uses it', (t) => {
  t.regex(exitMessage('--only put-new,cas-one-key --distribution zipfian'), /--distribution has no effect/);
  t.is(exitMessage('--only put-new,get-one --distribution zipfian'), '');
});

test('--peers accepts only its own workloads and known stores', (t) => {
  t.deepEqual(parseArguments(['--peers', '--stores', 'fulcrum,ETCD', '--only', 'page,put-new']).compared, {
    stores: ['Fulcrum', 'etcd'],
    workloads: ['page', 'put-new'],
    concurrency: undefined,
  });
  t.regex(exitMessage('--peers --only ycsb-f'), /--peers has no workload ycsb-f\. It has put-quorum, /);
  t.regex(exitMessage('--only full-scan'), /full-scan needs --peers/);
  t.regex(exitMessage('--peers --stores mongo'), /"mongo" is not one of Fulcrum, etcd, Redis/);
  t.regex(exitMessage('--stores etcd'), /does not use --stores/);
});

test('--overload accepts only its own workloads and stores', (t) => {
  t.like(parseArguments('--overload --stores etcd --only put-8k,page --multiples 1.5,3 --clients 4'.split(' ')), {
    overloaded: { stores: ['etcd'], workloads: ['put-8k', 'page'] },
    multiples: [1.5, 3],
    clients: [4],
    seconds: 10,
  });
  t.regex(exitMessage('--overload --only get-one'), /--overload has no workload get-one\. It has put-new, /);
  t.regex(exitMessage('--overload --stores redis'), /--overload cannot measure Redis/);
  t.regex(exitMessage('--only put-8k'), /put-8k needs --overload/);
  t.regex(exitMessage('--peers --clients 8'), /does not use --clients/);
});

test('--slow-node accepts only its own faults and stores', (t) => {
  t.like(parseArguments('--slow-node --stores etcd --faults frozen,slow-disk --etcd-election-ms 1000'.split(' ')), {
    stores: ['etcd'],
    faults: ['frozen', 'slow-disk'],
    etcdElectionMs: 1_000,
    seconds: 10,
  });
  t.regex(exitMessage('--slow-node --faults slow'), /"slow" is not one of healthy, killed, /);
  t.regex(exitMessage('--slow-node --stores redis'), /--slow-node cannot measure Redis/);
  t.regex(exitMessage('--overload --faults frozen'), /does not use --faults/);
});

test('--capacity accepts only its own steps', (t) => {
  t.regex(exitMessage('--capacity --only page'), /--capacity has no step page/);
  t.regex(exitMessage('--only restart'), /restart needs --capacity/);
  t.regex(exitMessage('--capacity --peers'), /cannot be combined/);
});

test("a mode's own defaults apply unless the flag is given", (t) => {
  t.like(parseArguments(['--slow-node', '--seconds', '2']), { keys: 10_000, warmup: 20, seconds: 2 });
  t.like(parseArguments(['--peers', '--warmup', '1']), { keys: 20_000, rounds: 3, warmup: 1 });
});

test('every example in the help is accepted', (t) => {
  const examples = [...exitMessage('--help').matchAll(/^ {2}npm run bench -- ([^>\n]+)/gm)];
  t.true(examples.length > 0);
  for (const [, example] of examples) t.is(exitMessage(example!), '', example);
});
