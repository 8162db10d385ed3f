/** The basic behavior of transactions, which must hold under every policy and adverse condition. */
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { Client, Transaction } from '../../../src/index.js';
import type { Cases } from '../engines/cases.js';
import { refusal } from './client-helpers.js';

export const PATIENT = { timeoutMs: 30_000 };

/** Returns unused keys under one prefix, and an unused opId. */
export function newKeys(): Record<'prefix' | 'a' | 'b' | 'c' | 'opId', string> {
  const prefix = `tx/${randomUUID()}/`;
  return { prefix, a: `${prefix}a`, b: `${prefix}b`, c: `${prefix}c`, opId: randomUUID() };
}

export async function valuesOf(db: Client, ...keys: string[]): Promise<unknown[]> {
  return (await db.snapshot(keys, PATIENT)).map(({ value }) => value);
}

export async function add(tx: Transaction, key: string, amount: number): Promise<number> {
  const { value = 0 } = await tx.get<number>(key);
  tx.put(key, value + amount);
  return value + amount;
}

export const transactionCases: Cases = {
  'a commit applies all writes or none, and a failed check names its key': async (t, connect) => {
    const [db, { a, b, c }] = [await connect(t, PATIENT), newKeys()];
    await db.atomic().check(a, 'absent').put(a, 1).put(b, 2).commit();
    const failed = await refusal(db.atomic().delete(a).check(b, 'absent').put(c, 3).commit());
    const { version } = await db.get(b, { level: 'QUORUM' });
    t.like(failed, { code: 'CONDITION_FAILED', key: b, currentVersion: version, definite: true });
    t.deepEqual(await valuesOf(db, c, b, a, b), [undefined, 2, 1, 2]);
    await db.atomic().delete(a).check(b, version!).put(c, 3).commit();
    t.deepEqual(await valuesOf(db, a, b, c), [undefined, 2, 3]);
  },

  'a transaction reads its own writes, which stay invisible until it commits': async (t, connect) => {
    const [db, { a, b }] = [await connect(t, PATIENT), newKeys()];
    await db.create(b, 'old');
    const result = await db.transaction(async (tx) => {
      const bytes = Buffer.from([1]);
      tx.put(a, bytes);
      tx.delete(b);
      bytes.fill(2);
      (await tx.get<Buffer>(a)).value?.fill(3);
      return [(await tx.get(a)).value, (await tx.get(b)).found, await valuesOf(db, a, b)];
    });
    t.deepEqual(result, [Buffer.from([1]), false, [undefined, 'old']]);
    t.deepEqual(await valuesOf(db, a, b), [Buffer.from([1]), undefined]);
  },

  'an outdated read repeats the function, whether it writes, returns or throws': async (t, connect) => {
    const [db, other] = [await connect(t, PATIENT), await connect(t, PATIENT)];
    for (const ending of ['writes', 'returns', 'throws']) {
      const { a, b } = newKeys();
      const seen: unknown[] = [];
      const result = await db.transaction(async (tx) => {
        const { found, value } = await tx.get(a);
        if (!found) await other.create(a, 'new');
        seen.push((await tx.get(a)).value);
        if (ending === 'writes') tx.put(b, found);
        if (ending === 'throws' && !found) throw new Error('based on an outdated read');
        return value;
      });
      t.deepEqual([result, seen], ['new', [undefined, 'new']], ending);
      t.deepEqual(await valuesOf(db, b), [ending === 'writes' || undefined]);
    }
  },

  'a transaction with an opId applies once, whatever a repeated function does': async (t, connect) => {
    const [db, other, { a, opId }] = [await connect(t, PATIENT), await connect(t, PATIENT), newKeys()];
    const problem = new Error('sold out');
    const throwing = (tx: Transaction): Promise<never> => add(tx, a, 100).then(() => Promise.reject(problem));
    await t.throwsAsync(db.transaction(throwing, { opId }), { is: problem });
    const results = await Promise.all([db, other, db].map((one) => one.transaction((tx) => add(tx, a, 1), { opId })));
    t.deepEqual(results, [1, 1, 1]);
    const replayed: boolean[] = [];
    for (const run of [throwing, () => 'no write', (tx: Transaction) => add(tx, a, 5)])
      t.is(await other.transaction<unknown>(run, { opId, onReceipt: (receipt) => replayed.push(receipt.replayed) }), 1);
    t.deepEqual(replayed, [true, true, true]);
    t.deepEqual(await valuesOf(db, a), [1]);
    t.like(await other.resolveTransaction(opId), { outcome: 'applied' });
  },

  'collections keep their prefixes and schemas in a transaction': async (t, connect) => {
    const db = await connect(t, PATIENT);
    const user = z.object({ name: z.string().min(1), visits: z.number().default(0) });
    for (const schema of [user, user.refine(() => Promise.resolve(true))]) {
      const { prefix, a, b, c } = newKeys();
      const users = db.collection(prefix, schema);
      const visits: number = await db.transaction(async (tx) => {
        const view = tx.collection(users);
        for (const key of ['a', 'b']) view.put(key, { name: 'Ada' });
        view.delete('b');
        tx.put(c, 'not a user');
        const read = await view.get('a');
        return read.found && read.key === 'a' ? read.value.visits : NaN;
      });
      t.is(visits, 0);
      const writing = db.transaction((tx) => {
        tx.delete(a);
        tx.collection(users).put('b', { name: '' });
      });
      t.like(await refusal(writing), { issues: [{ path: ['name'] }] });
      await t.throwsAsync(
        db.transaction((tx) => tx.collection(users).get('c')),
        { message: /stored under .* does not fit/ },
      );
      t.deepEqual(await valuesOf(db, a, b), [{ name: 'Ada', visits: 0 }, undefined]);
    }
  },

  'transfers in opposite directions keep their total in every snapshot': async (t, connect) => {
    const [db, other, { a, b }] = [await connect(t, PATIENT), await connect(t, PATIENT), newKeys()];
    const transfer = async (client: Client, from: string, to: string, amount: number): Promise<void> => {
      await client.transaction(async (tx) => [await add(tx, from, -amount), await add(tx, to, amount)]);
      const [first, second] = await client.snapshot<number>([a, b]);
      t.is(first.value! + second.value!, 0);
    };
    await Promise.all([db, other, db].flatMap((client) => [transfer(client, a, b, 3), transfer(client, b, a, 1)]));
    t.deepEqual(await valuesOf(db, a, b), [-6, 6]);
  },

  'the near cache returns the values of its own commits, and transactions bypass it': async (t, connect) => {
    const db = await connect(t, { ...PATIENT, nearCache: { maxAgeMs: 600_000 } });
    const [other, { a }] = [await connect(t, PATIENT), newKeys()];
    await db.create(a, 1);
    await other.increment(a);
    t.is((await db.nearCache!.get(a)).value, 1);
    t.is(await db.transaction((tx) => add(tx, a, 1), { attempts: 1 }), 3);
    t.is((await db.nearCache!.get(a, { level: 'ONE' })).value, 3);
  },
};
