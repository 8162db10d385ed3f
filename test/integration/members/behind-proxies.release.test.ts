/** Membership changes must be transparent to clients of the gateway and the load balancer. */
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { connect } from '../../../src/index.js';
import { RunningCli } from '../cli/run-cli.js';
import { startGatewayProcess } from '../edge/gateway-process.js';
import { until } from '../../until.js';
import { Load } from './load.js';

test('all nodes are replaced behind the gateway and the balancer, and no call fails', async (t) => {
  t.timeout(600_000);
  await using cluster = await startCluster();
  const { url } = await startGatewayProcess(t, cluster, '--timeout', '30s');
  const balancer = new RunningCli('.', ['balance', '--port', '0', '--cluster', cluster.file]);
  t.teardown(() => void balancer.child.kill('SIGKILL'));
  await balancer.waitForOutput(/Ctrl-C stops the load balancer/);
  const address = /listens at (127\.0\.0\.1:\d+)/.exec(balancer.out)![1]!;
  const client = await connect({ nodes: [address], discover: false, timeoutMs: 30_000, attemptTimeoutMs: 5_000 });
  t.teardown(() => client.close());
  const load = new Load(client);

  const refusals: string[] = [];
  let written = 0;
  const put = async (): Promise<void> => {
    const headers = { 'content-type': 'application/json' };
    const answer = await fetch(`${url}/kv/counted`, { method: 'PUT', headers, body: String((written += 1)) });
    const text = await answer.text();
    if (!answer.ok) refusals.push(`${answer.status} ${text}`);
  };
  let isOver = false;
  const putting = until(() => put().then(() => isOver));

  await load.advance();
  for (const old of ['n1', 'n2', 'n3']) {
    await cluster.add();
    await cluster.remove(old);
  }
  await load.advance();
  isOver = true;
  await Promise.all([putting, load.end()]);
  await put();

  t.deepEqual(refusals, []);
  t.deepEqual(load.errors, []);
  t.is((await client.get('counted')).value, written);
});
