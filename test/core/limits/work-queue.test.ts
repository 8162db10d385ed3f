import test from 'ava';
import { AdaptiveLimit } from '../../../src/core/limits/adaptive-limit.js';
import { Flow, type Work } from '../../../src/core/limits/flow.js';
import { WorkQueue } from '../../../src/core/limits/work-queue.js';
import { seeded } from '../../client/resilience/seeded-random.js';

const TIMEOUT_MS = 5_000;

interface Job extends Work {
  readonly flow: Flow<Job>;
  sentMs: number;
  endedMs: number;
}

/** A server that finishes `perStep` jobs every 10 ms in the order of their start, behind a work queue. */
class Server {
  nowMs = 0;
  readonly limit = new AdaptiveLimit({ initial: 64, min: 8 });
  readonly running: Job[] = [];
  readonly finished: Job[] = [];
  readonly refused: Job[] = [];
  readonly queue = new WorkQueue<Job>(
    { monotonicMs: () => this.nowMs },
    {
      mayStart: (_, fits) => fits,
      resume: (job, nowMs) => job.flow.refusalOf(job, nowMs) === undefined || this.refused.push(job) < 0,
      start: (job) => this.running.push(Object.assign(job, { sentMs: this.nowMs })),
    },
  );

  constructor(public perStep: number) {}

  flow(): Flow<Job> {
    return new Flow(this.limit);
  }

  submit(flow: Flow<Job>, count = 1, { cost = 1, isLaterStep = false } = {}): Job[] {
    return Array.from({ length: count }, () => {
      const times = { startedMs: this.nowMs, deadlineMs: this.nowMs + TIMEOUT_MS, sentMs: 0, endedMs: 0 };
      const job = {
        kind: 'write' as const,
        stepCount: 1,
        cost,
        flow,
        isLaterStep,
        isWaiting: false,
        concurrency: 0,
        finishedBefore: 0,
        ...times,
      };
      if (!this.queue.tryStart(job, flow)) this.queue.enqueue(job, flow);
      return job;
    });
  }

  /** Calls `each` after every step, with the number of jobs that it finished. */
  run(ms: number, each: (finished: number) => unknown = () => undefined): void {
    for (let passed = 0; passed < ms; passed += 10) {
      this.nowMs += 10;
      const jobs = this.running.splice(0, this.perStep);
      for (const job of jobs) {
        const ms = this.nowMs - job.sentMs;
        this.finished.push(Object.assign(job, { endedMs: this.nowMs }));
        this.queue.finish(job, job.flow, { latencyMs: ms, queuedMs: ms, stepMs: ms, targetMs: 100 });
      }
      each(jobs.length);
    }
  }
}

test('the limit follows the capacity up and down', (t) => {
  const server = new Server(50);
  const flow = server.flow();
  server.submit(flow, 2_000);
  for (const perStep of [50, 5, 100]) {
    server.perStep = perStep;
    server.run(4_000, (finished) => server.submit(flow, finished));
    const jobs = server.finished.slice(-200 * perStep);
    const delayMs = jobs.reduce((sum, { sentMs, endedMs }) => sum + endedMs - sentMs, 0) / jobs.length;
    t.true(delayMs > 60 && delayMs < 130, `${delayMs} ms in flight on average, at ${perStep} jobs per step`);
  }
});

test('a wait counts once in the time in service, whichever kind of call has measured it', (t) => {
  const limit = new AdaptiveLimit({ initial: 64, min: 8 });
  const flow = new Flow<Job>(limit);
  const serviceMsOf = (stepCount: number) => flow.serviceMsOf({ stepCount, startedMs: 0, deadlineMs: 5_000 } as Job);
  limit.record(1, 2, { latencyMs: 200, queuedMs: 200, targetMs: 250, stepMs: 0, fixedMs: 200 });
  t.deepEqual([serviceMsOf(3), serviceMsOf(8)], [200, 200]);
  limit.record(1, 2, { latencyMs: 160, queuedMs: 100, targetMs: 250, stepMs: 20, fixedMs: 100 });
  t.deepEqual([serviceMsOf(3), serviceMsOf(8)], [180, 230]);
});

