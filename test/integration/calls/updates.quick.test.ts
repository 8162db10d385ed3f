import test from 'ava';
import { check, recordHistory } from '../../../chaos/index.js';
import { startCluster } from '../../../cluster/index.js';
import { connect } from '../../../src/index.js';
import { until } from '../../until.js';

const increment = (n = 0): number => n + 1;

test('a user limited to a prefix combines and deduplicates updates, and the history is valid', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster();
  t.teardown(() => cluster.stop());
  const token = await (await cluster.admin()).addUser('shop', { read: ['shop/'], write: ['shop/'] });
  for (const address of cluster.addresses) {
    const opening = (): Promise<boolean> =>
      connect({ nodes: [address], token, discover: false }).then(async (probe) => {
        const isLimited = await probe.get('other').then(
          () => false,
          () => true,
        );
        await probe.close();
        return isLimited;
      });
    await until(() => opening().catch(() => false));
  }
  const options = { nodes: cluster.addresses, token, timeoutMs: 30_000 };
  const a = recordHistory(await connect(options));
  const b = recordHistory(await connect(options), { into: a.history });
  for (const db of [a, b]) t.teardown(() => db.close());

  const burst = await Promise.all(
    Array.from({ length: 1_000 }, (_, i) => (i % 2 === 0 ? a : b).update('shop/n', increment)),
  );
  t.is(new Set(burst.map(({ value }) => value)).size, 1_000);
  for (const opId of ['one', 'two', 'three']) {
    const results = await Promise.all(
      [a, b, a].map((db) => db.collection<number>('shop/').update('n', increment, { opId })),
    );
    results.push(await b.update<number>('shop/n', () => undefined, { opId }));
    const { version } = await b.resolve('shop/n', opId);
    t.true(results.every((result) => result.version === version));
  }
  t.false((await a.update('shop/n', () => undefined, { opId: 'no change' })).changed);
  t.is((await a.get('shop/n')).value, 1_003);
  const report = check(a.history);
  t.is(report.verdict, 'valid', JSON.stringify(report));
  await t.throwsAsync(a.update('other', increment, { opId: 'four' }), { code: 'PERMISSION_DENIED' });
});
