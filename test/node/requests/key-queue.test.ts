import test from 'ava';
import { KeyQueue, type QueuedCall } from '../../../src/node/requests/key-queue.js';

class Call implements QueuedCall {
  hasEnded = false;
  absorbed: QueuedCall[] = [];

  constructor(
    private readonly name: string,
    private readonly log: string[],
    private readonly absorbs = false,
  ) {}

  enter(): void {
    this.log.push(this.name);
  }

  absorb(other: QueuedCall): boolean {
    if (this.absorbs) this.absorbed.push(other);
    return this.absorbs;
  }
}

test('calls on the same key run one at a time, in order', (t) => {
  const log: string[] = [];
  const queue = new KeyQueue();
  for (const name of ['a', 'b', 'c']) queue.join('k', new Call(name, log));
  t.deepEqual(log, ['a']);
  queue.leave('k');
  t.deepEqual(log, ['a', 'b']);
  queue.leave('k');
  t.deepEqual(log, ['a', 'b', 'c']);
  t.true(queue.isBusy('k'));
  queue.leave('k');
  t.false(queue.isBusy('k'));
});

test('calls on different keys do not wait for each other', (t) => {
  const log: string[] = [];
  const queue = new KeyQueue();
  queue.join('k', new Call('a', log));
  queue.join('l', new Call('b', log));
  t.deepEqual(log, ['a', 'b']);
});

test('a new call is merged into the last waiting call, never into the running one', (t) => {
  const log: string[] = [];
  const queue = new KeyQueue();
  const [inside, waiting, joining] = [new Call('a', log, true), new Call('b', log, true), new Call('c', log)];
  for (const call of [inside, waiting, joining]) queue.join('k', call);
  t.deepEqual(inside.absorbed, []);
  t.deepEqual(waiting.absorbed, [joining]);
  queue.leave('k');
  queue.leave('k');
  t.deepEqual(log, ['a', 'b']);
});

test('ended calls are skipped and never merged with new ones', (t) => {
  const log: string[] = [];
  const queue = new KeyQueue();
  const [a, b, c] = [new Call('a', log), new Call('b', log, true), new Call('c', log)];
  queue.join('k', a);
  queue.join('k', b);
  b.hasEnded = true;
  queue.join('k', c);
  t.deepEqual(b.absorbed, []);
  queue.leave('k');
  t.deepEqual(log, ['a', 'c']);
});

test('the queue can skip any number of ended calls', (t) => {
  const log: string[] = [];
  const queue = new KeyQueue();
  queue.join('k', new Call('a', log));
  const waiting = Array.from({ length: 20_000 }, (_, index) => new Call(`w${index}`, log));
  for (const call of waiting) queue.join('k', call);
  for (const call of waiting) call.hasEnded = true;
  queue.leave('k');
  t.deepEqual(log, ['a']);
  t.false(queue.isBusy('k'));
});
