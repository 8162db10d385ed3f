import test from 'ava';
import { FairScheduler } from '../../../src/adapters/grpc/fair-scheduler.js';
import type { Clock } from '../../../src/ports/clock.js';

/** A fake event loop in which only work advances the clock. `turn` runs one iteration. */
class Loop {
  ms = 0;
  #deferred: (() => void)[] = [];
  readonly turns = new FairScheduler({
    monotonicMs: () => this.ms,
    defer: (run) => void this.#deferred.push(run),
  } as Clock);

  defer(run: () => void): void {
    this.#deferred.push(run);
  }

  turn(): void {
    const ready = this.#deferred;
    this.#deferred = [];
    for (const run of ready) run();
  }

  /** Submits work that takes `tookMs` and then appends `who` to `done`. */
  bring(who: string, tookMs: number, done: string[]): boolean {
    return this.turns.run(who, () => {
      this.ms += tookMs;
      done.push(who);
    });
  }
}

test("a single caller runs immediately until the iteration's time budget is used", (t) => {
  const loop = new Loop();
  const done: string[] = [];
  for (let i = 0; i < 10; i += 1) loop.bring('a', 1, done);
  t.is(done.length, 5);
  loop.turn();
  t.is(done.length, 10);
});

test("a new caller is served ahead of another caller's backlog", (t) => {
  const loop = new Loop();
  const done: string[] = [];
  for (let i = 0; i < 1_000; i += 1) loop.bring('flood', 1, done);
  loop.turn();
  const before = done.length;
  loop.bring('b', 1, done);
  loop.turn();
  t.true(done.slice(before, before + 2).includes('b'));
  t.true(done.length < 30);
});

test('callers get equal time, so expensive requests run less often', (t) => {
  const loop = new Loop();
  const done: string[] = [];
  for (let i = 0; i < 200; i += 1) {
    loop.bring('dear', 4, done);
    loop.bring('cheap', 1, done);
  }
  while (done.length < 100) loop.turn();
  const dear = done.filter((who) => who === 'dear').length;
  t.true(dear >= 15 && dear <= 25, `${dear} of 100`);
});

test("one caller's work runs in order and receives its submission time", (t) => {
  const loop = new Loop();
  const done: number[] = [];
  const waited: number[] = [];
  for (let i = 0; i < 20; i += 1) {
    loop.turns.run('a', (sinceMs) => {
      waited.push(loop.ms - sinceMs);
      loop.ms += 1;
      done.push(i);
    });
  }
  while (done.length < 20) loop.turn();
  t.deepEqual(done, [...Array(20).keys()]);
  t.is(waited[0], 0);
  t.is(waited.at(-1), 14);
});

test('long-running work is signalled to yield when its time slice ends', (t) => {
  const loop = new Loop();
  let left = 100;
  const work = (): void => {
    while (left > 0) {
      if (loop.turns.isOver) return loop.turns.later('a', work);
      left -= 1;
      loop.ms += 0.3;
    }
  };
  loop.turns.run('a', work);
  t.is(left, 96);
  loop.turn();
  t.true(left > 50 && left < 96);
});

test('calls that do no work are still charged the gRPC overhead', (t) => {
  const loop = new Loop();
  let answered = 0;
  for (let i = 0; i < 1_000; i += 1) {
    loop.turns.run('flood', () => {
      loop.turns.countCall('flood');
      answered += 1;
    });
  }
  t.true(answered < 100, `${answered} at once`);
  loop.turn();
  t.true(answered < 200, `${answered} in a turn`);
  while (answered < 1_000) loop.turn();
  t.is(answered, 1_000);
});

test('a backlog gets as much time as the rest of the iteration took', (t) => {
  const loop = new Loop();
  const done: string[] = [];
  for (let i = 0; i < 100; i += 1) loop.bring('a', 1, done);
  loop.ms += 30;
  loop.turn();
  // As with the budget of 4 ms, the last task starts just as the budget is used up.
  t.is(done.length, 5 + 31);
});

test('the second slice of a frame runs before the batch of the first one is sent', (t) => {
  const loop = new Loop();
  const done: string[] = [];
  loop.turns.run('a', () => {
    loop.defer(() => done.push('batch sent'));
    loop.ms += 2;
    loop.turns.later('a', () => done.push('second slice'));
  });
  loop.turn();
  t.deepEqual(done, ['second slice', 'batch sent']);
});
