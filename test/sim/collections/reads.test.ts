import { z } from 'zod';
import type { FulcrumError } from '../../../src/core/errors.js';
import { simulated } from './simulated-client.js';

const User = z.object({ first: z.string(), team: z.string() });

simulated('an invalid value is named by its error, and onInvalid skips it', async (t, db) => {
  const users = db.collection('user/', User, { indexes: { team: {} } });
  await db.putMany(['1', '2', '3'].map((n) => ({ key: `user/${n}`, value: { first: n === '2' ? 2 : n, team: 'a' } })));
  await users.migrate();
  type Options = { onInvalid?: (error: FulcrumError, key: string) => void };
  const watch = (options: Options) => {
    const changes = users.watch({ snapshot: true, ...options });
    changes.caughtUp.then(() => changes.return()).catch(() => undefined);
    return Array.fromAsync(changes);
  };
  const calls = [
    async (options: Options) => (await users.page(options)).items,
    (options: Options) => Array.fromAsync(users.scan(options)),
    (options: Options) => Array.fromAsync(users.index('team').scan(options)),
    watch,
  ];
  const { version } = await db.get('user/2');
  for (const call of calls) {
    t.like(await t.throwsAsync(call({})), { code: 'INVALID_ARGUMENT', key: 'user/2', currentVersion: version });
    const skipped: unknown[] = [];
    const items = await call({ onInvalid: (error, key) => skipped.push([key, error.issues![0]!.path]) });
    t.deepEqual([items.map(({ key }) => key).sort(), skipped], [['1', '3'], [['2', ['first']]]]);
  }
  await t.throwsAsync(users.page({ onInvalid: 'skip' as never }), { message: 'onInvalid must be a function' });
});

simulated("every read takes the collection's defaults, which a call overrides and a write ignores", async (t, db) => {
  const users = db.collection('user/', User, { indexes: { first: { unique: true } }, reads: { level: 'ONE' } });
  const rows = ['1', '2'].map((key) => ({ key, value: { first: key, team: 'a' } }));
  t.is((await users.putMany(rows))[0]!.result.receipt.level, 'QUORUM');
  await users.getMany(['1', '2'], { level: 'ALL' });
  const levels = async (options: { level?: 'ALL' }) => [
    (await users.get('1', options)).receipt.level,
    (await users.getMany(['1'], options))[0]!.result.receipt.level,
    (await users.page(options)).pagination.level,
    (await users.pageKeys(options)).pagination.level,
    (await users.scan(options).next()).value!.receipt.level,
    (await users.index('first').get('1', options))!.receipt.level,
    (await users.index('first').page(options)).items[0]!.receipt.level,
  ];
  t.deepEqual(new Set(await levels({ level: 'ALL' })), new Set(['ALL']));
  t.deepEqual(new Set(await levels({ level: undefined })), new Set(['ONE']));
  const { nextCursor: cursor } = (await users.page({ level: 'ALL', limit: 1 })).pagination;
  t.is((await users.page({ cursor })).pagination.level, 'ALL');
  for (const reads of [{ level: 'TWO' }, { allowStale: 'no' }, { ttlMs: 1 }, 'ONE'])
    t.throws(() => db.collection('user/', User, { reads: reads as never }), { code: 'INVALID_ARGUMENT' });
});

simulated('getAndDelete returns the value once, and keeps one that is invalid', async (t, db) => {
  for (const options of [{}, { indexes: { team: {} } }]) {
    const users = db.collection('user/', User, options);
    await users.put('1', { first: 'Ada', team: 'a' });
    const reads = await Promise.all([users.getAndDelete('1'), users.getAndDelete('1')]);
    t.deepEqual(
      reads.flatMap(({ found, key, value }) => (found ? [key, value.first] : [])),
      ['1', 'Ada'],
    );
    await db.put('user/2', 'invalid');
    await t.throwsAsync(users.getAndDelete('2'), { code: 'INVALID_ARGUMENT' });
    t.like(await users.expire('2', 60_000), { key: '2', found: true });
    t.like(await db.get('user/2'), { value: 'invalid' });
  }
});
