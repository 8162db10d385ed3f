/** Without a `timeoutMs`, a batch runs while it makes progress. The cluster is scripted and the time is virtual. */
import test from 'ava';
import type { Entry } from '../../../src/client/calls/batch.js';
import type { CallOptions, ClientOptions } from '../../../src/client/calls/options.js';
import type { Client } from '../../../src/client/client.js';
import { RETRY_ATTEMPTS, TOTAL_TIMEOUT_MS } from '../../../src/core/defaults.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { NO_LOAD } from '../../../src/ports/kv.js';
import { fc } from '../../property-testing.js';
import { connected, goodReply, type Connected } from '../client-fixture.js';
import { errorReply, type FakePipe, type Received } from '../fake-cluster.js';

type Batch = (client: Client, keys: string[], options?: CallOptions) => Promise<Entry<unknown>[]>;

const BATCHES: Record<'getMany' | 'putMany' | 'putMany with one opId' | 'deleteMany', Batch> = {
  getMany: (client, keys, options) => client.getMany(keys, { ...options, allSettled: true }),
  putMany: (client, keys, options) =>
    client.putMany(
      keys.map((key) => ({ key, value: 1 })),
      { ...options, allSettled: true },
    ),
  'putMany with one opId': (client, keys, options) =>
    client.putMany(
      keys.map((key) => ({ key, value: 1, opId: 'load' })),
      { ...options, allSettled: true },
    ),
  deleteMany: (client, keys, options) => client.deleteMany(keys, { ...options, allSettled: true }),
};
const TICK_MS = 20;
/** How much later than its deadline a batch may end. */
const SLACK_MS = 100;
/** The entries in flight when the cluster stops, plus those sent one at a time afterwards. */
const UNKNOWN_MAX = 256 + 10;

interface Behavior {
  readonly perSecond: number;
  readonly latencyMs?: number;
  /** The cluster answers nothing during these times, which count from the start of the batch. */
  readonly pauses?: readonly { readonly atMs: number; readonly forMs: number }[];
  /** Replaces the successful reply for a key. Null means that the key is never answered. */
  readonly replyFor?: (index: number) => Reply | null | undefined;
}

interface Served extends Connected {
  /** When the cluster last answered. */
  readonly last: { answerMs: number };
}

/** Each node serves its requests in order, and the nodes take turns. A repeated request for a key costs nothing. */
async function serving(behavior: Behavior, options: ClientOptions = {}): Promise<Served> {
  const { perSecond, latencyMs = 0, pauses = [], replyFor } = behavior;
  const here = await connected(options);
  const { cluster, clock } = here;
  const [startedMs, last] = [clock.nowMs, { answerMs: clock.nowMs }];
  const queues = cluster.nodes.map((): (Received & { readonly dueMs: number })[] => []);
  const done = new Set<number>();
  const lastIds = new Map<FakePipe, number>();
  let [seen, credit, turn] = [0, 0, 0];
  const isDue = ([first]: (typeof queues)[number]): boolean => first !== undefined && first.dueMs <= clock.nowMs;
  const tick = (): void => {
    clock.setTimer(TICK_MS, tick);
    for (const one of cluster.received.slice(seen)) {
      queues[cluster.nodes.indexOf(one.node)]!.push({ ...one, dueMs: clock.nowMs - TICK_MS + latencyMs });
      lastIds.set(one.pipe, one.sent.id);
    }
    seen = cluster.received.length;
    const elapsedMs = clock.nowMs - startedMs;
    if (pauses.some(({ atMs, forMs }) => elapsedMs >= atMs && elapsedMs < atMs + forMs)) return;
    for (const [pipe, id] of lastIds) pipe.report(NO_LOAD, id);
    credit = Math.min(credit, 1) + (perSecond * TICK_MS) / 1_000;
    while (credit >= 1 && queues.some(isDue)) {
      const queue = queues[turn++ % queues.length]!;
      if (!isDue(queue)) continue;
      const { node, request, pipe, sent } = queue.shift()!;
      const index = indexOf(request);
      const reply = replyFor?.(index);
      if (reply === null) continue;
      if (!done.has(index)) [credit, last.answerMs] = [credit - 1, clock.nowMs];
      done.add(index);
      pipe.answer(sent, reply ?? goodReply(node, request));
    }
  };
  clock.setTimer(TICK_MS, tick);
  return { ...here, last };
}

function indexOf(request: Received['request']): number {
  return Number('key' in request ? request.key : NaN);
}

function keysUpTo(length: number): string[] {
  return Array.from({ length }, (_, index) => String(index));
}

interface Outcome {
  readonly entries: readonly Entry<unknown>[];
  readonly errors: readonly string[];
  readonly tookMs: number;
  readonly endedMs: number;
}

