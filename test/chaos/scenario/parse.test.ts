import test from 'ava';
import { parseScenario } from '../../../chaos/scenario/parse.js';
import { scaleToDuration } from '../../../chaos/scenario/scenario.js';
import { findScenario, shippedScenarios } from '../../../chaos/scenario/load.js';
import { POLICIES } from '../../../src/core/policy.js';

const HEAD = 'title T\nworkload register\n';
const parse = (text: string) => parseScenario('name', text, 'name.scenario');

test('a scenario is parsed into timed steps, ignoring comments and blank lines', (t) => {
  const scenario = parse(`
    # a comment
    title Two words   # another one
    about First line,
    about second line.
    nodes 5
    policy PA/EC PC/EL
    workload register counters
    seconds 30

    at 20s            heal
    at 1.5s for 2s    partition n1 | n2 n3, n4 > n5
    at 3s             latency n1 clients 100ms jitter 20ms
  `);
  t.is(scenario.title, 'Two words');
  t.is(scenario.about, 'First line, second line.');
  t.deepEqual([scenario.nodes, scenario.replicas, scenario.seconds], [5, 3, 30]);
  t.deepEqual(scenario.policies, ['PA/EC', 'PC/EL']);
  t.deepEqual(scenario.workloads, ['register', 'counters']);
  t.deepEqual(
    scenario.steps.map(({ atMs, forMs, action }) => [atMs, forMs, action]),
    [
      [1_500, 2_000, { kind: 'partition', expression: 'n1 | n2 n3, n4 > n5' }],
      [3_000, undefined, { kind: 'latency', from: 'n1', to: 'clients', ms: 100, jitterMs: 20 }],
      [20_000, undefined, { kind: 'heal' }],
    ],
  );
});

test('every scenario action is parsed with its arguments', (t) => {
  const actions = [
    ['bandwidth n1 n2 50KB/s', { kind: 'bandwidth', from: 'n1', to: 'n2', kbPerSecond: 50 }],
    ['resets * n3', { kind: 'resets', from: '*', to: 'n3' }],
    ['kill n1', { kind: 'kill', node: 'n1' }],
    ['pause n2', { kind: 'pause', node: 'n2' }],
    ['stutter n2', { kind: 'stutter', node: 'n2', runMs: 20, periodMs: 200 }],
    ['stutter n2 50ms 1s', { kind: 'stutter', node: 'n2', runMs: 50, periodMs: 1_000 }],
    ['restart n3', { kind: 'restart', node: 'n3' }],
    ['stall-disk n1', { kind: 'stall-disk', node: 'n1' }],
    ['power-cut n1', { kind: 'power-cut', node: 'n1' }],
    ['lose-disk n2', { kind: 'lose-disk', node: 'n2' }],
    ['rollback-disk n2', { kind: 'rollback-disk', node: 'n2' }],
    ['full-disk n2', { kind: 'full-disk', node: 'n2' }],
    ['flip-bits n2 20', { kind: 'flip-bits', node: 'n2', bits: 20 }],
    ['add', { kind: 'add' }],
    ['remove n1', { kind: 'remove', node: 'n1' }],
    ['replace n3', { kind: 'replace', node: 'n3' }],
    ['slow-disk n1 250ms', { kind: 'slow-disk', node: 'n1', ms: 250 }],
    ['skew n1 +1h', { kind: 'skew', node: 'n1', offsetMs: 3_600_000 }],
    ['skew n1 -2s', { kind: 'skew', node: 'n1', offsetMs: -2_000 }],
    ['drift n1 -2.5%', { kind: 'drift', node: 'n1', ppm: -25_000 }],
    ['policy PA/EL', { kind: 'policy', policy: 'PA/EL' }],
  ] as const;
  for (const [written, action] of actions)
    t.deepEqual(parse(`${HEAD}workload large-values\nat 1s ${written}`).steps[0]?.action, action, written);
});

test('a scenario line with "every" expands into one step per repetition', (t) => {
  const { steps } = parse(`${HEAD}from 10s to 20s every 4s for 1s pause n1`);
  t.deepEqual(
    steps.map(({ atMs, forMs }) => [atMs, forMs]),
    [
      [10_000, 1_000],
      [14_000, 1_000],
      [18_000, 1_000],
    ],
  );
});

test('changing the duration of a run scales all step times', (t) => {
  const { seconds, steps } = scaleToDuration(parse(`${HEAD}at 30s for 10s kill n1`), 20);
  t.deepEqual([seconds, steps[0]?.atMs, steps[0]?.forMs], [20, 10_000, 3_333]);
});

