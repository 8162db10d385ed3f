import { createHmac } from 'node:crypto';
import test from 'ava';
import { z } from 'zod';
import type { Client } from '../../../src/client/client.js';
import { KEY_BYTES_MAX } from '../../../src/core/defaults.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { fails } from '../../client/client-fixture.js';
import { append, increment, SdkSimulation } from './sdk-simulation.js';

const SEEDS = Number(process.env['UPDATE_SEEDS'] ?? 12);

/** An increment whose first attempt conflicts, because the `rival` client sets the key to 10 in the meantime. */
function contended(rival: Client, key: string): (n?: number) => Promise<number> {
  return async (n) => {
    if (n === undefined) await rival.put(key, 10);
    return increment(n);
  };
}

test.serial(
  'an update repeated with the same opId returns its first result, whatever its function does the second time',
  (t) =>
    new SdkSimulation().run(async (simulation) => {
      const [a, b, options] = [await simulation.connect(), await simulation.connect(), { opId: 'x'.repeat(255) }];
      const { version, receipt } = await a.update('k', contended(b, 'k'), options);
      t.false(receipt.replayed);
      for (const change of [increment, () => undefined, () => Promise.reject(new Error('already paid'))]) {
        t.like(await b.update<number>('k', change, options), {
          changed: true,
          value: 11,
          version,
          receipt: { replayed: true },
        });
      }
      // Write often enough to evict the update from the key's list of recent operations.
      for (let i = 0; i < 40; i += 1) await a.update('k', increment);
      t.like(await b.update('k', increment, options), { changed: true, value: undefined, version });
      t.like(await b.resolve('k', options.opId), { key: 'k', outcome: 'applied', version });
      t.is((await b.get('k')).value, 51);
    }),
);

test.serial('an update whose function throws or changes nothing does not use up its opId', (t) =>
  new SdkSimulation().run(async (simulation) => {
    const [db, options] = [await simulation.connect(), { opId: 'x' }];
    await t.throwsAsync(
      db.update('k', () => Promise.reject(new Error('no')), options),
      { message: 'no' },
    );
    t.false((await db.update('k', () => undefined, options)).changed);
    t.like(await db.update('k', increment, options), { value: 1, receipt: { replayed: false } });
  }),
);

test.serial('an opId belongs to one key and one kind of write', (t) =>
  new SdkSimulation().run(async (simulation) => {
    const db = await simulation.connect();
    await db.put('k', 1, { opId: 'put' });
    await db.update('k', increment, { opId: 'update' });
    await fails(t, db.update('k', increment, { opId: 'put' }), 'OP_MISMATCH');
    await fails(t, db.put('k', 1, { opId: 'update' }), 'OP_MISMATCH');
    await fails(t, db.update('other', increment, { opId: 'update' }), 'OP_MISMATCH');
    await fails(t, db.resolve('other', 'update'), 'OP_MISMATCH');
    await fails(t, db.update('k', increment, { opId: '' }), 'INVALID_ARGUMENT');
    await fails(t, db.update('k'.repeat(KEY_BYTES_MAX), increment, { opId: 'long' }), 'INVALID_ARGUMENT');
    t.is((await db.get('k')).value, 2);
  }),
);

test.serial('the names stored for an opId never change between SDK versions', (t) =>
  new SdkSimulation().run(async (simulation) => {
    const db = await simulation.connect();
    await db.update('k', increment, { opId: 'x' });
    const hash = createHmac('sha256', 'fulcrum-update').update('x').digest('base64url');
    t.like(await db.resolve('k', `update/${hash}/0`), { outcome: 'applied' });
    t.like(await db.resolve('k\0', 'x'), { outcome: 'notApplied' });
  }),
);

test.serial("a repeated collection update returns the first call's value, parsed by the collection's schema", (t) =>
  new SdkSimulation().run(async (simulation) => {
    const counts = (await simulation.connect()).collection('c/', z.string().transform(Number));
    for (const replayed of [false, true]) {
      t.like(await counts.update('k', (n) => String(increment(n)), { opId: 'x' }), {
        key: 'k',
        value: 1,
        receipt: { replayed },
      });
    }
  }),
);

