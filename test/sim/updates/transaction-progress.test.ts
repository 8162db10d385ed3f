/** Transactions make progress, or fail definitely, under contention and during outages. */
import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import type { FulcrumError } from '../../../src/core/errors.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { add, valuesOf } from '../../integration/calls/transaction-cases.js';
import { planOfScenario } from '../scenarios/scenario-plan.js';
import { acrossZones, NODES, scenario, upTo } from './contention-setup.js';
import { SdkSimulation } from './sdk-simulation.js';

const LAYOUTS = {
  '20 ms apart': (simulation: SdkSimulation, count: number) => {
    simulation.cluster.network.options.distanceMs = () => 10;
    return Promise.all(upTo(count).map(() => simulation.connect(() => 10)));
  },
  'across continents': (simulation: SdkSimulation, count: number) =>
    acrossZones(
      simulation,
      upTo(count).map((n) => NODES[n % 3]!),
    ),
};

async function errorsOf(calls: Promise<unknown>[]): Promise<FulcrumError[]> {
  return (await Promise.allSettled(calls)).flatMap((one) =>
    one.status === 'rejected' ? [one.reason as FulcrumError] : [],
  );
}

const fill = (db: Client, keys: string[]) => keys.reduce((all, key) => all.put(key, 0), db.atomic()).commit();
const transfer = (db: Client, from: string, to: string) =>
  db.transaction((tx) => Promise.all([add(tx, from, -1), add(tx, to, 1)]));
const totalOf = (reads: { value?: number | undefined }[]) => reads.reduce((sum, { value }) => sum + value!, 0);

for (const [layout, connect] of Object.entries(LAYOUTS)) {
  const start = async (simulation: SdkSimulation, count: number, keys: string[]) => {
    const clients = await connect(simulation, count);
    await simulation.sleep(3_000);
    await fill(clients[0]!, keys);
    return clients;
  };

  scenario(
    `${layout}, 50 transactions per second that check one key all commit, also if it changes`,
    async (t, simulation) => {
      const clients = await start(simulation, 2, ['settings']);
      const calls = upTo(150).map(async (n) => {
        await simulation.sleep(20 * n);
        if (n === 50) await clients[0]!.put('settings', 1);
        await clients[n % 2]!.transaction(async (tx) => tx.put(`order/${n}`, (await tx.get('settings')).value));
      });
      t.deepEqual((await errorsOf(calls)).map(String), []);
      t.is(await clients[0]!.count({ prefix: 'order/' }), 150);
    },
  );

  for (const count of [2, 40]) {
    scenario(`${layout}, 40 callers on ${count} clients all learn who has the seat`, async (t, simulation) => {
      const clients = await start(simulation, count, ['other']);
      const book = (n: number) =>
        clients[n % count]!.transaction(
          async (tx) => {
            const seat = await tx.get<number>('seat');
            if (seat.found) return seat.value;
            tx.put('seat', n);
            tx.put(`booking/${n}`, 'seat');
            return n;
          },
          { opId: `booking-${n}` },
        ).catch(String);
      const holders = new Set<unknown>(await Promise.all(upTo(40).map(book)));
      t.deepEqual([...holders], await valuesOf(clients[0]!, 'seat'));
    });

    scenario(
      `${layout}, 60 transactions on one key from ${count} clients commit or fail definitely`,
      async (t, simulation) => {
        const clients = await start(simulation, count, ['jobs']);
        const errors = await errorsOf(
          upTo(60).map((n) =>
            clients[n % count]!.transaction(async (tx) => tx.put(`job/${await add(tx, 'jobs', 1)}`, n)),
          ),
        );
        t.deepEqual(
          errors.filter(({ definite, message }) => !definite || !/other transactions/.test(message)).map(String),
          [],
        );
        t.true(errors.length < 58, `${errors.length} failed`);
        t.deepEqual(await valuesOf(clients[0]!, 'jobs'), [60 - errors.length]);
      },
    );
  }

  scenario(`${layout}, 150 unchecked commits to one key commit or fail definitely`, async (t, simulation) => {
    const clients = await start(simulation, 3, ['last']);
    const errors = await errorsOf(
      upTo(150).map((n) => clients[n % 3]!.atomic().put(`job/${n}`, n).put('last', n).commit()),
    );
    t.deepEqual(errors.filter(({ definite, code }) => !definite || code !== 'TIMEOUT').map(String), []);
    t.true(errors.length < 148, `${errors.length} failed`);
    t.is(await clients[0]!.count({ prefix: 'job/' }), 150 - errors.length);
  });

  scenario(`${layout}, snapshots and commits of 100 keys finish beside eight writers`, async (t, simulation) => {
    const keys = upTo(100).map((n) => `account/${n}`);
    const [db, auditor] = (await start(simulation, 2, keys)) as [Client, Client];
    const options = layout === '20 ms apart' ? {} : { timeoutMs: 30_000 };
    const errors: FulcrumError[] = [];
    const state = { isRunning: true, transfers: 0 };
    const writers = upTo(8).map(async () => {
      for (; state.isRunning; state.transfers += 1) {
        const [from, to] = simulation.random.shuffle(keys);
        errors.push(...(await errorsOf([transfer(db, from!, to!)])));
      }
    });
    await simulation.sleep(500);
    for (const snapshots of [1, 2])
      for (const reads of await Promise.all(upTo(snapshots).map(() => auditor.snapshot<number>(keys, options))))
        t.is(totalOf(reads), 0);
    await keys.reduce((all, key) => all.put(key, 1), auditor.atomic()).commit(options);
    state.isRunning = false;
    await Promise.all(writers);
    t.is(totalOf(await auditor.snapshot<number>(keys)), 100);
    t.deepEqual(errors.filter(({ definite }) => !definite || layout === '20 ms apart').map(String), []);
    t.true(errors.length < state.transfers / 2, `${errors.length} of ${state.transfers} transfers failed`);
  });
}

