import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { waitUntil } from '../../../cluster/processes/wait.js';
import type { ClusterLive } from '../../../src/core/live/cluster-stats.js';
import { watchCluster } from '../../../src/index.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { RunningCli } from './run-cli.js';

const DEADLINE_MS = 240_000;
const SETTINGS = { policy: 'PA/EL', counterfactuals: 1 } as const;

function linesOf(cli: RunningCli): ClusterLive[] {
  const completeLines = cli.out.slice(0, cli.out.lastIndexOf('\n') + 1);
  return completeLines
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as ClusterLive);
}

test.serial("top shows a real cluster's traffic and the comparison of consistency levels", async (t) => {
  const cluster = await sharedCluster(SETTINGS);
  const client = await clientOf(t, cluster, { timeoutMs: 30_000 });
  const where = ['--cluster', cluster.file];
  const cli = new RunningCli('.', ['top', '--json', ...where]);
  t.teardown(() => cli.child.kill());
  const load = { isOver: false };
  const lane = (async () => {
    for (let index = 0; !load.isOver; index += 1) {
      await client.put(`key-${index % 20}`, `value ${index}`, { level: 'ONE' });
      await client.get(`key-${index % 20}`, { level: 'QUORUM' });
      await sleep(20);
    }
  })();
  const shows = (what: (live: ClusterLive) => boolean): Promise<boolean> =>
    waitUntil(() => linesOf(cli).some(what), DEADLINE_MS);

  t.true(await shows(({ nodes }) => nodes.every(({ state, ready }) => state === 'up' && ready)), 'all nodes are ready');
  t.true(
    await shows(({ levels }) => levels[0]!.writes.count > 0 && levels[1]!.reads.count > 0),
    'traffic of both levels',
  );
  const sampled = ({ counterfactual }: ClusterLive): boolean =>
    counterfactual.levels.every(({ reads, writes }) => reads.answered > 0 && writes.answered > 0) &&
    counterfactual.replicas.length === 3;
  t.true(await shows(sampled), 'comparison of all levels and replicas');
  t.true(
    await shows(({ staleness }) =>
      staleness.every(({ predicted, measured }) => predicted !== undefined && measured !== undefined),
    ),
    'predicted and measured staleness',
  );

  await cluster.kill('n3');
  t.true(
    await shows(({ nodes }) => nodes.some(({ node, state }) => node === 'n3' && state === 'silent')),
    'n3 is silent',
  );
  t.true(
    await shows(({ links }) =>
      links.some(({ node, peer, state }) => node === 'n1' && peer === 'n3' && state !== 'alive'),
    ),
    'n1 cannot reach n3',
  );
  t.true(
    await shows(({ levels }) => levels.some(({ reads, writes }) => reads.count + writes.count > 0)),
    'top keeps reporting',
  );
  load.isOver = true;
  await lane;

  cli.child.kill('SIGINT');
  const { code } = await cli.finished;
  t.is(code, 0);

  const once = await new RunningCli('.', ['top', '--once', ...where]).finished;
  t.is(once.code, 0, once.err);
  t.regex(once.out, /policy PA\/EL/);
  t.regex(once.out, /n3 .* silent/);
  t.false(once.out.includes('\u001b'));
});

test.serial('a node streams its live statistics as server-sent events', async (t) => {
  const cluster = await sharedCluster(SETTINGS);
  const ending = new AbortController();
  const response = await fetch(`http://${cluster.nodes[0]!.http}/live`, { signal: ending.signal });
  let text = '';
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (/^data: .*\n\n/m.test(text)) break;
  }
  ending.abort();
  const [, data] = /^data: (.*)\n\n/m.exec(text)!;
  t.like(JSON.parse(data!), { cluster: cluster.name, node: 'n1', ready: true, policy: { policy: 'PA/EL' } });
});

test.serial("the SDK's cluster watch follows a node through a failure and restart", async (t) => {
  const cluster = await sharedCluster(SETTINGS);
  const watch = await watchCluster({ cluster: cluster.file });
  t.teardown(() => watch.stop());
  t.true(await waitUntil(() => watch.isComplete, DEADLINE_MS));
  t.like(watch.now(), { cluster: cluster.name, policy: { policy: 'PA/EL', epoch: 1, settled: true } });
  await cluster.kill('n2');
  t.true(await waitUntil(() => !watch.isComplete, DEADLINE_MS));
  await cluster.restart('n2');
  t.true(await waitUntil(() => watch.isComplete, DEADLINE_MS));
});

test('top reports an error if there is no cluster', async (t) => {
  const { code, err } = await new RunningCli('.', ['top', '--once', '--nodes', '127.0.0.1:1']).finished;
  t.is(code, 3);
  t.regex(err, /UNAVAILABLE: No node answers at 127\.0\.0\.1:1\. Check that the nodes run/);
});
