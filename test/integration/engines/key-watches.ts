/**
 * Conformance cases for watches of one key and of a collection, which need Fulcrum nodes. Keys are under `watched/`.
 */
import { z } from 'zod';
import type { Cases } from './cases.js';

export const keyWatchCalls: Cases = {
  'a watch of one key ignores longer keys, and resumes from its cursor': async (t, connect) => {
    const db = await connect(t, { timeoutMs: 30_000 });
    const key = 'watched/1';
    for (const other of [`${key}0`, `${key}\0`, key]) await db.put(other, 'old');
    await using watch = db.watch({ key, snapshot: true });
    t.like((await watch.next()).value, { key, value: 'old', snapshot: true });
    for (const other of [`${key}0`, key]) await db.put(other, 'new');
    t.like((await watch.next()).value, { key, value: 'new' });
    await db.delete(key);
    for await (const change of db.watch({ key, cursor: watch.cursor })) {
      t.is(change.key, key);
      if (change.deleted) break;
    }
    for (const options of [{ key: '' }, { key, prefix: key }, { prefix: key, cursor: watch.cursor }])
      t.throws(() => db.watch(options), { code: 'INVALID_ARGUMENT' });
  },

  'a collection watch validates values, and its cursor stays before an invalid one': async (t, connect) => {
    const db = await connect(t, { timeoutMs: 30_000 });
    const sizes = db.collection(
      'watched/size/',
      z.string().transform((text) => text.length),
    );
    await using watch = sizes.watch();
    await watch.begun;
    await db.put(sizes.prefix, 0);
    await sizes.put('a', 'four');
    t.like((await watch.next()).value, { key: 'a', value: 4, deleted: false });
    await sizes.delete('a');
    const deletion = (await watch.next()).value!;
    t.like(deletion, { key: 'a', value: undefined, deleted: true });
    await db.put(`${sizes.prefix}b`, 7);
    await t.throwsAsync(watch.next(), { code: 'INVALID_ARGUMENT', message: /"watched\/size\/b"/ });
    t.is(watch.cursor, deletion.cursor);

    await sizes.put('b', 'ok');
    const one = sizes.watch({ key: 'b', snapshot: true });
    t.like((await one.next()).value, { key: 'b', value: 2 });
    const pending = one.next();
    await one.caughtUp;
    await one.return();
    t.true((await pending).done);
  },
};
