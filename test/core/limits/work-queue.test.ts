import test from 'ava';
import { Flow, type Work } from '../../../src/core/limits/flow.js';
import { WorkQueue } from '../../../src/core/limits/work-queue.js';
import { FakeClock } from '../../client/fake-clock.js';
import { seeded } from '../../client/resilience/seeded-random.js';

interface Job extends Work {
  readonly flow: Flow<Job>;
  readonly sinceMs: number;
  startedMs: number;
}

/** A server that finishes `perStep` jobs every 10 ms in the order of their start, behind a work queue. */
class Server {
  readonly clock = new FakeClock();
  readonly running: Job[] = [];
  readonly finished: Job[] = [];
  readonly shed: Job[] = [];
  readonly queue = new WorkQueue<Job>({ initial: 64, min: 8, targetMs: 100 }, this.clock, {
    mayStart: (_, fits) => fits,
    resume: () => true,
    start: (job) => this.running.push(Object.assign(job, { startedMs: this.clock.nowMs })),
    isOverdue: ({ sinceMs }, nowMs) => nowMs - sinceMs >= 400,
    shed: (job) => this.shed.push(job),
  });

  constructor(public perStep: number) {}

  submit(flow: Flow<Job>, count = 1, cost = 1): Job[] {
    return Array.from({ length: count }, () => {
      const job = { cost, flow, isWaiting: false, concurrency: 0, sinceMs: this.clock.nowMs, startedMs: 0 };
      if (!this.queue.tryStart(job, flow)) this.queue.enqueue(job, flow);
      return job;
    });
  }

  /** Calls `each` after every step, with the number of jobs that it finished. */
  async run(ms: number, each: (finished: number) => unknown = () => undefined): Promise<void> {
    for (let passed = 0; passed < ms; passed += 10) {
      await this.clock.pass(10);
      const jobs = this.running.splice(0, this.perStep);
      for (const job of jobs) {
        const latencyMs = this.clock.nowMs - job.startedMs;
        this.finished.push(job);
        this.queue.finish(job, job.flow, this.clock.nowMs, { latencyMs, queuedMs: latencyMs });
      }
      each(jobs.length);
    }
  }
}

test('the limit follows the capacity up and down', async (t) => {
  const [server, flow] = [new Server(50), new Flow<Job>()];
  server.submit(flow, 2_000);
  for (const perStep of [50, 5, 100]) {
    server.perStep = perStep;
    await server.run(4_000, (finished) => server.submit(flow, finished));
    const delayMs = (10 * server.queue.limit.value) / perStep;
    t.true(delayMs > 60 && delayMs < 130, `${delayMs} ms of work in flight at ${perStep} jobs per step`);
  }
  t.is(server.shed.length, 0);
});

test('lasting overload sheds the heaviest flow, and stops when the overload ends', async (t) => {
  const [server, heavy, modest] = [new Server(10), new Flow<Job>(), new Flow<Job>()];
  await server.run(3_000, () => [server.submit(heavy, 30), server.submit(modest, 2)]);
  t.true(server.shed.length > 5_000 && server.shed.every(({ flow }) => flow === heavy));
  t.is(server.finished.length, 3_000 - 10, 'the server never idles');
  t.true(server.finished.slice(-1_000).every(({ sinceMs, startedMs }) => startedMs - sinceMs < 100));
  await server.run(1_000);
  const { length } = server.shed;
  server.submit(heavy, 3_000);
  await server.run(4_000, () => server.submit(heavy, 1));
  t.is(server.shed.length, length, 'a later burst waits');
});

test('an outage sheds nothing', async (t) => {
  const [server, flow] = [new Server(0), new Flow<Job>()];
  await server.run(2_000, () => server.submit(flow, 5));
  server.perStep = 10;
  await server.run(3_000, () => server.submit(flow, 5));
  t.is(server.shed.length, 0);
  t.is(server.queue.waitingCount, 0);
});

for (const seed of [1, 2, 3])
  test(`every job is finished, shed or removed exactly once (seed ${seed})`, async (t) => {
    const [random, server] = [seeded(seed), new Server(0)];
    const below = (bound: number): number => Math.floor(random.unit() * bound);
    const flows = Array.from({ length: 20 }, () => new Flow<Job>());
    const [jobs, removed] = [[] as Job[], [] as Job[]];
    await server.run(3_000, () => {
      server.perStep = below(12);
      jobs.push(...server.submit(flows[below(1 + below(20))]!, below(40), below(50) / 7));
      const victim = jobs.at(-1 - below(50));
      if (victim?.isWaiting !== true) return;
      server.queue.remove(victim, victim.flow);
      removed.push(victim);
    });
    server.perStep = 1_000;
    await server.run(3_000);
    const ended = [...server.finished, ...server.shed, ...removed];
    t.true(server.shed.length > 0 && removed.length > 0);
    t.deepEqual([ended.length, new Set(ended).size], [jobs.length, jobs.length]);
    t.like(server.queue, { inFlightCount: 0, inFlightCost: 0, waitingCount: 0 });
    t.is(server.clock.timers, 0);
  });

test('a slight overload is shed although its backlog grows in steps', async (t) => {
  const [server, flow] = [new Server(2), new Flow<Job>()];
  for (let step = 0; step < 30; step += 1) {
    await server.run(100, () => server.submit(flow, 5));
    await server.run(700, () => server.submit(flow, 2));
  }
  t.true(server.shed.length > 0);
  t.true(server.finished.every(({ sinceMs, startedMs }) => startedMs - sinceMs < 1_500));
});

test('nothing is shed after the arrivals have stopped, even if the limit falls', async (t) => {
  const [server, flow] = [new Server(20), new Flow<Job>()];
  await server.run(2_000, () => server.submit(flow, 100));
  server.perStep = 2;
  await server.run(150);
  const { length } = server.shed;
  await server.run(3_000);
  t.true(length > 0);
  t.is(server.shed.length, length);
});

test('a slowdown after an overload sheds nothing, unless it lasts', async (t) => {
  const [server, flow] = [new Server(40), new Flow<Job>()];
  await server.run(4_000, () => server.submit(flow, 80));
  server.perStep = 4;
  await server.run(1_000, () => server.submit(flow, 10));
  const { length } = server.shed;
  await server.run(2_000, () => server.submit(flow, 10));
  t.is(server.shed.length, length);
  await server.run(8_000, () => server.submit(flow, 10));
  t.true(server.shed.length > length);
});
