import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { TOTAL_TIMEOUT_MS } from '../../../src/core/defaults.js';
import { RunningCli } from '../cli/run-cli.js';
import { startGatewayProcess } from './gateway-process.js';

test('with --timeout, a request outlasts a stall that exceeds the default timeout', async (t) => {
  await using cluster = await startCluster({ nodes: 1, replicas: 1 });
  const { url } = await startGatewayProcess(t, cluster, '--timeout', '30s');
  const put = async (): Promise<number> => (await fetch(`${url}/kv/key`, { method: 'PUT', body: 'value' })).status;
  t.is(await put(), 201);
  await cluster.pause('n1');
  const [status] = await Promise.all([put(), sleep(TOTAL_TIMEOUT_MS + 1_000).then(() => cluster.resume('n1'))]);
  t.is(status, 200);
});

test('without --timeout, listings wait for a rate limit beyond the default timeout', async (t) => {
  await using cluster = await startCluster({ nodes: 1, replicas: 1, clientLimit: { ratePerSecond: 5, burst: 5 } });
  const { url } = await startGatewayProcess(t, cluster);
  const listings = Array.from({ length: 40 }, (_, index) => fetch(`${url}/kv/${index}/`));
  t.deepEqual([...new Set((await Promise.all(listings)).map(({ status }) => status))], [200]);
});

test('a timeout above the limit of a call is a usage error', async (t) => {
  const { code, err } = await new RunningCli('.', ['gateway', '--timeout', '31s']).finished;
  t.is(code, 2);
  t.regex(err, /--timeout.*at most 30s/);
});