async function outcomeOf({ clock }: Connected, batch: Promise<Entry<unknown>[]>): Promise<Outcome> {
  const startedMs = clock.nowMs;
  const state: { endedMs?: number } = {};
  void batch.then(() => (state.endedMs = clock.nowMs));
  while (state.endedMs === undefined) {
    if (clock.nowMs - startedMs > 300_000) throw new Error('the batch does not end');
    await clock.pass(100);
  }
  const entries = await batch;
  const errors = [...new Set(entries.flatMap(({ error }) => error?.code ?? []))];
  return { entries, errors, tookMs: state.endedMs - startedMs, endedMs: state.endedMs };
}

const RUNS = { numRuns: 6 };
const batches = fc.constantFrom(...(Object.keys(BATCHES) as (keyof typeof BATCHES)[]));
/** The slowest cluster answers the first 256 entries within the lifetime of a request, despite the pauses. */
const speeds = fc.constantFrom(20, 50, 150, 400);
const pauses = fc
  .array(
    fc.record({
      afterMs: fc.integer({ min: 500, max: 9_000 }),
      forMs: fc.integer({ min: 0, max: 47 }).map((n) => n * 100),
    }),
    { maxLength: 3 },
  )
  .map((gaps) => {
    let endMs = -500;
    return gaps.map(({ afterMs, forMs }) => ({ atMs: (endMs += afterMs + forMs) - forMs, forMs }));
  });

for (const [name, batch] of Object.entries(BATCHES)) {
  test(`${name} runs for more than 30 seconds while the cluster answers`, async (t) => {
    const here = await serving({ perSecond: 25 });
    const { errors, tookMs } = await outcomeOf(here, batch(here.client, keysUpTo(800)));
    t.deepEqual(errors, []);
    t.true(tookMs > 30_000 && tookMs < 33_000, `${tookMs} ms`);
  });
}

test('a batch of any size finishes if every pause of the cluster is shorter than the timeout', async (t) => {
  const sizes = fc.integer({ min: 1, max: 1_500 });
  await fc.assert(
    fc.property(
      batches,
      sizes,
      speeds,
      pauses,
      fc.constantFrom(10, 10_000),
      async (name, size, perSecond, pauses, maxInFlight) => {
        const here = await serving({ perSecond, pauses }, { maxInFlight });
        const { entries } = await outcomeOf(here, BATCHES[name](here.client, keysUpTo(size)));
        const failed = entries.filter(({ ok }) => !ok);
        if (failed.length > 0) throw new Error(`${failed.length} entries failed: ${failed[0]!.error!.message}`);
      },
    ),
    {
      // These need a repeat of queued entries, a longer last attempt, and a second repeat.
      examples: [
        [
          'getMany',
          97,
          20,
          [
            { atMs: 401, forMs: 3_000 },
            { atMs: 5_661, forMs: 3_100 },
          ],
          10,
        ],
        [
          'putMany',
          85,
          20,
          [
            { atMs: 0, forMs: 1_000 },
            { atMs: 3_441, forMs: 4_400 },
          ],
          10_000,
        ],
        [
          'putMany',
          266,
          20,
          [
            { atMs: 0, forMs: 1_200 },
            { atMs: 2_141, forMs: 3_500 },
          ],
          10_000,
        ],
      ],
      numRuns: RUNS.numRuns + 3,
    },
  );
  t.pass();
});

test('a batch ends one timeout after the cluster stops, and its unsent entries fail definitely', async (t) => {
  await fc.assert(
    fc.property(batches, speeds, fc.nat({ max: 7_000 }), async (name, perSecond, atMs) => {
      const here = await serving({ perSecond, pauses: [{ atMs, forMs: Infinity }] });
      const { entries, endedMs } = await outcomeOf(here, BATCHES[name](here.client, keysUpTo(3_500)));
      const waitedMs = endedMs - here.last.answerMs;
      if (Math.abs(waitedMs - TOTAL_TIMEOUT_MS) > SLACK_MS) throw new Error(`ended after ${waitedMs} ms`);
      const sent = new Set(here.cluster.received.map(({ request }) => indexOf(request)));
      const unknown = entries.filter(({ error }) => error?.definite === false).length;
      if (unknown > UNKNOWN_MAX) throw new Error(`${unknown} unknown outcomes`);
      return entries.every(({ error }, index) => sent.has(index) || error?.definite === true);
    }),
    RUNS,
  );
  t.pass();
});

test('a timeoutMs of the call or the client covers the whole batch', async (t) => {
  const timeouts = fc.constantFrom(300, 2_000, TOTAL_TIMEOUT_MS);
  await fc.assert(
    fc.property(batches, speeds, timeouts, fc.boolean(), async (name, perSecond, timeoutMs, isOnClient) => {
      const here = await serving({ perSecond }, isOnClient ? { timeoutMs } : {});
      const keys = keysUpTo(perSecond * 6);
      const { errors, tookMs } = await outcomeOf(
        here,
        BATCHES[name](here.client, keys, isOnClient ? {} : { timeoutMs }),
      );
      return errors.length > 0 && tookMs <= timeoutMs + SLACK_MS;
    }),
    RUNS,
  );
  t.pass();
});

