/** Tests dashboards/prometheus.yml and the outage alerts with real Prometheus. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { CHECKOUT } from '../../docs/code-blocks.js';

const run = promisify(execFile);
const works = (program: string, ...args: string[]): boolean => spawnSync(program, args).status === 0;

/**
 * Nodes ask no token of a loopback address. These `unshare` arguments therefore run a command in a private network with
 * only a loopback interface, where connections to 127.0.0.1 have another source address.
 */
const AS_REMOTE = [
  '-Urn',
  'sh',
  '-ec',
  `ip link set lo up
   ip address add 192.0.2.1/32 dev lo
   ip route replace local 127.0.0.1 dev lo src 192.0.2.1 table local
   exec "$@"`,
  'sh',
];

const withPrometheus = works('prometheus', '--version') && works('unshare', ...AS_REMOTE, 'true') ? test : test.skip;
const withPromtool = works('promtool', '--version') ? test : test.skip;

async function temporaryFolder(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-prometheus-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

withPrometheus('Prometheus scrapes a TLS cluster only with the right token, and alerts when it stops', async (t) => {
  const folder = await temporaryFolder(t);
  const scenario = fileURLToPath(new URL('prometheus-scenario.js', import.meta.url));
  const env = { ...process.env, TMPDIR: folder };
  const { stdout } = await run('unshare', [...AS_REMOTE, process.execPath, scenario, folder], { env });
  const perNode = (text: string): string[] => [text, text, text];
  t.deepEqual(JSON.parse(stdout), {
    wrongToken: perNode('server returned HTTP status 401 Unauthorized'),
    rightToken: perNode('up'),
    stopped: ['FulcrumClusterDown firing', ...perNode('FulcrumNodeDown firing')],
  });
});

/** A node's `up` and `fulcrum_ready` series in promtool's notation: four hours of samples, with a change after 10 minutes. */
const SERIES = {
  running: ['1+0x240', '1+0x240'],
  stopped: ['1+0x10 0+0x230', '1+0x10 stale'],
  unlisted: ['1+0x10 stale', '1+0x10 stale'],
} as const;

/** Builds a promtool test case from the nodes of each cluster and the expected number of each alert. */
function outage(clusters: (keyof typeof SERIES)[][], alerts: Record<string, number>, job = 'fulcrum'): object {
  const samples = Object.entries(alerts).map(([name, value]) => ({ labels: `{alertname="${name}"}`, value }));
  return {
    interval: '1m',
    input_series: clusters.flatMap((nodes, cluster) =>
      nodes.flatMap((state, node) =>
        ['up', 'fulcrum_ready'].map((metric, index) => ({
          series: `${metric}{job="${job}",cluster="${cluster}",instance="${node}"}`,
          values: SERIES[state][index],
        })),
      ),
    ),
    promql_expr_test: ['9m', '13m', '4h'].map((time) => ({
      expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
      eval_time: time,
      exp_samples: time === '9m' ? [] : samples,
    })),
  };
}

withPromtool('the alerts for a stopped node and a stopped cluster still fire after hours', async (t) => {
  const file = join(await temporaryFolder(t), 'outages.json');
  const tests = [
    outage([['running', 'stopped']], { FulcrumNodeDown: 1 }),
    outage([['stopped', 'stopped']], { FulcrumNodeDown: 2, FulcrumClusterDown: 1 }),
    outage([['running'], ['stopped']], { FulcrumNodeDown: 1, FulcrumClusterDown: 1 }),
    outage([['running', 'unlisted']], {}),
    outage([['unlisted', 'unlisted']], { FulcrumClusterDown: 1 }),
    outage([['stopped']], { FulcrumClusterDown: 1 }, 'another-name'),
  ];
  await writeFile(file, JSON.stringify({ rule_files: [join(CHECKOUT, 'dashboards/alerts.yml')], tests }));
  await t.notThrowsAsync(run('promtool', ['test', 'rules', file]));
});

/** Builds a promtool test case from n2's series for each cause, sampled every 10 s, and the cause that should fire. */
function slowness(series: Record<string, string>, cause?: string): object {
  return {
    interval: '10s',
    input_series: ['n1', 'n3'].flatMap((instance) =>
      Object.entries(series).map(([label, values]) => ({
        series: `fulcrum_slow_node{instance="${instance}",peer="n2",cause="${label}"}`,
        values,
      })),
    ),
    promql_expr_test: ['4m', '6m', '9m', '13m'].map((time) => ({
      expr: 'count by (peer, cause) (ALERTS{alertname="FulcrumSlowNode",alertstate="firing"})',
      eval_time: time,
      exp_samples:
        cause !== undefined && ['6m', '9m'].includes(time)
          ? [{ labels: `{peer="n2",cause="${cause}"}`, value: 1 }]
          : [],
    })),
  };
}

withPromtool('the slow node alert ignores a pause, and outlasts short recoveries and other causes', async (t) => {
  const file = join(await temporaryFolder(t), 'slowness.json');
  const tests = [
    slowness({ unresponsive: '1 stale' }),
    slowness({ disk: '1+0x60 stale' }, 'disk'),
    slowness({ cpu: '1 1 1 stale '.repeat(15).trim(), unresponsive: '_ _ _ 1 stale' }, 'cpu'),
  ];
  await writeFile(file, JSON.stringify({ rule_files: [join(CHECKOUT, 'dashboards/alerts.yml')], tests }));
  await t.notThrowsAsync(run('promtool', ['test', 'rules', file]));
});
