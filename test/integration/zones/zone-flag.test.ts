import { dirname } from 'node:path';
import test from 'ava';
import { createClient } from 'redis';
import { startCluster } from '../../../cluster/index.js';
import { untilAnswered } from '../calls/client-helpers.js';
import { cliIn, RunningCli } from '../cli/run-cli.js';
import { until } from '../../until.js';

const KEYS = Array.from({ length: 30 }, (_, index) => `key/${index}`);

test('get, gateway and redis read from the zone given by --zone', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster({ zones: ['eu', 'us', 'ap'] });
  t.teardown(() => cluster.stop());
  const client = await cluster.connect();
  for (const key of KEYS) await untilAnswered(() => client.put(key, key, { level: 'ALL' }));
  const folder = dirname(cluster.file);
  const flags = ['--cluster', cluster.file, '--level', 'ONE', '--zone'];
  const serve = async (...args: string[]) => {
    const cli = new RunningCli(folder, [...args, ...flags, 'us', '--port', '0', '--json']);
    t.teardown(async () => {
      cli.child.kill('SIGTERM');
      await cli.finished;
    });
    await cli.waitForOutput(/\}\n$/);
    return (JSON.parse(cli.out) as { url: string }).url;
  };
  const gateway = await serve('gateway');
  const redis = await createClient({ url: await serve('redis') }).connect();
  t.teardown(() => redis.destroy());
  const readsInZone = async () => {
    const metrics = await (await fetch(`http://${cluster.nodes[1]!.http}/metrics`)).text();
    return Number(/^fulcrum_request_duration_seconds_count.*"get".*"ONE".* (\d+)$/m.exec(metrics)?.[1] ?? 0);
  };
  const readers: [keys: string[], read: (key: string) => Promise<string | null>][] = [
    [KEYS.slice(0, 6), async (key) => (await cliIn(folder)('get', key, ...flags, 'us')).out],
    [KEYS, async (key) => (await fetch(`${gateway}/kv/${encodeURIComponent(key)}`)).text()],
    [KEYS, (key) => redis.get(key)],
  ];
  for (const [keys, read] of readers) {
    await until(async () => {
      const before = await readsInZone();
      for (const key of keys) t.true((await read(key))?.includes(key));
      return (await readsInZone()) - before >= keys.length;
    });
  }
  const { out, err } = await cliIn(folder)('get', KEYS[0]!, ...flags, 'mars');
  t.is(out, KEYS[0]!);
  t.regex(err, /No node is in zone "mars".*ap, eu, us/);
});
