/** Counters: `increment` with bounds, TTLs and idempotency keys. */
import { waitUntil } from '../../../cluster/processes/wait.js';
import type { Cases } from './cases.js';

const QUORUM = { level: 'QUORUM', timeoutMs: 30_000 } as const;

export const counterCalls: Cases = {
  'concurrent increments from two clients return each value once': async (t, connect) => {
    const clients = [await connect(t, QUORUM), await connect(t, QUORUM)];
    const results = await Promise.all(Array.from({ length: 8 }, (_, at) => clients[at % 2]!.increment('count/all')));
    t.deepEqual(
      results.map(({ value }) => value).sort((a, b) => a - b),
      [1, 2, 3, 4, 5, 6, 7, 8],
    );
    t.like((await clients[0]!.page({ prefix: 'count/all' })).items, [{ value: 8 }]);
  },

  'an increment outside the bounds, an overflow or a non-integer changes nothing': async (t, connect) => {
    const db = await connect(t, QUORUM);
    const { version } = await db.increment('count/stock', 3, { max: 3 });
    await t.throwsAsync(db.increment('count/stock', -4, { min: 0 }), {
      code: 'CONDITION_FAILED',
      message: /below min/,
    });
    await t.throwsAsync(db.increment('count/stock', 1, { max: 3 }), { code: 'CONDITION_FAILED', message: /above max/ });
    for (const by of [Number.MAX_SAFE_INTEGER, 0.5, NaN])
      await t.throwsAsync(db.increment('count/stock', by), { code: 'INVALID_ARGUMENT' });
    t.like(await db.get('count/stock'), { value: 3, version });
    await db.put('count/text', 'many');
    await t.throwsAsync(db.increment('count/text'), { code: 'INVALID_ARGUMENT', message: /not an integer/ });
  },

  'a repeated increment with an opId returns its first value': async (t, connect) => {
    const db = await connect(t, QUORUM);
    const options = { opId: 'count-once' };
    const { version } = await db.increment('count/once', -(2 ** 40), options);
    await db.increment('count/once', 2 ** 40);
    t.like(await db.increment('count/once', -(2 ** 40), options), {
      value: -(2 ** 40),
      version,
      receipt: { replayed: true },
    });
    await t.throwsAsync(db.increment('count/once', 1, options), { code: 'OP_MISMATCH' });
    t.like(await db.resolve('count/once', options.opId), { outcome: 'applied', version });
    t.is((await db.get('count/once')).value, 0);
  },

  'a counter keeps its first expiry and then starts from zero': async (t, connect) => {
    const db = await connect(t, QUORUM);
    await db.increment('count/quota', 1, { ttlMs: 600_000 });
    const { expiresAtMs } = await db.get('count/quota');
    t.truthy(expiresAtMs);
    await db.increment('count/quota', 1, { ttlMs: 900_000 });
    t.like(await db.get('count/quota'), { value: 2, expiresAtMs });
    await db.increment('count/brief', 5, { ttlMs: 50 });
    await waitUntil(async () => !(await db.get('count/brief')).found, 30_000);
    t.is((await db.increment('count/brief')).value, 1);
  },

  'a session and the near cache see an increment': async (t, connect) => {
    const db = await connect(t, { ...QUORUM, nearCache: { maxAgeMs: 60_000 } });
    await db.put('count/cached', '41');
    const session = db.session();
    t.is((await session.increment('count/cached')).value, 42);
    t.is(session.keys, 1);
    t.is((await db.nearCache!.get('count/cached')).value, '42');
  },
};
