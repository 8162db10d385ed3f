/** Functions of `client.transaction` that leave work unfinished, or write through the client. */
import test from 'ava';
import type { Client, StandardSchema, Transaction } from '../../../src/index.js';
import { fc } from '../../property-testing.js';
import { fails, settled, type Connected } from '../client-fixture.js';
import { connected, requestsOf } from './transaction-fixture.js';

const sleep = ({ clock }: Connected, ms: number): Promise<void> => new Promise((done) => clock.setTimer(ms, done));

function slowSchema(here: Connected): StandardSchema {
  return { '~standard': { version: 1, vendor: 'test', validate: (value) => sleep(here, 30).then(() => ({ value })) } };
}

function writtenKeys(here: Connected): string[] {
  return requestsOf(here).flatMap((request) =>
    request.kind === 'mutate' && request.operation.mutation.kind === 'transaction'
      ? request.operation.mutation.items.filter(({ write }) => write !== null).map(({ key }) => key)
      : [],
  );
}

const READS: Record<string, (tx: Transaction, here: Connected) => Promise<unknown>> = {
  'a read': (tx) => tx.get('a'),
  'a chain of reads': (tx) => tx.get('a').then(() => tx.get('b')),
  'a read of its own write': async (tx) => {
    await tx.get('order');
    for (let tick = 0; tick < 12; tick += 1) await Promise.resolve();
  },
  'an asynchronous schema': (tx, here) => tx.collection(here.client.collection('or', slowSchema(here))).get('der'),
};

for (const [name, read] of Object.entries(READS)) {
  test(`a function that returns before ${name} and the write after it fails, and writes nothing`, async (t) => {
    const here = await connected();
    const call = here.client.transaction((tx) => {
      tx.put('order', 1);
      void read(tx, here).then(() => tx.put('stock', 4));
    });
    const { message } = await fails(t, settled(here, call), 'INVALID_ARGUMENT');
    t.regex(message, /returned before it wrote "stock".*forEach/);
    t.deepEqual(writtenKeys(here), []);
  });

  test(`a function that does not wait for ${name} commits if no write follows`, async (t) => {
    const here = await connected();
    const call = here.client.transaction(async (tx) => {
      tx.put('order', 1);
      void read(tx, here);
      await Promise.race([tx.get('order'), read(tx, here)]);
      return 'done';
    });
    t.is(await settled(here, call), 'done');
    t.deepEqual(writtenKeys(here), ['order']);
  });
}

const WRITES: Record<string, (db: Client, here: Connected) => Promise<unknown>> = {
  put: (db) => db.put('n', 1),
  create: (db) => db.create('n', 1),
  compareAndSet: (db) => db.compareAndSet('n', 1, { expect: 'absent' }),
  delete: (db) => db.delete('n'),
  increment: (db) => db.increment('n'),
  deleteMany: (db) => db.deleteMany(['n'], { allSettled: true }),
  deletePrefix: (db) => db.deletePrefix('n'),
  update: (db) => db.update('n', () => 1),
  getAndDelete: (db) => db.getAndDelete('n'),
  expire: (db) => db.expire('n', 1),
  putMany: (db) => db.putMany([{ key: 'n', value: 1 }]),
  'a session': (db) => db.session().put('n', 1),
  'a collection': (db, here) => db.collection('c/', slowSchema(here)).put('n', 1),
  atomic: (db) => db.atomic().put('n', 1).commit(),
  'a nested transaction': (db) => db.transaction((tx) => tx.put('n', 1)),
  'parallel helpers': (db) => Promise.all(['m', 'n'].map(async (key) => db.put(key, (await db.get(key)).found))),
};

type Write = () => Promise<unknown>;
type Route = (write: Write, here: Connected) => Promise<unknown>;

const ignore = (): undefined => undefined;
const isRefused = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => false,
    (error: unknown) => String(error).includes('wrote through the client'),
  );

async function nested(depth: number, write: Write): Promise<void> {
  await Promise.resolve();
  await (depth === 0 ? write() : nested(depth - 1, write));
}

/** The ways in which a function can await a write. */
const AWAITED: Route[] = [
  (write) => write(),
  (write, here) => sleep(here, 5).then(write),
  (write, { client }) => client.get('b').then(write),
  (write) => nested(100, write),
  (write, here) => Promise.all([sleep(here, 1), nested(1, write)]),
  (write) => Promise.allSettled([nested(1, write)]),
  (write) => write().catch(ignore),
];

test('a write that a function awaits is refused with its transaction, and nothing is written', async (t) => {
  const routes = fc.array(fc.constantFrom(...AWAITED), { maxLength: 3 });
  const property = fc.property(fc.constantFrom(...Object.keys(WRITES)), routes, async (name, chosen) => {
    const here = await connected();
    const write = chosen.reduce<Write>(
      (inner, route) => () => route(inner, here),
      () => WRITES[name]!(here.client, here),
    );
    const call = here.client.transaction(async (tx) => {
      tx.put('a', 1);
      await write();
    });
    t.true(await settled(here, isRefused(call)), name);
    t.false(
      requestsOf(here).some(({ kind }) => kind === 'mutate'),
      name,
    );
  });
  await fc.assert(property, { numRuns: 150 });
});

test('a function that mistakes the client for tx fails, however many writes run beside it', async (t) => {
  const here = await connected();
  const db = here.client;
  const calls = Array.from({ length: 300 }, () => [
    isRefused(db.transaction(() => void db.put('n', 1).catch(ignore))),
    isRefused(db.put('other', 1)),
  ]);
  t.deepEqual(
    await settled(here, Promise.all(calls.flat())),
    calls.flatMap(() => [true, false]),
  );
});

test('writes beside a function, in its background work or ahead of it at a mutex are not refused', async (t) => {
  for (const [name, write] of Object.entries(WRITES)) {
    const here = await connected();
    const db = here.client;
    const refusals: boolean[] = [];
    const writeAfter = async (ms: number): Promise<void> => {
      await sleep(here, ms);
      refusals.push(await isRefused(write(db, here)));
    };
    const mutex = writeAfter(10);
    let background: Promise<void> | undefined;
    const slow = db.transaction(async (tx) => {
      void writeAfter(2_000);
      background = writeAfter(20);
      await mutex;
      await sleep(here, 1_000);
      tx.put('a', 1);
    });
    await settled(here, Promise.all([slow, writeAfter(30), db.transaction(() => background), sleep(here, 3_000)]));
    t.deepEqual(refusals, [false, false, false, false], name);
  }
});

test('a function may read, hold a lock that is renewed, and write through another client', async (t) => {
  const [here, there] = [await connected(), await connected()];
  const db = here.client;
  const call = db.transaction(async (tx) => {
    await db.transaction((inner) => Promise.all([inner.get('a'), db.get('b')]));
    await settled(there, there.client.put('n', 1));
    await using lease = await db.lock('lock', { ttlMs: 1_000 });
    await sleep(here, 2_000);
    tx.put('a', 1);
    return lease.signal.aborted;
  });
  t.false(await settled(here, call));
  t.deepEqual(writtenKeys(here), ['a']);
  t.is(typeof new Error('stack traces are restored').stack, 'string');
});
