import test, { type ExecutionContext } from 'ava';
import type { Client } from '../../../src/client/client.js';
import type { Request } from '../../../src/core/requests/request.js';
import { RESERVATION_MS } from '../../../src/core/requests/reservation.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { append, increment, SdkSimulation } from './sdk-simulation.js';
import { acrossZones, NODES, scenario, upTo } from './contention-setup.js';

function keyOf(owner: string): string {
  const ring = new Ring({ nodes: NODES, replicas: 3 });
  return upTo(100)
    .map(String)
    .find((key) => ring.replicasOf(key)[0] === owner)!;
}

async function fiftyOrders(t: ExecutionContext, clients: Client[], key: string, timeoutMs?: number): Promise<void> {
  const results = await Promise.all(
    upTo(50).map((n) => clients[n % clients.length]!.update(key, increment, { opId: `order-${n}`, timeoutMs })),
  );
  t.deepEqual(
    results.map(({ value }) => value!).sort((a, b) => a - b),
    upTo(50),
  );
}

for (const count of [1, 5, 50]) {
  scenario(
    `50 updates with opIds from ${count} nearby clients succeed within the default timeout`,
    async (t, simulation) => {
      await fiftyOrders(t, await Promise.all(upTo(count).map(() => simulation.connect(() => 20))), 'k');
    },
  );
}

for (const owner of NODES) {
  for (const places of [['n1'], ['n2'], ['n3'], NODES]) {
    scenario(
      `50 updates with opIds from ${places.join()} of a key at ${owner} succeed within 30 s`,
      async (t, simulation) => {
        await fiftyOrders(t, await acrossZones(simulation, places), keyOf(owner), 30_000);
      },
    );
  }

  scenario(`five updates per second from each zone of a key at ${owner} all succeed`, async (t, simulation) => {
    const [clients, key] = [await acrossZones(simulation, NODES), keyOf(owner)];
    await Promise.all(
      clients.flatMap((db) => upTo(75).map((n) => simulation.sleep(200 * n).then(() => db.update(key, increment)))),
    );
    t.is((await clients[0]!.get(key)).value, 225);
  });
}

scenario(
  'a distant client with a slow function succeeds against near clients in a closed loop',
  async (t, simulation) => {
    const state = { isDone: false, count: 0 };
    const loops = upTo(3).map(async () => {
      const db = await simulation.connect(() => 5);
      for (; !state.isDone; state.count += 1) await db.update('k', increment);
    });
    const far = await simulation.connect(() => 90);
    for (let n = 0; n < 4; n += 1)
      await far.update<number>('k', (value) => simulation.sleep(200).then(() => increment(value)));
    state.isDone = true;
    await Promise.all(loops);
    t.true(state.count > 12);
    t.is((await far.get('k')).value, state.count + 4);
  },
);

/** Runs an update that loses its first attempt, and so runs `retry` under a reservation. */
function afterConflict(db: Client, retry: () => Promise<number | undefined>): Promise<unknown> {
  let runs = 0;
  return db.update('k', () => (runs++ === 0 ? db.put('k', 0).then(() => 1) : retry()));
}

for (const [what, retry, limitMs] of [
  ['changes nothing', () => Promise.resolve(undefined), 100],
  ['throws', () => Promise.reject(new Error('sold out')), 100],
  ['never writes', () => new Promise<never>(() => undefined), RESERVATION_MS + 100],
] as const) {
  scenario(
    `a client that reserves a key and ${what} delays other updates by less than ${limitMs} ms`,
    async (t, simulation) => {
      const [holder, other, { scheduler }] = [
        await simulation.connect(),
        await simulation.connect(),
        simulation.cluster,
      ];
      afterConflict(holder, retry).catch(() => undefined);
      await simulation.sleep(100);
      const { version } = await other.get('k', { timeoutMs: 100 });
      await other.compareAndSet('k', 5, { expect: version!, timeoutMs: 100 });
      const startedMs = scheduler.nowMs;
      await afterConflict(other, () => Promise.resolve(7));
      t.true(scheduler.nowMs - startedMs < limitMs);
    },
  );
}

scenario('an external back end is not asked for a reservation', async (t, simulation) => {
  const sent: Request[] = [];
  simulation.isExternal = true;
  const db = await simulation.connect((request) => Math.sign(sent.push(request)));
  t.like(await afterConflict(db, () => Promise.resolve(7)), { value: 7, attempts: 2 });
  t.true(sent.every(({ kind, reservation }) => kind === 'mutate' || reservation === undefined));
});

scenario(
  'an update does not start from a value that was overwritten before the update was called',
  async (t, simulation) => {
    const [db, other] = [await simulation.connect((_, way) => (way === 'reply' ? 100 : 1)), await simulation.connect()];
    const first = db.update('k', increment, { opId: 'first' });
    while (!(await other.get('k')).found) await simulation.sleep(5);
    await other.put('k', 10);
    t.like(await Promise.all([first, db.update('k', () => undefined, { opId: 'second' })]), [
      { value: 1 },
      { value: 10 },
    ]);
  },
);

for (const seed of upTo(3)) {
  test.serial(`seed ${seed}: pipelined updates lose nothing to message loss, duplicates and a rival`, (t) =>
    new SdkSimulation(seed).run(async (simulation) => {
      let observed = 0;
      const [rival] = await acrossZones(simulation, ['n2']);
      const lost: (string | null)[] = [];
      const db = await simulation.connect((request) => {
        if (request.reservation?.action === 'observe') observed += 1;
        if (!simulation.random.chance(0.03)) return simulation.random.around(20);
        if (request.kind !== 'mutate') return Infinity;
        // A write that loses all three of its attempts rightly ends as unknown.
        lost.push(request.idempotencyKey);
        return lost.filter((name) => name === request.idempotencyKey).length < 3 ? Infinity : 20;
      });
      const send = (client: Client, opId: string): Promise<{ value: string[] | undefined }> =>
        client.update('k', append(opId), { opId, timeoutMs: 30_000 });
      const results = await Promise.all([
        ...upTo(16).map((n) => send(db, `op${n}`)),
        ...[5, 12, 17, 18].map((n) =>
          simulation.sleep(simulation.random.below(8_000)).then(() => send(rival!, `op${n}`)),
        ),
      ]);
      const list = (await rival!.get<string[]>('k')).value!;
      t.deepEqual(
        list.toSorted(),
        upTo(18)
          .map((n) => `op${n}`)
          .sort(),
      );
      for (const { value = [] } of results) t.deepEqual(value, list.slice(0, value.length));
      t.true(observed > 0);
    }),
  );
}

for (const seed of upTo(3)) {
  test.serial(`seed ${seed}: a read that waited for a reservation includes every write acknowledged before it`, (t) =>
    new SdkSimulation(seed).run(async (simulation) => {
      const [writer, ...updaters] = await acrossZones(simulation, ['n1', ...NODES]);
      let acknowledged = 0;
      const repeat = async (write: (atLeast: number) => Promise<{ value: number | undefined }>): Promise<void> => {
        for (let n = 0; n < 10; n += 1) {
          await simulation.sleep(simulation.random.below(400));
          const { value } = await write(acknowledged);
          acknowledged = Math.max(acknowledged, value!);
        }
      };
      const checked = (atLeast: number) => (value?: number) => {
        t.true((value ?? 0) >= atLeast);
        return increment(value);
      };
      await Promise.all([
        repeat(() => writer!.increment('k')),
        ...updaters.map((db) => repeat((atLeast) => db.update('k', checked(atLeast), { timeoutMs: 30_000 }))),
      ]);
      t.is(acknowledged, 40);
    }),
  );
}