scenario('on slow disks, increments that wait behind commits have known outcomes', async (t, simulation) => {
  const db = await simulation.connect();
  await fill(db, ['total']);
  for (const { disk } of simulation.cluster.nodes) disk.speed.writeMs = 100;
  const errors = await errorsOf([
    ...upTo(900).map((n) => simulation.sleep(7 * n).then(() => db.increment('total'))),
    ...upTo(30).map((n) =>
      simulation.sleep(200 * n).then(() => db.atomic().increment('total').put(`entry/${n}`, n).commit()),
    ),
  ]);
  t.deepEqual(errors.filter(({ definite }) => !definite).map(String), []);
  t.true(errors.length < 30, `${errors.length} failed`);
  t.deepEqual(await valuesOf(db, 'total'), [930 - errors.length]);
});

for (const policy of ['PC/EC', 'PA/EL'] as const)
  test.serial(`under ${policy}, reading absent keys stores nothing, even beside a key that keeps changing`, (t) =>
    new SdkSimulation(1, policy).run(async (simulation) => {
      const db = await simulation.connect();
      const absent = upTo(20).map((n) => `absent/${n}`);
      await fill(db, ['busy']);
      await db.snapshot(absent);
      await db.transaction((tx) => Promise.all(absent.map((key) => tx.get(key))));
      await absent.reduce((all, key) => all.check(key, 'absent'), db.atomic().put('written', 1)).commit();
      simulation.cluster.network.options.distanceMs = () => 10;
      const writes = upTo(100).map((n) => simulation.sleep(5 * n).then(() => db.increment('busy')));
      await Promise.all([...writes, simulation.sleep(100).then(() => db.snapshot([...absent, 'busy']))]);
      t.deepEqual(
        absent.filter((key) => simulation.cluster.nodes.some(({ disk }) => disk.synced(key) !== undefined)),
        [],
      );
    }),
  );

for (const size of [5, 9])
  for (const outage of ['stopped', 'crashed without notice'])
    test.serial(`with two of ${size} nodes ${outage}, new transactions keep every key with a majority usable`, (t) => {
      const nodes = upTo(size).map((n) => `n${n}`);
      const plan = planOfScenario('PC/EC', nodes, 3);
      return new SdkSimulation(1, 'PC/EC', plan).run(async (simulation) => {
        const [down, ring] = [['n1', 'n2'], new Ring({ nodes, replicas: 3 })];
        const db = await (outage === 'stopped' ? simulation.connect() : simulation.connectThrough('n3'));
        const keys = upTo(30)
          .map((n) => `account/${n}`)
          .filter((key) => !down.every((id) => ring.replicasOf(key).includes(id)));
        await fill(db, keys);
        await simulation.sleep(100);
        for (const id of down) await (outage === 'stopped' ? simulation.stop(id) : simulation.cluster.node(id).crash());
        for (let count = 0; count < 100; count += 1) {
          const [from, to] = simulation.random.shuffle(keys);
          await transfer(db, from!, to!);
        }
        t.is(totalOf(await db.snapshot<number>(keys)), 0);
      });
    });

for (const timeoutMs of [1_500, 5_000])
  for (const commits of [80, 200])
    scenario(
      `a client 300 ms away learns within ${timeoutMs} ms that the wait of ${commits} commits for a lock has ended`,
      async (t, simulation) => {
        const client = await simulation.connect(() => 150);
        await simulation.sleep(3_000);
        for (const { disk } of simulation.cluster.nodes) disk.speed.writeMs = 50;
        const errors = await errorsOf(
          upTo(commits).map(() => client.atomic().increment('stock').commit({ timeoutMs })),
        );
        t.true(errors.length > 0);
        t.deepEqual(errors.filter(({ definite }) => !definite).map(String), []);
        t.deepEqual(await valuesOf(client, 'stock'), [commits - errors.length]);
      },
    );
