/** The sweep of release 0.1.0's schema at the size where Cassandra's tombstone limit applies. */
import { loadKeys, numberedKey } from '../../../chaos/cassandra/bulk-load.js';
import { sweepKeyspace } from '../../../src/adapters/cassandra/maintenance.js';
import { client, keyspace, OVER_THE_LIMIT, scanned } from './single-node.js';
import { withCassandra } from './with-cassandra.js';

withCassandra('a schema 1 sweep of more keys than the tombstone limit leaves scans and sweeps working', async (t) => {
  const url = await keyspace(t, 'old', { schema: 1, buckets: 1 });
  t.timeout(1_800_000);
  await loadKeys(url, OVER_THE_LIMIT, (at) => (at === OVER_THE_LIMIT - 1 ? 'live' : 'gone'));
  t.true((await sweepKeyspace(url)).removed > 100_000);
  t.deepEqual(await scanned(await client(t, url)), [numberedKey(OVER_THE_LIMIT - 1)]);
  t.like(await sweepKeyspace(url), { removed: 0 });
});
