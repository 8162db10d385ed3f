/** Cases that use several features at once on one client, or one key from several clients. */
import { waitUntil } from '../../../cluster/processes/wait.js';
import type { FulcrumError } from '../../../src/index.js';
import type { Cases } from '../engines/cases.js';

const PATIENT = { timeoutMs: 30_000 };
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

export const mixedCases: Cases = {
  'a lock, a watch, a cache, a session and idempotent writes work during a batch': async (t, connect) => {
    const db = await connect(t, { nearCache: { maxAgeMs: 50, staleWhileRevalidateMs: 600_000 } });
    const other = await connect(t);
    const entries = range(400).map((value) => ({ key: `mixed/batch/${value}`, value }));
    const watch = db.watch({ prefix: 'mixed/batch/' });
    await watch.begun;
    await db.put('mixed/cached', 'old');
    await using lease = await db.lock('mixed/lock', { ttlMs: 600_000 });
    const features = {
      async batch() {
        t.is((await db.putMany(entries)).find(({ ok }) => !ok)?.error, undefined);
        const read = await db.getMany(entries.map(({ key }) => key));
        t.deepEqual(
          read.map(({ result, error }) => error ?? result.value),
          range(entries.length),
        );
      },
      async watch() {
        const seen = new Set<string>();
        for await (const { key } of watch) if (seen.add(key).size === entries.length) break;
        t.is(seen.size, entries.length);
      },
      async cache() {
        await other.put('mixed/cached', 'new');
        t.true(await waitUntil(async () => (await db.nearCache!.get('mixed/cached')).value === 'new', 60_000));
      },
      async session() {
        const session = db.session();
        await session.put('mixed/session', 1, { level: 'ONE' });
        t.is((await session.get('mixed/session', { level: 'ONE' })).value, 1);
      },
      async idempotent() {
        const { version } = await db.put('mixed/order', 1, { opId: 'order' });
        t.like(await db.resolve('mixed/order', 'order'), { outcome: 'applied', version });
      },
    };
    await Promise.all(Object.values(features).map((use) => use()));
    t.false(lease.signal.aborted);
  },

  'competing clients apply each idempotent update once': async (t, connect) => {
    const clients = await Promise.all(range(3).map(() => connect(t, PATIENT)));
    const add = (n = 0): number => n + 1;
    await Promise.all(
      range(12).map((at) => clients[at % 3]!.update('mixed/stock', add, { opId: `mixed-order-${at}` })),
    );
    t.is((await clients[0]!.get('mixed/stock')).value, 12);
  },

  'competing increments return each value once and stop at the bound': async (t, connect) => {
    const clients = await Promise.all(range(3).map(() => connect(t, PATIENT)));
    const outcomes = await Promise.all(
      range(45).map((at) =>
        clients[at % 3]!.increment('mixed/quota', 1, { max: 40 }).then(
          ({ value }) => value - 1,
          (error: unknown) => (error as FulcrumError).code,
        ),
      ),
    );
    t.deepEqual(
      outcomes.filter((outcome) => typeof outcome === 'number').sort((a, b) => a - b),
      range(40),
    );
    t.is(outcomes.filter((outcome) => outcome === 'CONDITION_FAILED').length, 5);
  },

  'clients that send the same increments at once get the same values': async (t, connect) => {
    const clients = await Promise.all(range(2).map(() => connect(t, PATIENT)));
    const [here, there] = await Promise.all(
      clients.map((db) =>
        Promise.all(range(10).map(async (at) => (await db.increment('mixed/sold', 1, { opId: `sale-${at}` })).value)),
      ),
    );
    t.deepEqual(here, there);
    t.deepEqual(
      here!.toSorted((a, b) => a - b),
      range(10).map((at) => at + 1),
    );
    t.is((await clients[0]!.get('mixed/sold')).value, 10);
  },

  'clients that send the same opIds to one key at once get the same versions': async (t, connect) => {
    const clients = await Promise.all(range(2).map(() => connect(t, PATIENT)));
    const [here, there] = await Promise.all(
      clients.map((db) =>
        Promise.all(range(15).map(async (at) => (await db.put('mixed/twice', at, { opId: `put-${at}` })).version)),
      ),
    );
    t.deepEqual(here, there);
    t.is(new Set(here).size, 15);
  },
};
