import test from 'ava';
import { cliIn, workFolder } from '../cli/run-cli.js';
import { startGatewayProcess } from '../edge/gateway-process.js';
import { sharedCluster } from '../shared-cluster.js';
import { UnaryClient } from './unary-client.js';

test('unary gRPC, the command and the gateway name the key of a duplicate create', async (t) => {
  const cluster = await sharedCluster({ nodes: 1 });
  const [key, message] = ['café', /the key "café" already exists/];
  const node = new UnaryClient(cluster.addresses[0]!);
  t.teardown(() => node.close());
  await node.put(key, 'first');
  await t.throwsAsync(node.call('Put', { key, value: Buffer.from('x'), ifAbsent: true }), { message });

  const fulcrum = cliIn(await workFolder(t));
  t.regex((await fulcrum('put', key, 'x', '--expect', 'absent', '--cluster', cluster.file)).err, message);

  const { url } = await startGatewayProcess(t, cluster);
  const response = await fetch(`${url}/kv/${key}`, { method: 'PUT', body: 'x', headers: { 'if-none-match': '*' } });
  t.is(response.status, 412);
  t.regex(((await response.json()) as { detail: string }).detail, message);
});
