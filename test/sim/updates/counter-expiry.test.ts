/** The expiry that `increment` reports, with real SDK clients against simulated nodes. */
import test from 'ava';
import type { Request } from '../../../src/core/requests/request.js';
import type { FulcrumError, IncrementResult } from '../../../src/index.js';
import { scenario, upTo } from './contention-setup.js';
import { SdkSimulation } from './sdk-simulation.js';

const LIMIT = { max: 2, ttlMs: 60_000 };

function outcomeOf(call: Promise<IncrementResult>): Promise<IncrementResult | FulcrumError> {
  return call.catch((error: unknown) => error as FulcrumError);
}

for (const [seed, policy] of (['PC/EC', 'PA/EL'] as const).entries()) {
  test(`concurrent increments and refusals report the stored expiry, whatever their ttlMs, under ${policy}`, (t) =>
    new SdkSimulation(seed, policy).run(async (simulation) => {
      const { random } = simulation;
      const clients = await Promise.all(upTo(3).map(() => simulation.connect(() => random.around(10))));
      for (const [key, by] of [
        ['up', 1],
        ['down', -1],
      ] as const) {
        const outcomes = await Promise.all(
          upTo(40).map(async () => {
            await simulation.sleep(random.unit() * 200);
            const db = random.pick(clients);
            const options = { min: -25, max: 25, ttlMs: random.pick([30_000, 60_000, 90_000]) };
            return outcomeOf((random.chance(0.2) ? db.session() : db).increment(key, by, options));
          }),
        );
        const { expiresAtMs } = await clients[0]!.get(key, { level: 'QUORUM' });
        t.truthy(expiresAtMs);
        t.deepEqual([...new Set(outcomes.map((outcome) => outcome.expiresAtMs))], [expiresAtMs]);
        t.is(outcomes.filter((outcome) => outcome instanceof Error).length, 15);
      }
    }));
}

scenario('the expiry costs one read at ONE, and only with ttlMs; a refusal is not retried', async (t, simulation) => {
  const sent: Request[] = [];
  const db = await simulation.connect((request, direction) => (direction === 'request' && sent.push(request), 1));
  const requests = (): string[] => sent.splice(0).map(({ kind, level }) => `${kind} ${level}`);
  const { expiresAtMs } = await db.increment('k', 2, LIMIT);
  t.deepEqual(requests(), ['mutate QUORUM', 'get ONE']);
  const error = await t.throwsAsync<FulcrumError>(db.increment('k', 1, LIMIT), { code: 'CONDITION_FAILED' });
  t.like(error.toJSON(), { expiresAtMs, retryable: false, retryAfterMs: undefined, incrementFailure: 'above-max' });
  t.deepEqual(requests(), ['mutate QUORUM', 'get ONE']);
  for (const call of [
    () => db.increment('k'),
    () => db.increment('k', 1, { max: 2 }),
    () => db.increment('k', 1, { ttlMs: Infinity }),
    () => db.increment('absent', 3, LIMIT),
  ]) {
    t.is((await outcomeOf(call())).expiresAtMs, undefined);
    t.deepEqual(requests(), ['mutate QUORUM']);
  }
  await db.put('permanent', 0);
  t.like(await db.increment('permanent', 1, LIMIT), { value: 1, expiresAtMs: undefined });
});

scenario('the outcome stands if the expiry cannot be read', async (t, simulation) => {
  const db = await simulation.connect(({ kind }) => (kind === 'get' ? Infinity : 1));
  const controller = new AbortController();
  void simulation.sleep(100).then(() => controller.abort());
  t.like(await db.increment('k', 1, { ...LIMIT, signal: controller.signal }), { value: 1, expiresAtMs: undefined });
  t.like(await db.increment('k', 1, { ...LIMIT, timeoutMs: 300 }), { value: 2, expiresAtMs: undefined });
  const refusal = await outcomeOf(db.increment('k', 1, { ...LIMIT, timeoutMs: 300 }));
  t.like(refusal, { code: 'CONDITION_FAILED', expiresAtMs: undefined });
});

scenario('the expiry of the next window is not reported', async (t, simulation) => {
  const slow = await simulation.connect(({ kind }, direction) =>
    kind === 'mutate' && direction === 'reply' ? 400 : 1,
  );
  const db = await simulation.connect();
  const options = { max: 2, ttlMs: 200 };
  await db.increment('k', 1, { ...options, opId: 'first' });
  const calls = Promise.all(upTo(2).map(() => outcomeOf(slow.increment('k', 1, options))));
  await simulation.sleep(300);
  t.is((await db.increment('k', 1, LIMIT)).value, 1);
  t.like(await calls, [
    { value: 2, expiresAtMs: undefined },
    { code: 'CONDITION_FAILED', expiresAtMs: undefined },
  ]);
  t.like(await db.increment('k', 1, { ...options, opId: 'first' }), { value: 1, expiresAtMs: undefined });
});

scenario('an invalid option beside ttlMs rejects the call, and no other promise', async (t, simulation) => {
  const db = await simulation.connect();
  for (const invalid of [{ signal: 1 }, { level: 'ONE' }, { max: 0.5 }] as object[])
    for (const target of [db, db.session()])
      await t.throwsAsync(target.increment('k', 1, { ...LIMIT, ...invalid }), { code: 'INVALID_ARGUMENT' });
  t.false((await db.get('k')).found);
});