test('keys that are never answered fail alone, and cost about one timeout per 256', async (t) => {
  await fc.assert(
    fc.property(batches, fc.constantFrom(2, 3, 4, 50), fc.constantFrom(400, 50_000), async (name, every, perSecond) => {
      const isBad = (index: number): boolean => index % every === 1;
      const here = await serving({ perSecond, replyFor: (index) => (isBad(index) ? null : undefined) });
      const { entries, tookMs } = await outcomeOf(here, BATCHES[name](here.client, keysUpTo(1_800)));
      const starved = entries.filter(({ ok }, index) => !ok && !isBad(index));
      if (starved.length > 0) throw new Error(`${starved.length} good keys failed: ${starved[0]!.error!.message}`);
      const allowedMs = (1_800 / perSecond) * 1_000 + (1_800 / every / 256 + 2) * TOTAL_TIMEOUT_MS;
      if (tookMs > allowedMs) throw new Error(`took ${tookMs} ms`);
    }),
    RUNS,
  );
  t.pass();
});

test('slow replies do not make a batch send one entry at a time', async (t) => {
  const here = await serving({ perSecond: 50_000, latencyMs: 2_000 }, { attemptTimeoutMs: 5_000 });
  const { errors, tookMs } = await outcomeOf(here, BATCHES.putMany(here.client, keysUpTo(8 * 256)));
  t.deepEqual(errors, []);
  t.true(tookMs < 9 * 2_000, `${tookMs} ms`);
});

test('a failed condition is progress', async (t) => {
  const here = await serving({ perSecond: 100, replyFor: () => errorReply('CONDITION_FAILED', { retryable: false }) });
  const rows = keysUpTo(800).map((key) => ({ key, value: 1, expect: 'absent' }));
  t.deepEqual((await outcomeOf(here, here.client.putMany(rows, { allSettled: true }))).errors, ['CONDITION_FAILED']);
});

test('a refused entry is sent again, but only if the batch has made progress', async (t) => {
  for (const goodKeys of [0, 1]) {
    let refusals = 0;
    const replyFor = (index: number): Reply | undefined =>
      index >= goodKeys && (refusals += 1) <= RETRY_ATTEMPTS ? errorReply('OVERLOADED') : undefined;
    const here = await serving({ perSecond: 400, replyFor });
    const { errors } = await outcomeOf(here, BATCHES.putMany(here.client, keysUpTo(goodKeys + 1)));
    t.deepEqual(errors, goodKeys === 0 ? ['OVERLOADED'] : []);
  }
});

test('a refusal is not progress', async (t) => {
  const here = await serving({ perSecond: 400, replyFor: () => errorReply('UNAVAILABLE', { retryable: false }) });
  const { tookMs } = await outcomeOf(here, BATCHES.putMany(here.client, keysUpTo(3_000)));
  t.true(tookMs <= TOTAL_TIMEOUT_MS + SLACK_MS, `${tookMs} ms`);
});

test('the progress of other calls does not keep a batch running', async (t) => {
  const here = await serving({ perSecond: 400, latencyMs: 300, replyFor: (index) => (index >= 0 ? null : undefined) });
  // A slow reply for a large value counts as the progress of a slow link.
  const upload = (): void => {
    here.client.put('-1', new Uint8Array(10_000)).catch(() => undefined);
    here.clock.setTimer(200, upload);
  };
  upload();
  const { entries } = await outcomeOf(here, BATCHES.getMany(here.client, keysUpTo(1_000)));
  t.true(entries.every(({ ok }) => !ok));
  const sent = new Set(here.cluster.received.map(({ request }) => indexOf(request)));
  t.true(sent.size < 300, `${sent.size} keys were sent`);
});

test('encoding the values counts only against an explicit timeout', async (t) => {
  for (const [options, errors] of [
    [{}, []],
    [{ timeoutMs: TOTAL_TIMEOUT_MS }, ['TIMEOUT']],
  ] as const) {
    const here = await serving({ perSecond: 400 });
    const slowRow = {
      key: '0',
      get value(): number {
        return (here.clock.nowMs += TOTAL_TIMEOUT_MS);
      },
    };
    t.deepEqual(
      (await outcomeOf(here, here.client.putMany([slowRow], { ...options, allSettled: true }))).errors,
      errors,
    );
  }
});

test('entries that wait for the first use of their opId get a full timeout', async (t) => {
  const here = await serving({ perSecond: 400, latencyMs: 3_000 }, { attemptTimeoutMs: 5_000 });
  t.deepEqual((await outcomeOf(here, BATCHES['putMany with one opId'](here.client, keysUpTo(10)))).errors, []);
});
