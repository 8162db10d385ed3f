/** Checks that `recordHistory` and `check` treat a key's absence from a scan as a read. */
import test from 'ava';
import { check, recordHistory, renderVerdicts } from '../../chaos/index.js';
import { override } from '../../chaos/recording/override.js';
import { startCluster, type LocalCluster } from '../../cluster/index.js';
import type { PageOptions, ScanOptions } from '../../src/client/scan/scan-options.js';
import type { Client } from '../../src/index.js';
import { keysOf } from '../client/scan/scan-cluster.js';

let cluster: LocalCluster;
let client: Client;

test.before(async () => {
  cluster = await startCluster({ nodes: 1, policy: 'PC/EC' });
  client = await cluster.connect();
});
test.after.always(() => cluster.stop());

/** Returns a client whose scans wrongly omit one key. */
function omitting(hidden: string): Client {
  return override(client, {
    async *scan(options: ScanOptions) {
      for await (const item of client.scan(options)) if (item.key !== hidden) yield item;
    },
    async page(options: PageOptions) {
      const page = await client.page(options);
      return { ...page, items: page.items.filter(({ key }) => key !== hidden) };
    },
  });
}

async function readPages(db: Client, options: PageOptions): Promise<void> {
  let cursor: string | undefined;
  do cursor = (await db.page({ ...options, limit: 2, cursor })).pagination.nextCursor;
  while (cursor !== undefined);
}

const READERS = { scan: (db: Client, options: ScanOptions) => keysOf(db.scan(options)), page: readPages };

for (const [name, read] of Object.entries(READERS)) {
  test.serial(`a ${name} that omits its first, middle or last key is invalid, except at ONE`, async (t) => {
    for (const hidden of 'abc') {
      for (const reverse of [false, true]) {
        const prefix = `${name}/${hidden}/${reverse}/`;
        const db = recordHistory(omitting(prefix + hidden));
        for (const key of 'abc') await db.put(prefix + key, key);
        await read(db, { prefix, reverse, level: 'ONE' });
        t.is(check(db.history).verdict, 'valid');
        await read(db, { prefix, reverse });
        t.is(check(db.history).verdict, 'invalid', prefix);
      }
    }
  });

  test.serial(`an empty ${name} is invalid if the omitted key's TTL is then renewed`, async (t) => {
    const key = `lease/${name}`;
    const db = recordHistory(omitting(key));
    const { version } = await db.put(key, 'up', { ttlMs: 600_000 });
    await read(db, { prefix: key });
    await db.compareAndSet(key, 'renewed', { expect: version, ttlMs: 600_000 });
    t.is(check(db.history).verdict, 'invalid');
  });
}

test.serial(
  'keys beyond a scan limit, offset, cursor or bound are not recorded as omitted, and a deleted key is recorded once',
  async (t) => {
    const db = recordHistory(client);
    const prefix = 'valid/';
    for (const key of 'abcdef') await db.put(prefix + key, key);
    await db.delete(`${prefix}c`);
    for (const reverse of [false, true]) {
      await keysOf(db.scan({ prefix, reverse, limit: 1 }));
      await keysOf(db.scan({ from: `${prefix}b`, to: `${prefix}e`, reverse }));
      for (const offset of [0, 2, 9]) await db.page({ prefix, reverse, offset, limit: 2 });
      await readPages(db, { prefix, reverse });
      const abandoned = db.scan({ prefix, reverse });
      await abandoned.next();
      await abandoned.return();
    }
    t.is(check(db.history).verdict, 'valid', renderVerdicts(check(db.history)));
    t.deepEqual(
      db.history.filter(({ value }) => value === null).map(({ key }) => key),
      [`${prefix}c`],
    );
  },
);
