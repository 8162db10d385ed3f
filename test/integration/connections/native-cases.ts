/** SDK conformance tests for features that the Cassandra engine lacks, and for large numbers of calls. */
import { waitUntil } from '../../../cluster/processes/wait.js';
import type { Cases } from '../engines/cases.js';

export const watchCases: Cases = {
  'a watch delivers puts and deletes, and another client resumes from its cursor': async (t, connect) => {
    const [db, writer] = [await connect(t), await connect(t)];
    const prefix = 'watched/';
    const keys = Array.from({ length: 40 }, (_, index) => prefix + String(index));
    const watch = db.watch({ prefix });
    await watch.begun;
    await Promise.all(keys.map((key) => writer.put(key, key)));
    const seen = new Set<unknown>();
    let cursor: string | undefined;
    for await (const change of watch) {
      cursor = change.cursor;
      if (seen.add(change.value).size === keys.length) break;
    }
    t.deepEqual([...seen].sort(), keys.toSorted());

    await Promise.all(keys.map((key) => writer.delete(key)));
    for await (const { key, deleted } of db.watch({ prefix, cursor })) {
      if (deleted) seen.delete(key);
      if (seen.size === 0) break;
    }
    t.is(seen.size, 0);
  },
};

/** A watch streams from a majority of the nodes. It must fail, not stay silent, if the client cannot reach them. */
export const refusedWatchCases: Cases = {
  'a watch fails and names the unreachable nodes': async (t, connect) => {
    const watch = (await connect(t)).watch({ prefix: 'watched/' });
    await t.throwsAsync(watch.next(), { code: 'UNAVAILABLE', message: /cannot stream from n2, n3/ });
  },
};

export const nativeCases: Cases = {
  'a watching near cache drops a value that another client overwrites': async (t, connect) => {
    const writer = await connect(t);
    const cache = (await connect(t, { nearCache: { watch: true, maxAgeMs: 600_000 } })).nearCache!;
    await writer.put('cached', 'old');
    t.is((await cache.get('cached')).value, 'old');
    await writer.put('cached', 'new');
    t.true(await waitUntil(async () => (await cache.get('cached')).value === 'new', 60_000));
  },

  'concurrent updates of one key each get their own result': async (t, connect) => {
    const db = await connect(t);
    const counts = Array.from({ length: 1_000 }, (_, index) => index + 1);
    const results = await Promise.all(counts.map(() => db.update<number>('burst', (n = 0) => n + 1)));
    t.deepEqual(
      results.map(({ value }) => value),
      counts,
    );
  },

  'an update with an opId takes effect once across clients': async (t, connect) => {
    const clients = [await connect(t), await connect(t)];
    for (const db of clients) await db.update<number>('balance', (n = 0) => n + 10, { opId: 'deposit-1' });
    t.is((await clients[0]!.get('balance')).value, 10);
  },
};
