import test from 'ava';
import { Admission } from '../../../src/node/admission/load-shedding.js';

test('requests are admitted up to the limit, and again after some are released', (t) => {
  const admission = new Admission(2, 1_000);
  t.is(admission.take(10), undefined);
  t.is(admission.take(10), undefined);
  t.regex(admission.take(10) ?? '', /2 requests/);
  admission.release(10);
  t.is(admission.take(10), undefined);
});

test('bytes are admitted up to the limit, even for a single request', (t) => {
  const admission = new Admission(10, 100);
  t.is(admission.take(60), undefined);
  t.regex(admission.take(41) ?? '', /60 bytes/);
  t.is(admission.take(40), undefined);
  admission.release(60);
  t.is(admission.bytes, 40);
});

test('rejected requests use no capacity', (t) => {
  const admission = new Admission(1, 100);
  admission.take(10);
  admission.take(10);
  t.is(admission.requests, 1);
  t.is(admission.bytes, 10);
});

test('one connection cannot use all capacity, and is admitted again when its load drops', (t) => {
  const admission = new Admission(100, 1_000_000);
  let taken = 0;
  while (admission.take(1, 'greedy') === undefined) taken += 1;
  t.is(taken, 80);
  t.regex(admission.take(1, 'greedy') ?? '', /this connection already has 80 requests/);
  t.is(admission.take(1, 'modest'), undefined);
  for (let i = 0; i < 10; i += 1) admission.release(1, 'greedy');
  t.is(admission.take(1, 'greedy'), undefined);
});

test('the byte limit is shared fairly between connections, including later reservations', (t) => {
  const admission = new Admission(100, 1_000);
  t.is(admission.take(0, 'greedy'), undefined);
  t.is(admission.takeMore(850, 'greedy'), undefined);
  t.regex(admission.takeMore(10, 'greedy') ?? '', /this connection already has 850 bytes/);
  t.is(admission.take(100, 'modest'), undefined);
  admission.release(850, 'greedy');
  t.is(admission.bytes, 100);
  t.is(admission.requests, 1);
});
