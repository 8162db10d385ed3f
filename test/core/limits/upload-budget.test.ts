import test from 'ava';
import { UploadBudget } from '../../../src/core/limits/upload-budget.js';
import { FakeClock } from '../../client/fake-clock.js';

const MEBIBYTE = 1024 * 1024;

/** A budget of 32 MiB, as on a node with 512 MiB. */
function createBudget() {
  const clock = new FakeClock();
  const budget = new UploadBudget(clock, 1 / 4);
  const start = (connection: string, mebibytes: number, user?: string) => {
    const events: string[] = [];
    const upload = budget.open(connection, {
      user: () => user,
      granted: () => events.push('granted'),
      refused: ({ code, definite }) => events.push(definite ? code : 'indefinite'),
    });
    return { ...upload, events, isGranted: upload.reserve(mebibytes * MEBIBYTE) };
  };
  return { clock, budget, start };
}

test('one connection gets two thirds of the budget and four fifths of the queue, and the rest is refused', async (t) => {
  const { clock, budget, start } = createBudget();
  const flood = Array.from({ length: 300 }, () => start('flood', 1));
  await clock.turn();
  t.deepEqual([budget.reservedBytes / MEBIBYTE, budget.waitingCount], [22, 205]);
  t.is(flood.filter(({ events }) => events[0] === 'OVERLOADED').length, 300 - 22 - 205);
  t.true(start('other', 4).isGranted);
});

test('a user gets four fifths of the budget on any number of connections, and so does a host', (t) => {
  for (const user of ['ada', undefined]) {
    const { budget, start } = createBudget();
    for (let port = 0; port < 100; port += 1) start(`${user === undefined ? 'flood' : port}:${port}`, 1, user);
    t.is(budget.reservedBytes / MEBIBYTE, 26);
    t.true(start('other:1', 4).isGranted);
  }
});

test('a full queue drops the uploads of the user with the longest queue', async (t) => {
  const { clock, budget, start } = createBudget();
  const flood = Array.from({ length: 300 }, (_, port) => start(`host:${port}`, 1, 'ada'));
  const burst = Array.from({ length: 20 }, () => start('host:1000', 1, 'bob'));
  await clock.turn();
  t.deepEqual(new Set(burst.flatMap(({ events }) => events)), new Set());
  t.deepEqual([flood.at(-1)!.events, budget.waitingCount], [['OVERLOADED'], 300 - 26 + 2]);
});

test('waiting uploads are granted in order, except those that gave up', async (t) => {
  const { clock, budget, start } = createBudget();
  const [first, gone, large, small] = [start('a', 32), start('b', 1), start('c', 32), start('d', 1)];
  gone.release();
  first.release();
  await clock.turn();
  t.deepEqual([gone.events, large.events, small.events], [[], ['granted'], []]);
  for (const upload of [large, small]) upload.release();
  await clock.turn();
  t.deepEqual([small.events, budget.reservedBytes, budget.waitingCount, clock.timers], [[], 0, 0, 0]);
});

test('a slow upload is cancelled only for a connection that has no reservation', async (t) => {
  const { clock, start } = createBudget();
  const [slow, queued] = [start('a', 32), start('a', 1)];
  await clock.pass(60_000);
  t.deepEqual([slow.events, queued.events], [[], []]);
  const other = start('b', 1);
  await clock.pass(2_000);
  t.deepEqual([slow.events, queued.events, other.events], [['OVERLOADED'], ['granted'], ['granted']]);
});

test('the slowest upload is cancelled first, and no more than necessary', async (t) => {
  const { clock, start } = createBudget();
  const [slow, trickling, waiting] = [start('a', 16), start('b', 16), start('c', 1)];
  slow.received(MEBIBYTE);
  trickling.received(1);
  await clock.pass(2_000);
  t.deepEqual([slow.events, trickling.events, waiting.events], [[], ['OVERLOADED'], ['granted']]);
});

test('fast and complete uploads are never cancelled, and a waiting one keeps its place', async (t) => {
  const { clock, start } = createBudget();
  const [fast, complete, waiting] = [start('a', 16), start('b', 16), start('c', 1)];
  complete.complete();
  for (let second = 0; second < 10; second += 1) {
    t.deepEqual(waiting.events, []);
    fast.received(2 * MEBIBYTE);
    await clock.pass(1_000);
  }
  t.deepEqual([fast.events, complete.events, waiting.events], [[], [], []]);
  fast.release();
  await clock.turn();
  t.deepEqual(waiting.events, ['granted']);
});

test('uploads that grow do not deadlock, because one may exceed the budget', async (t) => {
  const { clock, start } = createBudget();
  const [older, newer] = [start('a', 1), start('b', 31)];
  t.deepEqual([older.reserve(20 * MEBIBYTE), newer.reserve(40 * MEBIBYTE)], [true, false]);
  older.release();
  await clock.turn();
  t.deepEqual(newer.events, ['granted']);
});