test('a growing limit keeps the delay near its target, whatever the capacity', (t) => {
  const random = seeded(1);
  for (let run = 0; run < 20; run += 1) {
    const server = new Server(8 + Math.floor(random.unit() * 200));
    const flow = server.flow();
    server.submit(flow, 30 * server.perStep);
    server.run(2_000, (finished) => server.submit(flow, finished));
    const delayMs = Math.max(...server.finished.map(({ sentMs, endedMs }) => endedMs - sentMs));
    t.true(delayMs <= 120, `${delayMs} ms in flight, at ${server.perStep} jobs per step`);
  }
});

test('lasting overload refuses only from the heaviest flow, and leaves the served jobs ample time', (t) => {
  const server = new Server(10);
  const [heavy, modest] = [server.flow(), server.flow()];
  server.run(10_000, () => [server.submit(heavy, 30), server.submit(modest, 2)]);
  t.true(server.refused.length > 10_000 && server.refused.every(({ flow }) => flow === heavy));
  t.is(server.finished.length, 10_000 - 10, 'the server never idles');
  t.true(server.finished.slice(-2_000).every(({ startedMs, sentMs }) => sentMs - startedMs < TIMEOUT_MS / 2));
  server.run(6_000);
  const { length } = server.refused;
  server.submit(heavy, 4_500);
  server.run(5_000);
  t.is(server.refused.length, length, 'a later burst may use its whole timeout');
});

test('a spike that ends leaves the server busy for half a timeout', (t) => {
  const server = new Server(10);
  const flow = server.flow();
  server.run(7_000, () => server.submit(flow, 50));
  server.run(2_500);
  t.is(server.finished.length, 9_500 - 10);
});

test('an outage shorter than the timeout refuses nothing', (t) => {
  const server = new Server(0);
  const flow = server.flow();
  server.run(1_200, () => server.submit(flow, 5));
  server.perStep = 10;
  server.run(3_000, () => server.submit(flow, 5));
  t.is(server.refused.length, 0);
  t.is(server.queue.waitingCount, 0);
});

test('a flow gets its share of the limit while another holds all of it', (t) => {
  const server = new Server(0);
  server.submit(server.flow(), 1_000);
  t.is(server.submit(server.flow(), 1_000).filter(({ isWaiting }) => !isWaiting).length, 32);
});

test('later steps go before first steps, each in order', (t) => {
  const server = new Server(1);
  const flow = server.flow();
  const [first, later] = [server.submit(flow, 70), server.submit(flow, 3, { isLaterStep: true })];
  const expected = [...first.slice(0, 64), ...later, ...first.slice(64)];
  server.run(1_000);
  t.true(expected.every((job, index) => server.finished[index] === job));
});

for (const seed of [1, 2, 3])
  test(`every job is finished, refused or removed exactly once (seed ${seed})`, (t) => {
    const [random, server] = [seeded(seed), new Server(0)];
    const below = (bound: number): number => Math.floor(random.unit() * bound);
    const flows = Array.from({ length: 20 }, () => server.flow());
    const [jobs, removed] = [[] as Job[], [] as Job[]];
    server.run(9_000, () => {
      server.perStep = below(12);
      const job = { cost: (1 + below(50)) / 7, isLaterStep: below(5) === 0 };
      jobs.push(...server.submit(flows[below(1 + below(20))]!, below(40), job));
      const victim = jobs.at(-1 - below(50));
      if (victim?.isWaiting !== true) return;
      server.queue.remove(victim, victim.flow);
      removed.push(victim);
    });
    server.perStep = 1_000;
    server.run(3_000);
    const ended = [...server.finished, ...server.refused, ...removed];
    t.true(server.refused.length > 0 && removed.length > 0);
    t.deepEqual([ended.length, new Set(ended).size], [jobs.length, jobs.length]);
    t.like(server.queue, { inFlightCount: 0, waitingCount: 0 });
    t.is(server.limit.activeFlows, 0);
  });
