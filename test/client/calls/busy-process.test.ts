/** Overload in which the application's process matters: its event loop is the bottleneck, or it has several clients. */
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import { ProcessLoad } from '../../../src/client/process-load.js';
import type { FulcrumError } from '../../../src/core/errors.js';
import { askedOf, connected, keyOf, opening } from '../client-fixture.js';
import { FakeClock } from '../fake-clock.js';
import { FakeCluster, mutated } from '../fake-cluster.js';

class Application {
  readonly clock = new FakeClock();
  readonly clients: { client: Client; cluster: FakeCluster }[] = [];
  readonly outcomes: { code: string; startedMs: number; endedMs: number }[] = [];
  calls = 0;

  static async connect(clients: number): Promise<Application> {
    const app = new Application();
    const { clock } = app;
    const deps = { processLoad: new ProcessLoad(clock) };
    while (app.clients.length < clients) {
      const cluster = new FakeCluster(clock);
      const [client] = await Promise.all([opening({ clock, cluster, deps }), clock.turn()]);
      app.clients.push({ client, cluster });
    }
    return app;
  }

  /** Uses the clients in turn. */
  async put(startedMs = this.clock.nowMs): Promise<void> {
    const index = this.calls++;
    const code = await this.clients[index % this.clients.length]!.client.put(`k${index}`, 1).then(
      () => 'ok',
      (error: unknown) => (error as FulcrumError).code,
    );
    this.outcomes.push({ code, startedMs, endedMs: this.clock.nowMs });
  }

  /** Answers a client's oldest requests. Each reply blocks the event loop for `decodeMs`. */
  answer(index: number, count = Infinity, decodeMs = 0): void {
    const { cluster } = this.clients[index]!;
    for (const { pipe, sent, request } of cluster.received.splice(0, count)) {
      this.clock.nowMs += decodeMs;
      pipe.events.replied([{ id: sent.id, reply: mutated(request) }], cluster.clockOf(pipe.address), decodeMs);
    }
  }

  /** Calls at a fixed rate, and runs `iterate` in each event loop iteration until all calls have ended. */
  async offer(perSecond: number, durationMs: number, iterate: () => void): Promise<number> {
    const [beganMs, count] = [this.clock.nowMs, (perSecond * durationMs) / 1_000];
    const dueMs = (): number => beganMs + (this.calls * 1_000) / perSecond;
    while (this.outcomes.length < count) {
      while (this.calls < count && dueMs() <= this.clock.nowMs) void this.put(dueMs());
      await this.clock.pass(5);
      iterate();
      await this.clock.turn();
    }
    return beganMs + durationMs;
  }

  codesAfter(atMs = 0): string[] {
    return [...new Set(this.outcomes.filter(({ endedMs }) => endedMs > atMs).map(({ code }) => code))].sort();
  }
}

test('an application that blocks its event loop with its own work is not slowed down', async (t) => {
  const app = await Application.connect(1);
  await app.offer(2_000, 4_000, () => {
    app.answer(0, 10, 0.01);
    app.clock.nowMs += 400;
    app.answer(0, Infinity, 0.01);
    t.is(app.clients[0]!.client.metrics().waiting, 0);
  });
  t.deepEqual(app.codesAfter(), ['ok']);
});

test('callers that wait for their replies are not refused when they gather at the slowest client', async (t) => {
  const app = await Application.connect(8);
  for (const pipe of app.clients[0]!.cluster.pipes) pipe.report({ queuedMs: 1_000, isWriting: true }, 0);
  const endMs = app.clock.nowMs + 4_000;
  const caller = async (): Promise<void> => {
    while (app.clock.nowMs < endMs) await app.put();
  };
  for (let callers = 0; callers < 160; callers += 1) void caller();
  let waiting = 0;
  while (app.outcomes.length < app.calls) {
    for (const index of app.clients.keys()) app.answer(index, index === 0 ? 1 : 2);
    await app.clock.pass(10);
    waiting = Math.max(waiting, app.clients[0]!.client.metrics().waiting);
  }
  t.deepEqual(app.codesAfter(), ['ok']);
  t.true(waiting > 100);
});

test('a call does not time out while a long event loop iteration keeps its reply unread', async (t) => {
  const here = await connected();
  const { client, cluster, clock } = here;
  const put = client.put(keyOf(['n1', 'n2', 'n3']), 1);
  await clock.pass(5);
  // Other sockets' callbacks run between the timers and the deferred callbacks of one iteration.
  const defer = clock.defer.bind(clock);
  clock.defer = (run) => {
    clock.defer = defer;
    clock.nowMs += 1_200;
    defer(run);
  };
  await clock.pass(5);
  t.deepEqual(askedOf(here), { n1: 1 });
  const { pipe, sent, request } = cluster.received[0]!;
  pipe.answer(sent, mutated(request));
  await put;
});

const BACKLOGS: Record<string, (client: Client, key: string) => Promise<unknown>> = {
  updates: (client, key) => client.update(key, () => 1),
  transactions: (client, key) => client.transaction((tx) => tx.get(key)),
};
for (const [name, call] of Object.entries(BACKLOGS))
  test(`a backlog of ${name} that expires at once fails over several event loop iterations`, async (t) => {
    const { client, clock } = await connected({ maxInFlight: 1, timeoutMs: 500 });
    let failed = 0;
    for (let index = 0; index < 1_200; index += 1) call(client, `k${index}`).catch(() => (failed += 1));
    await clock.turn();
    // All timers fire before any deferred callback, as they do after the event loop was blocked.
    const turn = clock.turn.bind(clock);
    clock.turn = () => Promise.resolve();
    await clock.pass(1_000);
    await setImmediate();
    t.true(failed <= 1_000, `${failed} failed in one iteration`);
    clock.turn = turn;
    await clock.pass(1_000);
    t.is(failed, 1_200);
  });