test('a scenario parse error names the file, the line and the problem', (t) => {
  const wrong: readonly (readonly [string, RegExp])[] = [
    [
      `${HEAD}at 1s particion n1`,
      /^name\.scenario:3: there is no action "particion"\. The actions are partition, latency/,
    ],
    [`${HEAD}at 1s kill n9`, /:3: there is no node n9, only n1, n2, n3/],
    [`${HEAD}at 1s partition n1 | n7`, /:3: .*there is no "n7"/],
    [`${HEAD}at soon kill n1`, /:3: "at" takes a time such as 10s, not "soon"/],
    [`${HEAD}at 1s for ever kill n1`, /:3: "for" takes a time such as 10s, not "ever"/],
    [`${HEAD}at 1s for 2s heal`, /:3: "heal" has no duration/],
    [`${HEAD}at 1s skew n1 1h`, /:3: invalid action "skew n1 1h"\. Usage: skew n1 \+1h/],
    ...['', '0', '1.5', '-1', '100001', '2 3'].map(
      (bits) => [`${HEAD}at 1s flip-bits n1 ${bits}`, /:3: .*Usage: flip-bits n1 20, with 1 to 100000 bits/] as const,
    ),
    [`${HEAD}at 1s flip-bits n1 5`, /:3: .*add large-values to the "workload" line/],
    [`${HEAD}at 1s policy strong`, /:3: .*policy PA\/EC, one of PC\/EC/],
    [`${HEAD}at 61s heal`, /:3: the step begins after the end of the run, which is at 60s/],
    [`${HEAD}from 1s every 2s pause n1`, /:3: invalid "from" line\. Usage: from 10s to 50s every 4s for 2s ACTION/],
    [`${HEAD}from 1s to 60s every 1ms pause n1`, /:3: the step repeats more than 1000 times/],
    [`${HEAD}policy PC/XX\nat 1s heal`, /:3: "policy" takes one or more of PC\/EC/],
    [`${HEAD}nodes many\nat 1s heal`, /:3: "nodes" takes a number from 1 to 9/],
    [`${HEAD}unknown thing`, /:3: unknown directive "unknown"\. A line begins with title/],
    ['title T\nworkload none\nat 1s heal', /:2: "workload" takes one or more of register/],
    [HEAD, /the scenario has no step/],
    ['workload register\nat 1s heal', /the scenario has no title/],
  ];
  for (const [text, message] of wrong) t.throws(() => parse(text), { code: 'INVALID_ARGUMENT', message }, text);
});

test('the shipped scenarios can be read, and cover every policy', async (t) => {
  const shipped = await shippedScenarios();
  t.true(shipped.length >= 12, `${shipped.length}`);
  t.true(shipped.every(({ title, about }) => title !== '' && about !== ''));
  const split = await findScenario('split-brain');
  t.deepEqual([...split.policies].sort(), [...POLICIES].sort());
});

test('an unknown scenario name is rejected with the list of built-in scenarios', async (t) => {
  await t.throwsAsync(findScenario('splitbrain'), {
    code: 'INVALID_ARGUMENT',
    message: /one of: bank, bridge, clock-ahead/,
  });
  await t.throwsAsync(findScenario('./none.scenario'), { code: 'INVALID_ARGUMENT', message: /cannot be read/ });
});

test('the "late" directive of a scenario accepts only a non-empty list of existing nodes', (t) => {
  t.deepEqual(parse(`${HEAD}late n1 n3\nat 1s pause n1`).late, ['n1', 'n3']);
  t.deepEqual(parse(`${HEAD}at 1s pause n1`).late, []);
  t.throws(() => parse(`${HEAD}late n4\nat 1s pause n1`), { message: /:3: there is no node n4/ });
  t.throws(() => parse(`${HEAD}late\nat 1s pause n1`), { message: /:3: "late" takes/ });
});

test('a scenario with comments may have Windows line endings', (t) => {
  const text = `# a comment\n${HEAD}at 1s pause n1 # another\n`;
  t.deepEqual(parse(text.replaceAll('\n', '\r\n')), parse(text));
});

test('a scenario can declare zones and clients, and name them in actions', (t) => {
  const scenario = parse(`${HEAD}
    at 1s kill eu
    at 2s latency app1 us 5ms
    at 3s add us
    at 4s partition app1 eu | app2 n5
    zones eu, us
    zone-latency 10ms eu:us=20ms
    client app1
    client app2 in us
    late us
  `);
  t.like(scenario, { nodes: 4, zones: ['eu', 'us'], zoneLatency: '10ms eu:us=20ms', late: ['us'] });
  t.deepEqual(scenario.clients, [
    { name: 'app1', zone: undefined },
    { name: 'app2', zone: 'us' },
  ]);
  t.like(
    scenario.steps.map(({ action }) => action),
    [{ node: 'eu' }, { from: 'app1', to: 'us' }, { kind: 'add', zone: 'us' }],
  );
});

test('errors in zones and clients name their line', (t) => {
  for (const [text, message] of [
    ['zones', /:3: "zones" takes 1 to 9 names/],
    ['zones eu eu', /:3: Zone "eu" is listed twice\. List each zone once\.$/],
    ['zones a b c\nnodes 2', /:3: 3 zones need at least 3 nodes/],
    ['zone-latency 5ms', /:3: .*needs a cluster with zones/],
    ['zones a b\nzone-latency a:c=5ms', /:4: .*no zone c/],
    ['zones a b\nat 1s kill c', /:4: there is no node c, only n1, n2, n3, n4, a, b/],
    ['at 1s add eu', /:3: there is no zone eu/],
    ['client a b', /:3: invalid "client" line/],
    ['client a in eu', /:3: there is no zone "eu"/],
    ['client a\nclient a', /:4: client a is declared twice/],
    ['client n7', /:3: the name n7 has another meaning/],
    ['client any', /:3: every run has a client called any/],
    ['client a\nat 1s kill a', /:4: there is no node a/],
    ['client a\nat 1s resets a clients', /:4: clients connect only to nodes/],
  ] as const) {
    t.throws(() => parse(`${HEAD}${text}\nat 9s heal`), { code: 'INVALID_ARGUMENT', message }, text);
  }
});

test('a stutter needs both times or neither, and a run time below the period', (t) => {
  for (const times of ['20ms', '200ms 200ms', '0ms 200ms', '20ms 11s'])
    t.throws(() => parse(`${HEAD}at 1s stutter n1 ${times}`), { message: /Usage: stutter n1 .*below the period/ });
});
