/** Every write through a collection keeps its indexes exact, in any order, concurrently and while nodes crash. */
import assert from 'node:assert/strict';
import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { fc, SEED } from '../../property-testing.js';
import type { Prng } from '../plan/prng.js';
import { NODES, WatchedCluster } from '../watch/watched-cluster.js';
import {
  checkIndexes,
  CITIES,
  EMAILS,
  isDuplicate,
  peopleOf,
  valuesOf,
  type People,
  type Person,
} from './indexed-people.js';

const KEYS = ['k1', 'k2', 'k3', 'm1', 'm2'];
const key = fc.constantFrom(...KEYS);
const person = fc
  .record(
    { email: fc.constantFrom(...EMAILS), city: fc.constantFrom(...CITIES), age: fc.constantFrom(-2.5, 0, 9, 10) },
    { requiredKeys: [] },
  )
  .map((fields): Person => ({ ...fields }));

interface Step {
  readonly a: string;
  readonly b: string;
  readonly value: Person;
}
type Model = Map<string, Person>;
type Write = (db: Client, people: People, step: Step) => Promise<unknown>;

const set = (model: Model, at: string, value?: Person) => (value ? model.set(at, value) : model.delete(at));

/** Each call, and its effect on a model. */
const WRITES: Record<string, [Write, (model: Model, step: Step) => unknown]> = {
  put: [(_, people, { a, value }) => people.put(a, value), (model, { a, value }) => model.set(a, value)],
  putMany: [
    (_, people, { a, value }) => people.putMany([{ key: a, value }]).catch(throwEntryError),
    (model, { a, value }) => model.set(a, value),
  ],
  compareAndSet: [
    async (_, people, { a, value }) => {
      const { found, version } = await people.get(a);
      return found ? people.compareAndSet(a, value, { expect: version, keepExpiry: true }) : people.create(a, value);
    },
    (model, { a, value }) => model.set(a, value),
  ],
  update: [
    (_, people, { a, value }) => people.update(a, (old) => old && { ...old, ...value }),
    (model, { a, value }) => model.has(a) && model.set(a, { ...model.get(a), ...value }),
  ],
  delete: [(_, people, { a }) => people.delete(a), (model, { a }) => model.delete(a)],
  deleteMany: [
    (_, people, { a, b }) => people.deleteMany([a, b]),
    (model, { a, b }) => [model.delete(a), model.delete(b)],
  ],
  getAndDelete: [(_, people, { a }) => people.getAndDelete(a), (model, { a }) => model.delete(a)],
  expire: [(_, people, { a, b }) => people.expire(a, a < b ? 3_600_000 : Infinity), () => undefined],
  deletePrefix: [(_, people) => people.deletePrefix('m'), (model) => [model.delete('m1'), model.delete('m2')]],
  swap: [
    (db, people, { a, b }) =>
      db.transaction(async (tx) => {
        const view = tx.collection(people);
        const [first, second] = [await view.get(a), await view.get(b)];
        for (const [at, { value }] of [
          [a, second],
          [b, first],
        ] as const)
          if (value === undefined) view.delete(at);
          else view.put(at, value);
      }),
    (model, { a, b }) => {
      const [first, second] = [model.get(a), model.get(b)];
      set(model, a, second);
      set(model, b, first);
    },
  ],
  twins: [
    (db, people, { a, b, value }) => db.transaction((tx) => [a, b].map((at) => tx.collection(people).put(at, value))),
    (model, { a, b, value }) => model.set(a, value).set(b, value),
  ],
  migrate: [(_, people) => people.migrate(), () => undefined],
};

function throwEntryError(error: FulcrumError): never {
  throw error.entries![0]!.error!;
}

function hasDuplicate(model: Model): boolean {
  const emails = [...model.values()].flatMap(({ email }) => email ?? []);
  return new Set(emails).size < emails.length;
}

test('generated writes agree with a model, and only those that would make a duplicate are refused', async (t) => {
  const cluster = new WatchedCluster(SEED);
  const db = await cluster.connect();
  const step = fc.record({ name: fc.constantFrom(...Object.keys(WRITES)), a: key, b: key, value: person });
  let [runs, refusals] = [0, 0];
  const run = async (steps: readonly (Step & { name: string })[]) => {
    const people = peopleOf(db, `run/${(runs += 1)}/`);
    let model: Model = new Map();
    for (const one of steps) {
      const [[write, apply], next] = [WRITES[one.name]!, new Map(model)];
      apply(next, one);
      if (hasDuplicate(next)) {
        await assert.rejects(write(db, people, one), isDuplicate);
        refusals += 1;
      } else {
        await write(db, people, one);
        model = next;
      }
    }
    assert.deepEqual(await valuesOf(people), model);
    await checkIndexes(db, people);
  };
  const steps = fc.array(step, { maxLength: 16, size: 'max' });
  await fc.assert(
    fc.property(steps, (drawn) => cluster.settle(run(drawn))),
    { numRuns: 40 },
  );
  t.true(refusals > 5);
});

function drawStep(random: Prng): Step {
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)]!;
  return { a: pick(KEYS), b: pick(KEYS), value: { email: pick(EMAILS), city: pick(CITIES), age: random.below(3) } };
}

/** Writes, and checks look-ups, until `isOver`. Returns the number of writes that succeeded. */
async function writeUntil(db: Client, random: Prng, isOver: () => boolean): Promise<number> {
  const [people, writes] = [peopleOf(db), Object.values(WRITES)];
  let written = 0;
  while (!isOver()) {
    const step = drawStep(random);
    try {
      if (random.chance(0.15)) await people.put(step.a, step.value, { ttlMs: 1 + random.below(2_000) });
      else await writes[random.below(writes.length)]![0](db, people, step);
      written += 1;
      const found = await people.index('email').get(step.value.email!);
      assert.equal((found?.value ?? step.value).email, step.value.email);
      for (const { value } of (await people.index('place').page({ equals: step.value.city! })).items)
        assert.equal(value.city, step.value.city);
      const snapshot = await db.snapshot<Person>(KEYS.map((at) => people.prefix + at));
      assert.ok(!hasDuplicate(new Map(snapshot.map((read) => [read.key, read.value ?? {}]))));
    } catch (error) {
      if (!(error instanceof FulcrumError) || error.code === 'INVALID_ARGUMENT') throw error;
    }
  }
  return written;
}

for (const seed of [SEED, SEED + 1_000]) {
  test(`concurrent writers, expiry and crashing nodes leave the indexes exact (seed ${seed})`, async (t) => {
    const cluster = new WatchedCluster(seed);
    const { random } = cluster;
    const clients = [];
    for (const node of NODES) clients.push(await cluster.connect(new Set(), { breaker: false }, node));
    cluster.losesReply = () => random.chance(0.002);
    let isOver = false;
    const writers = Promise.all([...clients, ...clients].map((db) => writeUntil(db, random, () => isOver)));
    writers.catch(() => (isOver = true));
    for (let round = 0; round < 6; round += 1) {
      await cluster.pass(random.between(200, 600));
      cluster.sim.node(NODES[random.below(3)]!).crash();
      await cluster.pass(random.between(200, 1_200));
      cluster.heal();
    }
    isOver = true;
    t.true((await cluster.settle(writers)).reduce((sum, count) => sum + count) > 30);
    cluster.losesReply = () => false;
    await cluster.pass(65_000);
    await cluster.settle(checkIndexes(clients[0]!, peopleOf(clients[0]!)));
  });
}
