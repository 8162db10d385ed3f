import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { untilAnswered } from '../calls/client-helpers.js';
import { until } from '../../until.js';

const KEYS = Array.from({ length: 30 }, (_, index) => `key/${index}`);

test("reads at ONE use the client's zone, and another zone while that one is down", async (t) => {
  t.timeout(180_000);
  await using cluster = await startCluster({ zones: ['eu', 'us', 'ap'] });
  const client = await cluster.connect({ zone: 'us', hedge: false, timeoutMs: 30_000 });
  t.deepEqual(
    client.cluster.nodes.map(({ zone }) => zone),
    ['eu', 'us', 'ap'],
  );
  for (const key of KEYS) await untilAnswered(() => client.put(key, key, { level: 'ALL' }));
  const servers = async (): Promise<string> => {
    const used = new Set<string>();
    for (const key of KEYS) {
      const { value, receipt } = await client.get(key, { level: 'ONE' });
      t.is(value, key);
      used.add(receipt.replicas.join());
    }
    return [...used].join();
  };
  await until(async () => (await servers()) === 'n2');
  await cluster.kill('n2');
  t.notRegex(await servers(), /n2/);
  await t.throwsAsync(cluster.connect({ zone: '' }), { message: /zone must be/ });
});
