import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import type { Topology } from '../../../src/core/cluster-file/topology.js';
import { RunningCli } from '../cli/run-cli.js';
import { until } from '../../until.js';

const ANYWHERE = '0.0.0.0';

test('listening on a non-loopback address without TLS requires the insecure option and logs a warning', async (t) => {
  const cluster = await startCluster({ nodes: 1 });
  t.teardown(() => cluster.stop());
  const log = join(cluster.nodes[0]!.folder, 'node.log');
  t.notRegex(await readFile(log, 'utf8'), /without TLS/);
  for (const command of ['gateway', 'balance', 'redis']) {
    const args = [command, '--cluster', cluster.file, '--port', '0'];
    const refused = await new RunningCli('.', [...args, '--host', ANYWHERE]).finished;
    t.is(refused.code, 2);
    t.regex(refused.err, /would listen beyond this machine \(0\.0\.0\.0\).*npx fulcrum certs create.*--insecure/);
    for (const host of [ANYWHERE, '127.0.0.1']) {
      const cli = new RunningCli('.', [...args, '--host', host, '--insecure']);
      t.teardown(() => void cli.child.kill('SIGKILL'));
      if (host === ANYWHERE)
        await cli.waitForOutput(
          /warning The (gateway|balancer|Redis endpoint) listens beyond this machine.*without TLS/,
        );
      else await cli.waitForOutput(/127\.0\.0\.1:\d+/);
      cli.child.kill('SIGTERM');
      t.is((await cli.finished).err.includes('without TLS'), host === ANYWHERE, `${command} at ${host}`);
    }
  }
  await cluster.kill('n1');
  const topology = JSON.parse(await readFile(cluster.file, 'utf8')) as Topology;
  const exposed = {
    ...topology,
    insecure: false,
    nodes: topology.nodes.map((node) => ({ ...node, listen: ANYWHERE })),
  };
  await writeFile(cluster.file, JSON.stringify(exposed));
  await t.throwsAsync(cluster.restart('n1'), { message: /would listen beyond this machine.*npx fulcrum certs create/ });
  await writeFile(cluster.file, JSON.stringify({ ...exposed, insecure: true }));
  await cluster.restart('n1');
  await until(async () =>
    /"warn".*gRPC listens beyond .* \(0\.0\.0\.0\) without TLS/.test(await readFile(log, 'utf8')),
  );
  t.pass();
});
