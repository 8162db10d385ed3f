/** Writes on connections that upload one flow control window in each event loop iteration, as HTTP/2 streams do. */
import test from 'ava';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import type { FulcrumError } from '../../../src/core/errors.js';
import { LARGE_VALUE_BYTES } from '../../../src/core/defaults.js';
import { payloadBytes } from '../../../src/core/register/operation.js';
import type { MutateRequest } from '../../../src/core/requests/request.js';
import type { PipeRequest } from '../../../src/ports/pipe.js';
import { Prng } from '../../sim/plan/prng.js';
import { createFixture, keyOf, opening, settled } from '../client-fixture.js';
import { mutated, type FakePipe } from '../fake-cluster.js';

const WINDOW_BYTES = 64 * 1024;

class Stream {
  readonly uploads: { sent: PipeRequest; leftBytes: number }[] = [];

  get queuedBytes(): number {
    return this.uploads.reduce((sum, { leftBytes }) => sum + leftBytes, 0);
  }

  /** Returns the requests that the next window completes. */
  upload(): PipeRequest[] {
    const arrived: PipeRequest[] = [];
    for (let bytes = WINDOW_BYTES; bytes > 0 && this.uploads.length > 0;) {
      const first = this.uploads[0]!;
      [bytes, first.leftBytes] = [bytes - first.leftBytes, first.leftBytes - bytes];
      if (first.leftBytes <= 0) arrived.push(this.uploads.shift()!.sent);
    }
    return arrived;
  }
}

async function application(options: ClientOptions = {}) {
  const here = createFixture();
  const { cluster, clock } = here;
  cluster.reportsLoad = true;
  const client = await settled(here, opening(here, undefined, options));
  await clock.pass(10);
  const streams = new Map<FakePipe, Stream[]>(cluster.pipes.map((pipe) => [pipe, [new Stream(), new Stream()]]));
  /** The requests that the client gave to a stream, and when the node would give up on each. */
  const uploaded: { key: string; node: string; untilMs: number }[] = [];
  for (const [pipe, both] of streams)
    Object.assign(pipe, {
      queuedBytesOf: (isLarge: boolean) => both[Number(isLarge)]!.queuedBytes,
      send(batch: readonly PipeRequest[]) {
        for (const sent of batch) {
          const { key, operation, timeoutMs } = sent.request as MutateRequest;
          const leftBytes = payloadBytes(operation.mutation);
          both[Number(leftBytes > LARGE_VALUE_BYTES)]!.uploads.push({ sent, leftBytes });
          uploaded.push({ key, node: cluster.nodeAt(pipe.address)!, untilMs: clock.nowMs + timeoutMs });
        }
      },
    });
  const outcomes = new Map<string, { code: string; definite: boolean; startedMs: number }>();
  return {
    ...here,
    uploaded,
    outcomes,
    put(key: string, bytes: number, signal?: AbortSignal): void {
      const startedMs = clock.nowMs;
      client.put(key, new Uint8Array(bytes), { signal }).then(
        () => outcomes.set(key, { code: 'ok', definite: false, startedMs }),
        (error: unknown) => {
          const { code, definite } = error as FulcrumError;
          outcomes.set(key, { code, definite, startedMs });
        },
      );
    },
    async iterate(ms: number): Promise<void> {
      clock.nowMs += ms - 1;
      for (const [pipe, both] of streams) {
        if (pipe.isClosed || cluster.frozen.has(cluster.nodeAt(pipe.address)!)) continue;
        for (const sent of both.flatMap((stream) => stream.upload())) pipe.answer(sent, mutated(sent.request));
        pipe.events.uploaded?.();
      }
      await clock.pass(1);
    },
  };
}

for (const seed of [1, 2, 3, 4, 5, 6, 11, 15, 85]) {
  const random = new Prng(seed, 'uploads');
  const bytes = random.pick([4_000, 8_192, LARGE_VALUE_BYTES, 40_000]);
  const [slowMs, slowFromMs] = [random.pick([150, 250, 350]), random.between(3_000, 9_000)];
  test.serial(
    `seed ${seed}: overloaded puts of ${bytes} bytes end definitely when iterations take ${slowMs} ms`,
    async (t) => {
      const app = await application();
      const perMs = (3 * 3 * WINDOW_BYTES) / bytes / 40;
      let calls = 0;
      for (let atMs = 0; atMs < 10_000 || app.outcomes.size < calls;) {
        while (calls < perMs * Math.min(atMs, 10_000)) app.put(`k${calls++}`, bytes);
        const ms = atMs > slowFromMs ? slowMs : 40;
        await app.iterate(ms);
        atMs += ms;
      }
      for (let rest = 0; rest < 100; rest += 1) await app.iterate(1);
      const outcomes = [...app.outcomes.values()];
      t.deepEqual([...new Set(outcomes.map(({ code, definite }) => (definite ? 'refused' : code)))].sort(), [
        'ok',
        'refused',
      ]);
      const wrong = app.uploaded.filter(({ key, untilMs }) => {
        const { definite, startedMs } = app.outcomes.get(key)!;
        return definite || untilMs > startedMs + 5_000;
      });
      t.deepEqual(wrong, [], 'no refused write is uploaded, and no node gets more time than its call has');
    },
  );
}

