/** Functions of `client.transaction` that leave work unfinished, or write through the client. */
import test from 'ava';
import { STACK_CHECKS_PER_SECOND } from '../../../src/client/transaction/direct-write-detector.js';
import { invalidArgument } from '../../../src/core/errors.js';
import type { Client, StandardSchema, Transaction } from '../../../src/index.js';
import { NO_STACKS } from '../../../src/ports/call-stacks.js';
import { fails, settled, type Connected } from '../client-fixture.js';
import { CONFLICT, connected, never, requestsOf } from './transaction-fixture.js';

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
  delete: (db) => db.delete('n'),
  update: (db) => db.update('n', () => 1),
  putMany: (db) => db.putMany([{ key: 'n', value: 1 }]),
  'a session': (db) => db.session().put('n', 1),
  'a collection': (db, here) => db.collection('c/', slowSchema(here)).put('n', 1),
  atomic: (db) => db.atomic().put('n', 1).commit(),
  'a nested transaction': (db) => db.transaction((tx) => tx.put('n', 1)),
  'parallel helpers': (db) => Promise.all(['m', 'n'].map(async (key) => db.put(key, (await db.get(key)).found))),
};

for (const [name, write] of Object.entries(WRITES)) {
  test(`writing with ${name} inside a function warns once, and the error does not deny the write`, async (t) => {
    const here = await connected();
    const script = here.cluster.script!;
    here.cluster.script = (node, request) => {
      const mutation = request.kind === 'mutate' ? request.operation.mutation : undefined;
      return mutation?.kind === 'transaction' && mutation.items[0]!.key === 'a' ? CONFLICT : script(node, request);
    };
    const run = async (tx: Transaction): Promise<void> => {
      tx.put('a', (await tx.get('a')).found);
      await write(here.client, here);
    };
    const error = await fails(t, settled(here, here.client.transaction(run, { attempts: 3 })), 'CONDITION_FAILED');
    t.deepEqual(here.warnings, ['FULCRUM_WRITE_OUTSIDE_TRANSACTION']);
    t.notRegex(error.message, /nothing was/i);
    t.regex(error.message, /not undone/);
    t.like(error, { key: 'a', definite: true });
  });
}

test("a timeout does not deny a direct write, and the function's own exception is unchanged", async (t) => {
  const here = await connected();
  const db = here.client;
  const hanging = db.transaction(() => db.put('n', 1).then(never), { timeoutMs: 100 });
  t.regex((await fails(t, settled(here, hanging), 'TIMEOUT')).message, /not undone/);
  const own = invalidArgument('Nothing was written');
  const throwing = db.transaction(() => db.put('n', 1).then(() => Promise.reject(own)));
  await t.throwsAsync(settled(here, throwing), { is: own });
});

test('reads inside a function, and writes beside or after it, cause no warning', async (t) => {
  const here = await connected();
  const db = here.client;
  const slow = db.transaction(async (tx) => {
    await db.get('a');
    await db.transaction((inner) => Promise.all([inner.get('a'), inner.get('b')]));
    await sleep(here, 1_000);
    tx.put('a', 1);
  });
  const others = Object.values(WRITES).map(async (write) => {
    await db.transaction((tx) => tx.get('b'));
    await write(db, here);
  });
  await settled(here, Promise.all([slow, ...others]));
  t.deepEqual(here.warnings, []);
  t.is(typeof new Error('stack traces are restored').stack, 'string');
});

test('stacks are inspected only while a function runs, and at a limited rate', async (t) => {
  let inspections = 0;
  const here = await connected({}, { ...NO_STACKS, isMarked: () => ++inspections < 0 });
  const burst = (): Promise<unknown> =>
    settled(here, here.client.deleteMany(Array.from({ length: 2 * STACK_CHECKS_PER_SECOND }, (_, n) => `${n}`)));
  const slow = here.client.transaction(() => sleep(here, 3_000));
  await burst();
  await here.clock.pass(1_000);
  await burst();
  await settled(here, slow, 500);
  await burst();
  t.is(inspections, 2 * STACK_CHECKS_PER_SECOND);
});