for (const recovery of ['retry', 'resolve'] as const) {
  test.serial(`after a client crash at any message, ${recovery} finds the right outcome`, (t) =>
    new SdkSimulation().run(async (simulation) => {
      const db = await simulation.connect();
      for (let step = 0, finished = false; !finished; step += 1) {
        const [key, opId] = [`k${step}`, `op${step}`];
        let messages = 0;
        const crashing = await simulation.connect(() => (messages++ < step ? 1 : Infinity), { timeoutMs: 300 });
        finished = await crashing.update(key, contended(db, key), { opId }).then(
          () => true,
          () => false,
        );
        await crashing.close();
        const wasApplied = (await db.get(key)).value === 11;
        if (recovery === 'resolve') t.is((await db.resolve(key, opId)).outcome, wasApplied ? 'applied' : 'notApplied');
        const retry = db.update(key, contended(db, key), { opId });
        const isFenced = recovery === 'resolve' && !wasApplied;
        if (isFenced) await fails(t, retry, 'OP_MISMATCH');
        else t.like(await retry, { value: 11, receipt: { replayed: wasApplied } });
        t.is((await db.get(key)).value, isFenced ? 10 : 11);
      }
    }),
  );
}

async function injectFaults(simulation: SdkSimulation): Promise<void> {
  const { cluster, random } = simulation;
  for (let round = 0; round < 8; round += 1) {
    await simulation.sleep(random.around(100));
    const [node, peer] = random.shuffle(cluster.nodes);
    if (random.chance(0.6)) node!.crash();
    else cluster.network.cut(`${node!.name}>${peer!.name}`, random.chance(0.5));
    await simulation.sleep(random.around(150));
    cluster.network.healAll();
    if (!node!.running) node!.start();
  }
}

for (let seed = 1; seed <= SEEDS; seed += 1) {
  const policy = (['PC/EC', 'PC/EL', 'PA/EC', 'PA/EL'] as const)[seed % 4];
  test.serial(
    `seed ${seed}, ${policy}: under faults, updates apply at most once and report their outcome correctly`,
    (t) =>
      new SdkSimulation(seed, policy).run(async (simulation) => {
        const { random, cluster } = simulation;
        const lossy = (): number => (random.chance(0.03) ? Infinity : random.around(random.chance(0.05) ? 200 : 1));
        const clients = await Promise.all([1, 2, 3].map(() => simulation.connect(lossy, { attemptTimeoutMs: 150 })));
        const [applied, notApplied] = [new Set<string>(), new Set<string>()];
        const send = async (db: Client, id: string, opId?: string): Promise<void> => {
          try {
            const { value } = await db.update('k', append(id), { opId, timeoutMs: random.pick([40, 400, 5_000]) });
            if (value !== undefined) t.is(value.indexOf(id), value.length - 1);
            applied.add(id);
          } catch (error) {
            if (!(error instanceof FulcrumError)) throw error;
            if (error.definite && opId === undefined) notApplied.add(id);
            else if (random.chance(0.3)) await resolve(db, id, error.operation ?? opId!);
          }
        };
        const resolve = async (db: Client, id: string, operation: string): Promise<void> => {
          const resolution = await db.resolve('k', operation).catch(() => undefined);
          if (resolution?.outcome === 'applied') applied.add(id);
          if (resolution?.outcome === 'notApplied') notApplied.add(id);
        };
        const opIds = Array.from({ length: 15 }, (_, index) => `op${index}`);
        Object.assign(cluster.network.options, { delayMs: 1, drop: 0.01, duplicate: 0.02 });
        const work = opIds.map(async (id) => {
          await simulation.sleep(random.below(2_000));
          const one = random.pick(clients);
          await Promise.all([
            ...clients.map((db) => send(db, id, id)),
            ...[1, 2, 3].map((n) => send(one, `${id}.${n}`)),
          ]);
        });
        await Promise.all([injectFaults(simulation), ...work]);
        cluster.network.options.drop = 0;
        await simulation.sleep(6_000);
        const db = await simulation.connect();
        for (const id of opIds) await send(db, id, id);
        for (const id of opIds) await resolve(db, id, id);
        const list = (await db.update('k', append('end'))).value!;
        t.deepEqual(list, [...new Set(list)]);
        t.deepEqual(
          [...applied].filter((id) => !list.includes(id)),
          [],
        );
        t.deepEqual(
          list.filter((id) => notApplied.has(id)),
          [],
        );
        t.true(opIds.some((id) => applied.has(id)));
      }),
  );
}