for (const bytes of [1_000, 8_192, 40_000])
  for (const iterationMs of [20, 100])
    test.serial(`a burst of ${bytes}-byte puts that fits iterations of ${iterationMs} ms succeeds`, async (t) => {
      const app = await application();
      // Three streams upload it in half of the timeout.
      const count = Math.round(((3 * WINDOW_BYTES) / bytes) * (2_500 / iterationMs));
      for (let index = 0; index < count; index += 1) app.put(`k${index}`, bytes);
      while (app.outcomes.size < count) await app.iterate(iterationMs);
      t.deepEqual([...new Set([...app.outcomes.values()].map(({ code }) => code))], ['ok']);
    });

/** Returns a client whose stream to n1 is full, and a further key that n1 coordinates. */
async function behindBacklog(options?: ClientOptions) {
  const app = await application(options);
  app.cluster.frozen.add('n1');
  app.put(keyOf(['n1', 'n3', 'n2']), 1_000_000);
  await app.iterate(1);
  const key = keyOf(['n1', 'n2', 'n3']);
  return { ...app, key, nodesOf: () => app.uploaded.filter((one) => one.key === key).map(({ node }) => node) };
}

test('a write that is aborted behind a backlog fails definitely, and is never uploaded', async (t) => {
  const [app, abort] = [await behindBacklog(), new AbortController()];
  app.put(app.key, 20_000, abort.signal);
  await app.iterate(1);
  abort.abort();
  app.cluster.frozen.clear();
  for (let rest = 0; rest < 20; rest += 1) await app.iterate(1);
  t.like(app.outcomes.get(app.key), { code: 'ABORTED', definite: true });
  t.deepEqual(app.nodesOf(), []);
});

test('a write that times out behind a backlog fails definitely, and is never uploaded', async (t) => {
  const app = await behindBacklog({ timeoutMs: 300 });
  app.put(app.key, 20_000);
  for (let rest = 0; rest < 40; rest += 1) await app.iterate(10);
  app.cluster.frozen.clear();
  for (let rest = 0; rest < 20; rest += 1) await app.iterate(1);
  t.like(app.outcomes.get(app.key), { code: 'TIMEOUT', definite: true });
  t.deepEqual(app.nodesOf(), []);
});

for (const fault of ['freezes', 'disconnects'])
  test(`a write behind a backlog goes only to another node if its node ${fault}`, async (t) => {
    const app = await behindBacklog();
    app.put(app.key, 20_000);
    await app.iterate(1);
    if (fault === 'disconnects') app.cluster.pipeTo('n1').lose('reset');
    for (let rest = 0; rest < 150; rest += 1) await app.iterate(10);
    app.cluster.frozen.clear();
    for (let rest = 0; rest < 20; rest += 1) await app.iterate(1);
    t.like(app.outcomes.get(app.key), { code: 'ok' });
    t.deepEqual(app.nodesOf(), ['n2']);
  });

test('a queued write fails definitely if a long iteration follows its turn, but one that never queued is sent', async (t) => {
  const app = await application({ maxInFlight: 1 });
  app.put('first', 100);
  app.put('queued', 100);
  app.clock.nowMs += 3_900;
  await app.clock.turn();
  const answered = app.iterate(1);
  app.clock.nowMs += 400;
  await answered;
  await app.iterate(1);
  t.like(app.outcomes.get('first'), { code: 'ok' });
  t.like(app.outcomes.get('queued'), { code: 'TIMEOUT', definite: true });
  t.is(app.uploaded.length, 1);
});

test('a backlog of large values does not hold up small ones', async (t) => {
  const app = await behindBacklog();
  app.put(app.key, 100);
  await app.iterate(1);
  t.deepEqual(app.nodesOf(), ['n1']);
});
