import test from 'ava';
import { StaleReadTracker } from '../../src/console/stale-read-tracker.js';

test('a read that returns the newest acknowledged write is fresh', (t) => {
  const book = new StaleReadTracker();
  const number = book.beginWrite('k')!;
  book.endWrite('k', number, true, 100);
  t.is(book.lagOf('k', number, book.newest('k'), 150), undefined);
});

test('the lag of a stale read is the number of missed writes and the age of the oldest', (t) => {
  const book = new StaleReadTracker();
  for (const atMs of [100, 200, 300]) book.endWrite('k', book.beginWrite('k')!, true, atMs);
  t.deepEqual(book.lagOf('k', 1, book.newest('k'), 350), { versions: 2, ms: 150 });
  t.deepEqual(book.lagOf('k', 0, book.newest('k'), 350), { versions: 3, ms: 250 });
});

test('a write acknowledged after a read started does not make that read stale', (t) => {
  const book = new StaleReadTracker();
  book.endWrite('k', book.beginWrite('k')!, true, 100);
  const newest = book.newest('k');
  book.endWrite('k', book.beginWrite('k')!, true, 200);
  t.is(book.lagOf('k', 1, newest, 150), undefined);
});

test('a read may miss an unacknowledged write without being stale', (t) => {
  const book = new StaleReadTracker();
  book.endWrite('k', book.beginWrite('k')!, true, 100);
  book.endWrite('k', book.beginWrite('k')!, false, 200);
  t.is(book.newest('k'), 1);
  t.is(book.lagOf('k', 2, 1, 300), undefined, 'a read may also return the unacknowledged write');
});

test('a key has at most one write in flight', (t) => {
  const book = new StaleReadTracker();
  const number = book.beginWrite('k')!;
  t.is(book.beginWrite('k'), undefined);
  t.is(book.beginWrite('other'), 1);
  book.endWrite('k', number, false, 1);
  t.is(book.beginWrite('k'), 2);
});
