import test from 'ava';
import { UploadBudget } from '../../../src/core/limits/upload-budget.js';
import { FakeClock } from '../../client/fake-clock.js';

const MEBIBYTE = 1024 * 1024;

/** A budget of 32 MiB, as on a node with 512 MiB. */
function createBudget() {
  const clock = new FakeClock();
  const budget = new UploadBudget(clock, 1 / 4);
  const start = (connection: string, mebibytes: number) => {
    const events: string[] = [];
    const upload = budget.open(connection, {
      granted: () => events.push('granted'),
      refused: ({ code, definite }) => events.push(definite ? code : 'indefinite'),
    });
    return { ...upload, events, isGranted: upload.reserve(mebibytes * MEBIBYTE) };
  };
  return { clock, budget, start };
}

test('one connection gets four fifths of the reservations and of the queue, and the rest is refused', async (t) => {
  const { clock, budget, start } = createBudget();
  const flood = Array.from({ length: 300 }, () => start('flood', 1));
  await clock.turn();
  t.deepEqual([budget.reservedBytes / MEBIBYTE, budget.waitingCount], [26, 205]);
  t.is(flood.filter(({ events }) => events[0] === 'OVERLOADED').length, 300 - 26 - 205);
  t.true(start('other', 4).isGranted);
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

test('fast and complete uploads are never cancelled, so a waiting one is refused after 10 s', async (t) => {
  const { clock, start } = createBudget();
  const [fast, complete, waiting] = [start('a', 16), start('b', 16), start('c', 1)];
  complete.complete();
  for (let second = 0; second < 10; second += 1) {
    t.deepEqual(waiting.events, []);
    fast.received(2 * MEBIBYTE);
    await clock.pass(1_000);
  }
  t.deepEqual([fast.events, complete.events, waiting.events], [[], [], ['OVERLOADED']]);
});

test('uploads that grow do not deadlock, because the oldest may exceed the budget', async (t) => {
  const { clock, start } = createBudget();
  const [older, newer] = [start('a', 16), start('b', 16)];
  t.deepEqual([newer.reserve(20 * MEBIBYTE), older.reserve(20 * MEBIBYTE)], [false, true]);
  older.release();
  await clock.turn();
  t.deepEqual(newer.events, ['granted']);
});
